package main

import (
	"io"
	"strings"
	"testing"
)

// What is sealed cannot be looked at again: a password that was read wrongly would lock the account.
func TestSecretsAsPeopleSaveThem(t *testing.T) {
	for in, want := range map[string]string{
		"\xff\xfep\x00\xdf\x00\r\x00\n\x00": "pß", // PowerShell's >
		"\xef\xbb\xbfpw\r\n":                "pw", // Windows' editors
		"\npw \n  \n":                       "pw ",
	} {
		if got, err := askSecret(terminal{strings.NewReader(in), io.Discard, io.Discard}); got != want || err != nil {
			t.Errorf("%q: got %q, %v, want %q", in, got, err, want)
		}
	}
	for in, want := range map[string]string{"p\xdf\r\n": "saved as ANSI", "p\x00w\x00": "not UTF-8", "a\nb": "more than one line"} {
		if got, err := askSecret(terminal{strings.NewReader(in), io.Discard, io.Discard}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %q, %v, want %s", in, got, err, want)
		}
	}
}
