package sdk_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom"
	"scomconnector/poller/scom/rest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk"
	"scomconnector/poller/scom/sdk/sdktest"
)

const printServers = "Bob's print servers"

var printers = []string{"prn1.contoso.com", "prün2.contoso.com"}

// newComputersWorld has one alert, and both processes for alerts are running.
func newComputersWorld(t *testing.T, change func(*sdk.Config)) *world {
	t.Helper()
	w := newWorld(t, options{sdk: change, scom: scomtest.Options{
		Computers: []string{"sql07.contoso.corp"}, GroupComputers: map[string][]string{printServers: printers, "Empty": nil},
	}})
	w.raise(scomtest.Alert{Name: "x"})
	w.wantPolls()
	w.eventually("two programs speak with the SDK", func() bool { return len(w.service.ConnectedPIDs()) == 2 })
	return w
}

// wantPolls checks that the one alert is read, and that nothing is held against the server.
func (w *world) wantPolls() {
	w.t.Helper()
	if s := w.client.Status()[0]; s.LastError != "" {
		w.t.Errorf("the server's last error: %s", s.LastError)
	}
	w.wantOpenAlerts(1)
}

func (w *world) wantComputers(group string, want []string) {
	w.t.Helper()
	if got, err := w.client.Computers(w.t.Context(), group); err != nil || !slices.Equal(got, want) {
		w.t.Errorf("computers of %q: got %d (%.200q), %v; want %d", group, len(got), strings.Join(got, " "), err, len(want))
	}
}

func (w *world) wantNoComputers(group, says string) {
	w.t.Helper()
	if got, err := w.client.Computers(w.t.Context(), group); err == nil || !strings.Contains(err.Error(), says) {
		w.t.Errorf("computers of %q: got %q, %v; want an error with %q", group, got, err, says)
	}
}

func TestComputersAreListed(t *testing.T) {
	w := newComputersWorld(t, nil)
	w.wantComputers("", append(slices.Clone(printers), scomtest.ManagementServer, "sql07.contoso.corp"))
	w.wantComputers(printServers, printers)
	w.wantComputers(scomtest.GroupID(printServers), printers)
	w.wantComputers("Empty", nil)
	for _, unknown := range []string{"Nobody's", scomtest.GroupID("Nobody's")} {
		if _, err := w.client.Computers(t.Context(), unknown); err == nil || alert.AsFault(err).Cause != alert.CauseUnknownGroup {
			t.Errorf("the group %s: got %v", unknown, err)
		}
	}
	var many []string
	for i := range 15_000 {
		many = append(many, fmt.Sprintf("srv%d.contoso.com", i))
	}
	w.group.SetComputers(many...)
	w.wantComputers("", w.group.Computers(""))
	if n := w.service.RequestCount("connect"); n != 3 {
		t.Errorf("SCOM got %d log-ons, want one more than those for alerts", n)
	}
}

// Computers have a program of their own, so those for alerts are never replaced because of them.
func TestNoFailureOfComputersAffectsAlerts(t *testing.T) {
	w := newComputersWorld(t, nil)
	forAlerts := w.service.ConnectedPIDs()
	for _, c := range []struct {
		faults sdktest.Faults
		form   scomtest.ComputersForm
		says   string
	}{
		{faults: sdktest.Faults{Request: "connect", Exceptions: []string{"Exception", "Out of memory."}}, says: "Out of memory."},
		{form: scomtest.ComputersError, says: "The query for objects has failed."},
		{form: scomtest.ComputersEmpty, says: "lists no computers"},
		{faults: sdktest.Faults{Request: "instances", Exceptions: []string{"UnauthorizedAccessEnterpriseManagementException", "Not you."}}, says: "Not you."},
		{faults: sdktest.Faults{Request: "instances", Kill: true}, says: "the connection to SCOM has ended"},
	} {
		w.service.SetFaults(c.faults)
		w.group.SetComputersForm(c.form)
		w.wantNoComputers("", c.says)
		w.wantPolls()
		w.service.SetFaults(sdktest.Faults{})
		w.group.SetComputersForm(scomtest.ComputersDocumented)
		w.wantComputers(printServers, printers)
	}
	for _, pid := range forAlerts {
		if !slices.Contains(w.service.ConnectedPIDs(), pid) {
			t.Error("a program for alerts was replaced")
		}
	}
}

