package rejections

import (
	"net/http"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// rig is a List with a clock, whose endpoint counts as having accepted others whenever any alert was accepted.
type rig struct {
	*RetryQueue
	t   *testing.T
	now time.Time
}

func newRig(t *testing.T) *rig {
	return &rig{t: t, now: time.Unix(1_700_000_000, 0), RetryQueue: New(Config{
		LowerBackoff: 10 * time.Second, UpperBackoff: time.Minute, MaxBatchEvents: 10,
		Random: func() float64 { return 0.5 }, IsRejectionProven: func(alert.Rejection) bool { return true },
	})}
}

func event(n byte, modified alert.Millis) alert.Event {
	return alert.Event{Version: alert.Version{ID: alert.ID{n}, LastModified: modified}, Body: []byte("{}")}
}

// acceptOther lets two minutes pass, in which the destination accepts an alert that is not in the List.
func (r *rig) acceptOther() {
	r.now = r.now.Add(2 * time.Minute)
	r.OnPosted(alert.Delivery{}, 1, r.now)
}

// retry posts the one event that is due. With nil it is accepted.
func (r *rig) retry(why *alert.Rejection) (alert.Event, []Action) {
	r.t.Helper()
	due := r.Due(r.now, false)
	if len(due) != 1 {
		r.t.Fatalf("%d events are due, want 1", len(due))
	}
	d, accepted := alert.Delivery{}, 1
	if why != nil {
		d.Rejections, accepted = []alert.Rejection{*why}, 0
	}
	r.OnPosted(d, accepted, r.now)
	actions, _ := r.Observe(due, nil, d, r.now, false)
	return due[0], actions
}

func TestHowManyProofsParkAnEvent(t *testing.T) {
	for why, want := range map[alert.Rejection]int{
		{Status: 400}: 1, {Status: 403}: 1, {Status: 400, Unproven: true}: 1, {Status: 400, WithOthers: true}: 2,
		{Status: 500}: 3, {Status: 408}: 3, {}: 3, {Status: 500, Unproven: true}: 5,
	} {
		r := newRig(t)
		r.Add(event(1, 1000), why, r.now)
		alone := why
		alone.WithOthers = false
		var actions []Action
		got := 0
		for ; len(actions) == 0 && got < 10; got++ {
			r.acceptOther()
			_, actions = r.retry(&alone)
		}
		if got != want || actions[0].Kind != ActionPark {
			t.Errorf("%+v: got %+v after %d tries, want it parked after %d", why, actions, got, want)
		}
	}
}

func TestNothingIsParkedWhileNoOtherAlertIsAccepted(t *testing.T) {
	r, why := newRig(t), alert.Rejection{Status: 400}
	r.Add(event(1, 1000), why, r.now)
	for try := range 100 {
		if due := r.Due(r.now, false); len(due) > 0 {
			t.Fatalf("try %d follows without a pause", try)
		}
		r.now = r.now.Add(2 * time.Minute)
		if _, actions := r.retry(&why); len(actions) > 0 {
			t.Fatalf("try %d: got %+v", try, actions)
		}
	}
}

func TestLaterVersionsWaitBehindARefusedOne(t *testing.T) {
	r := newRig(t)
	r.Add(event(1, 1000), alert.Rejection{Status: 500}, r.now)
	if free, _ := r.QueueBehindRejected([]alert.Event{event(1, 2000), event(2, 3000)}, r.now); len(free) != 1 || free[0].LastModified != 3000 {
		t.Errorf("%+v pass, want only the other alert", free)
	}
	r.acceptOther()
	for _, want := range []alert.Millis{1000, 2000} {
		oldest := r.Oldest()
		if e, _ := r.retry(nil); e.LastModified != want || oldest != want {
			t.Errorf("%d is posted and %d holds the cursor, want %d", e.LastModified, oldest, want)
		}
	}
	if r.EventCount() != 0 || r.Has(alert.ID{1}) {
		t.Errorf("%d events are left", r.EventCount())
	}
}

func TestADoubtfulCloseWithA404IsUnneededUnlessOpenAlertsGetItToo(t *testing.T) {
	for before, want := range map[time.Duration]ActionKind{time.Minute: ActionPark, 2 * time.Hour: ActionUnneeded} {
		r, why, e := newRig(t), alert.Rejection{Status: http.StatusNotFound, Unproven: true}, event(1, 1000)
		r.OnPosted(alert.Delivery{Err: &alert.Outage{Status: http.StatusNotFound}}, 0, r.now.Add(-before))
		e.MayNotBeOpen = true
		r.Add(e, why, r.now)
		r.acceptOther()
		if _, actions := r.retry(&why); len(actions) != 1 || actions[0].Kind != want || r.Has(e.ID) != (want == ActionPark) {
			t.Errorf("a 404 to an open alert %v before: got %+v, want the kind %d", before, actions, want)
		}
	}
}

func TestAnAmbiguousOutageProbesEachAlertOnceAndBlamesNone(t *testing.T) {
	r := newRig(t)
	r.AwaitRecovery([]alert.Event{event(1, 1000), event(2, 2000), event(3, 3000)}, r.now)
	r.SetProbing(true)
	for _, want := range []alert.Millis{3000, 2000, 1000} {
		due := r.Due(r.now, true)
		if len(due) != 1 || due[0].LastModified != want {
			t.Fatalf("the probe is %+v, want %d", due, want)
		}
		d := alert.Delivery{Err: &alert.Outage{Status: 500, Ambiguous: true, Suspects: []alert.Rejection{{ID: due[0].ID, Status: 500, Unproven: true}}}}
		r.OnPosted(d, 0, r.now)
		if actions, explained := r.Observe(due, due, d, r.now, true); len(actions) > 0 || explained {
			t.Errorf("got %+v, explained %t", actions, explained)
		}
		r.StartProbing(d.Err, r.now, 15*time.Second)
		r.now = r.now.Add(MinPause)
	}
	if _, refused := r.Rejected(10); refused != 0 || len(r.Due(r.now, true)) != 0 || r.HasUntriedProbe() || !r.DefersSelfEvents(r.now) {
		t.Errorf("%d are refused; want none, and a pause before the next probe", refused)
	}
}

func TestAnAcceptedRetryClearsTheProofsOfTheSameOutage(t *testing.T) {
	r, why := newRig(t), alert.Rejection{Status: 400, Unproven: true}
	r.Add(event(1, 1000), why, r.now)
	r.Add(event(2, 2000), why, r.now)
	r.acceptOther()
	r.retry(nil)
	if _, actions := r.retry(&why); len(actions) > 0 {
		t.Errorf("got %+v when the outage came back", actions)
	}
}

func TestAFaultsReturnFollowsItsWaitingCloseButNotForever(t *testing.T) {
	for status, want := range map[int]int{401: 10, 503: 10, 403: 1, 500: 1} {
		r := newRig(t)
		closed, returned := event(1, 1000), event(2, 2000)
		closed.State, closed.Key, returned.Key = alert.StateClosed, "fault", "fault"
		r.AwaitRecovery([]alert.Event{closed, returned}, r.now)
		outage := &alert.Outage{Status: status, Suspects: []alert.Rejection{{ID: closed.ID, Status: status, Unproven: true}}}
		probes := 0
		for next := closed; next.ID == closed.ID && probes < 100; probes++ {
			r.StartProbing(outage, r.now, 0)
			next = r.Due(r.now, true)[0]
		}
		if probes != want {
			t.Errorf("HTTP %d: the return is tried after %d probes of the close, want %d", status, probes, want)
		}
	}
}
