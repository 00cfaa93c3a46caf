package scom

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// SCOM may lose a session and say so in words that nobody has listed: a new log-on follows within the same poll, at most one a minute.
func TestASessionInDoubtIsRenewed_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, c := range []struct {
		status  int
		message string
	}{
		{500, "The client has been disconnected from the server. Please call ManagementGroup.Reconnect() to reestablish the connection."},
		{500, "An error has occurred."},
		{400, "The required anti-forgery cookie is not present."},
		{502, "odd"},
	} {
		t.Run(fmt.Sprint(c.status, " ", c.message), func(t *testing.T) {
			withOneConsole(t, func(t *testing.T, w *world) {
				w.group.Raise(scomtest.Alert{Name: "a"})
				w.mustPoll()
				w.consoles[0].BreakSessions(c.status, c.message)
				w.mustPoll()
				if n := w.consoles[0].Counters().Logons; n != 2 {
					t.Errorf("%d log-ons, want 2", n)
				}
			})
			synctest.Test(t, func(t *testing.T) { // a question that fails for another reason
				w := newWorld(t, scomtest.Options{}, single, nil)
				w.group.Raise(scomtest.Alert{Name: "a"})
				w.mustPoll()
				w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Status: c.status, Message: c.message})
				for range 9*60 + 30 { // ends between two renewals
					if _, _, err := w.poll(alert.Query{}); err == nil {
						t.Fatal("no error")
					}
					synctest.Sleep(time.Second)
				}
				if n := w.consoles[0].Counters().Logons; n != 11 {
					t.Errorf("%d log-ons, want the first, and one at the start of each of ten minutes", n)
				}
			})
		})
	}
}

// A log-on that fails must not cost a session that may be good.
func TestASessionInDoubtGoesOnWhereNoLogOnSucceeds(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.mustPoll()
		w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Status: 500, Message: "odd", Count: 1})
		w.group.SetPassword(scomtest.DefaultAccount.User, "changed")
		w.mustFail(alert.FaultAuth)
		for range 5 {
			w.mustPoll()
		}
		if n := w.group.BadLogons(scomtest.DefaultAccount.User); n != 1 {
			t.Errorf("%d bad log-ons, want 1", n)
		}
		if len(w.client.RejectedAccounts()) != 1 {
			t.Error("nobody learns of the refused log-on")
		}
	})
}

// A console may answer a wrong password with an error that nobody can read. A session in doubt must then not cost a bad
// log-on each minute: directories lock accounts after five within half an hour.
func TestRenewingASessionNeverLocksTheAccount(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for broken := range 2 {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {BadLogonStatus: 500}}[broken:], nil)
			w.mustPoll()
			w.group.SetPassword(scomtest.DefaultAccount.User, "changed")
			last := w.consoles[len(w.consoles)-1]
			last.SetFaults(scomtest.Faults{Path: "authenticate", Status: 500, Message: "Unbekannter Fehler."})
			w.client.UseConsole(len(w.consoles) - 1)
			last.BreakSessions(500, "Unbekannter Fehler.")
			for range 30 * 60 / 5 {
				w.poll(alert.Query{}) //nolint:errcheck // all fail, or another console answers
				synctest.Sleep(5 * time.Second)
			}
			if n := last.Counters().Requests["authenticate"]; n > 5 {
				t.Errorf("console %d of %d: %d log-ons in half an hour", len(w.consoles), len(w.consoles), n)
			}
		})
	}
}

// One of the three servers behind a balancer is down: the questions that reach a good one are answered, whatever the pace.
func TestABalancerWithABrokenServerCostsItsShareOnly(t *testing.T) {
	for _, pace := range []time.Duration{time.Second, 90 * time.Second} {
		withOneConsole(t, func(t *testing.T, w *world) {
			w.group.Raise(scomtest.Alert{Name: "a"})
			w.mustPoll()
			w.consoles[0].SetFaults(scomtest.Faults{Status: 502, Every: 3})
			good := 0
			for range 60 {
				if _, _, err := w.poll(alert.Query{}); err == nil {
					good++
				}
				synctest.Sleep(pace)
			}
			// Looks at the log-on page are among the requests, so that more than a third of the polls may meet the broken server.
			if n := w.consoles[0].Counters().Logons; good < 30 || n != 1 {
				t.Errorf("one each %v: %d of 60 polls were answered, with %d log-ons; want half of them at least, with 1", pace, good, n)
			}
		})
	}
}

func TestARedirectRenewsTheSession(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.mustPoll()
		w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", RedirectToLogin: true, Count: 1})
		w.mustPoll()
		if n := w.consoles[0].Counters().Logons; n != 2 {
			t.Errorf("%d log-ons, want 2", n)
		}
	})
}
