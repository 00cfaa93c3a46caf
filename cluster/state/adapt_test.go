package state

import (
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
	"scomconnector/test/testmain"
)

// merged applies an op as the winner's leader does, and checks that doing so again changes nothing.
func merged(t *testing.T, s *State, op Op, otherNames ...string) {
	t.Helper()
	if adapted := s.Adapt(op, otherNames); adapted != nil {
		mustApply(t, s, 1, adapted)
	}
	if again := s.Adapt(op, otherNames); again != nil {
		mustChangeNothing(t, s, again)
	}
}

func TestTheSettingsOfTheOnlySideThatChangedThemWin(t *testing.T) {
	for _, c := range []struct {
		what, here, there string
		want              string // the history, oldest first; the last is in use
		conflict          bool
	}{
		{"nobody changed them", "a", "a", "a", false},
		{"changed here", "a b", "a", "a b", false},
		{"changed there", "a", "a x y", "a y", false},
		{"rolled back here", "a b a", "a b", "a b a", false},
		{"rolled back there", "a b", "a b a", "a b a", false},
		{"changed there and rolled back", "a", "a x a", "a", false},
		{"changed alike", "a b", "a x b", "a b", false},
		{"none here", "", "x", "x", false},
		{"changed on both sides", "a b", "a x", "a b x b", true},
		{"rolled back here, changed there", "a b a", "a b x", "a b a x a", true},
		{"changed here, rolled back there", "a b c", "a b a", "a b c a c", true},
	} {
		t.Run(c.what, func(t *testing.T) {
			s, found := settings(t, strings.Fields(c.here)...), t0.Add(2*time.Hour)
			mustApply(t, s, 1, AdoptNote{Node: "primary", Epoch: epoch2, Text: "an earlier merge", At: t0})
			merged(t, s, adoption(t, strings.Fields(c.there)...))
			mustApply(t, s, 1, AdoptNote{Node: "primary", Epoch: epoch2, Text: "this merge", At: found})
			var got []string
			for _, v := range slices.Backward(s.ConfigHistory()) {
				got = append(got, strings.TrimSpace(string(v.Text)))
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("history: got %q, want %s", got, c.want)
			}
			conflict, ok := s.SettingsConflict()
			if ok != c.conflict || ok && (conflict.Kept.Version != s.ConfigVersionNumber()-1 || conflict.Kept.Author != "there" || !conflict.FoundAt.Equal(found)) {
				t.Errorf("conflict: got %+v, %v, want %v", conflict, ok, c.conflict)
			}
			mustApply(t, s, 1, SetConfig{ExpectedVersion: s.ConfigVersionNumber(), Text: []byte("decided"), At: found})
			if conflict, ok := s.SettingsConflict(); ok {
				t.Errorf("after the next change: got %+v, want no conflict", conflict)
			}
		})
	}
}

func TestAMergeBringsEachVersionOfTheOnlySideThatChangedTheSettings(t *testing.T) {
	for _, c := range []struct{ here, there, want string }{
		{"a", "a x y z", "a x y z"},
		{"a b", "a b x b", "a b x b"},
		{"a", "a x x y z", "a x z"},
		{"a b", "a x y z", "a b z b"},
		{"a b c", "a b", "a b c"},
	} {
		s, yielded := settings(t, strings.Fields(c.here)...), started(t)
		for i, text := range strings.Fields(c.there) {
			mustApply(t, yielded, 1, SetConfig{ExpectedVersion: uint64(i), Text: []byte(text), At: t0.Add(time.Duration(i) * time.Minute)})
		}
		for _, op := range append(MergeEarlierSettings("primary", yielded, s.ConfigSum()), Merge("primary", yielded, t0)...) {
			merged(t, s, op)
		}
		var got []string
		for _, v := range slices.Backward(s.ConfigHistory()) {
			got = append(got, string(v.Text))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%q here and %q there: got %q, want %s", c.here, c.there, got, c.want)
		}
	}
}

