package settings

import (
	"fmt"
	"slices"
	"testing"
)

func TestADestinationsSendOwnChangesReplacesTheDefault(t *testing.T) {
	const hook = `{"Name": "hook", "Type": "webhook", "Url": "https://hook/", "SendOwnChanges": false}`
	for _, c := range []struct {
		shared  bool
		closed  int
		entries string
		want    []Echoes
	}{
		{false, 0, `{"Name": "default"}`, []Echoes{OnlyCloses}},
		{false, 1, `{"Name": "default"}`, []Echoes{NoEchoes}},
		{true, 1, `{"Name": "default"}`, []Echoes{AllEchoes}},
		{false, 0, `{"Name": "default", "SendOwnChanges": true}`, []Echoes{AllEchoes}},
		{true, 0, `{"Name": "default", "SendOwnChanges": false}`, []Echoes{OnlyCloses}},
		{true, 1, hook, []Echoes{AllEchoes, OnlyCloses}},
	} {
		cfg, faults := ParseCluster("", fmt.Appendf(nil, `{"ScomServers": [{"ScomAddressHost": "scom", "Domain": "D", "UserId": "u", "Password": "plain:p"}],
			"MoogServers": [{"MoogUrl": "https://lam/"}], "SendOwnChanges": %t, "SeverityMap": {"Closed": %d},
			"Destinations": [%s]}`, c.shared, c.closed, c.entries), Options{})
		if err := faults.Err(); err != nil {
			t.Fatal(err)
		}
		var got []Echoes
		for _, d := range cfg.OfAlerts() {
			got = append(got, cfg.Echoes(d))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("shared %t, %s: got %v, want %v", c.shared, c.entries, got, c.want)
		}
	}
}
