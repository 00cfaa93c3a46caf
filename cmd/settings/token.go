package settings

import (
	"fmt"
	"slices"
	"strings"
)

// ReadTokens reads a token file: the current token and, while that replaces another, the old one. Spaces and empty lines are ignored.
func ReadTokens(path string) ([]string, error) {
	text, err := readLine(path)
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
	if len(tokens) == 2 && slices.ContainsFunc(tokens, isComment) { // anybody could guess it
		return nil, fmt.Errorf("%s has a comment, which would be accepted as a token: remove that line", path)
	}
	return tokens, nil
}

// ReadToken reads the current token of a token file, which is the one to send.
func ReadToken(path string) (string, error) {
	tokens, err := ReadTokens(path)
	if err != nil {
		return "", err
	}
	return tokens[0], nil
}
