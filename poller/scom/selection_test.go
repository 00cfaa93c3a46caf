package scom

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

func TestFirstConsoleHangsWhileTheSecondIsFine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}}, nil)
		w.mustPoll()
		w.consoles[0].SetFaults(scomtest.Faults{Hang: true})
		if _, answer := w.mustPoll(); answer.Console != "c2" || w.inUse() != "c2" {
			t.Fatalf("got %+v and %s in use, want c2 at once", answer, w.inUse())
		}
		for range 600 { // ten minutes
			start := time.Now()
			w.mustPoll()
			if took := time.Since(start); took > 100*time.Millisecond {
				t.Fatalf("a poll took %v although the second console is fine", took)
			}
			synctest.Sleep(time.Second)
		}
		if w.inUse() != "c2" {
			t.Fatal("the hanging console is in use again")
		}
		w.consoles[0].Heal()
		healed := time.Now()
		logons := w.consoles[0].Counters().Logons
		for w.inUse() == "c2" && time.Since(healed) < time.Hour {
			w.mustPoll()
			if got := w.consoles[0].Counters().Logons; got != logons {
				t.Fatal("a probe logged on")
			}
			synctest.Sleep(time.Second)
		}
		if took := time.Since(healed); took < 5*time.Minute || took > 6*time.Minute+time.Second {
			t.Errorf("c1 is in use again after %v, want 5 to 6 minutes", took)
		}
		if _, answer := w.mustPoll(); answer.Console != "c1" {
			t.Errorf("%s answered", answer.Console)
		}
	})
}

// A console that answers small questions and fails at real ones is gone back to, and each time later.
func TestReturningToAConsoleThatOnlyPassesProbesGetsRarer_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}}, nil)
		w.group.Populate(100, time.Hour)
		w.consoles[0].SetFaults(scomtest.Faults{CutAfterBytes: 8000, Path: "data/alert"})
		failed := 0
		for start := time.Now(); time.Since(start) < 2*time.Hour; synctest.Sleep(10 * time.Second) {
			if _, _, err := w.poll(alert.Query{}); err != nil {
				failed++
			}
		}
		if failed < 5 || failed > 9 {
			t.Errorf("%d polls failed in two hours, want the first three and some four trials", failed)
		}
	})
}

// A console whose web server answers while SCOM behind it is down is not said to work, costs no poll, and is known to work again soon.
func TestAConsoleIsNotSaidToWorkBeforeItDoes_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for what, fault := range map[string]scomtest.Faults{
		"questions fail": {Path: "data/alert", Status: 500, Message: "The Data Access service is not running."},
		"questions hang": {Path: "data/alert", Hang: true},
		"log-ons fail":   {Path: "authenticate", Status: 500, Message: "The Data Access service is not running."},
	} {
		for broken := range 2 {
			runInBubble(t, fmt.Sprintf("%s, console %d", what, broken+1), func(t *testing.T) {
				w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}}, nil)
				w.group.Raise(scomtest.Alert{Name: "a"})
				w.client.UseConsole(broken)
				w.consoles[broken].SetFaults(fault)
				for w.inUse() != w.client.Status()[1-broken].Name {
					if _, answer, _ := w.poll(alert.Query{}); answer.Console == w.client.Status()[broken].Name {
						t.Fatal("a poll succeeded")
					}
				}
				w.mustPoll()
				w.client.UseConsole(1 - broken)
				state := func() ConsoleStatus { return w.client.Status()[broken] }
				for range 60 * 12 { // an hour
					synctest.Sleep(5 * time.Second)
					w.mustPoll()
					s := state()
					watched := time.Since(s.LastTry) <= 80*time.Second && time.Since(s.NextTry) <= 15*time.Second // a look may hang
					if s.State != StateFailing || s.InUse || !watched {
						t.Fatalf("while it is down: %+v", s)
					}
				}
				w.consoles[broken].Heal()
				healed := time.Now()
				for state().State == StateFailing {
					synctest.Sleep(5 * time.Second)
					w.mustPoll()
				}
				if s := state(); fault.Path == "data/alert" && time.Since(healed) > 30*time.Second || time.Since(healed) > 2*time.Minute {
					t.Errorf("shown as %s %v after it was repaired", s.State, time.Since(healed))
				}
				if n := w.consoles[broken].Counters().Requests["authenticate"]; n > 65 { // one each minute
					t.Errorf("%d log-ons", n)
				}
			})
		}
	}
}

func TestThreeFailedPollsThenTheNextConsole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}}, nil)
		w.mustPoll()
		w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", BadJSON: true})
		for i := range 3 {
			if f := w.mustFail(alert.FaultResponse); f.AllConsolesFailed || f.Console != "c1" {
				t.Fatalf("failure %d: got %+v", i, f)
			}
		}
		if _, answer := w.mustPoll(); answer.Console != "c2" {
			t.Errorf("%s answered", answer.Console)
		}
	})
}

func TestAConsoleThatIsOutCostsOnePoll(t *testing.T) {
	for name, fault := range map[string]scomtest.Faults{
		"stopped": {Status: 503}, "a gateway's error": {Status: 502}, "an error page": {HTML: true}, "a log-on page": {RedirectToLogin: true},
		"SCOM behind it is down": {Path: "data/alert", Status: 500, Message: "The Data Access service is not running."},
		"connections dropped":    {Down: true},
	} {
		for _, loggedOn := range []bool{true, false} {
			runInBubble(t, fmt.Sprintf("%s, logged on %v", name, loggedOn), func(t *testing.T) {
				w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}}, nil)
				if loggedOn {
					w.mustPoll()
				}
				w.consoles[0].SetFaults(fault)
				if f := w.mustFail(alert.FaultTransport); f.AllConsolesFailed || f.Console != "c1" {
					t.Errorf("got %+v", f)
				}
				if _, answer := w.mustPoll(); answer.Console != "c2" {
					t.Errorf("%s answered", answer.Console)
				}
			})
		}
	}
}

