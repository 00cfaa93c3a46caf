package pipeline

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
)

func TestTheMinuteOfAnAlertThatWaitsForItsLookUpBeginsBeforeThePollThatShowsIt(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.Cycle, c.MinCycle = 10*time.Second, 10*time.Second })
		r.lookups = &fakeWorkflows{found: make(chan struct{})}
		r.begin()
		r.pass(3 * time.Minute)
		for polls := r.p.Status().Flow.Polls; r.p.Status().Flow.Polls == polls; {
			r.pass(100 * time.Millisecond)
		}
		raised := time.Now()
		r.scom.put(alert.Alert{ID: id(0), TimeAdded: r.scom.now(), LastModified: r.scom.now()}, 0)
		r.pass(45 * time.Second)
		if allowed := r.p.Status().OverdueAt.Sub(raised); allowed > time.Minute || allowed < 45*time.Second {
			t.Errorf("it counts as late after %v, want just under a minute", allowed)
		}
		close(r.lookups.found)
		r.pass(time.Minute)
		r.end()
		r.wantStates(0, alert.StateNew)
	})
}

func TestTheMinuteOfAnAlertThatWaitsForItsLookUpIncludesAPauseOfThePolls(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.lookups = &fakeWorkflows{found: make(chan struct{})}
		r.begin()
		r.pass(3 * time.Minute)
		r.end()
		raised := time.Now()
		r.scom.put(alert.Alert{ID: id(0), TimeAdded: r.scom.now(), LastModified: r.scom.now()}, 0)
		r.pass(25 * time.Second)
		r.begin()
		r.pass(20 * time.Second)
		if allowed := r.p.Status().OverdueAt.Sub(raised); allowed > time.Minute {
			t.Errorf("it counts as late after %v, want at most a minute", allowed)
		}
		close(r.lookups.found)
		r.pass(time.Minute)
		r.end()
	})
}
