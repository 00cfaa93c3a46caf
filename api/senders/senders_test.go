package senders

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
)

var open = []alert.ID{{1}}

func listOf(node string) *Tracker {
	return New(node, func(id alert.ID) bool { return id == open[0] }, prometheus.NewRegistry())
}

// hear copies over a network that takes 50 ms each way.
func hear(to, from *Tracker) {
	asked := time.Now()
	<-time.After(50 * time.Millisecond)
	c := from.Snapshot()
	<-time.After(50 * time.Millisecond)
	to.Merge(c, asked)
}

func TestAScanDisplacesNoBlockedSender(t *testing.T) {
	l := listOf("a")
	l.RecordRejected("moogsoft", v1.RefusedWrongToken, open)
	for i := range 3 * maxSenders {
		l.RecordRejected(fmt.Sprint("scanner", i), v1.RefusedMissingToken, nil)
		l.RecordAccepted(fmt.Sprint("other", i), alert.ID{})
	}
	got, kept := l.RejectedSenders(false), l.Snapshot()
	if len(got) != maxListedSenders || !got[0].Blocked || got[1].Blocked || len(kept.Rejected) != maxSenders || len(kept.Accepted) != maxSenders {
		t.Errorf("got %+v of %d refused and %d accepted senders", got, len(kept.Rejected), len(kept.Accepted))
	}
}

func TestCopyingDoesNotRenewARefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := listOf("a"), listOf("b")
		a.RecordRejected("moogsoft", v1.RefusedWrongToken, open)
		for start := time.Now(); time.Since(start) < maxBlockedAge; {
			hear(b, a)
			a = listOf("a") // it restarts
			hear(a, b)
			if got := a.RejectedSenders(false)[0]; got.Count != 1 || time.Since(start) < maxBlockedAge-time.Second && !got.Blocked {
				t.Fatalf("after %v: got %+v", time.Since(start), got)
			}
		}
		a.RecordRejected("moogsoft", v1.RefusedWrongToken, []alert.ID{{2}})
		if a.RejectedSenders(false)[0].Blocked || b.RejectedSenders(false)[0].Blocked {
			t.Errorf("after an hour: got %+v and %+v", a.RejectedSenders(false), b.RejectedSenders(false))
		}
	})
}

func TestAnAcceptanceElsewhereEndsOnlyEarlierRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, c := listOf("a"), listOf("b"), listOf("c")
		a.RecordRejected("moogsoft", v1.RefusedWrongToken, open)
		b.RecordAccepted("moogsoft", open[0])
		hear(c, a)
		hear(a, b)
		hear(c, a)
		if a.RejectedSenders(false)[0].Blocked || c.RejectedSenders(false)[0].Blocked {
			t.Errorf("after the acceptance: got %+v and %+v", a.RejectedSenders(false), c.RejectedSenders(false))
		}
		a.RecordRejected("moogsoft", v1.RefusedWrongToken, open)
		hear(b, a)
		hear(a, b)
		if !a.RejectedSenders(false)[0].Blocked || !b.RejectedSenders(false)[0].Blocked {
			t.Errorf("after another refusal: got %+v and %+v", a.RejectedSenders(false), b.RejectedSenders(false))
		}
	})
}

func TestLostClosesAreLimitedInNumberAndAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New("a", func(id alert.ID) bool { return id[0] == 1 }, prometheus.NewRegistry())
		if l.RecordRejected("stranger", v1.RefusedWrongToken, []alert.ID{{2}}); len(l.Snapshot().Requests) != 0 {
			t.Error("a made-up id is kept")
		}
		for i := range 2 * maxAlerts {
			l.RecordRejected("stranger", v1.RefusedWrongToken, []alert.ID{{1, byte(i), byte(i >> 8)}})
		}
		for _, want := range []int{maxAlerts, 0} {
			<-time.After(maxLostAge / 2)
			if lost, kept := len(l.LostCloses()), len(l.Snapshot().Requests); lost != want || kept != want {
				t.Errorf("got %d listed and %d kept, want %d", lost, kept, want)
			}
		}
	})
}

func TestAcceptedRequestsDisplaceNoRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, refused := New("a", func(alert.ID) bool { return true }, prometheus.NewRegistry()), alert.ID{1}
		l.RecordRejected("sender", v1.RefusedWrongToken, []alert.ID{refused})
		synctest.Sleep(authChallengeDelay)
		for i := range 2 * maxAlerts {
			l.RecordAccepted("sender", alert.ID{2, byte(i), byte(i >> 8)})
		}
		if got, kept := l.LostCloses(), len(l.Snapshot().Requests); len(got) != 1 || got[0] != refused || kept != maxAlerts+1 {
			t.Errorf("got %v, with %d requests kept", got, kept)
		}
	})
}
