package trace

import (
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/trace/history"
)

// A page must not say that all is well below a banner that says otherwise.
func TestTheHistoryFollowsAChangeOfStateAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMember(t, "primary")
		m.history.Observe(time.Now(), history.Sample{Level: history.OK})
		m.History()
		m.history.Observe(time.Now(), history.Sample{Level: history.Stopped, CauseKey: storedNoLeaderCause, Cause: storedNoLeaderCause})
		if got := m.History().Faults; len(got) != 1 || !got[0].Now || got[0].Why != "No leader" {
			t.Errorf("got %+v, want an ongoing outage", got)
		}
	})
}

func TestAYoungHistoryHasFinerSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMember(t, "primary")
		began := time.Now()
		m.history.CountFiltered()
		m.history.Observe(began, history.Sample{Level: history.OK})
		for _, c := range []struct {
			age            time.Duration
			minutes, slots int
		}{{0, 1, 1}, {5 * time.Minute, 1, 6}, {96 * time.Minute, 2, 49}, {15 * time.Hour, 10, 91}, {16 * time.Hour, 0, 0}} {
			<-time.After(time.Until(began.Add(c.age)))
			h := m.History()
			if h.FineMinutes != c.minutes || len(h.FineSlots) != c.slots || len(h.Slots) != 96 || c.slots > 0 && h.FineSlots[0].HeldBack != 1 {
				t.Errorf("after %v: got %d slots, and fine ones of %d minutes: %+v; want %d of %d", c.age, len(h.Slots), h.FineMinutes, h.FineSlots, c.slots, c.minutes)
			}
		}
	})
}

func TestAFailbackIsNotTheCauseOfTheOutageBeforeIt(t *testing.T) {
	m, crash := newMember(t, "primary"), time.Now()
	for i, op := range []state.TermStart{
		{Node: "secondary", ClusterID: "c", Cause: "lost", Reason: "primary was lost", At: crash.Add(30 * time.Second)},
		{Node: "primary", ClusterID: "c", Cause: "failback", Reason: "primary has been healthy", At: crash.Add(100 * time.Second)},
	} {
		term := uint64(i + 1)
		command, err := state.Encode(state.Command{Token: state.Token{Epoch: state.Epoch{Number: 1, Node: "primary"}, Term: term}, Op: op})
		if err != nil {
			t.Fatal(err)
		}
		if res, _, err := m.live.Apply(term, 0, command); err != nil || res.Err != nil {
			t.Fatal(err, res.Err)
		}
	}
	if got, want := m.leaderlessReason(crash, crash.Add(time.Minute)), ": primary was lost"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
