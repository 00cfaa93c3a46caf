package jira

import (
	"encoding/json"
	"net/url"
	"strings"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
)

func TestTheRequestsOfAnEvent(t *testing.T) {
	critical := alert.Facts{Severity: alert.Error}
	warning := alert.Facts{Severity: alert.Warning}
	closed := alert.Version{State: alert.StateClosed}
	acknowledged := alert.Version{State: alert.StateAcknowledged}
	for name, c := range map[string]struct {
		event alert.Event
		want  string
	}{
		"a Warning":  {alert.Event{Facts: warning, Pages: true}, "create a%2Fb::T"},
		"a Critical": {alert.Event{Facts: critical, Pages: true}, "create a%2Fb::T::critical"},
		"an alarm":   {alert.Event{Kind: "scom-outage"}, "create a%2Fb::T::critical"},
		"a reminder": {alert.Event{Facts: critical, IsUpdate: true, Pages: true}, "create a%2Fb::T::critical"},
		"a rise":     {alert.Event{Facts: critical, IsUpdate: true, Pages: true, Escalated: true}, "create a%2Fb::T::critical, close a%2Fb::T"},
		"a fall":     {alert.Event{Facts: warning, IsUpdate: true}, ""},
		"a close":    {alert.Event{Facts: warning, Version: closed}, "close a%2Fb::T, close a%2Fb::T::critical, close a%2Fb"},
		"a clear":    {alert.Event{Kind: "scom-outage", Precaution: true}, "close a%2Fb::T::critical, close a%2Fb::T, close a%2Fb"},
		"a test":     {alert.Event{Facts: warning, Kind: publisher.KindTest}, "close a%2Fb::T"},
		"an acknowledgement": {
			alert.Event{Facts: warning, Version: acknowledged, IsUpdate: true},
			"acknowledge a%2Fb::T, acknowledge a%2Fb::T::critical, acknowledge a%2Fb",
		},
		"a fall while acknowledged": {alert.Event{Facts: warning, Version: acknowledged, PreviousState: acknowledged.State, IsUpdate: true}, ""},
		"opened as acknowledged":    {alert.Event{Facts: warning, Version: acknowledged, Pages: true}, "create a%2Fb::T"},
		"resent as acknowledged":    {alert.Event{Facts: warning, Version: acknowledged}, "create a%2Fb::T, acknowledge a%2Fb::T"},
	} {
		c.event.Body = []byte(`{"alias":"a/b","priority":"P1"}`)
		var got []string
		for _, request := range (kind{mark: "::T"}).Compose([]alert.Event{c.event}) {
			if path := strings.Split(strings.TrimSuffix(request.Subpath, "?identifierType=alias"), "/"); len(path) == 3 {
				got = append(got, path[2]+" "+path[1])
				continue
			}
			var created struct{ Alias string }
			if err := json.Unmarshal(request.Body, &created); err != nil {
				t.Fatal(err)
			}
			got = append(got, "create "+url.PathEscape(created.Alias))
		}
		if text := strings.Join(got, ", "); text != c.want {
			t.Errorf("%s: got %q, want %q", name, text, c.want)
		}
	}
}

// Another mark would leave the open alerts open for ever.
func TestATeamsMarkNeverChanges(t *testing.T) {
	if got := teamMark("GenieKey 5107a7ed-0000-4000-8000-00000000c0de"); got != "::a69062cf" {
		t.Errorf("got %s", got)
	}
}

func TestAnyBeginningOfTheAddressIsCompleted(t *testing.T) {
	for path, want := range map[string]string{
		"": alertsPath, "/": alertsPath, "/jsm/ops": alertsPath, "/jsm/ops/integration/": alertsPath, "/jsm/ops/integration/v2": alertsPath,
		"/v2/alerts": "/v2/alerts", "/js": "/js",
	} {
		address := &url.URL{Path: path}
		if _, err := (kind{}).Open(publisher.SessionConfig{URL: address}); err != nil || address.Path != want {
			t.Errorf("%q: got %q and %v, want %q", path, address.Path, err, want)
		}
	}
}
