package settings

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// ReadTokens reads a token file, which holds the current token and, during a rotation, the old
// token. Surrounding spaces and empty lines are ignored. Call StrayLineWarning before accepting the
// second line.
func ReadTokens(path string) ([]string, error) {
	text, err := readSecretText(path)
	if err != nil {
		return nil, err
	}
	if strings.Contains(text, "\x00") {
		return nil, fmt.Errorf("%s is not readable text: save it as UTF-8", path)
	}

	var tokens []string
	for line := range strings.SplitSeq(text, "\n") {
		if token := trimmed(line); token != "" {
			tokens = append(tokens, token)
		}
	}

	if len(tokens) > 2 {
		return nil, fmt.Errorf("%s has %d lines, and may only have the token and one old token", path, len(tokens))
	}
	isComment := func(line string) bool { return strings.HasPrefix(line, "#") || strings.HasPrefix(line, "// ") }
	if len(tokens) == 2 && slices.ContainsFunc(tokens, isComment) { // a comment would be an easily guessed token
		return nil, fmt.Errorf("%s has a comment, which would be accepted as a token: remove that line", path)
	}
	return tokens, nil
}

// StrayLineWarning returns why the second line of a token file seems to be an accident, and so
// could be guessed. It returns "" otherwise. A short line is not suspect in itself, because an old
// token may be short.
func StrayLineWarning(lines []string) string {
	if len(lines) < 2 {
		return ""
	}
	if strings.ContainsFunc(lines[1], unicode.IsSpace) {
		return "it contains a space"
	}
	width := len(lines[0])
	wraps := width == 64 || width == 76 // the widths at which openssl and base64 wrap
	if _, err := base64.StdEncoding.DecodeString(lines[1]); err == nil && wraps && len(lines[1]) < width {
		return "it looks like the end of a wrapped token"
	}
	return ""
}

// ReadToken reads the current token of a token file, which is the one to send.
func ReadToken(path string) (string, error) {
	tokens, err := ReadTokens(path)
	if err != nil {
		return "", err
	}
	return tokens[0], nil
}
