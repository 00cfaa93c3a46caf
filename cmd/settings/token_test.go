package settings

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestATokenFileHoldsTheTokenAndOneOldToken(t *testing.T) {
	for text, want := range map[string][]string{
		"N":                                {"N"},
		"N\nO\n":                           {"N", "O"},
		"N\rO":                             {"N", "O"},
		"\ufeff\r\n N \r\n\t\r\nO\r\n\r\n": {"N", "O"},
		"N\n\ufeffO\r\n":                   {"N", "O"}, // two files, joined
		"\xff\xfeN\x00\r\x00\n\x00O\x00":   {"N", "O"},
		"\xfe\xff\x00N\x00\n\x00O":         {"N", "O"},
		"s3cret\r\nO\x00\r\x00\n\x00":      nil, // Windows PowerShell's >> appends UTF-16
		"# the token\ns3cret":              nil,
		"s3cret\ns3cret\ns3cret":           nil,
		" \r\n\u00a0\n":                    nil,
	} {
		path := filepath.Join(t.TempDir(), "token")
		os.WriteFile(path, []byte(text), 0o600)
		got, err := ReadTokens(path)
		if !slices.Equal(got, want) || (err == nil) != (want != nil) || err != nil && strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%q: got %q, %v, want %q", text, got, err, want)
		}
		if sent, _ := ReadToken(path); want != nil && sent != want[0] {
			t.Errorf("%q: a command sends %q", text, sent)
		}
	}
}
