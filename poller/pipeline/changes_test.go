package pipeline

import (
	"slices"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// The life cycles of the types pagerduty and slack.
var (
	pager = decide.LifeCycle{Audience: decide.Pager, NoTestEvents: true}
	chat  = decide.LifeCycle{Audience: decide.Chat, Ends: decide.EndsExplained, NoTestEvents: true}
)

// states are those of the events that the LAM has taken of an alert.
func (r *rig) states(n int) (all []uint8) {
	for _, x := range r.lam.taken() {
		if x.v.ID == id(n) {
			all = append(all, x.v.State)
		}
	}
	return all
}

func (r *rig) wantStates(n int, want ...uint8) {
	r.t.Helper()
	if got := r.states(n); !slices.Equal(got, want) {
		r.t.Errorf("alert %d: got events of the states %v, want %v", n, got, want)
	}
}

func (r *rig) restart() {
	r.end()
	r.begin()
}

func TestChangesSelectsTheSameThroughRestartsAndReconciles(t *testing.T) {
	life := []uint8{0, 0, 249, 249, 254, 0, 255, 255, 249, 0, 255}
	for changes, want := range map[decide.Changes][]uint8{
		decide.ChangesAll:       life,
		decide.ChangesState:     {0, 249, 254, 0, 255, 249, 0, 255},
		decide.ChangesOpenClose: {0, 255, 249, 255},
	} {
		runInBubble(t, string(changes), func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.Changes, c.ReconcileInterval, c.MinCycle = changes, time.Minute, 5*time.Second })
			r.begin()
			for _, state := range life {
				r.scom.set(1, state, 0)
				r.pass(10 * time.Second)
				r.restart()
				r.pass(100 * time.Second)
			}
			r.end()
			r.wantStates(1, want...)
		})
	}
}

func TestAChangeIsSentIfTheOneBeforeItMayBeMissing(t *testing.T) {
	for name, miss := range map[string]func(r *rig){
		"the opening had no receipt": func(r *rig) {
			r.lam.set(func(l *fakeLAM) { l.away = true })
			r.scom.set(1, 0, 0)
		},
		"the reopening had no receipt": func(r *rig) {
			r.scom.set(1, 255, 0)
			r.pass(5 * time.Second)
			r.lam.set(func(l *fakeLAM) { l.away = true })
			r.scom.set(1, 249, 0)
		},
		"the opening was parked": func(r *rig) {
			r.lam.set(func(l *fakeLAM) { l.refuse = func(e alert.Event) bool { return e.ID == id(1) } })
			r.scom.set(1, 0, 0)
			for n := range 10 {
				r.scom.set(2+n, 0, 0)
				r.pass(20 * time.Second)
			}
		},
	} {
		runInBubble(t, name, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.Changes = decide.ChangesOpenClose })
			r.begin()
			r.pass(5 * time.Second)
			miss(r)
			r.pass(5 * time.Second)
			r.end()
			r.lam.set(func(l *fakeLAM) { l.away, l.refuse, l.got = false, nil, nil })
			r.scom.set(1, 0, 0)
			r.begin()
			r.pass(5 * time.Second)
			r.end()
			r.wantStates(1, 0)
		})
	}
}

func TestAReopeningOpensAgainAfterACrashBetweenTheCloseAndItsCommit(t *testing.T) {
	for name, c := range map[string]struct {
		alerts int
		set    func(*Config)
	}{
		"a pager that is sent all changes": {1, func(c *Config) { c.LifeCycle = pager }},
		"a chat in a storm":                {minStormBatch, func(c *Config) { c.Changes, c.LifeCycle = decide.ChangesOpenClose, chat }},
	} {
		runInBubble(t, name, func(t *testing.T) {
			r := newRig(t, c.set)
			change := func(state uint8, onTaken func([]alert.Event)) {
				r.lam.set(func(l *fakeLAM) { l.onTaken = onTaken })
				for n := range c.alerts {
					r.scom.set(n, state, 0)
				}
				r.begin()
				r.pass(5 * time.Second)
				_ = r.stop() // the crash ends it with an error
			}
			change(alert.StateNew, nil)
			closed := 0 // the sender may take its batch before the reader has queued every close
			change(alert.StateClosed, func(events []alert.Event) {
				for i := range events {
					closed += boolInt(events[i].Kind == "")
				}
				r.state.ledger()
			})
			opened := 0
			change(249, func(events []alert.Event) {
				for i := range events {
					opened += boolInt(events[i].Kind == "" && !events[i].IsUpdate)
				}
			})
			if closed == 0 || opened != closed {
				t.Errorf("%d of %d closed alerts were opened again", opened, closed)
			}
		})
	}
}

