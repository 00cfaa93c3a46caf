package scom

import (
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

// twoConsoles have both been used, and the first is in use.
func twoConsoles(t *testing.T, o scomtest.ConsoleOptions, change ...func(*Config)) *world {
	w := loggedOnWorld(t, scomtest.Options{DuplicateEvery: -1}, 2, o, change...)
	w.client.UseConsole(1)
	w.mustPoll()
	w.client.UseConsole(0)
	return w
}

func (w *world) queries(console int) int {
	return w.consoles[console].Counters().Requests["data/alert"]
}

func TestTheFirstAnswerCounts(t *testing.T) {
	after := func(seconds int) scomtest.Faults {
		return scomtest.Faults{Latency: time.Duration(seconds) * time.Second}
	}
	for name, c := range map[string]struct {
		first, second scomtest.Faults
		answers       string
		took          time.Duration
		failing       string
	}{
		"the first hangs":          {first: scomtest.Faults{Hang: true}, answers: "c2", took: 10 * time.Second, failing: "c1"},
		"and the second is slow":   {first: scomtest.Faults{Hang: true}, second: after(20), answers: "c2", took: 30 * time.Second},
		"both are slow":            {first: after(45), second: after(45), answers: "c1", took: 45 * time.Second},
		"the second is down":       {first: after(45), second: scomtest.Faults{Status: 503}, answers: "c1", took: 45 * time.Second, failing: "c2"},
		"both begin in one moment": {first: after(22), second: after(12), took: 22 * time.Second},
	} {
		runInBubble(t, name, func(t *testing.T) {
			w := twoConsoles(t, scomtest.ConsoleOptions{})
			w.consoles[0].SetFaults(c.first)
			w.consoles[1].SetFaults(c.second)
			began, rows := time.Now(), 0
			answer, err := w.client.Poll(t.Context(), alert.Query{}, func(alert.Row) error {
				rows++
				return nil
			})
			if took := time.Since(began); err != nil || rows != 1 || took != c.took {
				t.Fatalf("got %d rows after %v (%v), want 1 after %v", rows, took, err, c.took)
			}
			if answer.Console != w.inUse() || c.answers != "" && answer.Console != c.answers {
				t.Errorf("%s answered and %s is in use, want %s", answer.Console, w.inUse(), c.answers)
			}
			for _, s := range w.client.Status() {
				if (s.State == StateFailing) != (s.Name == c.failing) {
					t.Errorf("%s is %s", s.Name, s.State)
				}
			}
		})
	}
}

func TestConsolesThatAreBothSlowDoNotGetEachQueryTwice(t *testing.T) {
	for _, latency := range []time.Duration{12 * time.Second, 45 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			w := twoConsoles(t, scomtest.ConsoleOptions{})
			for _, c := range w.consoles {
				c.SetFaults(scomtest.Faults{Path: "data/alert", Latency: latency})
			}
			before := w.queries(1)
			w.keepPolling(slowStateDuration, time.Second)
			if n := w.queries(1) - before; n != 1 {
				t.Errorf("answers of %v: the standby got %d queries, want only the one that shows it to be slow", latency, n)
			}
		})
	}
}

func TestAWriteWaitsForItsOwnConsole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := twoConsoles(t, scomtest.ConsoleOptions{})
		id := w.group.Raise(scomtest.Alert{Name: "rule"})
		w.consoles[0].SetFaults(scomtest.Faults{Latency: 45 * time.Second})
		before := w.consoles[1].Counters().Bytes
		if _, err := w.client.SetState(t.Context(), ids(t, id), 255, ""); err != nil {
			t.Error(err)
		}
		if w.consoles[1].Counters().Bytes != before {
			t.Error("the standby was asked, too")
		}
	})
}

func TestAConsoleThatIsCutOffIsNotTakenForASlowOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := loggedOnWorld(t, scomtest.Options{}, 1, scomtest.ConsoleOptions{})
		w.net.Cut("connector", "c1")
		defer w.net.Heal("connector", "c1")
		began := time.Now()
		if f := w.mustFail(alert.FaultTimeout); f.Cause != alert.CauseUnreachable || time.Since(began) != 15*time.Second {
			t.Errorf("got %v after %v, want that it is unreachable after 15 s", f, time.Since(began))
		}
	})
}

