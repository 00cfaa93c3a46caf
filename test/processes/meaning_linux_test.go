package processes

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

// meaningGolden is what the program of rig.LastRelease has sent for testdata/meaning.json, one line for each destination and alert.
const meaningGolden = "testdata/meaning.txt"

var keepMeaning = flag.Bool("keep-meaning", false, "write "+meaningGolden+" with the program of the last release")

// meaningCases is testdata/meaning.json.
type meaningCases struct {
	Alerts       []scomtest.Alert
	Shared       map[string]any
	Destinations []map[string]any // entries of the settings' Destinations; the test adds the addresses
	// Corrections are the only differences from the golden file. Note is a passage of the changelog.
	Corrections []struct {
		Note        string
		Gone, Added []string
	}
}

func readMeaningCases(t *testing.T) (c meaningCases) {
	t.Helper()
	text, err := os.ReadFile("testdata/meaning.json")
	if err == nil {
		err = json.Unmarshal(text, &c)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func goldenMeaning(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile(meaningGolden)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

// An alert that the last release has opened must be closed under the same signature, and the same settings must select the same alerts.
func TestSettingsMeanWhatTheyMeantInTheLastRelease(t *testing.T) {
	rig.Parallel(t)
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	want := goldenMeaning(t)
	for _, c := range readMeaningCases(t).Corrections {
		if c.Note == "" || !strings.Contains(string(changelog), c.Note) {
			t.Errorf("the changelog does not say %q", c.Note)
		}
		want = append(without(want, c.Gone), c.Added...)
	}
	compareLines(t, meaningOf(t, ""), want)
}

func TestTheGoldenMeaningIsThatOfTheLastRelease_Slow(t *testing.T) {
	rig.ParallelLong(t)
	got := meaningOf(t, rig.ReleasedProgram(t, rig.LastRelease))
	if *keepMeaning {
		must(t, os.WriteFile(meaningGolden, []byte(strings.Join(got, "\n")+"\n"), 0o644))
	}
	compareLines(t, got, goldenMeaning(t))
}

func without(lines, others []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(l string) bool { return slices.Contains(others, l) })
}

func compareLines(t *testing.T, got, want []string) {
	t.Helper()
	if gone, added := without(want, got), without(got, want); len(gone)+len(added) > 0 {
		t.Errorf("no longer sent:\n%s\nnewly sent:\n%s", strings.Join(gone, "\n"), strings.Join(added, "\n"))
	}
}

// meaningOf runs a program on the cases, and returns what the destinations have received, sorted.
func meaningOf(t *testing.T, program string) []string {
	t.Helper()
	cases := readMeaningCases(t)
	r := &meaningReceiver{lines: map[string]bool{}, names: map[string]string{}}
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: rig.FastSettings})
	for i, a := range cases.Alerts {
		a.ID = fmt.Sprintf("00000000-0000-4000-8000-0000000000%02x", 0xa0+i)
		r.names[a.ID] = a.Name
		p.Group.Raise(a)
	}
	server := httptest.NewServer(r)
	defer server.Close()

	path := filepath.Join(p.Procs[0].Dir, "SCOMConnectorConfig.json")
	must(t, json.Unmarshal(p.ReadFile(path), &cases.Shared))
	var lams []map[string]any
	for _, d := range cases.Destinations {
		if url := fmt.Sprint(server.URL, "/", d["Name"]); d["Type"] == nil {
			lams = append(lams, map[string]any{"MoogUrl": url, "Destination": d["Name"]})
		} else {
			d["Url"] = url
		}
	}
	cases.Shared["MoogServers"], cases.Shared["Destinations"] = lams, cases.Destinations
	text, _ := json.Marshal(cases.Shared)
	p.WriteFile(path, string(text))

	node := p.Procs[0]
	node.Executable = program
	node.Start()
	rig.Await(t, "every destination has been sent its first read", time.Minute, func() bool {
		s, err := node.Status()
		return err == nil && len(s.Pipelines) == len(cases.Destinations) &&
			!slices.ContainsFunc(s.Pipelines, unfinished)
	})
	if err := node.Stop(); err != nil {
		t.Error(err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.lines))
}

// unfinished reports whether a pipeline may still send something of its first read, which takes more than one poll.
func unfinished(p v1.Pipeline) bool {
	return !p.LagKnown || p.Flow.Polls.Count < 4 || p.Flow.Waiting > 0 || p.Flow.MoreWaiting
}

// meaningReceiver is all destinations, each at the path of its name.
type meaningReceiver struct {
	names map[string]string // of the alerts, by id

	mu    sync.Mutex // guards lines
	lines map[string]bool
}

func (r *meaningReceiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, _ := io.ReadAll(req.Body)
	var events []json.RawMessage
	if json.Unmarshal(body, &events) != nil {
		var wrapped struct{ Events []json.RawMessage }
		json.Unmarshal(body, &wrapped)
		events = wrapped.Events
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, event := range events {
		for id, name := range r.names {
			if strings.Contains(string(event), id) { // the connector's own events have none
				r.lines[meaningLine(req.URL.Path[1:], name, event)] = true
			}
		}
	}
	w.Header().Set("Content-Type", "application/json")
	io.WriteString(w, `{"success": true}`)
}

// meaningLine has what identifies and rates an alert at the destination. Of a filter only the selection counts.
func meaningLine(destination, alert string, event []byte) string {
	line := destination + " | " + alert
	if strings.HasPrefix(destination, "filter-") {
		return line
	}
	var fields map[string]any
	json.Unmarshal(event, &fields)
	for _, name := range []string{"signature", "deduplication_key", "key", "external_id", "source", "class", "severity"} {
		if v, has := fields[name]; has {
			line += fmt.Sprintf(" | %s=%v", name, v)
		}
	}
	return line
}
