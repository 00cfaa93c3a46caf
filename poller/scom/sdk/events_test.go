package sdk_test

import (
	"errors"
	"net/http/httptest"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
)

// events asks for those that were added since then.
func events(t *testing.T, c *scom.Client, since time.Time) (map[int64]alert.LogEntry, alert.Response, error) {
	t.Helper()
	all := map[int64]alert.LogEntry{}
	answer, err := c.PollEvents(t.Context(), alert.Query{From: alert.MillisOf(since)}, func(r alert.Row) error {
		if r.Err != nil || !r.Alert.Closed() || r.Alert.LogEntry == nil {
			t.Errorf("got %+v, %v", r.Alert, r.Err)
			return r.Err
		}
		all[r.Alert.LogEntry.Number] = *r.Alert.LogEntry
		return nil
	})
	return all, answer, err
}

// Events have a program of their own: while it hangs, and when it dies, alerts are read and closed.
func TestNothingAboutEventsHoldsUpAnAlert(t *testing.T) {
	w := newWorld(t, options{})
	start := time.Now().Add(-time.Minute)
	for i := range 3 {
		w.service.AddEvent(sdktest.Event{Number: i, Publisher: "EventLog", Channel: "System", LoggingComputer: "srv01", Level: 4, TimeAdded: start.Add(time.Duration(i) * time.Second)})
	}
	w.raise(scomtest.Alert{Name: "x"})
	if got, answer, err := events(t, w.client, start); err != nil || len(got) != 3 || got[2].Channel != "System" || answer.Rows != 3 || answer.ServerDate == 0 {
		t.Fatalf("got %v, %+v, %v", got, answer, err)
	}
	const before = 3 // for alerts, events and changes
	w.eventually("three programs speak with the SDK", func() bool { return len(w.service.ConnectedPIDs()) == before })
	w.service.SetFaults(sdktest.Faults{Request: "events", Hang: true})
	asked, ended := w.service.RequestCount("events"), make(chan error, 1)
	go func() {
		_, _, err := events(t, w.client, start)
		ended <- err
	}()
	w.eventually("the question about events hangs", func() bool { return w.service.RequestCount("events") > asked })
	w.wantOpenAlerts(1)
	w.service.SetFaults(sdktest.Faults{Request: "events", Kill: true, Count: 3})
	<-ended
	for range 3 {
		_, _, _ = events(t, w.client, start) // kills the program each time
		w.wantOpenAlerts(1)
	}
	w.eventually("events are read again", func() bool { got, _, err := events(t, w.client, start); return err == nil && len(got) == 3 })
}

// A web console has no events. They come from another server then, and the alerts stay where they are.
func TestEventsComeFromTheServerThatHasThem(t *testing.T) {
	w := newWorld(t, options{})
	web := httptest.NewServer(w.group.Console(scomtest.ConsoleOptions{}))
	t.Cleanup(web.Close)
	console := scom.Console{Name: "web", Priority: 1, URL: web.URL + "/OperationsManager", Domain: "CONTOSO", User: "svc", Password: password}
	w.raise(scomtest.Alert{Name: "x"})
	w.service.AddEvent(sdktest.Event{Number: 7, Publisher: "EventLog", Channel: "System", LoggingComputer: "srv01"})

	alone := w.newClient(password, func(c *scom.Config) { c.Consoles = []scom.Console{console} })
	_, _, err := events(t, alone, time.Now().Add(-time.Hour))
	if f, ok := errors.AsType[*alert.Fault](err); !ok || f.Cause != alert.CauseNoEvents || !f.AllConsolesFailed || f.Console != "web" || f.Cause.Remedy() == "" {
		t.Errorf("from a web console: %+v, %v", f, err)
	}
	both := w.newClient(password, func(c *scom.Config) {
		c.Consoles[0].Priority = 2
		c.Consoles = append(c.Consoles, console)
	})
	if got, answer, err := events(t, both, time.Now().Add(-time.Hour)); err != nil || len(got) != 1 || answer.Console != "gateway" {
		t.Errorf("from either: %v from %s, %v", got, answer.Console, err)
	}
	if answer, err := both.Poll(t.Context(), alert.Query{Open: true}, func(alert.Row) error { return nil }); err != nil || answer.Console != "web" {
		t.Errorf("alerts come from %s, %v", answer.Console, err)
	}
	if s := both.Status(); s[0].State != scom.StateOK {
		t.Errorf("the web console is %s: %s", s[0].State, s[0].LastError)
	}
}

func TestEventsOfAGroup(t *testing.T) {
	const member, other = "11111111-0000-0000-0000-000000000001", "22222222-0000-0000-0000-000000000002"
	w := newWorld(t, options{scom: scomtest.Options{Groups: map[string][]string{"SQL servers": {member}}}})
	w.service.AddEvent(sdktest.Event{Number: 1, ObjectID: member})
	w.service.AddEvent(sdktest.Event{Number: 2, ObjectID: other})
	got := map[int64]bool{}
	_, err := w.client.PollEvents(t.Context(), alert.Query{Group: "SQL servers"}, func(r alert.Row) error {
		got[r.Alert.LogEntry.Number] = true
		return nil
	})
	if err != nil || len(got) != 1 || !got[1] {
		t.Errorf("got the events %v, %v; want only that of the member", got, err)
	}
	w.group.DeleteGroup("SQL servers")
	if _, err := w.client.PollEvents(t.Context(), alert.Query{Group: "SQL servers"}, nil); alert.AsFault(err).Cause != alert.CauseUnknownGroup {
		t.Errorf("a deleted group: got %v", err)
	}
}
