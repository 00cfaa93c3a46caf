package settings

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// withEvents is a file with these servers, and more keys.
func withEvents(servers, more string) string {
	return `{"ScomServers": [` + servers + `], "IsActiveEventPolling": true, "MoogServers": [{"MoogUrl": "https://m/e"}, {"MoogUrl": "https://n/e", "Destination": "second"}], ` + more + `}`
}

const (
	throughSDK  = `{"ScomAddressHost": "s", "Api": "sdk", "UserId": "u", "Password": "plain:x"}`
	withoutSDK  = `{"ScomAddressHost": "s", "UserId": "u", "Password": "plain:x"}`
	hookAt      = `"Type": "webhook", "Url": "https://h/x"`
	azureAt     = `"Type": "azure-logs", "Url": "https://a.ingest.monitor.azure.com", "RuleId": "dcr-00000000000000000000000000000000", "Stream": "Custom-A", "ManagedIdentity": true`
	sharedParts = `"Filter": "severity == 'Error'", "EventFilter": "level == 'Error'", "EventMapping": {"class": "channel"}, `
)

func TestWhoIsSentEvents(t *testing.T) {
	c := mustParse(t, withEvents(throughSDK, sharedParts+`"Destinations": [
		{"Name": "second", "Groups": ["SQL servers"]},
		{"Name": "hook", `+hookAt+`},
		{"Name": "both", `+hookAt+`, "Streams": ["alerts", "events"], "EventFilter": "", "EventMapping": {"what": "source"}, "PreviousName": "old"},
		{"Name": "azure", `+azureAt+`, "Streams": ["events"], "EventStream": "Custom-E", "Computers": ["sql*"]}]`), Options{})
	var got []string
	for _, d := range c.Pipelines() {
		got = append(got, fmt.Sprintf("%s %q %v %v key %q", d.Pipeline(), d.Filter, d.Mapping, d.Computers, d.Shape().KeyField))
	}
	want := []string{
		`alerts/default "severity == 'Error'" map[] [] key "signature"`, `alerts/second "severity == 'Error'" map[] [] key "signature"`,
		`alerts/hook "severity == 'Error'" map[] [] key "signature"`, `alerts/both "severity == 'Error'" map[] [] key "signature"`,
		`events/default "level == 'Error'" map[class:channel] [] key "signature"`,
		`events/both "" map[what:source] [] key ""`,
		`events/azure "level == 'Error'" map[class:channel] [sql*] key "AlertId"`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if w := c.Warnings.Strings(); len(w) != 1 || !strings.Contains(w[0], "Groups: keeps events from this destination") {
		t.Errorf("warnings: %q", w)
	}
	c.IsActiveEventPolling = false
	if n := len(c.Pipelines()); n != 4 {
		t.Errorf("without events there are %d pipelines, want 4", n)
	}
}

func TestEventsNeedAServerThatHasThem(t *testing.T) {
	for server, has := range map[string]bool{
		throughSDK: true,
		withoutSDK: false,
		`{"Url": "https://gateway/OperationsManager", "UserId": "u", "Password": "plain:x"}`:                                           true,
		`{"ScomAddressHost": "s", "Url": "https://gateway:8087/OperationsManager", "UserId": "u", "Password": "plain:x"}`:              true,
		`{"ScomAddressHost": "s:8087", "UserId": "u", "Password": "plain:x"}`:                                                          true,
		`{"ScomAddressHost": "s:443", "UserId": "u", "Password": "plain:x"}`:                                                           false,
		withoutSDK + `, {"ScomAddressHost": "m", "Api": "sdk", "UserId": "u", "Password": "plain:x"}`:                                  true,
		withoutSDK + `, {"ScomAddressHost": "scom2", "UserId": "u", "Password": "plain:x", "Url": "https://scom2/OperationsManager/"}`: false,
	} {
		_, faults := ParseCluster("f", []byte(withEvents(server, "")), Options{})
		if len(faults) > 0 == has || !has && !strings.Contains(faults.Error(), "no server in ScomServers has events") {
			t.Errorf("%s: %v", server, faults)
		}
	}
}

func TestFaultsAboutEvents(t *testing.T) {
	for more, want := range map[string]string{
		`"EventFilter": "severity == 'Error'"`:                                             `EventFilter: unknown field "severity"`,
		`"EventMapping": {"sourc": "host"}`:                                                `EventMapping.sourc: unknown event field`,
		`"EventFilter": "level == 'Critical'"`:                                             "EventFilter: level is never",
		`"Destinations": [{"Name": "h", ` + hookAt + `, "EventMapping": {"a b": "host"}}]`: `Destinations[0].EventMapping.a b:`,
		`"Destinations": [{"Name": "h", ` + azureAt + `, "Streams": ["events"]}]`:          "EventStream: is missing",
		`"Destinations": [{"Name": "h", ` + hookAt + `, "Streams": []}]`:                   "nothing would be sent",
		`"Destinations": [{"Name": "h", ` + hookAt + `, "EventFilter": "true"}]`:           "is not used, since Streams names no events",
		`"IsActiveAlertPolling": false`:                                                    "no alert is read",
	} {
		c, faults := ParseCluster("f", []byte(withEvents(throughSDK, more)), Options{})
		if all := faults.Error() + strings.Join(c.Warnings.Strings(), "\n"); !strings.Contains(all, want) {
			t.Errorf("%s: got %s, want %s", more, all, want)
		}
	}
}

func TestADifferenceSaysWhoIsSentEventsFromNowOn(t *testing.T) {
	with := []byte(withEvents(throughSDK, ""))
	without := []byte(strings.Replace(string(with), `"IsActiveEventPolling": true, `, "", 1))
	for _, c := range []struct {
		old, text []byte
		want      string
	}{
		{without, with, "destination default also receives SCOM's events, beginning with those of the last 24h"},
		{with, without, "destination second no longer receives events; the cursor is kept for 7 days"},
	} {
		if d, err := Diff(c.old, c.text); err != nil || !slices.Contains(d.Notes, c.want) {
			t.Errorf("%v, notes %q, want %q", err, d.Notes, c.want)
		}
	}
}

func TestEventsAreLimitedToTheGroupsOfAnEntryThatNamesThem(t *testing.T) {
	entry := `"Destinations": [{"Name": "h", ` + hookAt + `, "Streams": ["events"], "Groups": ["g"]}]`
	c, faults := ParseCluster("f", []byte(withEvents(throughSDK, entry)), Options{})
	if events := c.EventPipelines(); len(faults) > 0 || len(events) != 3 || !slices.Equal(events[2].Groups, []string{"g"}) {
		t.Errorf("got %+v, %v", events, faults)
	}
}
