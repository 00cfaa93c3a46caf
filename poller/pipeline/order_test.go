package pipeline

import (
	"context"
	"slices"
	"strconv"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/retry"
)

// queuedDestinations has the settings of each kind of destination at which events queue. Each takes
// four events at once.
var queuedDestinations = map[string]func(*rig){
	"pager": func(r *rig) { r.inFlightLimit = func() int { return 4 } },
	"webhook with one event in a request": func(r *rig) {
		r.cfg.LifeCycle = decide.LifeCycle{}
		r.inFlightLimit = func() int { return 4 }
	},
	"chat with a rate limit": func(r *rig) {
		r.cfg.LifeCycle = chat
		r.pace = new(retry.RateLimiters).For("chat", 120)
		r.countFitting = func(events []alert.Event) int { return min(len(events), 4) }
	},
}

// atEachQueue runs the test with each of queuedDestinations. prepare may be nil.
func atEachQueue(t *testing.T, prepare func(*rig), test func(*testing.T, *rig)) {
	for name, configure := range queuedDestinations {
		runInBubble(t, name, func(t *testing.T) {
			r := newPager(t, func(r *rig) {
				configure(r)
				if prepare != nil {
					prepare(r)
				}
			})
			test(t, r)
			r.end()
		})
	}
}

// raiseNamed raises the alerts with the numbers from to to-1, or changes them.
func (r *rig) raiseNamed(from, to int, name string, severity alert.Severity) {
	for n := from; n < to; n++ {
		now := r.scom.now()
		r.scom.put(alert.Alert{
			ID: id(n), TimeAdded: now, LastModified: now, Name: name, ObjectDisplayName: strconv.Itoa(n),
			Severity: severity, IsMonitorAlert: true,
		}, 0)
	}
}

// position returns how many events the destination got before the first of this alert, or -1.
func (r *rig) position(n int) int {
	return slices.IndexFunc(r.lam.taken(), func(x taken) bool { return x.v.ID == id(n) })
}

func TestACriticalAlertOvertakesWarningsOfManyNames(t *testing.T) {
	atEachQueue(t, nil, func(t *testing.T, r *rig) {
		for n := range 200 {
			r.raiseNamed(n, n+1, strconv.Itoa(n), alert.Warning)
		}
		r.pass(5 * time.Second)
		r.raiseNamed(500, 501, "database", alert.Error)
		r.pass(2 * time.Second)
		r.wantStates(500, 0)
		r.pass(time.Minute)
		r.delivered()
	})
}

func TestAlertNamesTakeTurns(t *testing.T) {
	atEachQueue(t, nil, func(t *testing.T, r *rig) {
		r.raiseNamed(0, 200, "server down", alert.Error)
		r.pass(5 * time.Second)
		r.raiseNamed(500, 520, "database", alert.Error)
		r.pass(time.Minute)
		var positions []int
		for n := 500; n < 520; n++ {
			positions = append(positions, r.position(n))
		}
		// The four events of one moment arrive in any order.
		if first, last := slices.Min(positions), slices.Max(positions); first > 60 || last-first < 35 || last-first > 41 {
			t.Errorf("the second name has the positions %d to %d, want every second one, and soon", first, last)
		}
	})
}

func TestANewAlertOvertakesThoseThatAMuteReleases(t *testing.T) {
	atEachQueue(t, func(r *rig) { r.mutes.set("all", time.Hour) }, func(t *testing.T, r *rig) {
		for n := range 200 {
			r.raiseNamed(n, n+1, strconv.Itoa(n), alert.Error)
		}
		r.pass(time.Minute)
		r.mutes.set("all", 0)
		r.pass(5 * time.Second)
		r.raiseNamed(500, 501, "database", alert.Error)
		r.raiseNamed(501, 502, "disk", alert.Warning)
		r.pass(2 * time.Second)
		r.wantStates(500, 0)
		r.pass(time.Minute)
		if got := r.position(501); got < 198 { // the last four arrive in any order
			t.Errorf("the new warning has the position %d, want it after all errors", got)
		}
	})
}

