package scomtest_test

import (
	"encoding/json"
	"strings"
	"testing"

	"scomconnector/poller/scom/scomtest"
)

func TestAnInvalidChangeOfStateIsRejected(t *testing.T) {
	g := scomtest.New(scomtest.Options{})
	ids := []string{g.Raise(scomtest.Alert{})}
	p := loggedOn(t, g.Console(scomtest.ConsoleOptions{}))
	for _, request := range []any{
		map[string]any{"alertIds": ids, "resolutionState": 256},
		map[string]any{"alertIds": ids, "resolutionState": -1},
		map[string]any{"alertIds": ids},
		map[string]any{"alertIds": []string{}, "resolutionState": 255},
		[]byte("nonsense"),
	} {
		if status, body, _ := p.do("data/alertResolutionStates", request); status != 400 || !strings.Contains(body, "errorMessage") {
			t.Errorf("%v: got %d %s, want 400 with an errorMessage", request, status, body)
		}
	}
}

func TestResetOnCloseAllowsTheCloseOfAnUnhealthyMonitorsAlert(t *testing.T) {
	g := scomtest.New(scomtest.Options{ResetOnClose: true})
	id := g.Raise(scomtest.Alert{IsMonitorAlert: true, Unhealthy: true})
	p := loggedOn(t, g.Console(scomtest.ConsoleOptions{}))
	_, body, _ := p.do("data/alertResolutionStates", map[string]any{"alertIds": []string{id}, "resolutionState": 255})
	if !strings.Contains(body, `"isFailure":false`) {
		t.Errorf("got %s", body)
	}
}

func TestDetailsAreWrittenWhole(t *testing.T) {
	g := scomtest.New(scomtest.Options{})
	id := g.Raise(scomtest.Alert{Owner: "jo", TicketID: "INC1", CustomFields: [10]string{2: "three"}, Priority: 1, Severity: 1})
	p := loggedOn(t, g.Console(scomtest.ConsoleOptions{}))
	_, body, _ := p.do("data/alertDetails/"+id, nil)
	var d map[string]any
	if err := json.Unmarshal([]byte(body), &d); err != nil || d["priority"] != "Normal" || d["severity"] != "Warning" || d["resolutionState"] != "0" {
		t.Fatalf("got %s", body)
	}
	d["ticketId"] = "INC2"
	if status, body, _ := p.do("data/alertDetails", d); status != 200 || !strings.Contains(body, `"ticketId":"INC2"`) || !strings.Contains(body, `"failureMessage":null`) {
		t.Errorf("got %d %s", status, body)
	}
	if a, _ := g.Get(id); a.Owner != "jo" || a.TicketID != "INC2" || a.CustomFields[2] != "three" {
		t.Errorf("read, modified, written: got %+v", a)
	}
	p.do("data/alertDetails", map[string]any{"id": id, "resolutionState": "249"})
	if a, _ := g.Get(id); a.Owner != "" || a.TicketID != "" || a.ResolutionState != 249 {
		t.Errorf("half an object: got %+v, want the rest cleared", a)
	}
	g.Update(id, "x", func(a *scomtest.Alert) { a.IsMonitorAlert, a.Unhealthy = true, true })
	if _, body, _ := p.do("data/alertDetails", map[string]any{"id": id, "resolutionState": "255"}); !strings.Contains(body, "AlertMonitorUnhealthyException") {
		t.Errorf("closing an unhealthy monitor's alert: got %s", body)
	}
}
