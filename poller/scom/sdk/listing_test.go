package sdk_test

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom"
	"scomconnector/poller/scom/rest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
)

var listing = alert.Query{Open: true, Slow: true}

// pollChanges polls without the criteria of a listing.
func (w *world) pollChanges() {
	w.t.Helper()
	if got, err := w.poll(alert.Query{}); err != nil || len(got) != 1 {
		w.t.Fatalf("got %d alerts and %v, want 1\n%s", len(got), err, w.log)
	}
}

// pollBesideSlowListings calls poll while SCOM works on the first of two listings.
func (w *world) pollBesideSlowListings(poll func()) {
	w.t.Helper()
	before := w.service.RequestCount(scomtest.OpenAlertsPath)
	w.service.SetFaults(sdktest.Faults{Request: scomtest.OpenAlertsPath, Delay: time.Hour})
	listed := make(chan int, 2)
	for range 2 {
		go func() {
			rows, _ := w.poll(listing)
			listed <- len(rows)
		}()
	}
	w.eventually("a listing runs", func() bool { return w.service.RequestCount(scomtest.OpenAlertsPath) > before })
	poll()
	if len(listed) > 0 {
		w.t.Error("the polls were served only after a listing had ended")
	}
	w.service.SetFaults(sdktest.Faults{})
	if first, second := <-listed, <-listed; first != 1 || second != 1 {
		w.t.Errorf("the listings have %d and %d alerts, want 1\n%s", first, second, w.log)
	}
}

func TestNoQueryWaitsForAListing(t *testing.T) {
	w := newComputersWorld(t, nil)
	w.pollBesideSlowListings(func() {
		before := w.service.AlertRowCount()
		w.pollChanges()
		if n := w.service.AlertRowCount() - before; n != 1 {
			t.Errorf("SCOM served %d rows, want 1", n)
		}
		w.wantComputers(printServers, printers)
		if _, err := w.client.PollEvents(t.Context(), alert.Query{}, func(alert.Row) error { return nil }); err != nil {
			t.Error(err)
		}
	})
}

func TestPollsDoNotWaitAtAGatewayThatIgnoresTheHeaderOfListings(t *testing.T) {
	w := newComputersWorld(t, nil)
	older := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		r.Header.Del(rest.HeaderListings)
		w.gateway.ServeHTTP(rw, r)
	}))
	t.Cleanup(older.Close)
	w.client = w.newClient(password, func(c *scom.Config) { c.Consoles[0].URL = older.URL + "/OperationsManager" })
	w.pollBesideSlowListings(w.pollChanges)
}

func TestAListingThatCrashesDoesNotAffectPolls(t *testing.T) {
	w := newComputersWorld(t, nil)
	forAlerts := w.service.ConnectedPIDs()
	w.service.SetFaults(sdktest.Faults{Request: scomtest.OpenAlertsPath, Kill: true})
	if _, err := w.poll(listing); err == nil {
		t.Error("the listing succeeded")
	}
	w.service.SetFaults(sdktest.Faults{})
	w.wantPolls()
	if got, err := w.poll(listing); err != nil || len(got) != 1 {
		t.Errorf("got %d alerts and %v, want 1", len(got), err)
	}
	for _, pid := range forAlerts {
		if !slices.Contains(w.service.ConnectedPIDs(), pid) {
			t.Error("a process for polls was replaced")
		}
	}
}

// The log-on for listings may be the first since the password was changed.
func TestListingsDoNotRepeatAFailedLogOn(t *testing.T) {
	for name, exceptions := range map[string][]string{
		"rejected":      {"UnauthorizedAccessEnterpriseManagementException", "Not you."},
		"unknown error": {"Exception", "Nein."},
	} {
		t.Run(name, func(t *testing.T) {
			w := newComputersWorld(t, nil)
			w.service.SetFaults(sdktest.Faults{Request: "connect", Exceptions: exceptions})
			for range 5 {
				if _, err := w.poll(listing); err == nil {
					t.Error("the listing succeeded")
				}
				_, _ = w.poll(alert.Query{}) // fails after a rejection, which ends all sessions of the account
			}
			if n := w.service.RequestCount("connect") - 2; n != 1 {
				t.Errorf("SCOM got %d failed log-ons, want 1", n)
			}
		})
	}
}
