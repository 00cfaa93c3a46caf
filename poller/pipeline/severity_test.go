package pipeline

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

func TestNoSeverityIsStoredWhereEveryChangeIsSent(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.Changes = decide.ChangesOpenClose })
		set := func(n int, severity alert.Severity) {
			r.scom.put(alert.Alert{ID: id(n), LastModified: r.scom.now(), Severity: severity}, 0)
			r.pass(5 * time.Second)
		}
		r.begin()
		set(0, alert.Error)
		if got := r.p.ledger.Entry(id(0)).Last.Severity; got != alert.Error {
			t.Errorf("with open-close, the stored severity is %v, want Error", got)
		}

		r.cfg.Changes = decide.ChangesAll
		r.restart()
		set(0, alert.Warning)
		set(1, alert.Warning)
		for n := range 2 {
			if got := r.p.ledger.Entry(id(n)).Last.Severity; got != alert.SeverityUnknown {
				t.Errorf("with all, the stored severity of alert %d is %v, want none", n, got)
			}
		}
		r.end()
	})
}

func TestARiseIsSentThatFollowsAWaitingReopening(t *testing.T) {
	for name, lifeCycle := range map[string]decide.LifeCycle{"pager": pager, "chat": chat} {
		runInBubble(t, name, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.Changes, c.LifeCycle, c.ReconcileInterval = decide.ChangesOpenClose, lifeCycle, 0 })
			set := func(state uint8, severity alert.Severity) {
				r.scom.put(alert.Alert{ID: id(0), LastModified: r.scom.now(), ResolutionState: state, Severity: severity}, 0)
				r.pass(5 * time.Second)
			}
			r.begin()
			set(alert.StateNew, alert.Error)
			r.lam.set(func(l *fakeLAM) { l.slow = 30 * time.Second })
			set(alert.StateClosed, alert.Error)
			set(alert.StateNew, alert.Warning)
			set(alert.StateNew, alert.Error)
			if waiting := r.p.Waiting(); len(waiting) != 1 || waiting[0].Severity != alert.Error {
				t.Errorf("got %+v in the queue, want the rise: a later poll may not show it again", waiting)
			}
			r.pass(2 * time.Minute)
			r.end()
			r.wantStates(0, 0, 255, 0, 0)
		})
	}
}
