package settings

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"unicode"

	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/kit/human"
)

// This file handles text as editors and shells save it: with a byte order mark, in UTF-16, or with
// invisible characters.

var utf8BOM = []byte("\xef\xbb\xbf")

// AsUTF8 converts text with a UTF-16 byte order mark to UTF-8. PowerShell 5.1 writes such text with
// >, and Notepad calls it Unicode. Other text is returned unchanged, including a UTF-8 mark,
// because settings are stored and compared byte for byte.
func AsUTF8(text []byte) []byte {
	if bytes.HasPrefix(text, utf8BOM) {
		return text
	}
	return certfile.Decode(text)
}

// utf16Bytes returns the largest size in UTF-16, with its mark, of a text that has this size in UTF-8.
func utf16Bytes(size int) int64 { return 2 * int64(size+1) }

// ReadBounded reads a file, and fails if it has more than maxBytes in UTF-8.
func ReadBounded(path string, maxBytes int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.IsDir() { // Windows would only say "Invalid function"
		return nil, &os.PathError{Op: "read", Path: path, Err: syscall.EISDIR}
	}
	b, err := io.ReadAll(io.LimitReader(f, utf16Bytes(maxBytes+1)))
	if err == nil && len(AsUTF8(b)) > maxBytes {
		advice := "is it the right file?"
		if maxBytes == MaxFileBytes {
			advice = shortenAdvice
		}
		return nil, fmt.Errorf("%s has more than %s: %s", path, human.Size(maxBytes), advice)
	}
	return b, err
}

// WithLineEndsOf converts line ends to CRLF if goos is Windows. Notepad on Server 2016 shows a text
// with bare LFs as one line.
func WithLineEndsOf(goos string, text []byte) []byte {
	if goos != "windows" {
		return text
	}
	return []byte(strings.NewReplacer("\r\n", "\r\n", "\n", "\r\n").Replace(string(AsUTF8(text))))
}

// isInvisible reports whether r is any kind of space, a NUL, or a formatting mark that is easily
// copied along from a dialog or a web page.
func isInvisible(r rune) bool {
	return unicode.IsSpace(r) || r == 0 || unicode.Is(unicode.Cf, r)
}

func trimmed(s string) string { return strings.TrimFunc(s, isInvisible) }

// maxDepth limits the nesting of brackets in a file. Valid settings need four levels.
const maxDepth = 20

// normaliseSpaces replaces a byte order mark, and no-break spaces between values, with ordinary
// spaces of the same length, so that offsets stay correct. It terminates the last line, which the
// parser requires of a comment there. It also limits the nesting, because the code that walks the
// tree is recursive.
func normaliseSpaces(text []byte) ([]byte, *Fault) {
	out := bytes.Clone(text)
	if !bytes.HasSuffix(out, []byte("\n")) {
		out = append(out, '\n')
	}
	if bytes.HasPrefix(out, utf8BOM) {
		copy(out, "   ")
	}

	depth := 0
	for i := 0; i < len(out); i++ {
		switch rest := out[i:]; {
		case rest[0] == '"':
			i += quotedLen(rest) - 1
		case bytes.HasPrefix(rest, []byte("//")):
			i += bytes.IndexByte(rest, '\n')
		case bytes.HasPrefix(rest, []byte("/*")):
			end := bytes.Index(rest[len("/*"):], []byte("*/"))
			if end < 0 {
				return out, nil
			}
			i += len("/*") + end
		case bytes.HasPrefix(rest, []byte("\u00a0")):
			copy(rest, "  ")
		case rest[0] == '{', rest[0] == '[':
			depth++
			if depth > maxDepth {
				return nil, &Fault{
					Line:    lineOf(text, i),
					Message: fmt.Sprintf("brackets are nested more than %d deep: is it the right file?", maxDepth),
				}
			}
		case rest[0] == '}', rest[0] == ']':
			depth--
		}
	}
	return out, nil
}

// quotedLen returns the length of the quoted string at the start of text, or len(text) if the
// closing quotation mark is missing.
func quotedLen(text []byte) int {
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(text)
}
