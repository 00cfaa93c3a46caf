package processes

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

// fieldChanges are all that each destination's request for one alert differs in from the last release's: + is a new field, ~ another value.
// A chat's layout is left to the golden files of publisher.
var fieldChanges = []struct {
	entry map[string]any
	want  string
}{
	{map[string]any{"Name": "moogsoft"}, ""},
	{map[string]any{"Name": "webhook", "Type": "webhook"}, ""},
	{map[string]any{"Name": "mapped", "Type": "webhook", "Mapping": map[string]string{"key": "event.signature", "text": "event.description"}}, ""},
	{map[string]any{"Name": "apex", "Type": "apex-aiops", "ApiKey": "plain:simulated"}, ""},
	{map[string]any{"Name": "servicenow", "Type": "servicenow", "ApiKey": "plain:simulated"}, "~records.additional_info"},
	{map[string]any{"Name": "pagerduty", "Type": "pagerduty", "RoutingKey": "plain:simulatedRoutingKey0123456789abc"}, "~links.href ~links.text"},
	{map[string]any{"Name": "alertmanager", "Type": "alertmanager"}, "+annotations.page_url +annotations.scom_destination"},
	{map[string]any{"Name": "slack", "Type": "slack"}, "~blocks ~text"},
}

// The last release sends an alert. After the upgrade, this one sends a second alert that differs only in its id and times.
func TestAnUpgradeOnlyAddsFieldsAndSendsNoOpenAlertAgain_Slow(t *testing.T) {
	rig.ParallelLong(t)
	r := &requestLog{bodies: map[string][]string{}}
	server := httptest.NewServer(r)
	defer server.Close()
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: rig.FastSettings})
	node := p.Procs[0]
	path := filepath.Join(node.Dir, "SCOMConnectorConfig.json")
	var shared map[string]any
	must(t, json.Unmarshal(p.ReadFile(path), &shared))
	var entries []map[string]any
	for _, c := range fieldChanges {
		entry := maps.Clone(c.entry)
		entry["FirstStart"] = "open"
		if url := fmt.Sprint(server.URL, "/", entry["Name"]); entry["Type"] == nil {
			shared["MoogServers"] = []map[string]any{{"MoogUrl": url, "Destination": entry["Name"]}}
		} else {
			entry["Url"] = url
		}
		entries = append(entries, entry)
	}
	shared["Destinations"] = entries
	text, _ := json.Marshal(shared)
	p.WriteFile(path, string(text))

	sendWith := func(program string) (id string) {
		id = p.Group.Raise(scomtest.Alert{
			Name: "Disk is full", Description: "2 % are free.", Severity: scomtest.Error, IsMonitorAlert: true,
			PrincipalName: "fs01.contoso.com", ObjectDisplayName: "D:", ObjectPath: "fs01.contoso.com", ObjectID: "0b000000-0000-4000-8000-000000000001",
		})
		node.Executable = program
		node.Start()
		rig.Await(t, "every destination has the alert", time.Minute, func() bool {
			s, err := node.Status()
			arrived := !slices.ContainsFunc(entries, func(e map[string]any) bool { return len(r.about(e["Name"], id)) == 0 })
			return arrived && err == nil && !slices.ContainsFunc(s.Pipelines, unfinished)
		})
		if err := node.Stop(); err != nil {
			t.Error(err)
		}
		return id
	}
	older := sendWith(rig.ReleasedProgram(t, rig.LastRelease))
	sent := map[any][]string{}
	for _, e := range entries {
		sent[e["Name"]] = r.about(e["Name"], older)
	}
	newer := sendWith("")
	for _, c := range fieldChanges {
		name := c.entry["Name"]
		before, after := fieldsOf(t, sent[name][0], older), fieldsOf(t, r.about(name, newer)[0], newer)
		if got := changedFields(before, after); got != c.want {
			t.Errorf("%s: got %q, want %q\nbefore: %v\nafter:  %v", name, got, c.want, before, after)
		}
		if again := r.about(name, older)[len(sent[name]):]; len(again) > 0 && name != "alertmanager" { // which needs repeats
			t.Errorf("%s got the open alert again: %s", name, again)
		}
	}
}

var momentInText = regexp.MustCompile(`\d{4}-\d\d-\d\d[T ][\d:.]+Z?|^\d\.\d+e\+09$`)

// fieldsOf has the values of a request by their paths, without the alert's id and times. Of a list of events it reads the alert's first.
func fieldsOf(t *testing.T, body, id string) map[string]string {
	t.Helper()
	fields := map[string]string{}
	var walk func(path string, value any)
	walk = func(path string, value any) {
		if object, is := value.(map[string]any); is {
			for name, member := range object {
				walk(strings.TrimPrefix(path+"."+name, "."), member)
			}
			return
		}
		if list, is := value.([]any); is && path != "blocks" {
			if i := slices.IndexFunc(list, func(item any) bool { return strings.Contains(fmt.Sprint(item), id) }); i >= 0 {
				walk(path, list[i])
				return
			}
		}
		fields[path] = momentInText.ReplaceAllString(strings.ReplaceAll(fmt.Sprint(value), id, "ID"), "TIME")
	}
	var request any
	must(t, json.Unmarshal([]byte(body), &request))
	walk("", request)
	return fields
}

func changedFields(before, after map[string]string) string {
	var changes []string
	for path := range before {
		if _, stays := after[path]; !stays {
			changes = append(changes, "-"+path)
		}
	}
	for path, value := range after {
		if old, had := before[path]; !had {
			changes = append(changes, "+"+path)
		} else if old != value {
			changes = append(changes, "~"+path)
		}
	}
	slices.Sort(changes)
	return strings.Join(changes, " ")
}

// requestLog is all destinations, each at the path of its name.
type requestLog struct {
	mu     sync.Mutex // guards bodies
	bodies map[string][]string
}

func (r *requestLog) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, _ := io.ReadAll(req.Body)
	name, _, _ := strings.Cut(req.URL.Path[1:], "/")
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bodies[name] = append(r.bodies[name], string(body))
	w.Header().Set("Content-Type", "application/json")
	switch {
	case req.Method == http.MethodGet:
		io.WriteString(w, "[]")
	case name == "slack":
		io.WriteString(w, "ok")
	case name == "pagerduty":
		w.WriteHeader(http.StatusAccepted)
	default:
		io.WriteString(w, `{"success": true}`)
	}
}

// about lists a destination's requests that name the alert.
func (r *requestLog) about(destination any, id string) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(r.bodies[fmt.Sprint(destination)]), func(body string) bool { return !strings.Contains(body, id) })
}