func TestAChatIsToldOfEachCloseOnceAndOfNoneFromBeforeIt(t *testing.T) {
	for _, first := range []string{FirstStartOpen, FirstStartNow} {
		bubble(t, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.Changes, c.LifeCycle, c.FirstStart = decide.ChangesOpenClose, chat, first })
			closed := map[int]time.Time{1: r.scom.now().Add(-5 * time.Hour), 2: r.scom.now().Add(-10 * time.Second), 3: r.scom.now().Add(time.Minute)}
			put := func(n int, at time.Time) {
				r.scom.put(alert.Alert{ID: id(n), ResolutionState: alert.StateClosed, TimeResolved: closed[n], LastModified: at}, 0)
			}
			put(1, closed[1])
			put(2, closed[2])
			r.begin()
			r.pass(time.Minute)
			put(3, closed[3]) // it lived between two polls
			r.pass(5 * time.Second)
			r.restart()
			for n := range 10 { // the cursor moves on, and the map forgets the closes
				r.scom.set(10+n, 0, 0)
				r.pass(time.Minute)
			}
			for n := range closed {
				put(n, r.scom.now()) // a ticket id
			}
			r.pass(time.Minute)
			r.end()
			r.wantStates(1)
			r.wantStates(2)
			r.wantStates(3, 255)
		})
	}
}

// putEdited shows an alert that was changed after its close, as by a ticket id.
func (r *rig) putEdited(n int, closed, edited time.Time) {
	r.scom.put(alert.Alert{ID: id(n), ResolutionState: alert.StateClosed, TimeResolved: closed, LastModified: edited}, 0)
}

// Restored data lacks the alerts that were sent after the backup, and a rewind forgets the closes.
func TestACloseThatNoPollHasPassedIsSentAlthoughItWasEdited(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.Changes, c.LifeCycle = decide.ChangesOpenClose, chat })
		r.begin()
		r.pass(5 * time.Second)
		r.end()
		began := r.scom.now()
		r.pass(6 * time.Hour)
		r.scom.setAt(1, 0, began.Add(2*time.Hour), 0) // it moves the cursor past the close
		r.putEdited(0, began.Add(time.Hour), began.Add(5*time.Hour))
		r.begin()
		r.pass(time.Minute)
		r.end()
		r.wantStates(0, 255)
	})
}

func TestAPagerIsSentTheResolveOfAnUnconfirmedTriggerWhateverTheFilter(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.Changes, c.LifeCycle = decide.ChangesState, pager })
		r.enc.wants = func(a *alert.Alert) bool { return a.ResolutionState == alert.StateNew }
		r.lam.onTaken = func([]alert.Event) { r.state.ledger() }
		r.scom.set(1, 0, 0)
		r.begin()
		r.pass(5 * time.Second)
		_ = r.stop() // the crash ends it with an error
		r.lam.set(func(l *fakeLAM) { l.onTaken = nil })
		r.scom.set(1, alert.StateResolved, 0)
		r.begin()
		r.pass(5 * time.Second)
		r.end()
		r.wantStates(1, 0, 254)
	})
}

func TestAPagerIsTriggeredByAnAlertThatWasFirstReadAsResolved(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.Changes, c.LifeCycle = decide.ChangesOpenClose, pager })
		r.begin()
		for _, state := range []uint8{alert.StateResolved, alert.StateNew} {
			r.scom.set(1, state, 0)
			r.pass(5 * time.Second)
		}
		r.end()
		r.wantStates(1, 254, 0)
	})
}
