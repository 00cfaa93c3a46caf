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
		want  string // without the signature, for which - stands
	}{
		"a Warning":  {alert.Event{Facts: warning, Pages: true}, "create T::warning"},
		"an alarm":   {alert.Event{Kind: "scom-outage"}, "create T::critical"},
		"a reminder": {alert.Event{Facts: critical, IsUpdate: true, Pages: true}, "create T::critical"},
		"a rise": {
			alert.Event{Facts: critical, PreviousSeverity: alert.Warning, IsUpdate: true, Pages: true, Escalated: true},
			"create T::critical, close T::warning",
		},
		"a lesser rise": {
			alert.Event{Facts: warning, PreviousSeverity: alert.Information, IsUpdate: true, Pages: true, Escalated: true},
			"create T::warning, close T::info",
		},
		"a fall":  {alert.Event{Facts: warning, IsUpdate: true}, ""},
		"a close": {alert.Event{Facts: warning, PreviousSeverity: alert.Warning, Version: closed}, "close T::warning, close T::critical, close -"},
		"a close of an unknown alert": {
			alert.Event{Facts: warning, Version: closed},
			"close T::warning, close T::critical, close T::info, close -",
		},
		"a new key": {
			alert.Event{Facts: critical, PreviousSeverity: alert.Error, FormerReceivers: []string{"F"}},
			"create T::critical, close F::warning, close F::critical",
		},
		"a clear": {alert.Event{Kind: "scom-outage", Precaution: true}, "close T::warning, close T::critical, close -"},
		"a test":  {alert.Event{Facts: warning, Kind: publisher.KindTest}, "close T::warning"},
		"an acknowledgement": {
			alert.Event{Facts: warning, PreviousSeverity: alert.Warning, Version: acknowledged, IsUpdate: true},
			"acknowledge T::warning, acknowledge T::critical, acknowledge -",
		},
		"a fall while acknowledged": {alert.Event{Facts: warning, Version: acknowledged, PreviousState: acknowledged.State, IsUpdate: true}, ""},
		"opened as acknowledged":    {alert.Event{Facts: warning, Version: acknowledged, Pages: true}, "create T::warning"},
		"resent as acknowledged":    {alert.Event{Facts: warning, Version: acknowledged}, "create T::warning, acknowledge T::warning"},
	} {
		c.event.Body = []byte(`{"alias":"a/b","priority":"P1"}`)
		var got []string
		for _, request := range (kind{receiver: "T"}).Compose([]alert.Event{c.event}) {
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
		if text := strings.NewReplacer("a%2Fb::", "", "a%2Fb", "-").Replace(strings.Join(got, ", ")); text != c.want {
			t.Errorf("%s: got %q, want %q", name, text, c.want)
		}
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
