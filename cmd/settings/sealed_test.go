package settings

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const sealedPassword = "hunter2 of SCOM: ü"

func TestASealedSecretOpensWhereItsKeyIs(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	key := rotated(t, dir)
	both := sealedValue(t, sealedPassword, key, rotated(t, other))
	for _, on := range []string{dir, other} {
		s, err := ParseSecret(both, on)
		must(t, err)
		if got, err := s.Resolve(); got != sealedPassword || err != nil {
			t.Errorf("got %q, %v, want %q", got, err, sealedPassword)
		}
		if shown := fmt.Sprintf("%v %+v %#v %s", s, s, s, s.String()); strings.Contains(shown, "hunter2") {
			t.Errorf("printed: %s", shown)
		}
	}
	if strings.Contains(both, "hunter2") || both == sealedValue(t, sealedPassword, key) {
		t.Error("the secret is not sealed")
	}
}

// What cannot be opened says which file is meant and what to do; neither the key nor the secret is ever in it.
func TestWhatCannotBeOpenedSaysWhy(t *testing.T) {
	dir, stranger := t.TempDir(), t.TempDir()
	rotated(t, stranger)
	sealed := sealedValue(t, sealedPassword, rotated(t, dir))
	keyFile := func(text string) string {
		d := t.TempDir()
		must(t, os.WriteFile(filepath.Join(d, SecretKeyFileName), []byte(text), 0o600))
		return d
	}
	flipped := []byte(sealed) // the last letters are the sealed text's own
	flipped[len(flipped)-5] ^= 3
	for _, c := range []struct{ name, dir, ref, want string }{
		{"no key", t.TempDir(), sealed, "there is no key file"},
		{"another key", stranger, sealed, "it was not sealed for the key in " + filepath.Join(stranger, SecretKeyFileName)},
		{"no keys in the file", keyFile("# nothing\n"), sealed, "holds no key"},
		{"something else", keyFile("AGE-SECRET-KEY-1QQQ hunter2\n"), sealed, "holds something other than keys"},
		{"changed", dir, string(flipped), "is not a complete sealed secret"},
		{"cut", dir, sealed[:len(sealed)-8], "is not a complete sealed secret"},
		{"not sealed", dir, "sealed:hunter2", "is not a complete sealed secret"},
		{"nothing", dir, "sealed:", "has nothing after the colon"},
	} {
		s, err := ParseSecret(c.ref, c.dir)
		var got string
		if err == nil {
			got, err = s.Resolve()
		}
		if got != "" || err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %q, %v, want %s", c.name, got, err, c.want)
		}
		if err != nil && (strings.Contains(err.Error(), "hunter2") || strings.Contains(err.Error(), "SECRET-KEY-1Q")) {
			t.Errorf("%s: the error shows a secret: %v", c.name, err)
		}
	}
}

// What somebody took for an order to seal is hidden as any bare password is.
func TestWhatOnlyLooksSealedIsHidden(t *testing.T) {
	sealed := sealedValue(t, sealedPassword, rotated(t, t.TempDir()))
	got := string(Masked([]byte(`{"AuthTokenCode": "sealed:hunter2", "ScomServers": [{"Password": "` + sealed + `"}]}`)))
	if strings.Contains(got, "hunter2") || !strings.Contains(got, sealed) {
		t.Errorf("shown: %s", got)
	}
}

// A password in a wrong place is neither shown nor quoted in the fault about it.
func TestAMisplacedPasswordIsNotShown(t *testing.T) {
	text := []byte(`{"AlertPollCycleTime": "plain:hunter2", "Filter": "plain:hunter2",
		"MoogServers": [{"MoogUrl": "https://u:hunter2@moog/e", "MoogPort": "plain:hunter2", "IsSslEnabled": "http://:hunter2@x"}]}`)
	_, faults := ParseCluster("SCC.json", text, Options{})
	for _, shown := range []string{faults.Error(), string(Masked(text))} {
		if strings.Contains(shown, "hunter2") {
			t.Errorf("shown: %s", shown)
		}
	}
	if got := string(Masked([]byte(`{"ConnectorUrl": "https://moog.contoso.com:8085/a@b?c@d", "Filter": "name == '@'"}`))); !strings.Contains(got, "8085/a@b?c@d") || !strings.Contains(got, "name == '@'") {
		t.Errorf("what is no password is hidden: %s", got)
	}
}
