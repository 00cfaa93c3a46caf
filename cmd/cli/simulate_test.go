package cli

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
)

func TestALostPagerNeedsForce(t *testing.T) {
	s := live(t)
	s.group.Raise(scomtest.Alert{Name: "Site is down", Severity: scomtest.Error, PrincipalName: "iis08.contoso.com"})
	s.group.Raise(scomtest.Alert{Name: "Disk is full", Severity: scomtest.Error, PrincipalName: "sql07.contoso.com"})
	url := s.nodes[0].url
	inUse, _, _ := typed("", "config", "show", "--url", url)
	file := filepath.Join(t.TempDir(), "new.json")
	text := strings.Replace(inUse, `"ConnectorName"`, `"Filter": "name != 'Site is down'", "ConnectorName"`, 1)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		args []string
		code int
	}{
		{args: []string{"simulate", file}, code: 3},
		{args: []string{"config", "apply", file, "--yes"}, code: 1},
		{args: []string{"config", "apply", file, "--yes", "--force"}, code: 0},
	} {
		out, errs, code := typed("", append(c.args, "--url", url)...)
		_, listed, _ := strings.Cut(out, "NO PAGER would select 1 Critical alert")
		if code != c.code || !strings.Contains(listed, `"Site is down" on iis08.contoso.com`) {
			t.Errorf("%q: got exit code %d, want %d and the alert:\n%s%s", c.args, code, c.code, out, errs)
		}
	}
}

func TestAMistakeInSimulatedSettingsIsRecognisedByItsCause(t *testing.T) {
	file := filepath.Join(t.TempDir(), "draft.json")
	if err := os.WriteFile(file, []byte(`{"Filtr": 1}`), 0o600); err != nil {
		t.Fatal(err)
	}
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
