package cli

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/test/testmain"
)

// What is sealed cannot be looked at again: a password that was read wrongly would lock the account.
func TestSecretsAsPeopleSaveThem(t *testing.T) {
	for in, want := range map[string]string{
		"\xff\xfep\x00\xdf\x00\r\x00\n\x00": "pß", // PowerShell's >
		"\xef\xbb\xbfpw\r\n":                "pw", // Windows' editors
		"\npw \n  \n":                       "pw ",
	} {
		if got, err := readNewSecret(terminal{strings.NewReader(in), io.Discard, io.Discard}, ""); got != want || err != nil {
			t.Errorf("%q: got %q, %v, want %q", in, got, err, want)
		}
	}
	for in, want := range map[string]string{"p\xdf\r\n": "saved as ANSI", "p\x00w\x00\n\x00": "UTF-16", "a\nb": "more than one line"} {
		if got, err := readNewSecret(terminal{strings.NewReader(in), io.Discard, io.Discard}, ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %q, %v, want %s", in, got, err, want)
		}
	}
}

func TestEverySecretGetsTheSameWarningsAndRefusals(t *testing.T) {
	readers := map[string]func(terminal) error{
		"secret": func(t terminal) error { _, err := readNewSecret(t, ""); return err },
		"backup": func(t terminal) error { _, err := readChosenPassphrase(t, "-"); return err },
		"init":   func(t terminal) error { _, err := readPasswords(t, "", []install.Password{{}}); return err },
		"others": func(t terminal) error { _, err := readSecretOnce(t, "", ""); return err },
	}
	for in, want := range map[string]string{
		"my long phrase \r\n":          "warning: the secret has a space",
		`"my long phrase"`:             "warning: the secret has a space or quotation marks",
		"gr?ne Wiese lang":             "warning: the secret has a question mark",
		"my long\u200b phrase":         "warning: the secret has an invisible",
		"\x16":                         "the secret has a control character",
		"System.Security.SecureString": "PowerShell has passed",
		"grüne Wiese lang":             "<nil>",
		"https://chat.invalid/a?sig=1": "<nil>",
	} {
		for name, read := range readers {
			var said strings.Builder
			fmt.Fprint(&said, read(terminal{strings.NewReader(in), io.Discard, &said}))
			if !strings.HasPrefix(said.String(), want) {
				t.Errorf("%s, %q: got %q, want %q", name, in, &said, want)
			}
		}
	}
}

func TestAPassphraseIsTriedAsTypedAndThenWithoutInvisibleCharacters(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const generated, ofARelease = "k3vd-q7ma-x2hp-t5rw-c6ne", "\x16my long\u200b phrase "
	for written, typed := range map[string]string{generated: "\ufeff\ufeff\"" + generated + "\u200b\" ", ofARelease: ofARelease} {
		path := filepath.Join(t.TempDir(), "backup")
		must(t, new(joinfile.File).Write(path, written))
		if _, err := readJoinFile(terminal{strings.NewReader(typed), io.Discard, io.Discard}, path, ""); err != nil {
			t.Errorf("%q: %v", typed, err)
		}
	}
	if got, err := readChosenPassphrase(terminal{strings.NewReader("my long\u200b phrase"), io.Discard, io.Discard}, "-"); got != "my long phrase" {
		t.Errorf("a new backup gets %q, %v", got, err)
	}
}

func TestTextBesideATokenOrKeyIsKeptWithAWarning(t *testing.T) {
	const line = "Bearer s3cret"
	var said strings.Builder
	file := filepath.Join(t.TempDir(), "token")
	write(t, file, line)
	token, _ := readTokenFile(terminal{err: &said}, file)
	key, _ := secretInput{key: "ApiKey", file: file}.read(terminal{err: &said})
	if token != line || key != line || strings.Count(said.String(), "warning:") != 2 || strings.Contains(said.String(), "s3cret") {
		t.Errorf("got %q and %q, with:\n%s", token, key, &said)
	}
}
