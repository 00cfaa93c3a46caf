package settings

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestLocalSecretsAreThoseInUseThatEachNodeKeeps(t *testing.T) {
	t.Setenv("SET", "a canary")
	for name, c := range map[string]struct {
		password, more string
		want           []string // key and account
	}{
		"a password in a variable":   {"env:SET", "", []string{`ScomServers[0].Password D\u`}},
		"a password in the settings": {"plain:p", "", nil},
		"one that cannot be read":    {"file:missing", "", nil},
		"a token":                    {"plain:p", `"AuthTokenRequired": true, "AuthTokenCode": "env:SET",`, []string{"AuthTokenCode "}},
		"a token that is not sent":   {"plain:p", `"AuthTokenRequired": false, "AuthTokenCode": "env:SET",`, nil},
		"a header of a webhook": {
			"plain:p", `"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "https://hook/", "Headers": {"X-Key": "env:SET"}}],`,
			[]string{"Destinations[0].Headers.X-Key "},
		},
	} {
		text := fmt.Sprintf(`{%s "MoogServers": [{"MoogUrl": "http://lam:80/events"}],
			"ScomServers": [{"ScomAddressHost": "scom", "Domain": "D", "UserId": "u", "Password": %q}]}`, c.more, c.password)
		cfg, faults := ParseCluster("settings.json", []byte(text), Options{Dir: t.TempDir()})
		if err := faults.Err(); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var got []string
		for _, s := range cfg.LocalSecrets() {
			got = append(got, s.Key+" "+s.Account)
			if value, _ := s.Value.Resolve(); value != "a canary" || strings.Contains(fmt.Sprintf("%+v", s), value) {
				t.Errorf("%s: %+v holds %q, want the secret, and that it is not printed", name, s, value)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAKeytabIsNamedByItsPlaceInTheSettings(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "scom.keytab"), []byte("keys"), 0o600))
	const text = `{"MoogServers": [{"MoogUrl": "http://lam:80/events"}], "ScomServers": [
		{"ScomAddressHost": "scom1", "Priority": 2, "Domain": "D.COM", "UserId": "u", "Password": "plain:p"},
		{"ScomAddressHost": "scom2", "Priority": 1, "Domain": "D.COM", "UserId": "u",
			"Auth": "kerberos", "KeytabFile": "scom.keytab"}]}`
	cfg := mustParse(t, text, Options{Dir: dir})
	const want = "ScomServers[1].KeytabFile"
	if got := cfg.LocalSecrets(); len(got) != 1 || got[0].Key != want {
		t.Errorf("got %+v, want %s", got, want)
	}
}