// While SCOM's service restarts, log-ons fail as well, so the session from before is kept, and
// answered with errors for ever.
func TestAConsoleThatHasLostItsSessionIsUsedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}}, nil)
		w.mustPoll()
		w.consoles[0].BreakSessions(500, "The client has been disconnected from the server.")
		w.consoles[0].SetFaults(scomtest.Faults{Path: "authenticate", Status: 500, Message: "The Data Access service is either not running or not yet initialized."})
		for w.inUse() != "c2" {
			w.mustFail(alert.FaultTransport)
		}
		for range 5 * 60 {
			synctest.Sleep(time.Second)
			w.mustPoll()
		}
		w.consoles[0].Heal() // the session stays spoilt
		healed := time.Now()
		for w.client.Status()[0].State == StateFailing && time.Since(healed) < time.Hour {
			synctest.Sleep(time.Second)
			w.mustPoll()
		}
		if took := time.Since(healed); took > 2*time.Minute {
			t.Errorf("it was said to fail for another %v", took)
		}
		for w.inUse() != "c1" && time.Since(healed) < time.Hour {
			synctest.Sleep(time.Second)
			w.mustPoll()
		}
		if took := time.Since(healed); took > 8*time.Minute {
			t.Errorf("it was in use again after %v", took)
		}
		if _, answer := w.mustPoll(); answer.Console != "c1" {
			t.Errorf("%s answered", answer.Console)
		}
		if n := w.consoles[0].Counters(); n.Logons != 2 || n.Requests["authenticate"] > 8 {
			t.Errorf("%d log-ons of %d tries", n.Logons, n.Requests["authenticate"])
		}
	})
}

func TestASuccessBetweenFailuresStartsTheCountAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}}, nil)
		w.mustPoll()
		for range 5 {
			w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", BadJSON: true})
			w.mustFail(alert.FaultResponse)
			w.mustFail(alert.FaultResponse)
			w.consoles[0].Heal()
			if _, answer := w.mustPoll(); answer.Console != "c1" {
				t.Fatalf("%s answered", answer.Console)
			}
		}
	})
}

func TestAllDownIsSaidAndEachIsTriedInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}, {}}, nil)
		w.mustPoll()
		for _, c := range w.consoles {
			c.SetFaults(scomtest.Faults{Down: true})
		}
		var all []bool
		var asked []string
		for range 30 {
			f := w.mustFail(alert.FaultTransport)
			all, asked = append(all, f.AllConsolesFailed), append(asked, f.Console)
		}
		first := 0
		for !all[first] {
			first++
		}
		for _, a := range all[first:] {
			if !a {
				t.Errorf("all consoles are down, but: %v", all)
			}
		}
		if asked[first+1] == asked[first+2] || asked[first+2] == asked[first+3] || asked[first+1] == asked[first+3] {
			t.Errorf("with all down each should be tried in turn: %v", asked[first:])
		}
		w.consoles[1].Heal()
		for range 3 {
			if _, _, err := w.poll(alert.Query{}); err == nil {
				break
			}
		}
		if _, answer := w.mustPoll(); answer.Console != "c2" {
			t.Errorf("%s answered", answer.Console)
		}
	})
}

func TestRetryAfterOfTheLastConsoleLeftIsHandedOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, nil, func(c *Config) {
			c.Consoles = []Console{{URL: "http://busy:80/om", User: "u", Password: "p"}}
		})
		serveFunc(t, w, "busy", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "30")
			w.WriteHeader(http.StatusServiceUnavailable)
		})
		if f := w.mustFail(alert.FaultTransport); f.RetryAfter != 30*time.Second || !f.AllConsolesFailed {
			t.Errorf("got %+v", f)
		}
	})
}

// A spare that failed once is looked at by probes, without a log-on, and shown as reachable once they are answered; what only
// an operator can mend stays failing whatever the probes say.
func TestASpareThatFailedIsProbed(t *testing.T) {
	for name, c := range map[string]struct {
		fault scomtest.Faults
		want  State
	}{
		"it was away":            {fault: scomtest.Faults{Down: true}, want: StateReachable},
		"it answered 500":        {fault: scomtest.Faults{Status: 500}, want: StateReachable},
		"it refuses the account": {fault: scomtest.Faults{WrongPassword: true}, want: StateFailing},
	} {
		runInBubble(t, name, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}}, nil)
			w.consoles[0].SetFaults(scomtest.Faults{Down: true})
			w.consoles[1].SetFaults(c.fault)
			for w.client.Status()[1].State != StateFailing {
				if _, _, err := w.poll(alert.Query{}); err == nil {
					t.Fatal("a poll succeeded")
				}
			}
			w.consoles[0].Heal()
			synctest.Sleep(6 * time.Minute) // a refused account is left alone
			w.client.UseConsole(0)
			w.mustPoll()
			logons := w.consoles[1].Counters().Logons
			synctest.Sleep(90 * time.Second)
			if got := w.client.Status()[1].State; got != StateFailing {
				t.Errorf("while it fails its state is %s", got)
			}
			w.consoles[1].Heal()
			synctest.Sleep(2 * time.Minute)
			s := w.client.Status()[1]
			if s.State != c.want || s.InUse {
				t.Errorf("got state %s, in use %v; want %s: %s", s.State, s.InUse, c.want, s.BriefError)
			}
			if got := w.consoles[1].Counters().Logons; got != logons {
				t.Error("a probe logged on")
			}
		})
	}
}
