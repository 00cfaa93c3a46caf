package settings

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"scomconnector/publisher"
	"scomconnector/publisher/types"
)

var keepSettings = flag.String("keep-settings", "", "write testdata/frozen/`VERSION`, once for each release")

// The settings files of a release are still accepted, and each key and default has the value that the release read, which is in
// values.json. Nothing in testdata/frozen is ever written again.
func TestSettingsOfEveryReleaseKeepTheirValues(t *testing.T) {
	if *keepSettings != "" {
		freezeSettings(t, filepath.Join("testdata", "frozen", *keepSettings))
	}
	dirs, err := filepath.Glob(filepath.Join("testdata", "frozen", "*", "*"))
	if err != nil || len(dirs) == 0 {
		t.Fatalf("there are no settings of any release: %v", err)
	}
	for _, dir := range dirs {
		compareValues(t, dir, decodeValues(t, valuesIn(t, dir)), decodeValues(t, fileIn(t, dir, "values.json")))
	}
}

// freezeSettings keeps what init writes, as its golden files have it, and files with every type of destination.
func freezeSettings(t *testing.T, to string) {
	if err := os.Mkdir(to, 0o755); err != nil {
		t.Fatal(err)
	}
	const golden = "../setup/scaffold/testdata/"
	for _, from := range []string{golden + "one", golden + "three", golden + "etcd", golden + "imported", "testdata/full"} {
		dir := filepath.Join(to, filepath.Base(from))
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		for name, text := range map[string][]byte{
			"node.json":                fileIn(t, from, "node.json"),
			"SCOMConnectorConfig.json": fileIn(t, from, "SCOMConnectorConfig.json"),
			"values.json":              valuesIn(t, from),
		} {
			if err := os.WriteFile(filepath.Join(dir, name), text, 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func fileIn(t *testing.T, dir, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// valuesIn reads both settings files of a folder, and returns their values as JSON.
func valuesIn(t *testing.T, dir string) []byte {
	t.Helper()
	node, faults := ParseNode("node.json", fileIn(t, dir, "node.json"), "")
	shared, more := ParseCluster("SCOMConnectorConfig.json", fileIn(t, dir, "SCOMConnectorConfig.json"), Options{GOOS: "linux"})
	if faults = append(faults, more...); len(faults) > 0 {
		t.Fatalf("%s: %v", dir, faults)
	}
	node.Warnings, shared.Warnings, shared.Text = nil, nil, nil
	selections := map[string]string{}
	for _, d := range shared.Pipelines() {
		selections[d.Pipeline()] = d.SelectionText()
	}
	text, err := json.MarshalIndent(map[string]any{"Node": node, "Cluster": shared, "Pipelines": selections}, "", "\t")
	if err != nil {
		t.Fatal(err)
	}
	return append(text, '\n')
}

// MarshalJSON adds the values of the keys that the types declare to the entry's fields.
func (e DestinationEntry) MarshalJSON() ([]byte, error) {
	type fields DestinationEntry
	all := map[string]any{}
	if err := json.Unmarshal(publisher.CompactJSON(fields(e)), &all); err != nil {
		return nil, err
	}
	for _, typ := range types.All {
		for _, k := range typ.Keys {
			switch v := e.value(k); k.Form {
			case publisher.FormFlag:
				all[k.Name] = v.flag
			case publisher.FormStatuses:
				all[k.Name] = v.statuses
			case publisher.FormPassword, publisher.FormToken:
				all[k.Name] = v.secret
			case publisher.FormSecretName:
				all[k.Name], _ = v.secret.Resolve()
			case publisher.FormSecrets:
				all[k.Name] = v.secrets
			default:
				all[k.Name] = v.text
			}
		}
	}
	return json.Marshal(all)
}

func decodeValues(t *testing.T, text []byte) (values any) {
	t.Helper()
	if err := json.Unmarshal(text, &values); err != nil {
		t.Fatal(err)
	}
	return values
}

// compareValues ignores keys that only got has: later versions add keys.
func compareValues(t *testing.T, path string, got, want any) {
	t.Helper()
	switch want := want.(type) {
	case map[string]any:
		object, _ := got.(map[string]any)
		for key, value := range want {
			if key != "QuickLogonRetry" { // the key is accepted, and has no value
				compareValues(t, path+"."+key, object[key], value)
			}
		}
	case []any:
		list, _ := got.([]any)
		if len(list) != len(want) {
			t.Errorf("%s: got %v, want %v", path, got, want)
			return
		}
		for i := range want {
			compareValues(t, fmt.Sprintf("%s[%d]", path, i), list[i], want[i])
		}
	default:
		if got != want {
			t.Errorf("%s: got %v, want %v", path, got, want)
		}
	}
}
