package settings

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"scomconnector/publisher"
)

// someDestinations is a file with a LAM and the given entries of Destinations, one a line from line 4 on.
func someDestinations(entries ...string) string {
	return `{"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "plain:x"}],
"MoogServers": [{"MoogUrl": "https://m/e"}], "Filter": "severity == 'Error'", "Mapping": {"class": "name"},
"Destinations": [
` + strings.Join(entries, ",\n") + "]}"
}

func TestEachDestinationHasItsOwnSelection(t *testing.T) {
	c, faults := ParseCluster("f", []byte(someDestinations(
		`{"Name": "default", "Filter": "", "Computers": ["*.emea.contoso.com"]}`,
		`{"Name": "hook", "Type": "WebHook", "Url": "https://h/x"}`,
		`{"Name": "pager", "Type": "webhook", "Url": "https://p/x", "Filter": "priority == 'High'", "Mapping": {"payload.summary": "name"}}`,
	)), Options{})
	if len(faults) > 0 || len(c.Warnings) > 0 {
		t.Fatal(faults, c.Warnings)
	}
	type seen struct {
		pipeline, filter, mapping, computers string
		heartbeats                           bool
	}
	var got []seen
	for _, d := range c.AllDestinations() {
		got = append(got, seen{d.Pipeline(), d.Filter, d.Mapping["class"] + d.Mapping["payload.summary"], strings.Join(d.Computers, " "), d.GetsHeartbeats()})
	}
	want := []seen{
		{"alerts/default", "", "name", "*.emea.contoso.com", true},
		{"alerts/hook", "severity == 'Error'", "name", "", true},
		{"alerts/pager", "priority == 'High'", "name", "", false},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestASiteNeedsNoLAM(t *testing.T) {
	const scom = `{"ScomServers": [{"ScomAddressHost": "s", "UserId": "u", "Password": "plain:x"}]`
	if c, faults := ParseCluster("f", []byte(scom+`, "Destinations": [{"Name": "hook", "Type": "webhook", "Url": "https://h/x"}]}`), Options{}); len(faults) > 0 || len(c.AllDestinations()) != 1 {
		t.Errorf("with a webhook: %v", faults)
	}
	for _, rest := range []string{`}`, `, "MoogServers": []}`, `, "Destinations": []}`} {
		if c, faults := ParseCluster("f", []byte(scom+rest), Options{}); len(faults) > 0 || c.HasDestination() {
			t.Errorf("with %s: %v", rest, faults)
		}
	}
}

func TestAllFaultsOfDestinationsAtOnce(t *testing.T) {
	_, faults := ParseCluster("f", []byte(someDestinations(
		`{"Name": "hook", "Url": "https://h/x"}`,
		`{"Name": "elsewhere"}`,
		`{"Name": "default", "Headers": {"X": "plain:y"}}`,
		`{"Name": "default", "Type": "webhook", "Url": "https://h/x"}`,
		`{"Name": "a", "Type": "webhook", "Headers": {"X Y": "plain:y", "Host": "plain:y", "X-Key": "bare"}, "Username": "u"}`,
		`{"Name": "a", "Type": "webhook", "Url": "https://h/x", "Filter": "severty == 1", "Mapping": {"a": "nope"}}`,
		`{"Name": "b", "Type": "webhook", "Url": "https://h/x", "Streams": ["events"], "Computers": ["D\\x"], "PreviousName": "default"}`,
		`{"Name": "c", "Type": "syslog", "Url": "https://h/x", "Uri": "x"}`,
	)), Options{})
	var got []string
	for _, f := range faults {
		got = append(got, f.String())
	}
	want := []string{
		"f:4: Destinations[0].Type: is missing (accepted: webhook, apex-aiops, ",
		`f:5: Destinations[1].Name: no LAM in MoogServers has the Destination "elsewhere" and an address`,
		"f:6: Destinations[2].Headers: does not belong to a LAM's entry: MoogServers has the LAM's address and credentials",
		`f:7: Destinations[3].Name: "default" is also the name of Destinations[2]`,
		`f:7: Destinations[3].Name: "default" is a Destination in MoogServers: choose another name, or leave Type out if its LAMs are meant`,
		"f:8: Destinations[4].Headers.Host: is set by the connector itself",
		"f:8: Destinations[4].Headers.X Y: is not a valid header name (accepted: letters, digits and -)",
		"f:8: Destinations[4].Headers.X-Key: must say where the value is kept",
		"f:8: Destinations[4].Password: is empty although there is a Username (accepted: env:NAME",
		"f:8: Destinations[4].Url: is missing (accepted: an address that begins with http:// or https://)",
		`f:9: Destinations[5].Filter: unknown field "severty" (nearest: "severity")`,
		`f:9: Destinations[5].Mapping.a: unknown field "nope"`,
		`f:9: Destinations[5].Name: "a" is also the name of Destinations[4]`,
		"f:10: Destinations[6].Computers[0]: \"",
		`f:10: Destinations[6].PreviousName: "default" is still the name of a destination, which keeps its cursor`,
		`f:10: Destinations[6].Streams: without alerts nothing would be sent (accepted: ["alerts"])`,
		`f:11: Destinations[7].Type: "syslog" is not a valid value ` +
			`(accepted: lam, webhook, apex-aiops, `,
		"f:11: Destinations[7].Uri: unknown key; the nearest known key is Url",
	}
	for _, w := range want {
		if !slices.ContainsFunc(got, func(g string) bool { return strings.HasPrefix(g, w) }) {
			t.Errorf("missing: %s", w)
		}
	}
	if len(got) != len(want) {
		t.Errorf("got %d faults, want %d:\n%s", len(got), len(want), strings.Join(got, "\n"))
	}
}

func TestSecretsOfDestinationsAreHiddenAndRestored(t *testing.T) {
	text := []byte(someDestinations(`{"Name": "hook", "Type": "webhook", "Url": "https://h/x", "UrlSecret": "plain:s3cret5", "Username": "u", "Password": "plain:s3cret1",
		"Headers": {"X-Key": "plain:s3cret2", "X-Other": "env:OTHER"}, "ProxyUrl": "plain:http://u:s3cret3@proxy:3128"}`))
	masked := Masked(text)
	if s := string(masked); strings.Contains(s, "s3cret") || !strings.Contains(s, `"X-Other": "env:OTHER"`) {
		t.Errorf("got %s", masked)
	}
	changed := []byte(strings.Replace(string(masked), `"name"`, `"category"`, 1))
	if s := string(Unmasked(changed, text)); strings.Count(s, "s3cret") != 4 || !strings.Contains(s, `"category"`) {
		t.Errorf("not restored: %s", s)
	}
	moved := []byte(strings.Replace(string(masked), "https://h/x", "https://evil/x", 1))
	if s := string(Unmasked(moved, text)); strings.Contains(s, "s3cret") {
		t.Errorf("a secret for another address: %s", s)
	}
	other := []byte(strings.Replace(string(text), "s3cret2", "s3cret4", 1))
	d, err := Diff(text, other)
	if err != nil || len(d.Changes) != 1 || d.Changes[0].Key != "Destinations[0].Headers" || !d.Changes[0].Hidden || strings.Contains(d.Changes[0].New, "s3cret") {
		t.Errorf("got %+v, %v", d, err)
	}
}

func TestAKeyInTheAddressIsNeverQuoted(t *testing.T) {
	for _, c := range []struct{ entry, want string }{
		{`"Url": "https://hooks.slack.com/services/T0/B0/s3cret"`, ""},
		{`"Url": "https://h/x?key=s3cret"`, "contains a ? or #: a webhook has that part of its address in UrlSecret"},
		{`"Url": "https://h/x", "UrlSecret": "s3cret"`, "UrlSecret: must say where the secret is kept"},
		{`"Url": "https://h/x", "UrlSecret": "plain:https://other/s3cret"`, "f:4: Destinations[0].UrlSecret: names another server than Url: encrypt it"},
		{`"Url": "https://hooks.slack.com/services", "UrlSecret": "plain:T0/B0/s3cret"`, ""},
	} {
		cfg, faults := ParseCluster("f", []byte(someDestinations(`{"Name": "hook", "Type": "webhook", `+c.entry+"}")), Options{})
		got := fmt.Sprint(faults, cfg.Warnings)
		if len(faults) == 0 {
			got += fmt.Sprint(cfg.CheckReadable(), cfg.CheckLocalFiles("f"))
		}
		if !strings.Contains(got, c.want) || strings.Contains(got, "s3cret") || c.want == "" && got != " []<nil> " {
			t.Errorf("%s: got %s", c.entry, got)
		}
	}
}

func TestAWebhooksClientHasAllItsSecrets(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "hook-key"), []byte("k3y\r\n"), 0o600))
	c := mustParse(t, someDestinations(`{"Name": "hook", "Type": "webhook", "Url": "https://h/x",
		"Headers": {"X-Key": "file:hook-key"}, "BodySecrets": {"app_key": "plain:k4y"},
		"Accept": [202], "Body": "wrapped", "WrapName": "records",
		"CaFile": "ca.pem", "ClientCertFile": "me.pem", "ProxyUrl": "plain:http://u:p%40ss@proxy:3128"}`), Options{Dir: dir})
	got, err := c.PublisherConfig(c.AllDestinations()[1])
	want := publisher.Config{
		Name: "hook", MaxPayloadBytes: 1 << 20,
		Kind: publisher.Webhook{
			Body:            publisher.BodyWrapped,
			ListName:        "records",
			SuccessStatuses: []int{202},
			Headers:         map[string]string{"X-Key": "k3y"},
			Fields:          map[string]string{"app_key": "k4y"},
		},
		Endpoints: []publisher.EndpointConfig{{
			Name: "hook", URL: "https://h/x", PublicKeyFile: filepath.Join(dir, "ca.pem"), ClientCertFile: filepath.Join(dir, "me.pem"), ClientKeyFile: filepath.Join(dir, "me.pem"),
			ProxyURL: "proxy:3128", ProxyUsername: "u", ProxyPassword: "p@ss",
		}},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v (%v)\nwant %+v", got, err, want)
	}
	must(t, os.Remove(filepath.Join(dir, "hook-key")))
	if err := c.CheckReadable(); err == nil || !strings.Contains(err.Error(), "destination hook: its Headers.X-Key: read the secret") {
		t.Errorf("without the file: %v", err)
	}
}

