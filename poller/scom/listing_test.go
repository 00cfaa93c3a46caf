package scom

import (
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

var listing = alert.Query{Open: true, Slow: true}

// pollBeside sends a poll and a query by ID each second until run has returned. It fails the test
// unless the first console responds to each at once.
func (w *world) pollBeside(run func()) {
	w.t.Helper()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		run()
	}()
	for {
		synctest.Wait()
		for _, q := range []alert.Query{{From: alert.MillisOf(time.Now())}, {IDs: ids(w.t, testID)}} {
			began := time.Now()
			if _, response, err := w.poll(q); err != nil || response.Console != "c1" || time.Since(began) > 0 {
				w.t.Errorf("got %v from %q after %v, want a response from c1 at once", err, response.Console, time.Since(began))
			}
		}
		select {
		case <-ended:
			return
		case <-time.After(time.Second):
		}
	}
}

func TestListingsDoNotAffectPolls(t *testing.T) {
	for name, c := range map[string]struct {
		faults  scomtest.Faults
		blocked time.Duration // how long the callback blocks at each row
		fails   bool
	}{
		"late":            {faults: scomtest.Faults{Latency: 45 * time.Second}},
		"slow rows":       {faults: scomtest.Faults{DelayPerRow: 45 * time.Second}},
		"a slow callback": {blocked: time.Minute},
		"hangs":           {faults: scomtest.Faults{Hang: true}, fails: true},
		"stalls":          {faults: scomtest.Faults{HangBody: true}, fails: true},
		"cut":             {faults: scomtest.Faults{CutAfterBytes: 50}, fails: true},
		"500":             {faults: scomtest.Faults{Status: 500}, fails: true},
		"401":             {faults: scomtest.Faults{Status: 401}, fails: true},
	} {
		for logOn, console := range map[string]scomtest.ConsoleOptions{
			"password":             {},
			"NTLM":                 {NTLM: &scomtest.NTLMOptions{}},
			"NTLM in each request": {NTLM: &scomtest.NTLMOptions{EachRequest: true}},
		} {
			runInBubble(t, name+", "+logOn, func(t *testing.T) {
				w := twoConsoles(t, console)
				c.faults.Path = scomtest.OpenAlertsPath
				for _, con := range w.consoles {
					con.SetFaults(c.faults)
				}
				logOns := w.consoles[0].Counters().Logons
				w.pollBeside(func() {
					for range 3 {
						_, err := w.client.Poll(t.Context(), listing, func(alert.Row) error {
							time.Sleep(c.blocked)
							return nil
						})
						if (err != nil) != c.fails {
							t.Errorf("the listing returned %v", err)
						}
					}
				})
				for _, s := range w.client.Status() {
					if s.LastError != "" {
						t.Errorf("%s has the error %q", s.Name, s.LastError)
					}
				}
				if n := w.consoles[0].Counters().Logons - logOns; n > 0 {
					t.Errorf("got %d more log-ons, want none", n)
				}
				if n := w.consoles[1].Counters().Faulted; n > 0 && !c.fails {
					t.Errorf("the standby got %d listings, want none", n)
				}
			})
		}
	}
}

func TestListingsAvoidAConsoleThatFailsOnlyThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := twoConsoles(t, scomtest.ConsoleOptions{})
		wantListingFrom := func(want string) {
			t.Helper()
			if rows, response, err := w.poll(listing); len(rows) != 1 || response.Console != want || w.inUse() != "c1" {
				t.Errorf("got %d rows from %q (%v) while %s is in use, want one from %s", len(rows), response.Console, err, w.inUse(), want)
			}
		}
		wantFailure := func(allFailed bool) {
			t.Helper()
			if _, _, err := w.poll(listing); err == nil || alert.AsFault(err).AllConsolesFailed != allFailed {
				t.Errorf("got %+v, want a fault whose AllConsolesFailed is %v", err, allFailed)
			}
		}
		tooLarge := scomtest.Faults{Path: scomtest.OpenAlertsPath, Status: 502}
		w.consoles[0].SetFaults(tooLarge)
		wantFailure(false)
		wantListingFrom("c2")
		wantListingFrom("c2")

		w.consoles[0].Heal()
		synctest.Sleep(listingFailureMaxAge)
		wantListingFrom("c1")

		w.consoles[0].SetFaults(tooLarge)
		w.consoles[1].SetFaults(tooLarge)
		wantFailure(false)
		wantFailure(true)
	})
}

func TestAListingAndPollsShareOneFailedLogOn(t *testing.T) {
	for name, console := range wrongPasswords {
		runInBubble(t, name, func(t *testing.T) {
			w := loggedOnWorld(t, scomtest.Options{NoPasswordHistory: true}, 1, console)
			w.group.SetPassword(scomtest.DefaultAccount.User, "changed")
			w.consoles[0].DropSessions()
			for _, q := range []alert.Query{listing, listing, {}, {IDs: ids(t, testID)}} {
				go func() { _, _, _ = w.poll(q) }()
			}
			synctest.Sleep(10 * time.Second)
			if n := w.group.BadLogons(scomtest.DefaultAccount.User); n != 1 {
				t.Errorf("got %d failed log-ons, want 1", n)
			}
		})
	}
}

func TestPollsOfAGroupByIDDoNotWaitForItsOpenAlertsAgain(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.group.SetMembers("SQL", []string{testID})
		w.group.Raise(scomtest.Alert{Name: "a", ObjectID: testID})
		for range 3 {
			began := time.Now()
			if rows, _, err := w.poll(alert.Query{Group: scomtest.GroupID("SQL")}); len(rows) != 1 || time.Since(began) > 0 {
				t.Errorf("got %d rows after %v (%v), want one at once", len(rows), time.Since(began), err)
			}
			w.consoles[0].SetFaults(scomtest.Faults{Path: scomtest.OpenAlertsPath, Latency: 45 * time.Second})
			synctest.Sleep(groupIDMaxAge / 2)
		}
	})
}
