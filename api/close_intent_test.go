package api

import (
	"strings"
	"testing"
)

func TestARequestForSomethingElseDoesNotClose(t *testing.T) {
	for _, keys := range []string{
		`"details":"Acknowledged"`, `"Detial":"Resolved"`, `"detal":"anything"`, `"details":249`,
		`"status":"acknowledged"`, `"State":"In Progress"`, `"action":"ACK"`, `"alert_status":"IN_PROGRESS"`, `"newState":"Assigned to Engineering"`,
		`"status":"second line"`,
		`"resolutionState":249`, `"resolution_state":"0"`, `"Resolution-State":2.53e2`, `"resolutonState":1`, `"resolutionState":"New"`,
		`"detail":" ","status":"assigned"`, `"detail":null,"status":"assigned"`, `"status":null,"Status":"assigned"`,
		`"a":1,"b":1,"c":1,"d":1,"e":1,"f":1,"g":1,"h":1,"i":1,"j":1,"status":"assigned"`,
	} {
		n := &node{closes: fakeCloses{actions: map[string]int{"Closed": 255, "Resolved": 254, "Second Line": 20}}}
		w := post(n.handler(""), "/event_post/", `{"id":"`+guid+`",`+keys+`}`)
		if a := answered(t, w); w.Code != 400 || len(n.closes.took) > 0 || !strings.Contains(a.Error, `"detail"`) {
			t.Errorf("%s: got %d %s, want a 400 that names detail", keys, w.Code, w.Body)
		}
	}
}

func TestOtherUnknownKeysStillClose(t *testing.T) {
	for _, keys := range []string{
		`"ticketId":"INC1"`, `"detail":""`, `"details":" closed"`, `"details":""`, `"details":null`, `"details":{"disk":"C:"}`,
		`"email":"a@example.com"`, `"retail":"yes"`, `"description":"acknowledged"`, `"note":"assigned"`, `"previousStatus":"Assigned"`,
		`"status":9`, `"state":"3"`, `"status":249`, `"status":"Closed"`, `"status":"Resolved"`, `"action":"close"`, `"state":"New York"`,
		`"resolutionState":254`, `"resolutionState":"255"`, `"resolutionState":"Closed"`, `"resolutionDate":0`,
		`"custom_info":{"status":"assigned"}`, `"detail":"Closed","status":"acknowledged","resolutionState":0`,
	} {
		n := &node{}
		w := post(n.handler(""), "/event_post/", `{"id":"`+guid+`",`+keys+`}`)
		if took := n.closes.took; w.Code != 200 || len(took) != 1 || took[0].State != 255 {
			t.Errorf("%s: got %d %s and %+v, want a close", keys, w.Code, w.Body, took)
		}
	}
}
