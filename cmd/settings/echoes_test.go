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
		want    []EchoPolicy
	}{
		{false, 0, `{"Name": "default"}`, []EchoPolicy{EchoOnlyCloses}},
		{false, 1, `{"Name": "default"}`, []EchoPolicy{EchoNone}},
		{true, 1, `{"Name": "default"}`, []EchoPolicy{EchoAll}},
		{false, 0, `{"Name": "default", "SendOwnChanges": true}`, []EchoPolicy{EchoAll}},
		{true, 0, `{"Name": "default", "SendOwnChanges": false}`, []EchoPolicy{EchoOnlyCloses}},
		{true, 1, hook, []EchoPolicy{EchoAll, EchoOnlyCloses}},
	} {
		cfg := mustParse(t, fmt.Sprintf(`{"ScomServers": [{"ScomAddressHost": "scom", "Domain": "D", "UserId": "u", "Password": "plain:p"}],
			"MoogServers": [{"MoogUrl": "https://lam/"}], "SendOwnChanges": %t, "SeverityMap": {"Closed": %d},
			"Destinations": [%s]}`, c.shared, c.closed, c.entries), Options{})
		var got []EchoPolicy
		for _, d := range cfg.AlertPipelines() {
			got = append(got, cfg.EchoPolicy(d))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("shared %t, %s: got %v, want %v", c.shared, c.entries, got, c.want)
		}
	}
}
