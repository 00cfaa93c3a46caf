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
		entries string
		want    []Echoes
	}{
		{false, `{"Name": "default"}`, []Echoes{NoEchoes}},
		{true, `{"Name": "default"}`, []Echoes{AllEchoes}},
		{false, `{"Name": "default", "SendOwnChanges": true}`, []Echoes{AllEchoes}},
		{true, `{"Name": "default", "SendOwnChanges": false}`, []Echoes{NoEchoes}},
		{true, hook, []Echoes{AllEchoes, OnlyCloses}},
	} {
		cfg, faults := ParseCluster("", fmt.Appendf(nil, `{"ScomServers": [{"ScomAddressHost": "scom", "Domain": "D", "UserId": "u", "Password": "plain:p"}],
			"MoogServers": [{"MoogUrl": "https://lam/"}], "SendOwnChanges": %t, "Destinations": [%s]}`, c.shared, c.entries), Options{})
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
