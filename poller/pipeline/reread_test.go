package pipeline

import (
	"errors"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

func (r *rig) stepClock(d time.Duration) { r.scom.change(func(s *fakeSCOM) { s.skew += d }) }

// setNow changes an alert at SCOM's present time, also if that is before its last change.
func (r *rig) setNow(n int, state uint8) {
	r.scom.replace(alert.Alert{ID: id(n), LastModified: r.scom.now(), ResolutionState: state})
}

func (r *rig) queriesByID() (n int) {
	r.scom.change(func(s *fakeSCOM) {
		for _, q := range s.polls {
			n += boolInt(len(q.IDs) > 0 && !q.IDs[0].IsZero())
		}
	})
	return n
}

func TestChangesArriveAfterTheClockWasSetBack(t *testing.T) {
	for _, step := range []time.Duration{20 * time.Second, 3 * time.Minute, 55 * 24 * time.Hour} {
		bubble(t, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
			r.stepClock(step)
			r.begin()
			r.pass(time.Minute)
			r.setRange(0, 2, 0)
			r.pass(5 * time.Second)
			r.stepClock(-step)
			r.setNow(0, alert.StateClosed)
			r.setNow(1, alert.StateAcknowledged)
			r.setNow(2, alert.StateNew)
			r.pass(20 * time.Second)
			r.wantStates(2, 0)
			r.restart()
			r.pass(maxConsoleLag - time.Second)
			r.wantStates(0, 0)
			r.pass(10 * time.Second)
			r.wantStates(0, 0, 255)
			r.wantStates(1, 0, 249)
			r.pass(10 * time.Minute)
			r.end()
			r.wantStates(0, 0, 255)
		})
	}
}

func TestACursorThatIsAheadIsSetBack(t *testing.T) {
	for _, whileStopped := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.ReconcileInterval, c.FirstStart = 0, FirstStartNow })
			r.stepClock(time.Hour)
			r.begin()
			r.pass(time.Minute)
			r.scom.set(0, 0, 0)
			r.pass(time.Minute)
			if !whileStopped {
				r.stepClock(-time.Hour)
				r.pass(5 * time.Second)
			}
			if r.end(); whileStopped {
				r.stepClock(-time.Hour)
			}
			r.scom.set(1, alert.StateClosed, 0)
			r.pass(10 * time.Minute)
			r.begin()
			r.pass(10 * time.Second)
			r.scom.set(2, 0, 0)
			r.pass(3 * time.Second)
			r.end()
			r.delivered()
			if pos := r.state.pos; max(pos.Cursor, pos.Floor) > alert.MillisOf(r.scom.now()) {
				t.Errorf("the position is %+v at %s", pos, r.scom.now())
			}
		})
	}
}

// inMaintenance is a site whose Filter excludes so many alerts because of maintenance, which the returned function ends.
func inMaintenance(t *testing.T, alerts int) (r *rig, end func()) {
	r = newRig(t, func(c *Config) { c.ReconcileInterval, c.Selective, c.UsesMaintenance = 0, true, true })
	r.enc.wants, r.scom.perPoll = func(a *alert.Alert) bool { return !a.InMaintenance }, 100*time.Millisecond
	raised := r.scom.now().Add(-time.Hour)
	set := func(on bool) {
		for n := range alerts {
			r.scom.replace(alert.Alert{ID: id(n), LastModified: raised, InMaintenance: on})
		}
	}
	set(true)
	r.scom.set(alerts, 0, 0) // moves the cursor past the others
	return r, func() { set(false) }
}

func TestTheEndOfMaintenanceArrivesWithinAMinute(t *testing.T) {
	for _, failover := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			r, end := inMaintenance(t, 2000)
			r.begin()
			if r.pass(5 * time.Minute); failover {
				r.restart()
				r.pass(5 * time.Second)
			}
			if every := r.p.Status().RereadInterval; every < watchInterval || every > time.Minute {
				t.Errorf("the status says that it is read every %s", every)
			}
			end()
			r.pass(time.Minute)
			r.delivered()
			before := r.queriesByID()
			if r.pass(10 * time.Minute); r.queriesByID() > before || r.p.Status().RereadInterval != 0 {
				t.Error("it is still read again")
			}
			r.end()
		})
	}
}

