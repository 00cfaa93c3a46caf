package tokens

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cmd/settings"
)

func TestAFirstLineWithMoreThanATokenStaysValidWithAWarning(t *testing.T) {
	for line, warnings := range map[string]int{"s3cret": 0, "s3cret # new": 1, "Bearer s3cret": 1, `"s3cret"`: 1} {
		path := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(path, []byte(line+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		all := New(settings.Auth{ReadTokenFile: path}, hclog.NewNullLogger())
		valid, err := all.Open(ReadKey)
		if err != nil {
			t.Fatal(err)
		}
		if got := all.Warnings("primary"); valid() != line || len(got) != warnings || strings.Contains(strings.Join(got, ""), "s3cret") {
			t.Errorf("%s: got the token %q and %q, want %d warnings", line, valid(), got, warnings)
		}
	}
}

func TestAMuteTokenThatIsAnotherTokenIsAWarning(t *testing.T) {
	first, second := filepath.Join(t.TempDir(), "token"), filepath.Join(t.TempDir(), "token")
	for _, path := range []string{first, second} {
		if err := os.WriteFile(path, []byte("s3cret\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for want, auth := range map[string]settings.Auth{
		"whoever may mute can change the settings": {MuteTokenFile: first, OperatorTokenFile: second},
		"whoever may read can mute servers":        {MuteTokenFile: first, ReadTokenFile: first},
	} {
		if got := New(auth, hclog.NewNullLogger()).Warnings("primary"); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
