package pipeline

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/test/testmain"
)

func byID(q alert.Query) bool { return len(q.IDs) > 0 && !q.IDs[0].IsZero() }

// slowFor makes SCOM read its rows at once, but return them after d, if the query is of the kind.
func (r *rig) slowFor(kind func(alert.Query) bool, d time.Duration) {
	r.scom.change(func(s *fakeSCOM) {
		s.takes = func(q alert.Query) time.Duration { return time.Duration(boolInt(kind(q))) * d }
	})
}

// edit changes an alert. It gets a new LastModified only with isVersion.
func (r *rig) edit(n int, isVersion bool, change func(*alert.Alert)) {
	var a alert.Alert
	r.scom.change(func(s *fakeSCOM) { a = *s.newestOf(id(n)) })
	change(&a)
	if isVersion {
		a.LastModified = r.scom.now()
	}
	r.scom.replace(a)
}

// mutedPager has this many open alerts under a mute, which polls no longer return. Its Filter wants only
// alerts that are New and not in maintenance mode, so it remembers no close.
func mutedPager(t *testing.T, alerts int) *rig {
	r := newPager(t, func(r *rig) {
		r.lam.slow = 0
		r.cfg.Selective, r.cfg.UsesMaintenance = true, true
		r.enc.wants = func(a *alert.Alert) bool { return a.ResolutionState == alert.StateNew && !a.InMaintenance }
	})
	r.mutes.set("disk", 24*time.Hour)
	r.raiseNamed(0, alerts, "disk", alert.Error)
	r.pass(time.Minute)
	r.raiseNamed(1_000_000, 1_000_001, "polls keep returning the newest", alert.Error)
	r.pass(3 * time.Minute)
	return r
}

func TestNoPageWaitsForALongQuery(t *testing.T) {
	for name, kind := range map[string]func(alert.Query) bool{"the list of open alerts": allOpen, "a query by ID": byID} {
		runInBubble(t, name, func(t *testing.T) {
			r := mutedPager(t, 1)
			r.slowFor(kind, 45*time.Second)
			r.p.mirror.DistrustStore()
			if name == "a query by ID" {
				r.p.feed.RequestSweep() // renews the Store, whose rows the mute's end then reads again
				r.pass(2 * time.Second)
			}
			r.mutes.set("disk", 0)
			r.pass(5 * time.Second)
			r.wantStates(0)

			r.raiseNamed(1, 2, "cpu", alert.Error)
			r.pass(1100 * time.Millisecond)
			r.wantStates(1, 0)
			r.pass(time.Minute)
			r.wantStates(0, 0) // however slow, a query by ID counts as current
			r.end()
		})
	}
}

func TestARowThatAPollHasOvertakenPagesNobody(t *testing.T) {
	for name, kind := range map[string]func(alert.Query) bool{"the list of open alerts": allOpen, "a query by ID": byID} {
		runInBubble(t, name, func(t *testing.T) {
			r := mutedPager(t, 2)
			r.slowFor(kind, 8*time.Second) // so soon that the list's rows count as current
			if name == "the list of open alerts" {
				r.p.mirror.DistrustStore()
			}
			r.mutes.set("disk", 0)
			r.pass(3 * time.Second)
			r.edit(0, true, func(a *alert.Alert) { a.ResolutionState = alert.StateClosed })
			r.pass(time.Minute)
			r.end()
			r.wantStates(0)
			r.wantStates(1, 0)
		})
	}
}

func TestASweepPagesOnlyForWhatSCOMShowsNow(t *testing.T) {
	for _, from := range []string{"the Store", "a slow list"} {
		runInBubble(t, from, func(t *testing.T) {
			r := mutedPager(t, 3)
			lists := r.readsOfAllAlerts()
			if from == "a slow list" {
				r.slowFor(allOpen, 45*time.Second)
				r.p.mirror.DistrustStore()
				r.mutes.set("disk", 0)
				r.pass(5 * time.Second)
				lists++
			}
			r.edit(0, false, func(a *alert.Alert) { a.InMaintenance = true })
			r.scom.groom(1)
			r.mutes.set("disk", 0)
			r.pass(time.Minute)
			r.wantStates(0)
			r.wantStates(1)
			r.wantStates(2, 0)
			if got := r.readsOfAllAlerts(); got != lists {
				t.Errorf("SCOM has listed its open alerts %d times, want %d", got, lists)
			}

			r.edit(0, false, func(a *alert.Alert) { a.InMaintenance = false })
			r.pass(2 * time.Minute)
			r.wantStates(0, 0)
			r.end()
		})
	}
}

func TestManyRowsOfASweepAreReadAsOneList_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	bubble(t, func(t *testing.T) {
		r := mutedPager(t, 2*maxStaleRereads)
		r.mutes.set("disk", 0)
		r.pass(time.Minute)
		r.end()
		r.delivered()
		if n := lists.Count(r.scom.polls, byID); n > (maxStaleRereads+2*alert.MaxQueryIDs)/alert.MaxQueryIDs {
			t.Errorf("%d queries by ID", n)
		}
	})
}

func TestAMuteThatEndsWhileSCOMIsDownPagesAfterwards(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := mutedPager(t, 2)
		r.scom.setFault(faultAll(alert.FaultTransport))
		r.pass(time.Minute)
		r.edit(0, true, func(a *alert.Alert) { a.ResolutionState = alert.StateClosed })
		r.mutes.set("disk", 0)
		r.pass(time.Minute)
		r.wantStates(1)
		r.scom.setFault(nil)
		r.pass(10 * time.Minute)
		r.end()
		r.wantStates(0)
		r.wantStates(1, 0)
	})
}

func TestAnAlertThatClosesAndReopensWhileAPagerIsDownPagesAgain(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newPager(t, nil)
		r.raiseNamed(0, 1, "disk", alert.Error)
		r.pass(time.Minute)
		r.lam.set(func(l *fakeLAM) { l.away = true })
		for _, state := range []uint8{alert.StateClosed, alert.StateNew} {
			r.edit(0, true, func(a *alert.Alert) { a.ResolutionState = state })
			r.pass(time.Minute)
		}
		r.lam.set(func(l *fakeLAM) { l.away = false })
		r.pass(10 * time.Minute)
		r.end()
		r.wantStates(0, 0, 255, 0)
	})
}

func TestPipelinesShareTheirQueriesByID(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSite(t, 4)
		s.each(func(r *rig) {
			r.cfg.Selective, r.cfg.UsesMaintenance = true, true
			r.enc.wants = func(a *alert.Alert) bool { return !a.InMaintenance }
			r.begin()
		})
		s.scom.put(alert.Alert{ID: id(0), LastModified: s.scom.now(), InMaintenance: true}, 0)
		s.scom.setAt(1, 0, s.scom.now().Add(time.Second), time.Second) // polls keep returning the newest
		s.pass(12 * watchInterval)
		s.each((*rig).end)
		if n := lists.Count(s.scom.polls, byID); n < 5 || n > 12 {
			t.Errorf("%d queries by ID in twelve intervals", n)
		}
	})
}
