package scom

import (
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

func TestAnOrderedTryEndsTheWaitForAConsole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}}, nil)
		w.mustPoll()
		for _, c := range w.consoles {
			c.SetFaults(scomtest.Faults{Down: true})
		}
		f := w.mustFail(alert.FaultTransport)
		for !f.AllConsolesFailed {
			f = w.mustFail(alert.FaultTransport)
		}
		if !w.client.RetryNow(false) || !told(f, time.Second) {
			t.Error("those who wait for the consoles were not told of the order")
		}
		if w.client.RetryNow(false) {
			t.Error("a second order within five seconds has an effect")
		}
		if f := w.mustFail(alert.FaultTransport); f.Console != "c1" || f.AllConsolesFailed {
			t.Errorf("got %+v, want the best console first, and another one left", f)
		}
		if f := w.mustFail(alert.FaultTransport); f.Console != "c2" || !f.AllConsolesFailed {
			t.Errorf("got %+v, want the other one then", f)
		}
	})
}

func TestAnOrderedTryReturnsToABetterConsole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}}, nil)
		w.consoles[0].SetFaults(scomtest.Faults{Hang: true})
		w.mustPoll()
		s := w.client.Status()[0]
		if s.NextTry.Before(time.Now()) || s.LastTry.IsZero() {
			t.Errorf("last tried %v, next %v", s.LastTry, s.NextTry)
		}
		w.client.RetryNow(false)
		synctest.Sleep(11 * time.Second) // the probe hangs as well
		if w.inUse() != "c2" {
			t.Fatal("the console is in use again while it hangs")
		}
		w.consoles[0].Heal()
		synctest.Sleep(time.Millisecond) // the probes that hung have failed
		w.client.RetryNow(false)
		synctest.Wait()
		if _, answer := w.mustPoll(); answer.Console != "c1" {
			t.Errorf("%s answered", answer.Console)
		}
	})
}

func TestOnlyAnUnlockedAccountIsCountedAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, single, func(cfg *Config) { cfg.Consoles[0].Password = "wrong" })
		w.keepPolling(2*time.Minute, 5*time.Second)
		w.client.RetryNow(false)
		if w.mustFail(alert.FaultAuth); w.badLogons() != 3 {
			t.Fatalf("%d failed logons without the confirmation, want 3", w.badLogons())
		}
		synctest.Sleep(5 * time.Second)
		w.client.RetryNow(true)
		if f := w.mustFail(alert.FaultAuth); w.badLogons() != 4 || f.RetryAfter != 20*time.Second {
			t.Errorf("%d failed logons and a pause of %v, want 4 and the first pause", w.badLogons(), f.RetryAfter)
		}
	})
}
