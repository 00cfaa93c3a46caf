package publishertest_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/publisher/publishertest"
)

const firstLog = "/incidents/Q0000000000001/log_entries?is_overview=true&time_zone=UTC"

func pagerWith(setup publishertest.PagerSetup, keys ...string) *publishertest.PagerDuty {
	p := publishertest.NewPagerDuty(routingKey)
	setup.APIKey = "reader"
	p.Configure(setup)
	sendToPager(p, "trigger", keys...)
	return p
}

// withKey replaces the API key of each request.
func withKey(vendor http.Handler, key string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("Authorization", "Token token="+key)
		vendor.ServeHTTP(w, r)
	})
}

func TestPagerDutySortsIncidents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pagerWith(publishertest.PagerSetup{}, "a", "b", "c")
		for _, key := range []string{"b", "c", "a"} {
			synctest.Sleep(time.Second)
			p.Resolve(key, "Ada")
		}
		for order, want := range map[string]string{
			"resolved_at:desc": "1; 3; 2", "resolved_at": "2; 3; 1", "incident_number:desc": "3; 2; 1", "created_at:asc,resolved_at:desc": "1; 3; 2",
		} {
			wantList(t, p, "/incidents?sort_by="+order, "incident_number", want)
		}
		for _, query := range []string{
			"sort_by=updated_at", "sort_by=created_at:down", "sort_by=urgency,created_at,resolved_at", "date_range=week",
			"since=1999-01-01T00:00:00Z&until=2000-01-01T00:00:00Z",
		} {
			wantStatus(t, p, "/incidents?"+query, http.StatusBadRequest)
		}
		wantStatus(t, p, "/incidents/Q0000000000001/alerts?statuses[]=acknowledged", http.StatusBadRequest)
		wantStatus(t, p, "/incidents/Q0000000000009/log_entries", http.StatusNotFound)
		synctest.Sleep(32 * 24 * time.Hour)
		wantList(t, p, "/incidents?incident_key=a", "incident_number", "")
		wantList(t, p, "/incidents?incident_key=a&date_range=all", "incident_number", "1")
	})
}

func TestPagerDutyKeepsServicesAndAccountsApart(t *testing.T) {
	p := pagerWith(publishertest.PagerSetup{Suppress: func(key string, _ publishertest.PagerPayload) bool { return key == "quiet" }}, "a", "quiet", "b")
	secondKey := strings.Repeat("2", 32)
	second := p.AddService(secondKey)
	for range 120 { // the first service has used some of its own quota
		event := `{"routing_key":%q,"event_action":"trigger","dedup_key":"a","payload":{"summary":"Disk full","source":"sql01","severity":"error"}}`
		if w := callVendor(p, http.MethodPost, publishertest.PagerDutyPath, fmt.Sprintf(event, secondKey)); w.Code != http.StatusAccepted {
			t.Fatalf("got %d for an event", w.Code)
		}
	}
	p.AddOtherToolIncident("a", "Eve")
	p.AddOtherTeamIncidents(100)
	second.Acknowledge("a", "Ada")
	wantList(t, p, "/incidents?incident_key=a", "incident_number status", "1 triggered; 3 acknowledged; 4 resolved")
	wantList(t, p, "/incidents?incident_key=quiet", "incident_number", "")
	p.Move("a", second)
	p.MergeIntoOtherTeam("b", "Ada")
	wantList(t, p, "/incidents?service_ids[]="+p.ServiceID(), "incident_number status", "2 resolved; 4 resolved")
	wantList(t, p, "/incidents?service_ids[]="+second.ServiceID(), "incident_number", "1; 3")
	wantList(t, p, "/incidents?incident_key=b", "incident_number alert_counts/triggered", "105 2")

	other := p.AddOtherAccount("stranger")
	wantList(t, withKey(p, "stranger"), "/incidents", "status", "")
	other.AddForeignIncident("a", "")
	wantList(t, withKey(p, "stranger"), "/incidents", "status", "triggered")
	wantStatus(t, withKey(p, "stranger"), "/incidents/Q0000000000001", http.StatusNotFound)
}

