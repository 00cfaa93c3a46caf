package settings

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/tailscale/hujson"

	"scomconnector/cluster/state"
	"scomconnector/poller/kit/human"
)

// MaxFileBytes limits the size of both settings files. The cluster's file is replicated as one log
// command.
const MaxFileBytes = state.MaxConfigBytes

// shortenAdvice is for settings above MaxFileBytes. Only lists of hosts make them that large.
const shortenAdvice = "shorten its lists of hosts: leave out the domains, or use * or Groups"

// ReadFile reads a settings file of bounded size.
func ReadFile(path string) ([]byte, Faults) {
	f, err := os.Open(path)
	if err != nil {
		return nil, Faults{{File: path, Message: fileErrorText(err)}}
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, utf16Bytes(MaxFileBytes+1)))
	if err != nil {
		return nil, Faults{{File: path, Message: fileErrorText(err)}}
	}
	return text, nil // ParseJSON checks the size
}

const accessDeniedMessage = "this account may not read it"

// IsAccessDenied reports whether the fault is only that this account may not read the file.
func (f Fault) IsAccessDenied() bool { return f.Message == accessDeniedMessage }

// fileErrorText describes a file error without the path, which the surrounding message already has.
func fileErrorText(err error) string {
	var pe *os.PathError
	switch {
	case errors.Is(err, os.ErrNotExist):
		return "there is no such file"
	case errors.Is(err, os.ErrPermission):
		return accessDeniedMessage
	case errors.As(err, &pe):
		return "cannot be read: " + pe.Err.Error()
	}
	return "cannot be read: " + err.Error()
}

// ParseJSON parses JSON with comments, and explains syntax errors in plain words. It replaces the
// parser's messages that quote a literal, which may be part of a password. The tree has the
// keys of both settings files in their standard form; see respell.
func ParseJSON(file string, text []byte) (hujson.Value, *Fault) {
	fault := func(line int, format string, args ...any) (hujson.Value, *Fault) {
		return hujson.Value{}, &Fault{File: file, Line: line, Message: fmt.Sprintf(format, args...)}
	}
	text = AsUTF8(text)
	if len(text) > MaxFileBytes {
		return fault(0, "the file is larger than %s: %s", human.Size(MaxFileBytes), shortenAdvice)
	}
	if i := indexInvalidUTF8(text); i >= 0 {
		return fault(lineOf(text, i), "there is a character that is not UTF-8, as in a file saved as ANSI: save it as UTF-8")
	}
	if trimmed(string(text)) == "" {
		return fault(0, "the file is empty")
	}

	normalised, depthFault := normaliseSpaces(text)
	if depthFault != nil {
		return fault(depthFault.Line, "%s", depthFault.Message)
	}
	v, err := hujson.Parse(normalised)
	if err == nil {
		if bytes.HasPrefix(text, utf8BOM) {
			v.BeforeExtra = v.BeforeExtra[len(utf8BOM):] // normaliseSpaces has replaced the mark with blanks
		}
		respell(&v, allSpellings())
		return v, nil
	}

	if i := bytes.IndexByte(text, 0); i >= 0 {
		return fault(lineOf(text, i),
			"there is a NUL character: PowerShell's >> may have added text in UTF-16; save the whole file as UTF-8")
	}
	if lines := bytes.TrimSpace(text); bytes.ContainsRune(lines, '\r') && !bytes.ContainsRune(lines, '\n') {
		return fault(0, "the lines end with CR alone, which does not end a comment: save the file with LF or CRLF")
	}

	match := syntaxErrorPattern.FindStringSubmatch(err.Error())
	if match == nil {
		return fault(0, "is not JSON")
	}
	line, _ := strconv.Atoi(match[1])
	if strings.Contains(match[3], "EOF") {
		return fault(lineOf(text, len(text)),
			"is not JSON: the file ends too early: a bracket, a quotation mark or a comment is not closed")
	}
	return fault(line, "is not JSON, near column %s: %s", match[2], explainSyntaxError(match[3]))
}

// explainSyntaxError translates the parser's message, if it indicates a common mistake.
func explainSyntaxError(message string) string {
	for _, mistake := range commonSyntaxMistakes {
		if mistake.parserMessage.MatchString(message) {
			return mistake.explanation
		}
	}
	return message
}

var commonSyntaxMistakes = []struct {
	parserMessage *regexp.Regexp
	explanation   string
}{
	{regexp.MustCompile(`^invalid literal: "`),
		`the text in quotes is not valid JSON: a backslash is written \\, a quotation mark \"`},
	{regexp.MustCompile(`^invalid literal`), "is neither a number nor true, false or null: text goes in quotes"},
	{regexp.MustCompile(`character '[“”„‘’«»]'`),
		`text goes in straight quotation marks, "...", not in those of a word processor`},
	{regexp.MustCompile(`character '\\''`), `text goes in double quotation marks, "..."`},
	{regexp.MustCompile("character '`'"), "the lines with ``` are not part of the settings: delete them"},
	{regexp.MustCompile(`character '#'`), "a comment begins with //"},
	{regexp.MustCompile(`character '=' after object name`), "write a colon between a key and its value"},
	{regexp.MustCompile(`character '\d' at start of object name`), "a number has a decimal point, not a comma"},
}

var syntaxErrorPattern = regexp.MustCompile(`(?s)^hujson: line (\d+), column (\d+): (.*)$`)

func indexInvalidUTF8(text []byte) int {
	for i := 0; i < len(text); {
		c, n := utf8.DecodeRune(text[i:])
		if c == utf8.RuneError && n == 1 {
			return i
		}
		i += n
	}
	return -1
}
