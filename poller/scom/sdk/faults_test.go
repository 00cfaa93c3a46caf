package sdk_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
)

// eventually waits for a condition.
func (w *world) eventually(what string, is func() bool) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 30*time.Second)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !is() {
		select {
		case <-ctx.Done():
			w.t.Fatalf("not within 30 s: %s\n%s", what, w.log)
		case <-tick.C:
		}
	}
}

func (w *world) storm(n int) {
	alerts := make([]scomtest.Alert, n)
	for i := range alerts {
		alerts[i] = scomtest.Alert{Name: "storm " + strconv.Itoa(i), Description: strings.Repeat("x", 600)}
	}
	w.group.RaiseAll(alerts)
}

// The bridge is killed while it answers: the half answer does not look like a whole one, and the next
// poll has everything.
func TestABridgeKilledInTheMiddleOfAnAnswer(t *testing.T) {
	w := newWorld(t, options{scom: scomtest.Options{DuplicateEvery: -1}})
	w.storm(3000)
	w.wantOpenAlerts(3000)
	w.service.SetFaults(sdktest.Faults{Request: "alerts", Count: 1, StopAtRow: 2000})
	w.service.QueueFaults(sdktest.Faults{Request: "stop", Kill: true, Count: 1})
	rows := 0
	_, err := w.client.Poll(t.Context(), alert.Query{Open: true}, func(alert.Row) error { rows++; return nil })
	if f, ok := errors.AsType[*alert.Fault](err); !ok || f.Class != alert.FaultResponse || !strings.Contains(err.Error(), "cut") {
		t.Errorf("the half answer: %v", err)
	}
	if rows == 0 || rows > 2000 {
		t.Errorf("%d rows came before the kill at row 2000", rows)
	}
	w.wantOpenAlerts(3000)
	w.wantBadLogOns(0)
}

// kill -9 between two polls costs nobody anything but another log-on.
func TestABridgeKilledWhileItIsIdle(t *testing.T) {
	w := newWorld(t, options{})
	id := w.raise(scomtest.Alert{Name: "x"})
	w.wantOpenAlerts(1)
	w.eventually("two processes are connected", func() bool { return len(w.service.ConnectedPIDs()) == 2 })
	for _, pid := range w.service.ConnectedPIDs() {
		if err := sdktest.Kill(pid); err != nil {
			t.Fatal(err)
		}
	}
	w.eventually("the processes are gone", func() bool { return len(w.service.ConnectedPIDs()) == 0 })
	w.wantOpenAlerts(1)
	if _, err := w.client.SetState(t.Context(), []alert.ID{id}, 255, ""); err != nil {
		t.Error(err)
	}
}

// A call that never returns ends with its process; closes go on all the time.
func TestACallThatNeverReturns(t *testing.T) {
	w := newWorld(t, options{hurry: 3 * time.Second})
	id := w.raise(scomtest.Alert{Name: "x"})
	w.wantOpenAlerts(1)
	w.eventually("two processes are connected", func() bool { return len(w.service.ConnectedPIDs()) == 2 })
	before := w.service.ConnectedPIDs()
	w.service.SetFaults(sdktest.Faults{Request: "alerts", Count: 1, Hang: true})
	asked, done := w.service.RequestCount("alerts"), make(chan error)
	go func() {
		_, err := w.client.Poll(t.Context(), alert.Query{Open: true}, func(alert.Row) error { return nil })
		done <- err
	}()
	w.eventually("the poll hangs", func() bool { return w.service.RequestCount("alerts") > asked })
	if _, err := w.client.SetState(t.Context(), []alert.ID{id}, 247, ""); err != nil {
		t.Errorf("a close while a poll hangs: %v", err)
	}
	if err := <-done; err != nil { // it is repeated in a new session
		t.Errorf("the hanging poll: %v", err)
	}
	w.wantOpenAlerts(1)
	w.service.SetFaults(sdktest.Faults{}) // lets go of the connection that hung
	w.eventually("one process is replaced", func() bool {
		now := w.service.ConnectedPIDs()
		return len(now) == 2 && (slices.Contains(before, now[0]) != slices.Contains(before, now[1]))
	})
}

// The process for closes dies so often that it is not started again for a while. Polls can still log on.
func TestCrashesOfClosesDoNotStopPolls(t *testing.T) {
	w := newWorld(t, options{})
	id := w.raise(scomtest.Alert{Name: "x"})
	w.service.SetFaults(sdktest.Faults{Request: "update", Kill: true})
	var err error
	w.eventually("closes pause", func() bool {
		_, err = w.client.SetState(t.Context(), []alert.ID{id}, 255, "")
		return err != nil && strings.Contains(err.Error(), "has failed 5 times")
	})
	if f, ok := alert.FaultOf(err); !ok || f.InDoubt || f.Class == alert.FaultAuth {
		t.Errorf("a close that was not tried: %+v", f)
	}
	w.client = w.newClient(password, nil)
	w.wantOpenAlerts(1)
	if n := w.service.RequestCount("connect"); n != 6 {
		t.Errorf("SCOM saw %d log-ons, want one for polls and five for closes", n)
	}
}

