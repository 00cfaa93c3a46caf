package settings

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/publisher/normalise"
)

// The examples of docs/destinations.md are accepted without a warning, and their events are complete.
func TestTheManualsDestinationsWork(t *testing.T) {
	text := readManual(t, "destinations")
	blocks := regexp.MustCompile("(?s)```jsonc\r?\n(.*?)```").FindAllStringSubmatch(text, -1)
	if len(blocks) < 2 {
		t.Fatalf("%d examples", len(blocks))
	}
	raised := alert.Alert{
		ID: alert.ID{1}, Name: "Disk is full", Description: "C: has no room", Severity: alert.Error, Priority: alert.High, Category: "Availability",
		PrincipalName: "sql01.contoso.com", ObjectDisplayName: "C:", LastModified: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), TimeAdded: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC),
	}
	for _, b := range blocks {
		list := strings.TrimSpace(b[1])
		if !strings.HasPrefix(list, `"Destinations"`) {
			list = `"Destinations": [` + list + "]"
		}
		if strings.Contains(list, `"events"]`) {
			list = `"IsActiveEventPolling": true, ` + list
		}
		c, faults := ParseCluster("f", []byte(`{"ScomServers": [{"ScomAddressHost": "s", "Api": "sdk", "UserId": "u", "Password": "plain:x"}], "MoogServers": [{"MoogUrl": "https://m/e"}], `+list+"}"), Options{Dir: t.TempDir()})
		if len(faults) > 0 || len(c.Warnings) > 0 {
			t.Errorf("%v %v in\n%s", faults, c.Warnings, list)
			continue
		}
		for _, d := range c.AllDestinations() {
			n, err := normalise.Compile(normalise.Config{ManagementGroup: "MG", Mapping: d.Mapping, Shape: d.Shape()})
			must(t, err)
			for _, state := range []uint8{alert.StateNew, alert.StateClosed} {
				a := raised
				a.ResolutionState = state
				event, err := n.Append(nil, &a)
				if err != nil || !json.Valid(event) || n.ErrorCount() > 0 {
					t.Errorf("%s: %v, %v: %s", d.Name, err, n.LastError(), event)
				}
				t.Logf("%s: %s", d.Name, event)
			}
		}
	}
}

func TestEveryTypeHasARecipe(t *testing.T) {
	text := readManual(t, "destinations")
	for _, name := range TypeNames()[1:] {
		if !strings.Contains(text, `"Type": "`+name+`"`) {
			t.Errorf("docs/destinations.md has no entry of the type %s", name)
		}
	}
}
