package settings

import (
	"fmt"
	"strings"
	"testing"
)

func TestAnotherPathIsAnotherLAM(t *testing.T) {
	at := func(url string) Destination {
		return Destination{Type: TypeLAM, Endpoints: []MoogServer{{Address: url}}}
	}
	if at("https://moog/events/test").SameReceiver(at("https://moog/events/production")) {
		t.Error("they are the same receiver")
	}
}

func TestAnotherPathIsAnotherWebhook(t *testing.T) {
	at := func(url string) *Cluster {
		c, _ := ParseCluster("", fmt.Appendf(nil, `{"Destinations": [{"Name": "hook", "Type": "webhook", "Url": %q}]}`, url), Options{})
		return c
	}
	for url, want := range map[string]int{"https://hook/new": 1, "https://hook/old?team=b": 1, "https://HOOK:443/old/": 0} {
		if got := len(at("https://hook/old").OriginsOf(at(url)).Moves(at(url))); got != want {
			t.Errorf("%s: got %d moves, want %d", url, got, want)
		}
	}
}

// The checksums are stored. If they changed, an upgrade would send all open alerts again.
func TestOnlyAnAddressOrAnAccountsKeyChangesTheReceiversChecksum(t *testing.T) {
	const hook = `"Type": "webhook", "Url": "https://hook/in", `
	for entry, want := range map[string]string{
		hook + `"Username": "a", "Password": "plain:a"`:                        "15b5e33c",
		hook + `"Username": "b", "Password": "plain:b"`:                        "15b5e33c",
		hook + `"Headers": {"X-Key": "plain:b"}`:                               "15b5e33c",
		hook + `"UrlSecret": "plain:?key=a"`:                                   "7d321efc",
		`"Type": "pagerduty", "RoutingKey": "plain:a"`:                         "8f49bdb7",
		`"Type": "pagerduty", "RoutingKey": "plain:b"`:                         "b26db4eb",
		`"Type": "pagerduty", "RoutingKey": "file:no-such-file"`:               "",
		`"Type": "ntfy", "Url": "https://ntfy", "Topic": "scom"`:               "4b47f745",
		`"Type": "ntfy", "Url": "https://ntfy", "Topic": "plain:scom"`:         "4b47f745",
		`"Type": "ntfy", "Url": "https://ntfy", "Topic": "file:no-such-file"`:  "",
		`"Type": "apex-aiops", "Url": "https://apex", "ApiKey": "plain:a"`:     "f4a76747",
		`"Type": "servicenow", "Url": "https://now", "ApiKey": "plain:a"`:      "8f00bc01",
		`"Type": "servicenow", "Url": "https://NOW:443/", "ApiKey": "plain:b"`: "8f00bc01",
	} {
		c, _ := ParseCluster("", fmt.Appendf(nil, `{"Destinations": [{"Name": "d", %s}]}`, entry), Options{})
		if got := c.AlertPipelines()[0].ReceiverChecksums(); got != want {
			t.Errorf("%s: got %q, want %q", entry, got, want)
		}
	}
}

func TestWhichWebhooksAreSentTheOpenAlertsAfterANewSecret(t *testing.T) {
	const header, closeURL = `"Headers": {"Authorization": "plain:#", "X-Site": "plain:1"}`, `, "CloseUrl": "https://hook/close"`
	for keys, want := range map[string]bool{
		header + closeURL + `, "Pages": true`:                             true,
		header + closeURL:                                                 false,
		header + `, "Pages": true`:                                        false,
		`"UrlSecret": "plain:/#"`:                                         true,
		`"UrlSecret": "plain:/#", "Changes": "open-close"`:                false,
		`"UrlSecret": "plain:/#", "Changes": "open-close", "Pages": true`: true,
	} {
		with := func(secret string) Destination {
			const hook = `{"Name": "n", "Type": "webhook", "Url": "https://hook", "Body": "object", `
			return withEntries(hook + strings.ReplaceAll(keys, "#", secret) + `}`).AlertPipelines()[0]
		}
		before, after := with("a"), with("b")
		moved := before.ReceiverChecksums() != after.ReceiverChecksums()
		if got := moved && after.DropsDuplicates(); got != want || moved == before.SameReceiver(after) {
			t.Errorf("%s: resent is %t, want %t; moved is %t", keys, got, want, moved)
		}
	}
}