// The management server restarts: the SDK's connections are made again without a new log-on by the client.
func TestTheManagementServerRestarts(t *testing.T) {
	w := newWorld(t, options{})
	w.raise(scomtest.Alert{Name: "x"})
	w.wantOpenAlerts(1)
	w.service.Stop()
	if _, err := w.poll(alert.Query{Open: true}); err == nil || !strings.Contains(err.Error(), "Data Access") {
		t.Errorf("without the service: %v", err)
	}
	w.eventually("a look at it shows that SCOM is away", func() bool {
		err := w.client.Ping(t.Context(), 0)
		return err != nil && strings.Contains(err.Error(), "503")
	})
	if err := w.service.Start(); err != nil {
		t.Fatal(err)
	}
	w.eventually("polls work again", func() bool {
		got, err := w.poll(alert.Query{Open: true})
		return err == nil && len(got) == 1
	})
	w.wantBadLogOns(0)
}

// The password is changed while the connection is down: one bad log-on, and not one for each process,
// poll and client.
func TestAChangedPasswordLocksNoAccount(t *testing.T) {
	w := newWorld(t, options{})
	w.wantOpenAlerts(0)
	other := w.newSession()
	w.group.SetPassword(`CONTOSO\svc`, "new")
	w.service.Disconnect()
	for range 5 {
		if _, err := w.poll(alert.Query{Open: true}); err == nil {
			t.Error("a poll with the old password works")
		}
		if status, body := other.authenticate(`(Network):CONTOSO\svc:` + password); status != 403 {
			t.Errorf("a log-on with the old password: %d %s", status, body)
		}
	}
	w.wantBadLogOns(1)
	if status, body := other.authenticate(`(Network):CONTOSO\svc:new`); status != 200 {
		t.Errorf("the new password: %d %s", status, body)
	}
}

func TestAWrongPasswordIsTriedOnce(t *testing.T) {
	w := newWorld(t, options{})
	client := w.newClient("secret-and-wrong", nil)
	for range 3 {
		_, err := client.Poll(t.Context(), alert.Query{Open: true}, func(alert.Row) error { return nil })
		if f, ok := errors.AsType[*alert.Fault](err); !ok || f.Class != alert.FaultAuth {
			t.Errorf("got %v", err)
		}
	}
	w.wantBadLogOns(1)
	// The stand-in's SDK prints all passwords to standard output.
	if log := w.log.String(); strings.Contains(log, "secret-and-wrong") || strings.Contains(log, password) {
		t.Errorf("a password is in the log:\n%s", log)
	}
}

// What makes a log-on fail decides whether the client leaves the account alone.
func TestWhyALogOnFails(t *testing.T) {
	const outer = "The user does not have sufficient permission to perform the operation."
	for name, c := range map[string]struct {
		fails []string
		class alert.FaultClass
		words string
	}{
		"TLS": {[]string{"UnauthorizedAccessEnterpriseManagementException", outer, "Exception", "A call to SSPI failed, see inner exception.",
			"Exception", "The client and server cannot communicate, because they do not possess a common algorithm"}, alert.FaultTransport, "TLS"},
		"not started": {[]string{"ServiceNotRunningException", "The Data Access service is either not running or not yet initialized."}, alert.FaultTransport, "Data Access"},
		"database":    {[]string{"UnknownDatabaseException", "Cannot open database."}, alert.FaultTransport, "database"},
		"no database": {[]string{"DatabaseUnavailableException", "Keine Verbindung."}, alert.FaultTransport, "database errors"},
		"no right":    {[]string{"UnauthorizedAccessEnterpriseManagementException", outer}, alert.FaultAuth, "permission"},
		"locked": {[]string{"ServerDisconnectedException", "The client has been disconnected from the server.",
			"Exception", "The user name or password is incorrect."}, alert.FaultAuth, "incorrect"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, options{})
			w.service.SetFaults(sdktest.Faults{Request: "connect", Exceptions: c.fails})
			_, err := w.poll(alert.Query{Open: true})
			if f, ok := errors.AsType[*alert.Fault](err); !ok || f.Class != c.class || !strings.Contains(err.Error(), c.words) {
				t.Errorf("got %v, want %v", err, c.class)
			}
			if n := w.service.RequestCount("connect"); n != 1 {
				t.Errorf("SCOM saw %d log-ons, want 1", n)
			}
		})
	}
}
