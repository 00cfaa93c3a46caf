package redact_test

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"html"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"unicode/utf16"

	"scomconnector/poller/kit/redact"
)

// forms are the ways in which a server may repeat a secret.
var forms = map[string]func(string) string{
	"plain":                  func(s string) string { return s },
	"upper case":             strings.ToUpper,
	"lower case":             strings.ToLower,
	"cut at the end":         func(s string) string { return s[:len(s)-2] + "..." },
	"cut at the beginning":   func(s string) string { return "..." + s[2:] },
	"two lines":              func(s string) string { return s[:6] + "\r\n  " + s[6:] },
	"two lines in JSON":      func(s string) string { return inJSON(s[:6] + "\n" + s[6:]) },
	"two lines and cut":      func(s string) string { return s[:6] + "\n" + s[6:len(s)-2] },
	"split by a tag":         func(s string) string { return html.EscapeString(s[:6]) + `<wbr class="x">` + html.EscapeString(s[6:]) },
	"JSON":                   inJSON,
	"JSON within JSON":       func(s string) string { return inJSON(inJSON(s)) },
	"JSON of PHP":            strings.NewReplacer(`\`, `\\`, "/", `\/`, `"`, `\"`).Replace,
	"JSON, all escaped":      func(s string) string { return each(`\u%04x`, utf16.Encode([]rune(s))) },
	"Go":                     strconv.QuoteToASCII,
	"bytes as \\x":           func(s string) string { return each(`\x%02x`, []byte(s)) },
	"query":                  url.QueryEscape,
	"path":                   url.PathEscape,
	"path within a query":    func(s string) string { return url.QueryEscape(url.PathEscape(s)) },
	"path, six times":        times(6, url.PathEscape),
	"path in HTML":           func(s string) string { return html.EscapeString(url.PathEscape(s)) },
	"HTML":                   html.EscapeString,
	"HTML, six times":        times(6, html.EscapeString),
	"HTML in JSON":           func(s string) string { return inJSON(html.EscapeString(s)) },
	"HTML, decimal":          func(s string) string { return each("&#%d;", []rune(s)) },
	"HTML, hexadecimal":      func(s string) string { return each("&#x%X;", []rune(s)) },
	"base64":                 inBase64,
	"base64 for URLs":        func(s string) string { return base64.RawURLEncoding.EncodeToString([]byte(s)) },
	"base64 in a query":      func(s string) string { return url.QueryEscape(inBase64(s)) },
	"base64 twice":           times(2, inBase64),
	"base64 after a name":    func(s string) string { return inBase64("somebody=" + s + ";x") },
	"base64, cut at the end": func(s string) string { b := inBase64(s); return b[:len(b)-5] },
	"base64, first cut off":  func(s string) string { return inBase64(s)[3:] },
	"base64, wrapped":        func(s string) string { return regexp.MustCompile(".{7}").ReplaceAllString(inBase64(s), "$0\n") },
	"base64 of JSON":         func(s string) string { return inBase64(inJSON(s)) },
	"base64 of UTF-16":       func(s string) string { return inBase64(inUTF16(s)) },
	"hexadecimal":            func(s string) string { return hex.EncodeToString([]byte(s)) },
	"hexadecimal, spaced":    func(s string) string { return each("%02X ", []byte(s)) },
	"hexadecimal of UTF-16":  func(s string) string { return hex.EncodeToString([]byte(inUTF16(s))) },
	"UTF-16":                 inUTF16,
}

func inBase64(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }

func inJSON(s string) string {
	b, _ := json.Marshal(s)
	return string(b[1 : len(b)-1])
}

func inUTF16(s string) string {
	var b []byte
	for _, u := range utf16.Encode([]rune(s)) {
		b = append(b, byte(u), byte(u>>8))
	}
	return string(b)
}

func each[T any](format string, units []T) string {
	var b strings.Builder
	for _, u := range units {
		fmt.Fprintf(&b, format, u)
	}
	return b.String()
}

func times(n int, encode func(string) string) func(string) string {
	return func(s string) string {
		for range n {
			s = encode(s)
		}
		return s
	}
}

// explanation is a server's sentence around a secret.
func explanation(secret string) string { return "the key ( " + secret + " ) has expired" }

// masked matches an explanation with nothing left of its secret but punctuation.
var masked = regexp.MustCompile(`the key \( [^\pL\pN]*\*\*\*[^\pL\pN]* \) has expired`)

// wantHidden fails unless the secret is masked in an explanation, or, for a password only, the explanation is withheld.
func wantHidden(t *testing.T, shown string, password bool) {
	t.Helper()
	if withheld := strings.Contains(shown, redact.Withheld); !masked.MatchString(shown) && (!password || !withheld) {
		t.Errorf("got %q", shown)
	}
}