func TestAlertsAreReadWhileComputersHang(t *testing.T) {
	for _, request := range []string{"connect", "instances"} {
		w := newComputersWorld(t, nil)
		forAlerts, asked := w.service.ConnectedPIDs(), w.service.RequestCount(request)
		w.service.SetFaults(sdktest.Faults{Request: request, Hang: true, Count: 1})
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			_, _ = w.client.Computers(t.Context(), "")
		}()
		w.eventually("the request hangs", func() bool { return w.service.RequestCount(request) > asked })
		w.wantPolls()
		for _, pid := range forAlerts { // the polls must be able to log on again, too
			_ = sdktest.Kill(pid)
		}
		w.eventually("alerts are read", func() bool { _, err := w.poll(alert.Query{Open: true}); return err == nil })
		select {
		case <-ended:
			t.Errorf("alerts were read only after %q had ended", request)
		default:
		}
		w.service.SetFaults(sdktest.Faults{})
		<-ended
	}
}

func TestAnSDKWithoutAMemberForComputersStillReadsAlerts(t *testing.T) {
	other := sdktest.BuildVariant(t, "GetRelatedMonitoringObjects", "GetRelated")
	w := newComputersWorld(t, func(c *sdk.Config) { c.Folder = other.Folder })
	w.wantNoComputers(printServers, "GetRelatedMonitoringObjects")
	w.wantComputers("", w.group.Computers(""))
	w.wantPolls()
}

// The log-on for computers is answered before SCOM has seen it, so it must prove nothing by itself.
func TestALogOnForComputersNeedsThePasswordOfThePolls(t *testing.T) {
	w := newComputersWorld(t, nil)
	forComputers := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		r.Header.Set(rest.HeaderComputers, "yes")
		w.gateway.ServeHTTP(rw, r)
	}))
	defer forComputers.Close()
	stranger := w.newClient("wrong", func(c *scom.Config) { c.Consoles[0].URL = forComputers.URL + "/OperationsManager" })
	if got, err := stranger.Computers(t.Context(), ""); err == nil || !strings.Contains(err.Error(), "connected for alerts") {
		t.Errorf("got %q, %v", got, err)
	}
	if n := w.service.RequestCount("connect"); n != 2 {
		t.Errorf("SCOM got %d log-ons, want only the 2 for alerts", n)
	}
}

func TestTheWatchersAlertsAreSelectedByTheirPath(t *testing.T) {
	w := newComputersWorld(t, nil)
	watchers := alert.Query{Open: true, Watchers: true}
	if got, err := w.poll(watchers); err != nil || len(got) != 0 {
		t.Errorf("without any: got %v, %v", got, err)
	}
	w.service.SetFaults(sdktest.Faults{Request: "alerts", Exceptions: []string{"InvalidCriteriaException", "The criteria could not be parsed."}})
	if _, err := w.poll(watchers); err == nil {
		t.Error("a refused query succeeded")
	}
	w.service.SetFaults(sdktest.Faults{})
	w.wantPolls()
	for i, path := range []string{alert.WatchersPath, scomtest.GatewayWatchersPath, scomtest.ManagementServerWatchersPath} {
		dead := w.raise(scomtest.Alert{Name: "Heartbeat", ObjectPath: path, ObjectDisplayName: printers[0]})
		if got, err := w.poll(watchers); err != nil || len(got) != i+1 || got[dead.String()].ObjectDisplayName != printers[0] {
			t.Errorf("%s: got %v, %v", path, got, err)
		}
	}
}
