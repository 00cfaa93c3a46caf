package pipeline

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// mergeInNextPost has a pair merge between the next request and its commit, and calls also then.
func (r *rig) mergeInNextPost(also func()) {
	r.lam.set(func(l *fakeLAM) {
		l.onTaken = func([]alert.Event) {
			l.onTaken = nil
			r.state.get(func(s *fakeState) { s.merged = time.Now() })
			also()
		}
	})
}

// The other leader may have opened the alert after the close, and the merge marks only recorded closes.
func TestACloseIsSentAgainIfAMergePrecedesItsCommit(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.scom.set(0, alert.StateNew, 0)
		r.begin()
		r.pass(5 * time.Second)
		r.mergeInNextPost(func() {})
		r.scom.set(0, alert.StateClosed, 0)
		r.pass(time.Minute)
		r.end()
		r.wantStates(0, 0, 255, 255)
		if !r.lam.merged.Equal(r.state.merged) { // an Alertmanager must list the other leader's label sets
			t.Errorf("the sink was told of a merge at %s, want %s", r.lam.merged, r.state.merged)
		}
	})
}

func TestAMergeDuringAPrecautionaryCloseOpensNoExcludedAlert(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.Selective = true })
		r.enc.wants = func(a *alert.Alert) bool { return !a.InMaintenance }
		r.begin()
		r.pass(5 * time.Second)
		r.mergeInNextPost(func() { r.scom.put(alert.Alert{ID: id(0), LastModified: r.scom.now(), InMaintenance: true}, 0) })
		r.scom.put(alert.Alert{ID: id(0), LastModified: r.scom.now(), InMaintenance: true, ResolutionState: alert.StateClosed}, 0)
		r.pass(time.Minute)
		r.end()
		r.wantStates(0, 255)
	})
}

// Such a time is from before SCOM's clock was set back, so it does not show that the alert is younger than the last loss of data.
func TestACloseWithATimeFromTheFutureIsSentAsAPrecaution(t *testing.T) {
	for name, c := range map[string]struct {
		raised, closed time.Duration // from now
		want           []uint8
	}{
		"neither":                {0, 0, nil},
		"closed in the future":   {0, 5 * time.Minute, []uint8{255}},
		"raised after its close": {30 * time.Second, 0, []uint8{255}},
	} {
		runInBubble(t, name, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.Selective = true })
			r.enc.wants = func(a *alert.Alert) bool { return a.ResolutionState == alert.StateNew }
			r.begin()
			r.pass(5 * time.Second)
			now := r.scom.now()
			r.scom.put(alert.Alert{ID: id(0), TimeAdded: now.Add(c.raised), LastModified: now.Add(c.closed), ResolutionState: alert.StateClosed}, 0)
			r.pass(5 * time.Second)
			r.end()
			r.wantStates(0, c.want...)
		})
	}
}

func TestSendOpenIsNotLostToAChangeThatIsOnlyRecorded(t *testing.T) {
	for delay := time.Duration(0); delay < 3*time.Second; delay += 130 * time.Millisecond {
		runInBubble(t, delay.String(), func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.Changes, c.Cycle = decide.ChangesState, time.Second })
			r.state.slow = 400 * time.Millisecond
			r.scom.set(1, 0, 0)
			r.begin()
			r.pass(10 * time.Second)
			r.scom.set(1, 0, 0) // such as a ticket number
			r.pass(delay)
			if n, err := r.p.ResendOpen(t.Context(), func(alert.ID) bool { return true }); n != 1 || err != nil {
				t.Fatalf("got %d, %v; want 1", n, err)
			}
			r.pass(time.Minute)
			r.end()
			if got := len(r.lam.taken()); got != 2 {
				t.Errorf("got %d events, want 2", got)
			}
		})
	}
}
