package pipeline

import (
	"fmt"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/window"
)

func TestLateRowsAreDelivered(t *testing.T) {
	for _, skew := range []time.Duration{0, 10 * time.Minute, -10 * time.Minute} {
		for _, noDate := range []bool{false, true} {
			runInBubble(t, fmt.Sprintf("skew %v, no date %v", skew, noDate), func(t *testing.T) {
				r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
				r.scom.skew, r.scom.noDate = skew, noDate
				r.begin()
				for n := range 600 {
					r.scom.set(n, 0, time.Duration(n*7%31)*time.Second)
					r.pass(time.Second)
				}
				r.pass(time.Minute)
				r.end()
				r.delivered()
				r.all()
			})
		}
	}
}

// Rows are shown up to OverlapSeconds and SettleSeconds late, while others are shown at once and move the cursor.
func TestNoLateRowIsMissed(t *testing.T) {
	for _, late := range []time.Duration{60 * time.Second, 76 * time.Second, 90 * time.Second} {
		for what, outage := range map[string]time.Duration{"steady": 0, "after an outage": 20 * time.Minute} {
			runInBubble(t, fmt.Sprint(late, " ", what), func(t *testing.T) {
				r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
				r.scom.perPoll = 400 * time.Millisecond
				r.begin()
				r.pass(time.Minute)
				if outage > 0 {
					r.scom.setFault(faultAll(alert.FaultTransport))
					r.pass(outage)
				}
				for n := range 150 {
					r.scom.set(2*n, 0, late)
					r.scom.set(2*n+1, 0, 0)
					r.pass(1700 * time.Millisecond)
					if n == 75 {
						r.scom.setFault(nil)
					}
				}
				r.pass(10 * time.Minute)
				r.end()
				r.delivered()
				r.all()
			})
		}
	}
}

func TestARowFromTheFarFutureStopsNothing(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
		r.scom.setAt(9999, 0, r.scom.now().Add(10*365*24*time.Hour), 0)
		r.begin()
		r.pass(10 * time.Second)
		for n := range 300 {
			r.scom.set(n, 0, time.Duration(n*7%31)*time.Second)
			r.pass(time.Second)
		}
		r.pass(time.Minute)
		r.end()
		r.delivered()
	})
}

func TestAStormThatIsOverIsNotReadWithEveryPoll(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval, c.MinCycle = 0, time.Second })
		r.begin()
		r.pass(time.Minute)
		for n := range 100 {
			r.scom.set(n, 0, 0)
		}
		r.pass(10 * time.Second)
		rows := 0
		r.scom.setFault(func(q alert.Query) error {
			rows += len(r.scom.answer(q))
			return nil
		})
		r.pass(20 * window.FullReadInterval)
		r.end()
		if rows > 20*100 {
			t.Errorf("%d rows were read, want at most the 100 of each of 20 full reads", rows)
		}
	})
}

// A row that is a few seconds late waits for no full read, however long after the row before it comes, and whatever the clocks say.
func TestFastPollsFindWhatIsALittleLate(t *testing.T) {
	for _, ahead := range []time.Duration{0, 20 * time.Second, -20 * time.Second} {
		bubble(t, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.ReconcileInterval, c.MinCycle = 0, time.Second })
			r.scom.ahead = ahead
			r.begin()
			r.pass(time.Minute)
			for n := range 60 {
				r.scom.set(2*n, 0, 0)
				r.pass(time.Duration(n) * 230 * time.Millisecond)
				r.scom.setAt(2*n+1, 0, r.scom.now().Add(-5*time.Second), 0)
				r.pass(1100 * time.Millisecond)
				r.delivered()
			}
			r.end()
		})
	}
}

// A row from after the step is shown at once. Its overlap does not reach the late rows from before.
func TestLateRowsFromBeforeAStepOfTheClockArrive(t *testing.T) {
	for _, step := range []time.Duration{time.Minute, 10 * time.Minute, 6 * time.Hour, 72 * time.Hour} {
		for _, stopped := range []bool{false, true} {
			runInBubble(t, fmt.Sprintf("step %v, while stopped %v", step, stopped), func(t *testing.T) {
				r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
				r.scom.set(0, 0, 0)
				r.begin()
				if r.pass(5 * time.Minute); stopped {
					r.end()
				}
				const alerts = 8
				for n := range alerts {
					r.scom.set(1+n, 0, time.Duration(n)*10*time.Second)
				}
				r.pass(time.Second)
				r.stepClock(step)
				r.scom.set(100, 0, 0)
				if stopped {
					r.begin()
				}
				r.pass(3 * time.Minute)
				for n := range alerts {
					r.wantStates(1+n, 0)
				}
				r.wantStates(100, 0)
				if s := r.p.Status(); s.Lateness > 90*time.Second || s.Cursor < alert.MillisOf(r.scom.now().Add(-3*time.Minute)) {
					t.Errorf("got a lateness of %s and the cursor %s, want no more than is true, and the newest row", s.Lateness, s.Cursor)
				}
				r.end()
			})
		}
	}
}

// The clock is set back, and corrected just before a start. A row from before both steps then looks old, though late rows precede it.
func TestLateRowsFromBetweenTwoStepsOfTheClockArrive(t *testing.T) {
	const back = 15 * time.Minute
	for _, forward := range []time.Duration{back + time.Minute, 72 * time.Hour} {
		runInBubble(t, forward.String(), func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
			r.begin()
			r.pass(5 * time.Minute)
			r.setNow(0, 0)
			r.pass(10 * time.Second)
			r.stepClock(-back)
			r.pass(3 * time.Minute)
			r.end()
			r.scom.set(1, 0, time.Minute)
			r.stepClock(forward)
			r.begin()
			r.pass(3 * time.Minute)
			r.wantStates(1, 0)
			r.end()
		})
	}
}

func TestOnlyPollsMeasureHowLateSCOMShowsChanges(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = time.Minute })
		r.scom.set(0, 0, 0)
		r.begin()
		r.pass(10 * time.Minute)
		r.scom.set(1, 0, 0) // moves the cursor
		r.pass(time.Minute)
		r.scom.setAt(2, 0, r.scom.now().Add(-8*time.Minute), 0)
		r.pass(2 * time.Minute)
		r.end()
		if r.wantStates(2, 0); r.p.Status().Lateness > 0 {
			t.Errorf("got a lateness of %s from an alert that a reconcile has found", r.p.Status().Lateness)
		}
	})
}

func TestAnAlertThatIsSentAgainIsNotLate(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.begin()
		r.pass(10 * time.Second)
		r.scom.set(1, 0, 0)
		r.pass(time.Hour)
		r.scom.setFault(func(q alert.Query) error { // so a poll finds it, and not the reconcile
			if q.Open {
				return faultAll(alert.FaultTransport)(q)
			}
			return nil
		})
		if n, err := r.p.ResendOpen(t.Context(), func(alert.ID) bool { return true }); n != 1 || err != nil {
			t.Fatalf("SendOpen returns %d, %v", n, err)
		}
		r.pass(2 * time.Minute)
		if s := r.p.Status(); s.Lateness > time.Minute {
			t.Errorf("lateness %v, warnings %q", s.Lateness, s.Warnings)
		}
		r.end()
	})
}
