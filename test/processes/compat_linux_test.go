package processes

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"scomconnector/cmd/settings/compat"
	"scomconnector/test/rig"
)

var keepRelease = flag.String("keep-release", "",
	"write cmd/settings/compat/releases/`COMMIT`.json, and for the last release testdata/meaning.txt, with its own code")

// probe is what a source tree says that it can read, as JSON.
func probe(t *testing.T, source string) []byte {
	t.Helper()
	source, err := filepath.Abs(source)
	if err != nil {
		t.Fatal(err)
	}
	added := map[string]string{}
	for name, dir := range map[string]string{"main.go": "cmd/probe", "settings.go": "cmd/settings", "state.go": "cluster/state"} {
		if added[filepath.Join(source, dir, "probe.go")], err = filepath.Abs(filepath.Join("testdata", "probe", name)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := os.Stat(filepath.Join(source, "poller", "normalise")); err == nil { // its place up to 854f264
		main := filepath.Join(source, "cmd", "probe", "probe.go")
		text, err := os.ReadFile(added[main])
		added[main] = filepath.Join(t.TempDir(), "main.go")
		text = bytes.ReplaceAll(text, []byte("publisher/normalise"), []byte("poller/normalise"))
		if err := errors.Join(err, os.WriteFile(added[main], text, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	overlay := filepath.Join(t.TempDir(), "overlay.json")
	text, _ := json.Marshal(map[string]any{"Replace": added})
	if err := os.WriteFile(overlay, text, 0o600); err != nil {
		t.Fatal(err)
	}
	var errs bytes.Buffer
	run := exec.Command("go", "run", "-trimpath", "-buildvcs=false", rig.UnoptimizedFlag, "-overlay", overlay, "./cmd/probe")
	run.Dir, run.Stderr = source, &errs
	out, err := run.Output()
	if err != nil {
		t.Fatalf("probe %s: %v\n%s", source, err, &errs)
	}
	return out
}

// upgrade-check judges by these files, so they must be what each release's own code says.
func TestWhatEachReleaseKnowsIsOnFile(t *testing.T) {
	rig.ParallelLong(t)
	for _, r := range compat.Releases() {
		file := filepath.Join("../..", "cmd", "settings", "compat", "releases", r.Commit+".json")
		got := probe(t, rig.CheckOut(t, r.Commit))
		if *keepRelease == r.Commit {
			if err := os.WriteFile(file, got, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if want, err := os.ReadFile(file); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is not what %s says (%v):\n%s", file, r.Name, err, got)
		}
	}
	if !slices.EqualFunc(compat.Releases(), allReleases, func(r compat.Release, commit string) bool { return r.Commit == commit }) {
		t.Errorf("cmd/settings/compat knows other releases than the tests, which know %v", allReleases)
	}
}

// A new key is unknown to earlier releases by itself. A new value of an old key is not: it needs a rule in cmd/settings/compat.
func TestNoKeyAcceptsMoreThanInAReleaseUnnoticed(t *testing.T) {
	rig.ParallelLong(t)
	var now compat.Release
	if err := json.Unmarshal(probe(t, "../.."), &now); err != nil {
		t.Fatal(err)
	}
	for _, r := range compat.Releases() {
		for _, file := range [][2]map[string]string{{r.Settings, now.Settings}, {r.Node, now.Node}} {
			for key, then := range file[0] {
				hasRule := key == "(fields in expressions)" || // it reads this list
					key == "MoogServers" && file[1][key] == "a list of 0 to 32 objects: [ {...} ]"
				if file[1][key] != then && !hasRule && !slices.Contains(knownChanges[r.Commit], [2]string{key, file[1][key]}) {
					t.Errorf("%s accepts %q, in %s %q: add a rule to cmd/settings/compat", key, file[1][key], r.Name, then)
				}
			}
		}
	}
}

// knownChanges are keys with what they accept now, where that differs from a release and has a rule or needs none.
var knownChanges = map[string][][2]string{rig.FirstRelease: {
	{"Filter", "text of at most 4096 bytes"}, // a lower limit
}, rig.SecondRelease: {
	{"Destinations[].Type", "lam, webhook, apex-aiops, azure-logs, pagerduty, servicenow, slack, teams, alertmanager"}, // has a rule
}}

// The verdict about settings is that of each release's own program.
func TestSettingsAreRefusedAsEachReleaseRefusesThem(t *testing.T) {
	forReleases(t, allReleases, func(t *testing.T, older string) {
		release, _ := compat.Find(commitOf(older))
		for _, c := range []struct{ shared, node string }{
			{},
			{shared: `"SeverityMap": {"Closed": 1}, "Mapping": {"custom_info.team": "owner"}, "CallbackActions": {"Mine": 7},`},
			{shared: `"Filter": " severity in ['Error', 'Warning'] and host != '' ",`},
			{shared: `"SeverityMap": {"Resolved": 0},`},
			{shared: `"SdkLanguage": "DEU",`},
			{shared: `"SdkLanguage": null,`},
			{shared: `"Filter": "managementPack == 'SQL'",`},
			{shared: `"Filter": "let rule = name; rule != ''",`},
			{shared: `"Destinations": [{"Name": "default", "Mapping": {"description": "knowledge"}}],`},
			{shared: `"Mapping": {"description": "event.title"},`},
			{shared: `"Mapping": {"description": "let e = event; e.link"},`},
			{shared: `"Mapping": {"description": "let title = event.type; title"},`},
			{shared: `"Destinations": [{"Name": "default", "Filter": "owner == ''"}],`},
			{shared: `"Destinations": [{"Name": "default", "SendOwnChanges": true}],`},
			{shared: `"Destinations": [{"Name": "am", "Type": "alertmanager", "Url": "http://127.0.0.1:9093"}],`},
			{shared: `"Destinations": [{"Name": "chat", "Type": "slack", "UrlSecret": "plain:https://hooks.slack.com/x", "RemindMinutes": 0}],`},
			{shared: `"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "http://127.0.0.1:9", "CloseUrl": "none"}],`},
			{shared: `"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "http://127.0.0.1:9", "Pages": true, "RemindMinutes": 60}],`},
			{shared: `"MuteWindows": [{"Days": "Sun", "Hours": "02:00-06:00", "TimeZone": "UTC", "Host": "sql07"}],`},
			{shared: `"MuteWindows": [{"Days": "Sun", "Hours": "02:00-06:00", "TimeZone": "UTC", "Host": "sql07", "Object": "Sales"}],`},
			{shared: `"MuteWindows": [{"Days": "Sun", "Hours": "02:00-06:00", "TimeZone": "UTC", "Host": "sql07", "AtEnd": "all"}],`},
			{shared: `"IsActiveEventPolling": true,`},
			{shared: `"IsActiveEventPolling": false,`},
			{shared: `"EventFilter": "",`},
			{shared: `"GlobalFilter": "name != 'Noisy'",`},
			{shared: `"Filter": "resolutionState == 'New'",`},
			{shared: `"Mapping": {"class": "closed == 'true' ? 'a' : 'b'"},`},
			{shared: `"FirstStart": "now ",`},
			{shared: "\u00a0"},
			{node: `"RecordDays": 3,`},
			{node: `"Sdk": {},`},
			{node: `"Timing": "relaxed", "Log": {"Level": "WARN"},`},
		} {
			p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: c.shared, NodeSettings: c.node})
			node, shared := filepath.Join(p.Procs[0].Dir, "node.json"), filepath.Join(p.Procs[0].Dir, "SCOMConnectorConfig.json")
			// An address alone may be a gateway's, which has events.
			p.WriteFile(shared, strings.Replace(string(p.ReadFile(shared)), `"ScomAddressHost": "sim", `, "", 1))
			if code, out := rig.RunProgram(t, nil, "check", "--node", node); code != 0 {
				t.Fatalf("%+v is not valid today:\n%s", c, out)
			}
			refused := slices.Concat(release.RejectedInNodeFile(p.ReadFile(node)), release.RejectedInSettings(p.ReadFile(shared)))
			if out, err := exec.Command(older, "check", "--node", node).CombinedOutput(); (err != nil) != (len(refused) > 0) {
				t.Errorf("%+v: the verdict is %q, and the release says\n%s", c, refused, out)
			}
		}
	})
}