func TestTheWinnerLearnsWhichAlertsAreOpenAtTheDestination(t *testing.T) {
	open := sentAs(versionOf(1, ms0+1, 0))
	closed := sentAs(versionOf(1, ms0+2, alert.StateClosed))
	reopened := sentAs(versionOf(1, ms0+3, 0))
	attempt := func(l ledger.Last) ledger.Last { return l.With(l.Version, ledger.Attempted) }
	resend := func(at alert.Millis) ledger.Last { return open.With(versionOf(1, at, 0), ledger.Resend) }
	none := ledger.Last{}
	for _, c := range []struct {
		what              string
		here, there, want ledger.Last
	}{
		{"sent there", none, open, open},
		{"posted there without a receipt", none, attempt(open), attempt(open)},
		{"confirmed only there", attempt(open), open, resend(ms0 + 1)},
		{"closed there", none, closed, none},
		{"closed there, and still to be closed here", open, closed, open},
		{"newer there, and still to be sent here", open, reopened, open},
		{"closed here, and perhaps repeated there since", closed, open, resend(ms0 + 2)},
		{"reopened there", closed, reopened, resend(ms0 + 3)},
		{"reopened there without a receipt", closed, attempt(reopened), resend(ms0 + 3)},
	} {
		t.Run(c.what, func(t *testing.T) {
			winner, yielded := started(t), started(t)
			mustApply(t, winner, 1, Commit{Pipeline: "renamed", Start: true, Cursor: ms0})
			mustApply(t, winner, 1, Rewind{Pipeline: "renamed", To: ms0, At: t0})
			if c.here != none {
				mustApply(t, winner, 1, Commit{Pipeline: "renamed", Rewinds: 1, Sent: []ledger.Last{c.here}})
			}
			mustApply(t, yielded, 1, Commit{Pipeline: "p", Start: true, Cursor: ms0 + 9000, Handled: []ledger.Last{c.there}})
			before := pipe(t, winner, "renamed")
			for _, op := range MergeSentAlerts(yielded, func(alert.ID) bool { return true }) {
				merged(t, winner, op, "other", "renamed")
			}
			if got := winner.Entry("renamed", testID(1)).Last; got != c.want {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
			if all := winner.Pipelines(); len(all) != 1 || all[0].Cursor != before.Cursor || all[0].Accepted != before.Accepted {
				t.Errorf("pipelines: got %+v, want the position and the count of %+v", all, before)
			}
		})
	}
}

func TestAPipelineThatOnlyTheOtherSideHasIsTakenWhole(t *testing.T) {
	const alerts = 3 * maxVersionsPerCommit
	winner, yielded, name := started(t), started(t), strings.Repeat("p", MaxNameBytes)
	mustApply(t, yielded, 1, Commit{Pipeline: "idle", Start: true, Cursor: ms0})
	mustApply(t, yielded, 1, Commit{Pipeline: name, Start: true, Cursor: ms0 + 9000, Floor: ms0})
	for i := range alerts {
		far := []alert.Millis{minMillis + 1, maxMillis}[i%2] // the longest encoding
		mustApply(t, yielded, 1, Commit{Pipeline: name, Sent: asSent(versionOf(i, far, 0))})
	}
	for _, op := range MergeSentAlerts(yielded, func(id alert.ID) bool { return id != testID(7) }) {
		if _, err := Encode(Command{Token: longestToken, Op: op}); err != nil {
			t.Fatal(err)
		}
		merged(t, winner, op)
	}
	if got := pipe(t, winner, name); !got.Started || got.Cursor != ms0+9000 || got.Floor != ms0 || got.Remembered != alerts-1 {
		t.Errorf("got %+v, want the other side's position and %d alerts", got, alerts-1)
	}
	if got := pipe(t, winner, "idle"); !got.Started || got.Cursor != ms0 {
		t.Errorf("a pipeline without open alerts: got %+v, want its position", got)
	}
}

func TestAFullMapDoesNotRefuseAMerge(t *testing.T) {
	testmain.SkipUnlessReal(t)
	winner := filled(t, MaxRemembered-500)
	theirs := Commit{Pipeline: winner.Pipelines()[0].Name}
	for i := range 501 {
		theirs.Handled = append(theirs.Handled, sentAs(versionOf(MaxRemembered+i, ms0, 0)))
	}
	mustApply(t, winner, 1, winner.Adapt(theirs, nil))
	if room := winner.RemainingCapacity(theirs.Pipeline); room != 0 || winner.Adapt(theirs, nil) != nil {
		t.Errorf("room for %d, and left to merge: %+v; want neither", room, winner.Adapt(theirs, nil))
	}
}

func TestAnAlarmOfTheOtherSideFollowsARename(t *testing.T) {
	winner := started(t)
	mustApply(t, winner, 1, Commit{Pipeline: "renamed", Start: true, Cursor: ms0})
	merged(t, winner, AdoptPipeline{Node: "n", Epoch: epoch2, Pipeline: "p", Raised: []string{"scom-outage"}}, "renamed")
	if !slices.Contains(pipe(t, winner, "renamed").Raised, "scom-outage") {
		t.Errorf("got %+v, want the alarm under the new name", winner.Pipelines())
	}
}

// batchOf is the i-th batch of 500 versions, 10 ms apart; every second one is closed.
func batchOf(i int) Commit {
	c := Commit{Pipeline: "alerts/default", Sent: make([]ledger.Last, 0, 500)}
	for n := range 500 {
		k := i*500 + n
		c.Sent = append(c.Sent, sentAs(versionOf(k, ms0+alert.Millis(k*10), uint8(k%2*255))))
	}
	last := c.Sent[499].LastModified
	c.Cursor, c.Forget = last, last-60_000
	return c
}

func filled(b testing.TB, n int) *State {
	s := started(b)
	for i := range n / 500 {
		c := batchOf(i)
		c.Forget = 0
		mustApply(b, s, 1, c)
	}
	return s
}
