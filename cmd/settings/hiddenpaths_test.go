package settings

import (
	"slices"
	"strings"
	"testing"

	"scomconnector/publisher"
)

func TestAShortenedTextHidesThePathsOfDestinationsAndKeepsThem(t *testing.T) {
	const whole = `{"ScomServers": [{"ScomAddressHost": "scom", "Domain": "D", "UserId": "u", "Password": "plain:p"}], "Destinations": [
		{"Name": "a", "Type": "webhook", "Url": "https://hook/KEY1", "CloseUrl": "https://hook?key=KEY2&id={id}",
			"Body": "object", "Mapping": {"id": "event.signature"}, "Headers": {"X": "plain:h"}, "Pages": false},
		{"Name": "b", "Type": "slack", "Url": "https://hooks.slack.com/services/T/B/KEY3"}]}`
	short := string(Shortened([]byte(whole)))
	if strings.Contains(short, "KEY") {
		t.Fatalf("got %s", short)
	}
	if _, faults := ParseCluster("", WithDummySecrets([]byte(short)), Options{}); len(faults) > 0 {
		t.Errorf("the shortened text cannot be checked: %v", faults)
	}

	apply := func(old, new string) *Cluster {
		c := mustParse(t, string(Unmasked([]byte(strings.Replace(short, old, new, 1)), []byte(whole))), Options{})
		return c
	}
	edited := apply(`"Pages": false`, `"Pages": true`)
	a := edited.Destinations[0]
	closeURL := a.value(publisher.Key{Name: "CloseUrl"}).text
	if a.Url != "https://hook/KEY1" || !strings.Contains(closeURL, "KEY2") || len(edited.InvalidValues()) > 0 {
		t.Errorf("after another edit: got %s and %s, %v", a.Url, closeURL, edited.InvalidValues())
	}
	longer := apply(`"CloseUrl": "https://hook/(hidden)`, `"CloseUrl": "https://hook/(hidden)/{id}`)
	if !slices.ContainsFunc(longer.InvalidValues(), Fault.IsAboutMask) {
		t.Error("an address that continues the mask is accepted")
	}
	moved := apply("hooks.slack.com", "elsewhere")
	if strings.Contains(moved.Destinations[1].Url, "KEY") || !slices.ContainsFunc(moved.InvalidValues(), Fault.IsAboutMask) {
		t.Errorf("with another host: got %s, %v", moved.Destinations[1].Url, moved.InvalidValues())
	}
}

func TestAnExportHidesTopicsAndKeysInPathsAndKeepsThem(t *testing.T) {
	const closes = `"Body": "object", "Mapping": {"id": "event.signature", "Topic": "name"}, `
	for keys, stays := range map[string]string{
		`"Type": "ntfy", "Url": "https://ntfy", "Topic": "KEY"`:                                           "https://ntfy",
		`"Type": "ntfy", "Url": "https://ntfy", "Topic": "plain:KEY"`:                                     "https://ntfy",
		`"Type": "Webhook", "Url": "https://hook/in/KEY1", "Headers": {"X": "plain:KEY2"}`:                "https://hook/(hidden)",
		`"Type": "webhook", "Url": "https://hook/v1/in", "CloseUrl": "https://hook?key=KEY1&id={id}"`:     "https://hook/v1/in",
		`"Type": "webhook", "Url": "https://hook/KEYOFLETTERS", "CloseUrl": "https://hook/{id}/close"`:    "/{id}/close",
		`"Type": "webhook", "Url": "https://hook/api/now/table/incident"`:                                 "/table/incident",
		`"Type": "slack", "Url": "https://hooks.slack.com/services/T/B/KEY1"`:                             "hooks.slack.com",
		`"Type": "teams", "Url": "https://teams/workflows/KEY1", "UrlSecret": "plain:?sig=KEY2"`:          "https://teams",
		`"Type": "mattermost", "Url": "https://mattermost/hooks/KEY1"`:                                    "https://mattermost",
		`"Type": "servicenow", "Url": "https://now/api/global/em/jsonv2", "ApiKey": "plain:KEY"`:          "/em/jsonv2",
		`"Type": "webhook", "Url": "https://hook", "Mapping": {"Topic": "name"}, "Password": "plain:KEY"`: `"Topic": "name"`,
	} {
		if strings.Contains(keys, "CloseUrl") {
			keys = closes + keys
		}
		whole := someDestinations(`{"Name": "d", "Alarms": true, `+keys+`}`) + "\n"
		shown := string(Masked([]byte(whole)))
		if strings.Contains(shown, "KEY") || !strings.Contains(shown, stays) {
			t.Errorf("got %s, want %s and no key", shown, stays)
		}
		if _, faults := ParseCluster("", WithDummySecrets([]byte(shown)), Options{}); len(faults) > 0 {
			t.Errorf("%s: the export cannot be checked: %v", keys, faults)
		}

		edit := strings.NewReplacer(`"Alarms": true`, `"Alarms": false`).Replace
		if got := string(Unmasked([]byte(edit(shown)), []byte(whole))); got != edit(whole) {
			t.Errorf("after an edit: got %s, want %s", got, edit(whole))
		}
		moved := strings.ReplaceAll(shown, `"https://`, `"https://other.`)
		if got := string(Unmasked([]byte(moved), []byte(whole))); strings.Contains(got, "KEY") {
			t.Errorf("another host gets the key: %s", got)
		}
		drift, _ := Diff([]byte(shown), []byte(whole))
		if slices.ContainsFunc(drift.Changes, func(c Change) bool { return !c.Hidden }) {
			t.Errorf("%s: the file differs from its own export: %+v", keys, drift.Changes)
		}
	}
}
