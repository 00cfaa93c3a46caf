package pipeline

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// afterADayWithoutALeader delivers one alert, ends the term, and returns a day later. change is
// called once for each minute of that day.
func afterADayWithoutALeader(t *testing.T, change func(r *rig, minute int)) *rig {
	r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
	r.scom.set(0, alert.StateNew, 0)
	r.begin()
	r.pass(3 * time.Minute)
	r.end()
	for minute := range 23 * 60 {
		change(r, minute)
		r.pass(time.Minute)
	}
	return r
}

func TestANewTermReadsAQuietDayInTwoQueriesWithoutAPause(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := afterADayWithoutALeader(t, func(*rig, int) {})
		for n := range 500 { // the fault that has ended the last term may have raised a storm
			r.scom.set(n+1, alert.StateNew, 0)
		}
		r.scom.change(func(s *fakeSCOM) { s.perPoll = 10 * time.Second })
		r.begin()
		r.pass(22 * time.Second)
		r.delivered()
		r.end()
	})
}

func TestANewTermReadsADaysBacklogInSlices(t *testing.T) {
	for name, c := range map[string]struct{ quietMinutes, wideQueries int }{
		"busy from the start": {quietMinutes: 0, wideQueries: 0},
		"after a quiet hour":  {quietMinutes: 60, wideQueries: 1},
	} {
		runInBubble(t, name, func(t *testing.T) {
			const perMinute = 10
			r := afterADayWithoutALeader(t, func(r *rig, minute int) {
				for n := 0; n < perMinute && minute >= c.quietMinutes; n++ {
					r.scom.set(1+minute*perMinute+n, alert.StateNew, 0)
				}
			})
			isWide := func(q alert.Query) bool { return len(r.scom.answer(q)) > 4*60*perMinute }
			wideQueries := 0
			r.scom.setFault(func(q alert.Query) error {
				if isWide(q) {
					wideQueries++
				}
				return nil
			})
			_, answeredBefore := r.scom.questions()

			r.begin()
			r.pass(5 * time.Minute)
			r.end()
			r.delivered()
			if wideQueries != c.wideQueries || r.repeated() > 0 {
				t.Errorf("got %d wide queries and %d duplicates, want %d and none", wideQueries, r.repeated(), c.wideQueries)
			}
			for _, q := range r.scom.polls[answeredBefore:] {
				if isWide(q) {
					t.Errorf("%+v was read to its end", q)
				}
			}
		})
	}
}

func TestTheFirstSliceFollowsTheDateAtOnce(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.Hold = time.Second })
		r.begin()
		r.pass(time.Minute)
		r.end()

		r.scom.change(func(s *fakeSCOM) { s.perPoll = 45 * time.Second })
		_, before := r.scom.questions()
		r.begin()
		r.pass(91 * time.Second)
		r.end()
		if got := r.scom.polls[before:]; len(got) != 2 || len(got[0].IDs) == 0 || got[1].From == 0 {
			t.Errorf("got %+v, want the query for the date and a slice", got)
		}
	})
}