func TestAnAlertThatHasWaitedIsNotOneThatSCOMShowedLate(t *testing.T) {
	for wait := 50 * time.Second; wait < 2*time.Minute; wait += 10 * time.Second {
		bubble(t, func(t *testing.T) {
			r := newRig(t, nil)
			r.enc.wants = func(a *alert.Alert) bool { return !a.InMaintenance }
			r.begin()
			r.pass(5 * time.Minute)
			a := alert.Alert{ID: id(0), LastModified: r.scom.now(), TimeAdded: r.scom.now(), InMaintenance: true}
			r.scom.replace(a)
			r.pass(wait)
			a.InMaintenance = false
			r.scom.replace(a)
			r.pass(time.Minute)
			r.end()
			if r.wantStates(0, 0); len(r.p.Status().Warnings) > 0 {
				t.Errorf("after %s: got the warnings %q", wait, r.p.Status().Warnings)
			}
		})
	}
}

func TestThePipelineIsOverdueWhileAlertsCannotBeReadAgain(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r, end := inMaintenance(t, 200)
		r.begin()
		r.pass(time.Minute)
		r.scom.setFault(func(q alert.Query) error {
			for _, asked := range q.IDs {
				if asked == id(7) {
					return &alert.Fault{Class: alert.FaultResponse, Console: "scom1", Err: errors.New("broken")}
				}
			}
			return nil
		})
		end()
		r.pass(4 * time.Minute)
		if got := len(r.lam.taken()); got != 200 || time.Now().Before(r.p.Status().OverdueAt) {
			t.Errorf("got %d events and %+v, want all but one, and an overdue pipeline", got, r.p.Status())
		}
		r.scom.setFault(nil)
		if r.pass(time.Minute); time.Now().After(r.p.Status().OverdueAt) {
			t.Error("it stays overdue")
		}
		r.end()
		r.delivered()
	})
}

func TestAnAlertIsReadAgainWhenItsHoldEnds(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.Hold, c.ReconcileInterval = 4*time.Minute, 0 })
		r.enc.wants = func(a *alert.Alert) bool { return !a.InMaintenance }
		a := alert.Alert{ID: id(0), LastModified: r.scom.now(), TimeAdded: r.scom.now()}
		r.scom.replace(a)
		r.begin()
		r.pass(160 * time.Second)
		r.scom.set(1, 0, 0)
		r.pass(70 * time.Second)
		for _, a.InMaintenance = range []bool{true, false} {
			r.wantStates(0)
			r.scom.replace(a)
			r.pass(2 * time.Minute)
		}
		r.end()
		r.wantStates(0, 0)
	})
}

func TestASiteWithoutSuchSettingsMakesNoFurtherQueries(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.enc.wants = func(a *alert.Alert) bool { return a.ID != id(0) }
		r.begin()
		for n := range 10 {
			r.scom.put(alert.Alert{ID: id(n), LastModified: r.scom.now(), InMaintenance: true}, 0)
			r.pass(time.Minute)
		}
		if r.end(); r.queriesByID() > 0 {
			t.Errorf("got %d queries by id", r.queriesByID())
		}
	})
}

func TestAnOwedReconcileSurvivesRestarts(t *testing.T) {
	for name, owe := range map[string]func(r *rig){
		"an unfinished first read": func(r *rig) {
			r.state.pos.Started = false
			r.scom.setAt(0, alert.StateClosed, r.scom.now().Add(-47*time.Hour), 0)
		},
		"send --open": func(r *rig) {
			idle := New(r.cfg, Deps{Mirror: idleMirror(), Ledger: r.state.ledger()})
			if n, err := idle.ResendOpen(r.t.Context(), func(alert.ID) bool { return true }); n != 1 || err != nil {
				r.t.Errorf("SendOpen: %d, %v", n, err)
			}
		},
	} {
		runInBubble(t, name, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
			r.scom.setAt(0, 0, r.scom.now().Add(-48*time.Hour), 0)
			r.begin()
			r.pass(5 * time.Second)
			r.end()
			owe(r)
			r.scom.setFault(func(q alert.Query) error {
				if q.Open && !q.OpenOrChanged {
					return errors.New("no reconcile")
				}
				return nil
			})
			r.begin()
			if r.pass(20 * time.Second); !r.p.Status().Starting {
				t.Error("the pipeline vouches for the destination before the reconcile")
			}
			r.scom.setFault(nil)
			r.restart()
			r.pass(10 * time.Second)
			if r.end(); len(r.states(0)) != 2 || !r.state.pos.Started {
				t.Errorf("got the states %v and %+v", r.states(0), r.state.pos)
			}
		})
	}
}