func TestAStandbyThatFailsLaterIsShownWithoutLogOns(t *testing.T) {
	for name, c := range map[string]struct {
		console scomtest.ConsoleOptions
		fault   scomtest.Faults
	}{
		"503":               {fault: scomtest.Faults{Status: 503}},
		"hangs":             {fault: scomtest.Faults{Hang: true}},
		"503, with NTLM":    {fault: scomtest.Faults{Status: 503}, console: wrongPasswords["by IIS"]},
		"its service stops": {fault: scomtest.Faults{ServiceDown: true}},
	} {
		runInBubble(t, name, func(t *testing.T) {
			w := loggedOnWorld(t, scomtest.Options{}, 2, c.console, func(cfg *Config) { cfg.OpenAlerts = func(int) []alert.ID { return nil } })
			logOns := func() int { return w.consoles[1].Counters().Logons + w.consoles[1].Counters().Handshakes }
			w.keepPolling(time.Minute, 10*time.Second)
			before := logOns()
			w.keepPolling(30*time.Minute, 10*time.Second)
			w.consoles[1].SetFaults(c.fault)
			w.keepPolling(10*time.Minute, 10*time.Second)
			if s := w.client.Status()[1]; s.State != StateFailing {
				t.Errorf("after ten minutes the standby is %s", s.State)
			}
			w.consoles[1].Heal()
			w.keepPolling(2*time.Minute, 10*time.Second)
			if s := w.client.Status()[1]; s.State != StateReachable {
				t.Errorf("after the repair the standby is %s", s.State)
			}
			if n := logOns() - before; n > 0 && !c.fault.ServiceDown { // that fault puts the session in doubt
				t.Errorf("%d more log-ons at the standby", n)
			}
		})
	}
}

func TestPromptPollsEndTheSlownessOfOneQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := twoConsoles(t, scomtest.ConsoleOptions{})
		for _, c := range w.consoles {
			c.SetFaults(scomtest.Faults{Path: "data/alert", Latency: 12 * time.Second})
		}
		w.mustPoll()
		for _, c := range w.consoles {
			c.Heal()
		}
		w.keepPolling(30*time.Second, time.Second)
		w.consoles[0].SetFaults(scomtest.Faults{Hang: true})
		began := time.Now()
		w.mustPoll()
		if took := time.Since(began); took != 10*time.Second {
			t.Errorf("the console that hangs was left after %v, want 10 s", took)
		}
	})
}

func TestALateQueryForWatchersGoesToTheStandbyOnceAndJudgesNoConsole(t *testing.T) {
	for name, c := range map[string]struct {
		first, second scomtest.Faults
		took          time.Duration
	}{
		"the first hangs":       {first: scomtest.Faults{Hang: true}, took: 10 * time.Second},
		"the second rejects it": {first: scomtest.Faults{Latency: 45 * time.Second}, second: scomtest.Faults{Status: 500}, took: 45 * time.Second},
	} {
		runInBubble(t, name, func(t *testing.T) {
			w := twoConsoles(t, scomtest.ConsoleOptions{})
			w.consoles[0].SetFaults(c.first)
			w.consoles[1].SetFaults(c.second)
			began := time.Now()
			_, err := w.client.Poll(t.Context(), alert.Query{Watchers: true}, skipRow)
			if took := time.Since(began); err != nil || took != c.took {
				t.Fatalf("got %v after %v, want an answer after %v", err, took, c.took)
			}
			for _, s := range w.client.Status() {
				if s.State != StateOK || s.InUse != (s.Name == "c1") {
					t.Errorf("%s is %s, in use: %v", s.Name, s.State, s.InUse)
				}
			}

			w.consoles[0].SetFaults(scomtest.Faults{Latency: 45 * time.Second})
			before := w.consoles[1].Counters().Bytes
			if _, err := w.client.Poll(t.Context(), alert.Query{Watchers: true}, skipRow); err != nil {
				t.Fatal(err)
			}
			if w.consoles[1].Counters().Bytes != before {
				t.Error("the standby also got the next slow query")
			}
		})
	}
}
