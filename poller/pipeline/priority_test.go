package pipeline

import (
	"slices"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/ledger"
)

// newPager is a begun pipeline with the defaults of the type pagerduty, whose requests take half a second.
func newPager(t *testing.T, prepare func(*rig)) *rig {
	r := newRig(t, func(c *Config) { c.FirstStart, c.Changes, c.LifeCycle = FirstStartNow, decide.ChangesState, pager })
	if r.lam.slow = 500 * time.Millisecond; prepare != nil {
		prepare(r)
	}
	r.begin()
	r.pass(time.Minute)
	return r
}

// raiseRange changes alerts that were raised at added.
func (r *rig) raiseRange(from, to int, state uint8, added time.Time) {
	for n := from; n < to; n++ {
		r.setRaised(n, state, added)
	}
}

func TestAPagerIsNotPagedForAStormThatHasEnded(t *testing.T) {
	for _, away := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			r := newPager(t, nil)
			r.lam.set(func(l *fakeLAM) { l.away = away })
			added := r.scom.now()
			r.raiseRange(0, 2000, 0, added)
			r.pass(10 * time.Second)
			r.raiseRange(0, 2000, alert.StateClosed, added)
			r.pass(3 * time.Second)
			triggered := len(r.lam.taken())
			r.lam.set(func(l *fakeLAM) { l.away = false })
			r.setRaised(5000, 0, r.scom.now())
			if r.pass(3 * time.Second); away {
				r.pass(15 * time.Second)
			}
			r.wantStates(5000, 0)
			r.pass(time.Minute)
			for _, x := range r.lam.taken()[triggered:] {
				if x.v.State == 0 && x.v.ID != id(5000) {
					t.Errorf("%s was triggered after its close", x.v.ID)
				}
			}
			if s, requests := r.p.Status(), len(r.lam.taken()); requests > 50 || s.Undelivered > 0 || len(slices.Collect(r.state.ledgerOf().Open())) != 1 {
				t.Errorf("got %d requests, %d open alerts and %+v", requests, len(slices.Collect(r.state.ledgerOf().Open())), s)
			}
			r.end()
		})
	}
}

func TestNewAlertsGoFirstAndEveryFifthRequestIsAResolve(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newPager(t, nil)
		added := r.scom.now()
		r.raiseRange(0, 40, 0, added)
		r.pass(time.Minute)
		r.raiseRange(0, 40, alert.StateClosed, added)
		r.pass(2 * time.Second)
		r.raiseRange(100, 120, 0, r.scom.now())
		r.pass(time.Minute)
		r.end()
		order := ""
		for _, x := range r.lam.taken()[40:] {
			order += map[bool]string{false: "t", true: "r"}[x.v.State == alert.StateClosed]
		}
		first := slices.Index([]byte(order), 't')
		if want := "ttttrttttrttttrttttrttttr"; len(order) != 60 || first > 8 || order[first:first+len(want)] != want {
			t.Errorf("got %s, want %s soon", order, want)
		}
	})
}

func TestANewAlertGoesBeforeThoseThatAreSentAgain(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newPager(t, nil)
		r.raiseRange(0, 100, 0, r.scom.now())
		r.pass(2 * time.Minute)
		if n, err := r.p.ResendOpen(t.Context(), func(alert.ID) bool { return true }); n != 100 || err != nil {
			t.Fatalf("got %d, %v; want 100", n, err)
		}
		r.pass(5 * time.Second)
		r.setRaised(500, 0, r.scom.now())
		r.pass(3 * time.Second)
		r.wantStates(500, 0)
		r.pass(time.Minute)
		r.end()
		r.wantStates(99, 0, 0)
	})
}

func TestRequestsWithTheSameKeyKeepTheirOrder(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newPager(t, func(r *rig) {
			r.enc.key = func(a *alert.Alert) string { return string(rune('a' + a.ID[15]%100)) }
		})
		added := r.scom.now()
		r.raiseRange(0, 40, 0, added)
		r.pass(time.Minute)
		r.raiseRange(0, 39, alert.StateClosed, added)
		r.pass(2 * time.Second)
		r.setRaised(39, alert.StateClosed, added)
		r.pass(2 * time.Second)
		r.setRaised(139, 0, r.scom.now())
		r.pass(3 * time.Second)
		r.end()
		all := r.lam.taken()
		at := slices.IndexFunc(all, func(x taken) bool { return x.v.ID == id(139) })
		if at < 0 || all[at-1].v.ID != id(39) {
			t.Errorf("the new alert is request %d of %d, want it right after the resolve with its key", at, len(all))
		}
	})
}

func TestAnEndDuringTheRecordOfATriggerNeedsNoRequest(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newPager(t, func(r *rig) { r.state.slow = 8 * time.Second })
		added := r.scom.now()
		r.setRaised(0, 0, added)
		r.pass(4 * time.Second)
		r.setRaised(0, alert.StateClosed, added)
		r.pass(time.Minute)
		r.end()
		r.wantStates(0)
	})
}

func TestOnlyARiseAboveTheHighestSeverityIsSent(t *testing.T) {
	lifeCycles := map[string]decide.LifeCycle{
		"moogsoft":   {},
		"servicenow": {Audience: decide.Tickets, MinEndState: alert.StateResolved},
		"chat":       chat,
	}
	for name, lifeCycle := range lifeCycles {
		runInBubble(t, name, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.Changes, c.LifeCycle = decide.ChangesOpenClose, lifeCycle })
			set := func(n int, severities ...alert.Severity) {
				for _, s := range severities {
					r.scom.put(alert.Alert{ID: id(n), LastModified: r.scom.now(), Severity: s}, 0)
					r.pass(5 * time.Second)
					r.restart()
				}
			}
			r.begin()
			set(0, alert.Warning)
			set(1, alert.Warning)
			r.state.get(func(s *fakeState) { // as in data of the second format
				for id, last := range s.sent {
					s.sent[id] = asSent(last.Version)
				}
			})
			set(1, alert.Error)     // nothing says what it had
			r.pass(2 * time.Minute) // a reconcile records the severities
			set(0, alert.Error, alert.Warning, alert.Error)
			r.end()
			r.wantStates(1, 0)
			if r.wantStates(0, 0, 0); !r.lam.got[len(r.lam.got)-1].escalated {
				t.Error("the rise is not marked")
			}
		})
	}
}

