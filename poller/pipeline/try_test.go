package pipeline

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
)

func TestTrySCOMEndsThePauseAfterAFailureAndNoOther(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval, c.MinCycle = 0, 40*time.Second })
		r.begin()
		r.pass(time.Minute)
		asked := r.asked()
		if next := r.p.Status().SCOMNextTry; r.p.TrySCOM() || !next.IsZero() {
			t.Errorf("between two polls that are answered there is a pause to be ended, until %v", next)
		}
		r.pass(time.Second)
		if r.asked() != asked {
			t.Error("a try has shortened the pause between two polls")
		}
		r.scom.setFault(faultAll(alert.FaultTransport))
		r.pass(time.Hour)
		asked = r.asked()
		next := r.p.Status().SCOMNextTry
		if wait := time.Until(next); wait <= 0 || wait > r.cfg.UpperBackoff || next.Location() != time.UTC {
			t.Errorf("the next try is at %v, in %v", next, wait)
		}
		r.pass(time.Until(next) - time.Millisecond)
		if r.asked() != asked {
			t.Error("SCOM was asked before the time of the next try")
		}
		r.pass(2 * time.Millisecond)
		if r.asked() != asked+1 {
			t.Error("SCOM was not asked at the time of the next try")
		}
		if !r.p.TrySCOM() {
			t.Error("no pause was ended after a failure")
		}
		r.pass(0)
		if r.asked() != asked+2 {
			t.Error("the try did not have SCOM asked")
		}
		r.scom.setFault(nil)
		r.p.TrySCOM()
		r.pass(time.Second)
		if s := r.p.Status(); !s.SCOMNextTry.IsZero() || s.Faults.Poll.Error != "" || r.p.TrySCOM() {
			t.Errorf("SCOM answers again, and the status says %+v", s)
		}
		r.end()
	})
}