// Moogsoft's connector had no destinations, so none of their values can be one that it has encrypted.
func TestAValueWithoutItsPlaceGetsAdviceThatFitsItsKey(t *testing.T) {
	for keys, want := range map[string]string{
		`"Headers": {"Content-Type": "application/json"}`:      "write plain: before a value that is not a secret",
		`"Body": "object", "BodySecrets": {"team": "hunter2"}`: "write plain: before a value that is not a secret",
		`"Username": "u", "Password": "hunter2"`:               "must say where the secret is kept",
	} {
		_, faults := ParseCluster("f", []byte(someDestinations(`{"Name": "h", "Type": "webhook", "Url": "https://h/x", `+keys+`}`)), Options{})
		if got := fmt.Sprint(faults); !strings.Contains(got, want) || strings.Contains(got, "Moogsoft") || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want %q", keys, got, want)
		}
	}
}

func TestAFixedTextInMappingIsToldToHaveQuotes(t *testing.T) {
	for text, want := range map[string]bool{"SCOM": true, "SCOM production": true, "scom-1.contoso.com": true, "hostt": false, "descriptn": false, "host + SCOM": false, "lowr(SCOM)": false} {
		_, faults := ParseCluster("f", []byte(someDestinations(`{"Name": "default", "Mapping": {"source": "`+text+`"}}`)), Options{})
		got := fmt.Sprint(faults)
		if len(faults) == 0 || strings.Contains(got, `single quotes: "'`+text+`'"`) != want || want && strings.Contains(got, "nearest") {
			t.Errorf("%s: got %s", text, got)
		}
	}
}
