package simulated

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

func TestTheManualsRequestClosesAnAlertByItsSignature(t *testing.T) {
	printed := regexp.MustCompile(`(?m)^\{"id": "CONTOSO-MG::([-0-9a-f]+)".*`).FindStringSubmatch(rig.ReadManualPage(t, "docs/destinations.md").Text)
	if printed == nil {
		t.Fatal("the manual shows no request with a signature")
	}
	request, id := printed[0], printed[1]
	inWorld(t, site{settings: quick}, func(w *world) {
		w.group.Raise(scomtest.Alert{ID: id, Name: "Disk full", Severity: scomtest.Error})
		earlier := w.raise(1)[0]
		w.awaitDelivered(time.Minute)

		if p := w.post("primary", "/event_post/", `{"detail": "Closed", "id": "FABRIKAM::11111111-2222-3333-4444-555555555555"}`); p.code != http.StatusNotFound ||
			p.Success {
			t.Errorf("a signature of another management group: %v, want 404", p)
		}
		if p := w.post("primary", "/event_post/", `{"id": "CONTOSO-MG::event::System::Disk::7::db1"}`); !p.accepted() || p.Request != "" {
			t.Errorf("the signature of an event: %v, want 200 and nothing to do", p)
		}
		p := w.post("primary", "/event_post/", strings.Replace(request, "CONTOSO-MG", "contoso-mg", 1))
		w.awaitSettled(time.Minute)
		if a, _ := w.group.Get(id); a.ResolutionState != scomtest.Closed || a.TicketID != "Alert0010042" || p.ID != id {
			t.Errorf("state %d, ticket %q, answer for %q; want it closed, with the alert's number, and %s", a.ResolutionState, a.TicketID, p.ID, id)
		}

		w.change("primary", `"ConnectorName"`, `"ManagementGroup": "Renamed", "ConnectorName"`)
		w.pass(10 * time.Second)
		p = w.post("primary", "/event_post/", `{"detail": "Closed", "id": "CONTOSO-MG::`+earlier+`"}`)
		w.awaitSettled(time.Minute)
		w.checkOnce(earlier, p)
	})
}