func TestPeopleHearOnlyNews(t *testing.T) {
	for name, c := range map[string]struct {
		old    bool
		change alert.Alert
		replay bool
		pager  []uint8
		chat   []uint8
	}{
		"new and acknowledged":        {change: alert.Alert{ResolutionState: 249}, chat: []uint8{249}},
		"new and resolved":            {change: alert.Alert{ResolutionState: 254}},
		"new and closed":              {change: alert.Alert{ResolutionState: 255}, chat: []uint8{255}},
		"old, and it repeats":         {old: true, change: alert.Alert{RepeatCount: 1}, pager: []uint8{0}, chat: []uint8{0}},
		"old, owned and worse":        {old: true, change: alert.Alert{Owner: "operator", Severity: alert.Error}, pager: []uint8{0}, chat: []uint8{0}},
		"old, acknowledged and worse": {old: true, change: alert.Alert{ResolutionState: 249, Severity: alert.Error}, pager: []uint8{249}, chat: []uint8{249}},
		"old and acknowledged":        {old: true, change: alert.Alert{ResolutionState: 249}},
		"old, with an owner":          {old: true, change: alert.Alert{Owner: "operator"}},
		"old, with a ticket":          {old: true, change: alert.Alert{TicketID: "INC1"}},
		"old and closed":              {old: true, change: alert.Alert{ResolutionState: 255}, pager: []uint8{255}},
		"old, and it is rewound":      {old: true, replay: true, change: alert.Alert{Owner: "operator"}, pager: []uint8{0}, chat: []uint8{0}},
	} {
		t.Run(name, func(t *testing.T) {
			for lifeCycle, want := range map[decide.LifeCycle][]uint8{pager: c.pager, chat: c.chat} {
				bubble(t, func(t *testing.T) {
					a := c.change
					a.ID, a.TimeAdded = id(0), time.Now().Add(-time.Hour)
					r := newPager(t, func(r *rig) {
						if r.cfg.LifeCycle = lifeCycle; c.old {
							r.scom.put(alert.Alert{ID: a.ID, TimeAdded: a.TimeAdded, LastModified: a.TimeAdded}, 0)
						}
					})
					if a.LastModified = r.scom.now(); !c.old {
						a.TimeAdded = a.LastModified
					}
					r.scom.put(a, 0)
					r.pass(5 * time.Second)
					r.state.get(func(s *fakeState) { s.flags.Replay = c.replay })
					r.restart()
					r.pass(3 * time.Minute)
					r.end()
					if r.wantStates(0, want...); r.state.flags.Replay {
						t.Error("the flag of the rewind stays")
					}
				})
			}
		})
	}
}

func TestAnEndIsSentIfAMergeOpensItsAlertBeforeItIsRecorded(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newPager(t, func(r *rig) { r.lam.slow = 20 * time.Second })
		added := r.scom.now()
		r.setRaised(1, 0, added)
		r.pass(5 * time.Second)
		r.setRaised(2, 0, added)
		opened := alert.Version{ID: id(2), LastModified: alert.MillisOf(r.scom.now())}
		r.pass(5 * time.Second)
		r.setRaised(2, alert.StateClosed, added)
		r.setRaised(3, 0, added)
		r.pass(20 * time.Second) // the end was found needless, and waits for the post of alert 3
		if err := r.p.ledger.Commit(t.Context(), Commit{Handled: []ledger.Last{asSent(opened)}}); err != nil {
			t.Fatal(err)
		}
		r.pass(2 * time.Minute)
		r.end()
		r.wantStates(2, alert.StateClosed)
	})
}

// The close withdraws a version with a later time, which is recorded nevertheless. The delivered map must not miss the close behind it.
func TestAnAlertThatReopensAfterTheClockWasSetBackIsOpenAtThePager(t *testing.T) {
	for name, posted := range map[string]int{"its trigger is being posted": 1, "a change waits to be recorded": 2} {
		for _, closedFor := range []time.Duration{5 * time.Second, 90 * time.Second, 5 * time.Minute} {
			runInBubble(t, name+", closed for "+closedFor.String(), func(t *testing.T) {
				r := newPager(t, func(r *rig) { r.lam.slow = 30 * time.Second })
				for n := 1; n <= posted; n++ {
					r.pass(10 * time.Minute) // longer than the step, so that only the waiting version is later than the close
					r.setNow(n, alert.StateNew)
				}
				if r.pass(5 * time.Second); posted != 1 {
					r.setNow(1, alert.StateNew)
					r.pass(5 * time.Second)
				}
				r.stepClock(-8 * time.Minute)
				r.pass(5 * time.Second)
				r.setNow(1, alert.StateClosed)
				r.pass(closedFor)
				r.setNow(1, alert.StateNew)
				r.pass(10 * time.Minute)
				r.end()
				open := false
				for _, x := range r.lam.taken() {
					if x.v.ID == id(1) {
						open = x.v.State == alert.StateNew && (open || !x.follows) // an event that follows is no trigger
					}
				}
				if !open {
					t.Errorf("got events of the states %v, and no trigger after the last resolve", r.states(1))
				}
			})
		}
	}
}
