package alertmanager_test

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/publisher/publishertest"
)

func TestAFiringAlertKeepsItsInstanceWhenItsServerBecomesKnown(t *testing.T) {
	const server, instance = "sql07.contoso.corp", "sql07.contoso.corp.SALES"
	target := func(host string) string { return strings.ToLower(host) + ":9182" }
	for _, c := range []struct{ first, next, want string }{
		{instance, server, instance},
		{server, instance, server},
		{server, "sql07", "sql07"}, // another Mapping
	} {
		am := &publishertest.Alertmanager{}
		address := httptest.NewServer(am)
		post := func(host, severity, end string) {
			body := fmt.Sprintf(`{%s"labels":{"scom_alert_id":"1","instance":%q,"target":%q,"severity":%q},"annotations":{"path":%q}}`,
				end, host, target(host), severity, instance)
			leader(t, address.URL).Publish(t.Context(), []alert.Event{{Body: []byte(body)}}, alert.PublishOptions{})
		}
		post(c.first, "warning", "")
		for _, severity := range []string{"warning", "critical"} {
			post(c.next, severity, "")
			if got := am.Firing(); len(got) != 1 || got[0].Labels["instance"] != c.want || got[0].Labels["target"] != target(c.want) {
				t.Errorf("%s, then %s: %+v is firing, want only %s", c.first, c.next, got, c.want)
			}
		}
		post(c.next, "critical", `"endsAt":"2020-01-01T00:00:00Z",`)
		if got := am.Firing(); len(got) > 0 {
			t.Errorf("%s, then %s: %+v is firing after the end", c.first, c.next, got)
		}
		address.Close()
	}
}

func TestOtherLabelsWithADotStillChange(t *testing.T) {
	am := &publishertest.Alertmanager{}
	address := httptest.NewServer(am)
	defer address.Close()
	for _, team := range []string{"ops", "ops.db"} {
		body := fmt.Sprintf(`{"labels":{"scom_alert_id":"1","team":%q},"annotations":{"path":"sql07.contoso.corp.SALES"}}`, team)
		leader(t, address.URL).Publish(t.Context(), []alert.Event{{Body: []byte(body)}}, alert.PublishOptions{})
		if got := am.Firing(); len(got) != 1 || got[0].Labels["team"] != team {
			t.Errorf("%+v is firing, want only the team %s", got, team)
		}
	}
}