func TestAnUrgentEventTakesTheEarlierOnesOfItsIncidentWithIt(t *testing.T) {
	sharesKey := func(r *rig) {
		r.enc.key = func(a *alert.Alert) string {
			if a.ID == id(300) || a.ID == id(301) {
				return "shared"
			}
			return ""
		}
	}
	atEachQueue(t, sharesKey, func(t *testing.T, r *rig) {
		r.raiseNamed(0, 200, "disk", alert.Warning)
		r.pass(2 * time.Second)
		r.raiseNamed(300, 301, "database", alert.Information)
		r.pass(2 * time.Second)
		r.raiseNamed(301, 302, "database", alert.Error)
		r.pass(3 * time.Second)
		earlier, urgent := r.position(300), r.position(301)
		if earlier < 0 || urgent < earlier {
			t.Fatalf("got the positions %d and %d, want both alerts, in the order in which they were raised", earlier, urgent)
		}
		if all := r.lam.taken(); r.inFlightLimit != nil && all[earlier].at.Equal(all[urgent].at) {
			t.Error("two events of one incident were in flight together")
		}
	})
}

func TestAResendWaitsForALessSevereNewAlert(t *testing.T) {
	atEachQueue(t, nil, func(t *testing.T, r *rig) {
		r.raiseNamed(0, 200, "server down", alert.Error)
		r.pass(3 * time.Minute)
		if n, err := r.p.ResendOpen(t.Context(), func(alert.ID) bool { return true }); n != 200 || err != nil {
			t.Fatalf("got %d, %v; want 200", n, err)
		}
		r.pass(5 * time.Second)
		r.raiseNamed(500, 501, "server down", alert.Warning)
		r.pass(2 * time.Second)
		r.wantStates(500, 0)
	})
}

func TestTheStatusCountsTheWholeQueue(t *testing.T) {
	atEachQueue(t, nil, func(t *testing.T, r *rig) {
		r.raiseNamed(0, 1000, "disk", alert.Warning)
		r.pass(10 * time.Second)
		if s, want := r.p.Status(), 1000-len(r.lam.taken()); s.Undelivered != want || s.MoreWaiting {
			t.Errorf("got %d waiting changes (more: %t), want exactly %d", s.Undelivered, s.MoreWaiting, want)
		}
	})
}

func TestAPagerThatRejectsTwoPagesOfABatchIsNotDown(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newPager(t, func(r *rig) { r.inFlightLimit = func() int { return 16 } })
		r.raiseNamed(0, 1, "disk", alert.Error)
		r.pass(10 * time.Second)
		var batch []alert.Event
		for n := 1; n <= 3; n++ {
			v := alert.Version{ID: id(n), LastModified: alert.MillisOf(r.scom.now())}
			batch = append(batch, alert.Event{Version: v, Body: []byte(body(v))})
		}
		r.end()

		s := newTerm(r.p).sender
		s.pipeline.sink = unprovenRejections{r.lam}
		r.lam.set(func(l *fakeLAM) { l.refuse = func(e alert.Event) bool { return e.ID != id(1) } })
		if _, err := s.postNext(t.Context(), batch); err != nil {
			t.Fatal(err)
		}
		if s := r.p.Status(); s.Retrying != 2 || s.Faults.Page.IsActive() {
			t.Errorf("got %d retried events and the fault %+v, want 2 and none", s.Retrying, s.Faults.Page)
		}
	})
}

// unprovenRejections rejects events as a pager does, which has no proof that it accepts others.
type unprovenRejections struct{ *fakeLAM }

func (u unprovenRejections) Publish(ctx context.Context, batch []alert.Event, o alert.PublishOptions) alert.Delivery {
	d := u.fakeLAM.Publish(ctx, batch, o)
	for i := range d.Rejections {
		d.Rejections[i].Unproven = true
	}
	return d
}
