package cli

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
)

func TestAMistakeInSimulatedSettingsIsRecognisedByItsCause(t *testing.T) {
	file := filepath.Join(t.TempDir(), "draft.json")
	write(t, file, `{"Filtr": 1}`)
	for answer, want := range map[string]string{
		`{"error":"in other words","cause":"invalid settings"}`: "draft.json:1: Filtr",
		`{"error":"SCOM does not respond"}`:                     "SCOM does not respond",
	} {
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, answer, http.StatusServiceUnavailable) }))
		t.Cleanup(srv.Close)
		if _, errs, _ := typed("", "simulate", file, "--url", srv.URL); !strings.Contains(errs, want) {
			t.Errorf("%s: got %s, want %q in it", answer, errs, want)
		}
	}
}

func TestEachAffectedDestinationHasOneLine(t *testing.T) {
	var out strings.Builder
	printEffects(terminal{out: &out}, v1.Simulation{Destinations: []v1.SimulatedDestination{
		{Name: "pagerduty", Effect: &v1.SimulatedEffect{Opened: 25, Pager: true}},
		{Name: "unaffected"},
		{Name: "teams", Effect: &v1.SimulatedEffect{Waiting: 3}},
		{Name: "hook", Effect: &v1.SimulatedEffect{Opened: 1, Outdated: 4}},
	}})
	want := "pagerduty: 25 open alerts page now.\nteams: 0 open alerts are sent now. 3 open alerts already wait, and are still sent.\n" +
		"hook: 1 open alert is sent now. " +
		"The event of 4 open alerts changes, but is not sent again until you run: scomconnector send --open --destination hook\n"
	if out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestTheSimulatedListIsAlignedAndClaimsNoDelivery(t *testing.T) {
	var out strings.Builder
	alerts := []v1.SimulatedAlert{{Alert: "5d0c6c2e", SentNow: true, SentThen: true}}
	printSimulatedAlerts(terminal{out: &out}, []v1.SimulatedDestination{{Name: "pagerduty", Alerts: alerts}}, "ALERT")
	for _, want := range []string{
		"\nDESTINATION pagerduty  ID",
		"\nwould be sent          5d0c6c2e",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("got %q, want %q in it", &out, want)
		}
	}
}

func TestASimulatedAlertIsNamedWithItsObject(t *testing.T) {
	all := []v1.SimulatedDestination{{Name: "pagerduty", Alerts: []v1.SimulatedAlert{{Alert: "id", Name: "Offline", Host: "sql07", Object: "HR"}}}}
	var out strings.Builder
	printSimulatedAlerts(terminal{out: &out}, all, "ALERT")
	printSimulatedEvent(terminal{out: &out}, v1.Simulation{Destinations: all}, "")
	if strings.Count(out.String(), `"Offline" on sql07: HR`) != 2 {
		t.Errorf("got %q, want the object in the list and above the event", &out)
	}
}
