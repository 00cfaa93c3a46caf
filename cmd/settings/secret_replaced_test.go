package settings

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"scomconnector/cluster/state"
)

// scomVersions returns a version for each "host password" pair, with the stand-ins of references replaced.
func scomVersions(references *strings.Replacer, newestFirst ...string) (all []state.ConfigVersion) {
	for _, version := range newestFirst {
		host, password, _ := strings.Cut(references.Replace(version), " ")
		password, name, _ := strings.Cut(password, " ")
		all = append(all, state.ConfigVersion{Text: []byte(`{"ConnectorName": "c` + name + `", "ScomServers": [{"ScomAddressHost": "` +
			host + `", "UserId": "u", "Password": "` + password + `"}]}`)})
	}
	return all
}

func TestWhichSecretsOfAFileAreOlderThanSecretSet(t *testing.T) {
	set, seal := sealers(t, t.TempDir())
	references := strings.NewReplacer("SET1", set("1"), "SET2", set("2"), "SEALED", seal("3"))
	const key = "ScomServers[0].Password"
	for name, c := range map[string]struct {
		file          string
		newestFirst   []string
		kept, unclear string
	}{
		"the replaced file":          {"a file:x", []string{"a SET1", "a file:x"}, key, ""},
		"the replaced plain secret":  {"a plain:old", []string{"a SET1", "a plain:old"}, key, ""},
		"set twice":                  {"a SET1", []string{"a SET2", "a SET1", "a file:x"}, key, ""},
		"the secret in use":          {"a SET1", []string{"a SET1", "a file:x"}, "", ""},
		"a new plain secret":         {"a plain:new", []string{"a SET1", "a plain:old"}, "", ""},
		"a new sealed secret":        {"a SEALED", []string{"a SET1", "a file:x"}, "", ""},
		"another file":               {"a file:y", []string{"a SET1", "a file:x"}, "", ""},
		"replaced by config apply":   {"a file:x", []string{"a SEALED", "a file:x"}, "", ""},
		"undone by config edit":      {"a file:x", []string{"a file:x", "a SET1", "a file:x"}, "", ""},
		"moved to another address":   {"b file:x", []string{"a SET1", "a file:x"}, "", key},
		"new at another address":     {"b file:y", []string{"a SET1", "a file:x"}, "", ""},
		"the old version is dropped": {"a file:x", []string{"a SET1", "a SET1"}, "", key},
	} {
		history := scomVersions(references, c.newestFirst...)
		found := FindReplacedSecrets(scomVersions(references, c.file)[0].Text, history)
		if got, want := [2]string{keysOfPlaces(found.Kept), keysOfPlaces(found.Unclear)}, [2]string{c.kept, c.unclear}; got != want {
			t.Errorf("%s: kept and unclear are %q, want %q", name, got, want)
		}
		for _, field := range found.Kept {
			if !strings.Contains(string(history[0].Text), field.Reference) {
				t.Errorf("%s: %s does not get the secret in use", name, field.Key)
			}
		}
	}
}

// A file that is mounted read-only keeps the reference that secret set has replaced.
func TestAFileWithAReplacedSecretCanStillBeEdited(t *testing.T) {
	set, _ := sealers(t, t.TempDir())
	references := strings.NewReplacer("SET", set("1"))
	n := &Node{NodeID: "primary", Dir: t.TempDir()}
	var a Active
	for i, step := range []struct {
		file        string
		newestFirst []string
		want        FileState
	}{
		{"a file:x 1", []string{"a file:x 1"}, FileInUse},
		{"a file:x 1", []string{"a SET 1", "a file:x 1"}, FileEquivalent},
		{"a file:x 2", []string{"a SET 1", "a file:x 1"}, FileEdited},
		{"a file:x 2", []string{"a SET 2", "a SET 1", "a file:x 1"}, FileEquivalent},
		{"a file:x 3", []string{"a SET 3", "a SET 2", "a SET 1", "a file:x 1"}, FileEquivalent},
		{"a file:x 2", []string{"a SET 3", "a SET 2", "a SET 1", "a file:x 1"}, FileReverted},
	} {
		must(t, os.WriteFile(filepath.Join(n.Dir, ClusterFileName), scomVersions(references, step.file)[0].Text, 0o600))
		history := scomVersions(references, step.newestFirst...)
		a.Text = history[0].Text
		a.History = func() []state.ConfigVersion { return history }
		var got FileState
		if got, a.FileDigests = a.CompareFile(n); got != step.want {
			t.Errorf("step %d: state %d, want %d", i, got, step.want)
		}
	}
}
