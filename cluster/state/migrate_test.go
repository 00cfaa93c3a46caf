package state

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// Release 0.7.0 wrote the files testdata/frozen/v0.7.0/ledger-*.txt. They hold one history of the
// pipeline "pager" as commands, as the resulting snapshot, and as parts with a base and deltas. The
// history has two rewinds to a minute before ms0. Its alerts have IDs of one byte.

const hour = alert.Millis(time.Hour / time.Millisecond)

func oldSamplePath(name string) string {
	return filepath.Join("testdata", "frozen", "v0.7.0", "ledger-"+name+".txt")
}

func oldSample(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(oldSamplePath(name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func fromOldCommands(t *testing.T) *State {
	s := New()
	for i, b := range frozenCommands(t, oldSamplePath("commands")) {
		if res, _, err := s.Apply(1, uint64(i), b); err != nil || res.Err != nil {
			t.Fatalf("command %d: %v, %v", i, err, res.Err)
		}
	}
	return s
}

func fromOldSnapshot(t *testing.T) *State {
	s := New()
	if err := s.Restore(bytes.NewReader(undump(t, oldSample(t, "snapshot")))); err != nil {
		t.Fatal(err)
	}
	return s
}

func fromOldParts(t *testing.T) *State {
	s := New()
	for line := range strings.Lines(oldSample(t, "parts")) {
		fields := strings.Fields(line)
		content, err := hex.DecodeString(fields[2])
		if err != nil {
			t.Fatal(err)
		}
		switch path := fields[0]; path {
		case "base/pager":
			err = s.InstallShard("pager", content)
		case "delta/pager":
			err = s.InstallDelta("pager", content)
		default:
			var p Part
			if p, err = ParsePart(path); err == nil {
				err = s.Install(Stored{Part: p, Content: content})
			}
		}
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
	}
	return s
}

// eachMigration checks the state from each source, and again after it was stored in the present format.
func eachMigration(t *testing.T, check func(t *testing.T, s *State)) {
	sources := map[string]func(*testing.T) *State{"commands": fromOldCommands, "snapshot": fromOldSnapshot, "parts": fromOldParts}
	for name, load := range sources {
		t.Run(name, func(t *testing.T) { check(t, load(t)) })
		t.Run(name+" in a new snapshot", func(t *testing.T) { check(t, restored(t, load(t))) })
		t.Run(name+" in new parts", func(t *testing.T) {
			clone, err := load(t).Clone()
			if err != nil {
				t.Fatal(err)
			}
			check(t, clone)
		})
	}
}

func oldLast(n byte, at alert.Millis, state uint8, delivery ledger.Delivery) ledger.Last {
	return ledger.Last{Version: alert.Version{ID: alert.ID{n}, LastModified: at, State: state}, Delivery: delivery}
}

func TestVersionsOf070AreMigrated(t *testing.T) {
	repeated := oldLast(1, ms0-hour+5, 249, ledger.Sent)
	repeated.Severity = alert.Error
	repeated.Repeat = alert.Repeat{At: ms0 - 2*hour, Count: 5}
	overwritten := oldLast(7, ms0, 0, ledger.Sent)
	overwritten.Severity = alert.Warning
	eachMigration(t, func(t *testing.T, s *State) {
		for n, want := range map[byte]ledger.Last{
			1: repeated,
			2: oldLast(2, ms0-hour, alert.StateClosed, ledger.Sent),
			3: oldLast(3, ms0, 0, ledger.Attempted),
			6: oldLast(6, ms0, 0, ledger.Resend),
			7: overwritten,
			8: oldLast(8, ms0, 0, ledger.Sent), // a later attempt has not replaced it
			9: {},                              // forgotten
		} {
			got := s.Entry("pager", alert.ID{n})
			if got.Last.Repeat.At.Sub(want.Repeat.At).Abs() <= 1024*time.Millisecond { // the count took the lowest bits
				got.Last.Repeat.At = want.Repeat.At
			}
			if got != (ledger.Entry{Last: want}) {
				t.Errorf("alert %d: got %+v, want %+v", n, got, want)
			}
		}
		if got := countOpen(s, "pager"); got != 6 {
			t.Errorf("%d alerts are open, want 6", got)
		}
	})
}

func TestARewindOf070IsFinishedAfterTheMigration(t *testing.T) {
	eachMigration(t, func(t *testing.T, s *State) {
		open := s.Entry("pager", alert.ID{4}).Last
		if !open.NeedsResend() || !open.MayBeOpen() || open.Severity != alert.Warning {
			t.Errorf("got %+v, want an open alert that is to be sent again", open)
		}
		closeRow := oldLast(5, ms0, alert.StateClosed, ledger.Sent)
		closed := s.Entry("pager", alert.ID{5}).Last
		if !closed.IsClosed() || closed.Is(closeRow.Version) || !closeRow.Supersedes(closed) {
			t.Errorf("got %+v, want a close that is to be sent again", closed)
		}
	})
}

var oldBaselines = []ledger.Baseline{
	{Kind: ledger.BaselineOlder, Severity: alert.Warning, RepeatedAt: ms0 - 3*hour},
	{Kind: ledger.BaselineAcknowledged, Severity: alert.Error, Repeats: 255, RepeatedAt: ms0 - 4*hour},
	{Kind: ledger.BaselineVoid},
	{Kind: ledger.BaselineDropped, Severity: alert.Warning, Repeats: 2, RepeatedAt: ms0 - 5*hour},
	{Kind: ledger.BaselineAcknowledged, Severity: alert.Warning}, // its stored time does not count without Repeats
}

// The baselines from alert 10 on have been through the rewinds, and those from 20 on have not.
func checkOldBaselines(t *testing.T, s *State) {
	for first, rewinds := range map[byte]alert.Millis{10: 2, 20: 0} {
		for i, want := range oldBaselines {
			got := s.Entry("pager", alert.ID{first + byte(i)})
			if got.Baseline.RepeatedAt == want.RepeatedAt-rewinds { // each rewind took a millisecond
				got.Baseline.RepeatedAt = want.RepeatedAt
			}
			if got != (ledger.Entry{Baseline: want}) {
				t.Errorf("alert %d: got %+v, want %+v", first+byte(i), got, want)
			}
		}
	}
}

func TestBaselinesOf070AreMigratedAndSurviveARewind(t *testing.T) {
	eachMigration(t, func(t *testing.T, s *State) {
		checkOldBaselines(t, s)
		mustApply(t, s, 1, Rewind{Pipeline: "pager", To: ms0 - hour, KeepDelivered: true, MinEndState: 254})
		checkOldBaselines(t, s)
	})
}

func TestANewBaselineReplacesThatOf070ForGood(t *testing.T) {
	eachMigration(t, func(t *testing.T, s *State) {
		before := pipe(t, s, "pager").Remembered
		update := ledger.BaselineUpdate{ID: alert.ID{10}, Baseline: ledger.Baseline{Kind: ledger.BaselineVoid, ExpiresAt: ms0}}
		mustApply(t, s, 1, Commit{Pipeline: "pager", Rewinds: 2, Baselines: []ledger.BaselineUpdate{update}})
		if got := s.Entry("pager", update.ID).Baseline; got != update.Baseline || pipe(t, s, "pager").Remembered != before-1 {
			t.Errorf("got %+v, want %+v in one entry instead of two", got, update.Baseline)
		}
		mustApply(t, s, 1, Commit{Pipeline: "pager", Rewinds: 2, Forget: ms0 + hour})
		if got := s.Entry("pager", update.ID); got != (ledger.Entry{}) {
			t.Errorf("after its expiry: got %+v, want nothing", got)
		}
		mustApply(t, s, 1, Commit{Pipeline: "pager", Rewinds: 2, Forget: ms0 + 36*24*hour})
		if got := pipe(t, s, "pager").Remembered; got != 6 {
			t.Errorf("after 36 days: %d entries, want the 6 open alerts", got)
		}
	})
}

func TestThePositionFlagsAndAlarmsOf070AreMigrated(t *testing.T) {
	want := PipelineInfo{
		Name: "pager", Started: true, Cursor: ms0, Floor: ms0 - 9*hour, EvaluatedUpTo: ms0 + 500, Rewinds: 2, Accepted: 8,
		Remembered: 28, Raised: []string{"full", "scom-outage"}, Unconfirmed: []string{"adopted", "full", "raising"},
		Flags: ledger.Flags{
			Replay: true, NewFilter: true, ReconcileFails: true, Vanished: 4, Restored: true, Skipped: 7,
			SelectionChecksum: 4_000_000_000, ClosesSince: t0, KnownAlert: alert.ID{1}, Consoles: []string{"scom1", "scom2"},
			Faults: ledger.Faults{Poll: ledger.Fault{Lasted: 90 * time.Second}, Post: ledger.Fault{Lasted: 120 * time.Second}},
		},
	}
	eachMigration(t, func(t *testing.T, s *State) {
		if got := pipe(t, s, "pager"); !reflect.DeepEqual(got, want) {
			t.Errorf("got  %+v\nwant %+v", got, want)
		}
	})
}

func TestTheEvaluatedUpToOf070CanBeSetBack(t *testing.T) {
	for want, op := range map[alert.Millis]Op{
		ms0 + 500: Commit{Pipeline: "pager", Rewinds: 2, EvaluatedUpTo: ms0},
		ms0 - 1:   Commit{Pipeline: "pager", Rewinds: 2, SetBack: ms0 - 1},
		ms0 - 2:   Rewind{Pipeline: "pager", To: ms0 - 2, KeepDelivered: true},
	} {
		s := fromOldSnapshot(t)
		mustApply(t, s, 1, op)
		if got := pipe(t, s, "pager").EvaluatedUpTo; got != want {
			t.Errorf("after %+v: got %d, want %d", op, got, want)
		}
	}
}

func TestMutesAndRejectionsOf070AreMigrated(t *testing.T) {
	mute := Mute{ID: "m", From: t0, Until: t0.Add(time.Hour), Host: "sql07", Object: "Sales", AtEndMonitors: true, By: "ann"}
	block := LogonBlock{
		Account: "rejected", SecretHash: 7, Rejections: 1, At: t0, Until: t0.Add(time.Hour), Reason: "401", Console: "scom1", Node: "primary",
	}
	eachMigration(t, func(t *testing.T, s *State) {
		if got := s.Mutes(); !slices.Equal(got, []Mute{mute}) {
			t.Errorf("got %+v, want %+v", got, mute)
		}
		if got, _ := s.LogonBlock("rejected", 7); got != block {
			t.Errorf("got %+v, want %+v", got, block)
		}
		if got, found := s.LogonBlock("unchecked", 7); found {
			t.Errorf("got %+v for an attempt that was withdrawn", got)
		}
		if parts := fmt.Sprint(s.StoredParts()); strings.Contains(parts, "password-marks") {
			t.Errorf("got the parts %s, want no password marks", parts)
		}
	})
}

func TestAStoredPauseAfterLogonsWithoutAnOutcomeStays(t *testing.T) {
	for _, s := range []*State{fromOldSnapshot(t), fromOldParts(t)} {
		if got, _ := s.LogonBlock("unanswered", 7); got.Rejections != 1 || !got.Until.Equal(t0.Add(time.Hour)) {
			t.Errorf("got %+v, want one rejection with the pause", got)
		}
	}
}

func TestObsoleteCommandsChangeNothingAndAreNotWrittenAgain(t *testing.T) {
	count := 0
	for _, b := range frozenCommands(t, oldSamplePath("commands")) {
		c, err := Decode(b)
		if _, ok := c.Op.(obsolete); err != nil || !ok {
			continue
		}
		count++
		if _, err := Encode(c); err == nil {
			t.Errorf("%x is encoded again", b)
		}
		s := fromOldCommands(t)
		before := snapshotBytes(t, s)
		res, parts, err := s.Apply(1, 99, b)
		if err != nil || res.Err != nil || len(parts) > 0 || !bytes.Equal(snapshotBytes(t, s), before) {
			t.Errorf("%x: got %v, %v and the parts %v, want no effect", b, err, res.Err, parts)
		}
	}
	if count != 6 {
		t.Errorf("%d commands are obsolete, want a mark, four announcements and a withdrawal", count)
	}
}
