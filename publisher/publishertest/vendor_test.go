package publishertest_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/publisher/publishertest"
)

const (
	routingKey = "0123456789abcdef0123456789abcdef"
	overview   = "/log_entries?is_overview=true&time_zone=UTC&include[]=incidents"
)

func callVendor(vendor http.Handler, method, target, body string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, target, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Accept", "application/vnd.pagerduty+json;version=2")
	r.Header.Set("Authorization", "Token token=reader")
	vendor.ServeHTTP(w, r)
	return w
}

// wantList compares some fields of each item in the answer's list. A slash leads into an object.
func wantList(t *testing.T, vendor http.Handler, target, fields, want string) {
	t.Helper()
	w := callVendor(vendor, http.MethodGet, target, "")
	var answer map[string]any
	json.Unmarshal(w.Body.Bytes(), &answer)
	var lines []string
	for _, member := range answer {
		items, _ := member.([]any)
		for _, item := range items {
			var words []string
			for path := range strings.FieldsSeq(fields) {
				words = append(words, valueAt(item, path))
			}
			lines = append(lines, strings.Join(words, " "))
		}
	}
	if got := strings.Join(lines, "; "); got != want || w.Code != http.StatusOK {
		t.Errorf("%s: got %d %q, want %q", target, w.Code, got, want)
	}
}

func valueAt(value any, path string) string {
	for name := range strings.SplitSeq(path, "/") {
		members, _ := value.(map[string]any)
		value = members[name]
	}
	return fmt.Sprint(value)
}

func wantStatus(t *testing.T, vendor http.Handler, target string, want int) http.Header {
	t.Helper()
	w := callVendor(vendor, http.MethodGet, target, "")
	if w.Code != want {
		t.Errorf("%s: got %d, want %d", target, w.Code, want)
	}
	return w.Header()
}

func sendToPager(p *publishertest.PagerDuty, action string, keys ...string) {
	const event = `{"routing_key":%q,"event_action":%q,"dedup_key":%q,"payload":{"summary":"Disk full","source":"sql01","severity":"error"}}`
	for _, key := range keys {
		callVendor(p, http.MethodPost, publishertest.PagerDutyPath, fmt.Sprintf(event, routingKey, action, key))
	}
}

func TestPagerDutyShowsWhoResolvedAnIncident(t *testing.T) {
	p := publishertest.NewPagerDuty(routingKey)
	sendToPager(p, "trigger", "a", "b", "c", "d")
	p.Configure(publishertest.PagerSetup{APIKey: "reader", Group: true})
	sendToPager(p, "trigger", "e")
	sendToPager(p, "resolve", "a")
	p.AutoResolve("b")
	p.Merge("c", "d", "Ada")
	p.ResolveAlert("e", "Ada")
	wantList(t, p, "/incidents/Q0000000000003/alerts", "alert_key", "")
	wantList(t, p, "/incidents/Q0000000000004/alerts", "alert_key status", "d triggered; e resolved; c triggered")
	p.Acknowledge("c", "Bob")
	wantList(t, p, "/incidents?statuses[]=acknowledged", "last_status_change_by/summary", "Bob")
	wantList(t, p, overview+"&offset=1&limit=3", "agent/type channel/type incident/resolve_reason/type",
		"user_reference website merge_resolve_reason; service_reference timeout <nil>; service_reference api <nil>")
	if got := fmt.Sprint(p.Resolve("c", "Bob")); got != "[d c]" {
		t.Errorf("got %s resolved, want d and c", got)
	}
	p.Reopen("c", "Bob")
	p.AddForeignIncident("c", "Eve")
	wantList(t, p, "/incidents?incident_key=c", "incident_number status incident_key", "4 triggered <nil>; 5 resolved <nil>")
}

func TestPagerDutyIsLateByItsOwnClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := publishertest.NewPagerDuty(routingKey)
		p.Configure(publishertest.PagerSetup{APIKey: "reader", EntryDelay: time.Minute})
		p.SetConditions(publishertest.VendorConditions{EventDelay: time.Minute, ClockAhead: time.Hour})
		sendToPager(p, "trigger", "a")
		wantList(t, p, "/incidents", "status", "")
		synctest.Sleep(90 * time.Second)
		wantList(t, p, "/incidents", "status", "triggered")
		wantList(t, p, overview, "created_at", "")
		synctest.Sleep(30 * time.Second)
		wantList(t, p, overview, "created_at", "2000-01-01T01:01:00Z")
		wantList(t, p, overview+"&since=2000-01-01T01:01:01Z", "created_at", "")
		if got := wantStatus(t, p, overview, http.StatusOK).Get("Date"); !strings.Contains(got, "01:02:00") {
			t.Errorf("got the date %s, want 01:02:00", got)
		}
	})
}

func TestPagerDutyLimitsReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := publishertest.NewPagerDuty(routingKey)
		wantStatus(t, p, overview, http.StatusUnauthorized)
		p.Configure(publishertest.PagerSetup{APIKey: "reader"})
		wantStatus(t, p, overview+"&offset=9901&limit=100", http.StatusBadRequest)
		for range 959 {
			wantStatus(t, p, overview, http.StatusOK)
		}
		wantStatus(t, p, overview, http.StatusTooManyRequests)
		p.SetConditions(publishertest.VendorConditions{ReadStatus: http.StatusBadGateway})
		wantStatus(t, p, overview, http.StatusBadGateway)
	})
}

func instanceWith(keys ...string) *publishertest.ServiceNow {
	s := publishertest.NewServiceNow(publishertest.ServiceNowAccess{LoggedOn: func(*http.Request) bool { return true }})
	for _, key := range keys {
		sendToInstance(s, key, "2")
	}
	return s
}

func sendToInstance(s *publishertest.ServiceNow, key, severity string) {
	callVendor(s, http.MethodPost, publishertest.ServiceNowPath, fmt.Sprintf(`{"records":[{"message_key":%q,"severity":%q}]}`, key, severity))
}

func alertsWhere(query string) string {
	return publishertest.ServiceNowAlertsPath + "?sysparm_query=" + url.QueryEscape(query+"^ORDERBYnumber") +
		"&sysparm_fields=message_key,state,acknowledged,sys_updated_by,incident.number,incident.sys_updated_by"
}

func TestServiceNowNamesAPersonOnlyForADirectClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys := []string{"direct", "incident", "clear", "secondary", "idle"}
		s := instanceWith(keys...)
		for _, key := range keys {
			s.OpenIncident(key, "")
		}
		s.CloseAlert("direct", "ada")
		s.ResolveIncident("incident", "bob")
		s.Group("secondary", "clear")
		sendToInstance(s, "clear", "0")
		synctest.Sleep(time.Hour)
		wantList(t, s, alertsWhere("state=Open"), "message_key", "idle")
		s.CloseIdle(time.Hour)
		wantList(t, s, alertsWhere("state=Closed"), "acknowledged sys_updated_by incident.sys_updated_by",
			"true ada ada; false system bob; false system system; false system system; false system system")
	})
}

func TestServiceNowReopensAsItIsSetUp(t *testing.T) {
	for want, setup := range map[string]publishertest.ServiceNowSetup{
		"Reopen false INC0010002":             {},
		"Reopen false INC0010001":             {OnReopen: publishertest.ReopenIncident},
		"Closed false INC0010001":             {OnReopen: publishertest.LeaveIncident},
		"Closed true INC0010001; Open false ": {AlwaysNewRow: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := instanceWith("a")
			s.Configure(setup)
			s.OpenIncident("a", "ada")
			s.CloseAlert("a", "ada")
			sendToInstance(s, "a", "2")
			synctest.Sleep(time.Minute)
			wantList(t, s, alertsWhere(""), "state acknowledged incident.number", want)
		})
	}
}

func TestServiceNowDropsInvalidConditionsAndHidesRowsAfterTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := instanceWith("a1", "a2", "b")
		synctest.Sleep(time.Hour)
		s.Acknowledge("b", "ada")
		for query, want := range map[string]string{
			"message_keySTARTSWITHa^status=Closed":   "a1; a2",
			"message_keyINa1,b^ORDERBYDESCnumber":    "b; a1",
			"message_key=a2^ORacknowledged=true":     "a2; b",
			"sys_updated_onRELATIVEGT@minute@ago@5":  "b",
			"sys_updated_onRELATIVEGT@minutes@ago@5": "a1; a2; b",
		} {
			wantList(t, s, alertsWhere(query), "message_key", want)
		}
		s.Configure(publishertest.ServiceNowSetup{HideRow: func(key string) bool { return key != "b" }})
		first := alertsWhere("") + "&sysparm_limit=2"
		wantList(t, s, first, "message_key", "")
		wantList(t, s, first+"&sysparm_offset=2", "message_key", "b")
		if h := wantStatus(t, s, first, http.StatusOK); h.Get("X-Total-Count") != "3" || !strings.Contains(h.Get("Link"), `rel="next"`) {
			t.Errorf("got %v, want a total of 3 and a next page", h)
		}
		s.Configure(publishertest.ServiceNowSetup{NoReadRole: true})
		wantStatus(t, s, first, http.StatusForbidden)
	})
}