func TestPagerDutyTriggersAgainAndResolvesByTimers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pagerWith(publishertest.PagerSetup{AckTimeout: 30 * time.Minute, ResolveAfter: 4 * time.Hour, OldestFirst: true}, "a", "b")
		p.ResolveByTool("b")
		p.Acknowledge("a", "Ada")
		synctest.Sleep(10 * time.Minute)
		p.Reassign("a", "Ada")
		wantList(t, p, "/incidents", "status last_status_change_by/type", "triggered user_reference; resolved service_reference")
		p.Acknowledge("a", "Bob")
		synctest.Sleep(5 * time.Hour)
		wantList(t, p, firstLog+"&since=2000-01-01T00:10:00Z", "type channel/type created_at", "assign_log_entry website 2000-01-01T00:10:00Z; "+
			"acknowledge_log_entry website 2000-01-01T00:10:00Z; unacknowledge_log_entry timeout 2000-01-01T00:40:00Z; resolve_log_entry timeout 2000-01-01T04:00:00Z")
		wantList(t, p, firstLog+"&until=2000-01-01T00:10:00Z&offset=1", "type", "acknowledge_log_entry")
		wantList(t, p, "/incidents/Q0000000000002/log_entries?offset=2", "type channel/type", "resolve_log_entry api")
	})
}

func TestPagerDutyLimitsEachKeyForAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pagerWith(publishertest.PagerSetup{MoreAPIKeys: []string{"second"}})
		for range 960 {
			wantStatus(t, p, "/incidents", http.StatusOK)
		}
		synctest.Sleep(40 * time.Second)
		h := wantStatus(t, p, "/incidents", http.StatusTooManyRequests)
		if got := h.Get("Ratelimit-Limit") + " " + h.Get("Ratelimit-Remaining") + " " + h.Get("Ratelimit-Reset"); got != "960 0 20" {
			t.Errorf("got the limit, rest and reset %s, want 960 0 20", got)
		}
		wantStatus(t, withKey(p, "second"), "/incidents", http.StatusOK)
		synctest.Sleep(20 * time.Second)
		wantStatus(t, p, "/incidents", http.StatusOK)
		if p.RateLimitedReads() != 1 || p.BusiestMinute() != 961 {
			t.Errorf("got %d limited and %d in a minute, want 1 and 961", p.RateLimitedReads(), p.BusiestMinute())
		}
	})
}

func TestReadsTakeTimeFailAndAreTooLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, start := pagerWith(publishertest.PagerSetup{}, "a"), time.Now()
		p.SetConditions(publishertest.VendorConditions{ReadDelay: time.Second, FailEvery: 2, Padding: 2})
		wantList(t, p, "/incidents?limit=1", "status", "triggered; <nil>; <nil>")
		wantStatus(t, p, "/incidents", http.StatusBadGateway)
		if got := time.Since(start); got != 2*time.Second {
			t.Errorf("two reads took %v, want 2 s", got)
		}
	})
}

func TestServiceNowKeepsWhoResolvedAnIncident(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := instanceWith("edited", "noted", "cleared")
		s.Configure(publishertest.ServiceNowSetup{NoteOnClose: true})
		for _, key := range []string{"edited", "noted", "cleared"} {
			s.OpenIncident(key, "")
		}
		s.ResolveIncident("edited", "ada")
		s.ResolveIncident("noted", "ada")
		sendToInstance(s, "cleared", "0")
		synctest.Sleep(time.Minute)
		s.EditIncident("edited", "bob")
		target := alertsWhere("") + ",incident.resolved_at,incident.resolved_by.user_name"
		const fields = "incident.sys_updated_by incident.resolved_by.user_name incident.resolved_at"
		wantList(t, s, target, fields, "bob ada 2000-01-01 00:00:00; system ada 2000-01-01 00:00:00; system  2000-01-01 00:00:00")
		s.Configure(publishertest.ServiceNowSetup{HiddenFields: []string{"incident.*"}})
		wantList(t, s, target+"&sysparm_limit=1", "state "+fields, "Closed <nil> <nil> <nil>")
	})
}

func TestServiceNowClosesSecondariesInEitherName(t *testing.T) {
	for want, setup := range map[string]publishertest.ServiceNowSetup{"ada; ada": {}, "ada; system": {JobClosesSecondaries: true}} {
		s := instanceWith("primary", "secondary")
		s.Configure(setup)
		s.Group("secondary", "primary")
		s.CloseAlert("primary", "ada")
		wantList(t, s, alertsWhere("state=Closed"), "sys_updated_by", want)
	}
}

func TestServiceNowFindsOddKeysUnlessItIgnoresConditions(t *testing.T) {
	s := instanceWith("a,b", "c^d", "e")
	s.AddOldRows(1, "old", time.Hour)
	wantList(t, s, alertsWhere("message_keyINa,b,c^^d"), "message_key", "c^d")
	wantList(t, s, alertsWhere("message_key=a,b^ORmessage_key=old3"), "message_key state", "a,b Open; old3 Closed")
	s.Configure(publishertest.ServiceNowSetup{NoConditions: true})
	wantList(t, s, alertsWhere("message_key=e^ORDERBYDESCnumber"), "message_key", "old3; e; c^d; a,b")
}
