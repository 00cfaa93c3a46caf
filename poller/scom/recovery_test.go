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

// told reports whether a fault's Back is closed within d.
func told(f *alert.Fault, d time.Duration) bool {
	select {
	case <-f.Recovered:
		return true
	case <-time.After(d):
		return false
	}
}

func (w *world) looks() (n int) {
	for _, c := range w.consoles {
		n += c.Counters().Requests["authenticationmode"]
	}
	return n
}

func TestAConsoleThatAnswersAgainIsToldWithinSeconds(t *testing.T) {
	for name, fault := range map[string]scomtest.Faults{
		"down": {Down: true}, "503": {Status: 503}, "HTML": {HTML: true}, "hanging": {Hang: true},
	} {
		runInBubble(t, name, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}}, nil)
			w.mustPoll()
			for _, c := range w.consoles {
				c.SetFaults(fault)
			}
			var f *alert.Fault
			for f == nil || !f.AllConsolesFailed {
				_, _, err := w.poll(alert.Query{})
				f, _ = alert.FaultOf(err)
			}
			if f.Recovered == nil || told(f, 10*time.Minute) {
				t.Fatalf("%v: Back is nil or closed while no console answers", f)
			}
			w.consoles[1].Heal()
			if most := 30 * time.Second; !told(f, most) { // a look at one that hangs takes ten seconds
				t.Fatalf("not told within %v", most)
			}
			before := w.looks()
			synctest.Sleep(50 * time.Second) // a console that is not in use is looked at each 15 s
			if n := w.looks() - before; n > 4 {
				t.Errorf("%d looks afterwards", n)
			}
		})
	}
}

// A console that answers the smallest query may be overloaded by the others.
func TestAConsoleThatAnswersSmallQueriesIsLeftToTheBackOff(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.group.Raise(scomtest.Alert{Name: "a"})
		w.mustPoll()
		f := w.failAll(scomtest.Faults{Path: "data/alert", Throws: "UnknownDatabaseException", OnlyWithRows: true})
		if told(f, 10*time.Minute) {
			t.Error("told that it is back while it was never away")
		}
		if n := w.looks(); n > 3 {
			t.Errorf("%d looks at a console that answers them", n)
		}
	})
}

// failAll polls until each console has failed twice.
func (w *world) failAll(faults scomtest.Faults) (f *alert.Fault) {
	for _, c := range w.consoles {
		c.SetFaults(faults)
	}
	for range 2 * len(w.consoles) {
		_, _, err := w.poll(alert.Query{})
		f = alert.AsFault(err)
	}
	return f
}

func TestTheEndOfAnOutageBehindAConsoleIsToldWithinSeconds(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, c := range map[string]struct {
		faults     scomtest.Faults
		oldSession string // its error afterwards
	}{
		"service":               {scomtest.Faults{ServiceDown: true}, "The client has been disconnected from the server."},
		"database":              {scomtest.Faults{Throws: "UnknownDatabaseException"}, "An error has occurred."},
		"database, logons work": {scomtest.Faults{Path: "data/alert", Throws: "UnknownDatabaseException"}, "An error has occurred."},
		"unknown error":         {scomtest.Faults{Throws: "UnknownServiceException"}, ""},
	} {
		for _, outage := range []time.Duration{21 * time.Second, 266 * time.Second} {
			for consoles := 1; consoles <= 2; consoles++ {
				runInBubble(t, fmt.Sprint(name, " ", outage, consoles), func(t *testing.T) {
					w := newWorld(t, scomtest.Options{}, make([]scomtest.ConsoleOptions, consoles), nil)
					w.client.UseConsole(consoles - 1)
					w.mustPoll()
					w.client.UseConsole(0)
					w.mustPoll()
					f := w.failAll(c.faults)
					if _, err := w.client.PollEvents(t.Context(), alert.Query{}, skipRow); alert.AsFault(err).Recovered == nil {
						t.Error("the reader of events will not be told")
					}
					if told(f, outage) {
						t.Fatal("told during the outage")
					}
					last := w.consoles[consoles-1]
					if last.Heal(); c.oldSession != "" {
						last.BreakSessions(500, c.oldSession)
					}
					if !told(f, 15*time.Second) {
						t.Fatal("not told within 15 s")
					}
					w.mustPoll()
				})
			}
		}
	}
}

func TestASlowSCOMIsAskedSeldomAndNoCallerMissesItsReturn(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.mustPoll()
		f := w.failAll(scomtest.Faults{Path: "data/alert", Latency: time.Hour})
		before := w.consoles[0].Counters().Requests["data/alert"]
		synctest.Sleep(10 * time.Minute)
		if n := w.consoles[0].Counters().Requests["data/alert"] - before; n == 0 || n > 21 {
			t.Errorf("%d queries in ten minutes, want two a minute", n)
		}
		hung := make(chan *alert.Fault)
		go func() {
			_, _, err := w.poll(alert.Query{})
			hung <- alert.AsFault(err)
		}()
		synctest.Sleep(time.Second)
		w.consoles[0].Heal()
		w.mustPoll()
		if paused, hanging := told(f, time.Second), told(<-hung, time.Second); !paused || !hanging {
			t.Errorf("a caller in its pause is told: %v; one whose query hung: %v", paused, hanging)
		}
	})
}

func TestLookingOutKeepsThePausesOfARejectedPassword(t *testing.T) {
	for _, options := range []scomtest.ConsoleOptions{{}, {Language: "de", BadLogonStatus: 500}} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{options}, nil)
			w.mustPoll()
			w.consoles[0].DropSessions()
			w.failAll(scomtest.Faults{Path: "authenticate", ServiceDown: true})
			w.group.SetPassword(scomtest.DefaultAccount.User, "changed")
			synctest.Sleep(time.Minute)
			w.consoles[0].Heal()
			synctest.Sleep(20 * time.Minute)
			if n := w.group.BadLogons(scomtest.DefaultAccount.User); n != 4 {
				t.Errorf("%+v: %d failed logons", options, n)
			}
		})
	}
}

func TestLookingOutEndsWhenAConsoleIsInUseAgain(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.mustPoll()
		w.consoles[0].SetFaults(scomtest.Faults{Down: true})
		f := w.mustFail(alert.FaultTransport)
		w.consoles[0].Heal()
		w.mustPoll() // before the first look
		if told(f, time.Minute) {
			t.Error("told of a console that has been in use for long")
		}
		w.consoles[0].SetFaults(scomtest.Faults{Down: true})
		again := w.mustFail(alert.FaultTransport)
		synctest.Sleep(time.Minute)
		w.consoles[0].Heal()
		if !told(again, 10*time.Second) {
			t.Error("after another outage nobody looks out")
		}
	})
}
