package pipeline

import (
	"errors"
	"maps"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/test/testmain"
)

// fakeMutes are immutable mutes. Each has the ID of the alert name that it selects, or selects all
// alerts if its ID is "all".
type fakeMutes struct{ until map[string]time.Time }

func (m *fakeMutes) LastPeriod(a *alert.Alert, _ time.Time) alert.MutePeriod {
	for _, id := range []string{a.Name, "all"} {
		if until, exists := m.until[id]; exists {
			return alert.MutePeriod{ID: id, End: until}
		}
	}
	return alert.MutePeriod{}
}

func (*fakeMutes) AlarmsMutedUntil(time.Time) time.Time { return time.Time{} }

func (m *fakeMutes) LastEnds(time.Time) map[string]time.Time { return m.until }

func (m *fakeMutes) NextChange(t time.Time) (next time.Time) {
	for _, until := range m.until {
		if until.After(t) && (next.IsZero() || until.Before(next)) {
			next = until
		}
	}
	return next
}

// muteStore holds the current fakeMutes of a rig.
type muteStore struct{ current atomic.Pointer[fakeMutes] }

func (s *muteStore) get() Mutes {
	if m := s.current.Load(); m != nil {
		return m
	}
	return nil
}

// set makes a mute last for this long from now on. Zero ends it.
func (s *muteStore) set(id string, d time.Duration) {
	until := map[string]time.Time{}
	if old := s.current.Load(); old != nil {
		maps.Copy(until, old.until)
	}
	until[id] = time.Now().Add(d)
	s.current.Store(&fakeMutes{until: until})
}

// readsOfAllAlerts counts the queries for open alerts.
func (r *rig) readsOfAllAlerts() (n int) {
	r.scom.change(func(s *fakeSCOM) { n = lists.Count(s.polls, func(q alert.Query) bool { return q.Open }) })
	return n
}

func TestANewMuteWithdrawsQueuedEventsWithoutAReadOfAllAlerts_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	bubble(t, func(t *testing.T) {
		r := newPager(t, nil)
		r.raiseNamed(0, 2000, "disk", alert.Warning)
		r.pass(3 * time.Minute) // polls no longer return the alerts
		reads := r.readsOfAllAlerts()
		r.mutes.set("disk", time.Hour)
		r.pass(5 * time.Second)
		if waiting, more := r.p.Status().Undelivered, r.readsOfAllAlerts()-reads; waiting > 0 || more > 0 {
			t.Errorf("got %d waiting events and %d reads of all alerts, want none", waiting, more)
		}
		r.pass(90 * time.Minute)
		r.end()
		r.delivered()
	})
}

func TestMutesThatKeepEndingDoNotStarveAPass(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newPager(t, func(r *rig) { r.mutes.set("all", time.Hour) })
		for n := range 40 {
			r.raiseNamed(n, n+1, "disk", alert.Error)
			r.pass(time.Minute)
		}
		// SCOM returns only a few open alerts in time, so that a pass needs many queries.
		r.scom.change(func(s *fakeSCOM) { s.perPoll = time.Second })
		r.scom.setFault(func(q alert.Query) error {
			if q.Open && len(r.scom.answer(q)) > 5 {
				return &alert.Fault{Class: alert.FaultTimeout, Console: "scom1", Err: errors.New("too many rows")}
			}
			return nil
		})
		r.mutes.set("all", 0)
		for n := range 180 {
			r.pass(10 * time.Second)
			r.mutes.set("server "+strconv.Itoa(n), 5*time.Second)
		}
		r.end()
		r.delivered()
	})
}

func TestAMuteThatEndsDuringAPassGetsAnother(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newPager(t, func(r *rig) {
			r.mutes.set("disk", time.Hour)
			r.mutes.set("database", time.Hour)
		})
		r.raiseNamed(0, 1, "database", alert.Error)
		r.raiseNamed(1, 2, "other", alert.Error)
		r.pass(5 * time.Minute)
		r.raiseNamed(2, 3, "other", alert.Error) // polls begin at the newest alert
		r.pass(5 * time.Minute)
		// No poll returns this close, so the pass needs a second step to query it by ID.
		r.scom.replace(alert.Alert{ID: id(1), LastModified: r.scom.now().Add(-9 * time.Minute), ResolutionState: alert.StateClosed})
		r.scom.change(func(s *fakeSCOM) {
			s.takes = func(q alert.Query) time.Duration { return time.Duration(boolInt(q.Open)) * 5 * time.Second }
		})
		r.mutes.set("disk", 0)
		for r.p.Status().Phase != PhaseReconciling {
			r.pass(time.Second)
		}
		r.pass(time.Second)
		r.mutes.set("database", 0)
		r.pass(30 * time.Second)
		r.end()
		r.wantStates(0, 0)
	})
}
