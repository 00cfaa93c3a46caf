package state

import (
	"bytes"
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

var keepCommands = flag.String("keep-commands", "", "write testdata/frozen/`VERSION`/commands.txt, once for each release")

// What released versions have written lies in testdata/frozen. Nothing there is ever written again,
// not by -update either: it is in logs, snapshots and etcds in the field.

// frozen reads a file of each version.
func frozen(t *testing.T, name string, read func(t *testing.T, text string)) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join("testdata", "frozen", "*", name))
	if err != nil || len(paths) == 0 {
		t.Fatalf("there is no %s: %v", name, err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(filepath.Dir(path)), func(t *testing.T) {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			read(t, string(text))
		})
	}
}

// undump is the inverse of hex.Dump.
func undump(t *testing.T, text string) (all []byte) {
	t.Helper()
	for line := range strings.Lines(text) {
		digits, _, _ := strings.Cut(line[len("00000000"):], "|")
		b, err := hex.DecodeString(strings.Join(strings.Fields(digits), ""))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, b...)
	}
	return all
}

func frozenCommands(t testing.TB, path string) (commands [][]byte) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		b, err := hex.DecodeString(strings.Fields(line)[1])
		if err != nil {
			t.Fatal(err)
		}
		commands = append(commands, b)
	}
	return commands
}

// replacedOps lists what the samples of the commands that are no longer written must decode as.
func replacedOps() (ops []Op) {
	for _, op := range everyOp() {
		if c, ok := op.(Commit); ok {
			c.isOld = true
			c.Flags = new(ledger.FlagEdit)
			op = c
		}
		if a, ok := op.(Accept); ok {
			a.mergesEqual = true
			op = a
		}
		ops = append(ops, op)
	}
	// The first release took a negative time for a time, and the later ones for the mark of an attempt.
	attempt := ledger.Last{Version: alert.Version{LastModified: -minMillis}, Delivery: ledger.Attempted}
	extremes := []ledger.Last{attempt, sentAs(alert.Version{LastModified: maxMillis, State: 7}), attempt}
	return append(ops,
		Commit{Pipeline: "p", Sent: extremes, Flags: new(ledger.FlagEdit), isOld: true},
		Rewind{Pipeline: "p", To: 1500, KeepDelivered: true, isOld: true},
		Commit{Pipeline: "p", Overwrites: true, isOld: true},
		Commit{
			Pipeline: "alerts/pager", Rewinds: 2, SetBack: ms0, Overwrites: true, Handled: asSent(versionOf(1, ms0-3, 249)),
			isOld: true, oldSeverities: []oldSeverity{{id: testID(1), severity: alert.Error}, {id: testID(2)}},
		})
}

// A stored log may hold the commands of any release, and nodes of two releases share one during an upgrade.
func TestCommandsOfReleasedVersionsAreRead(t *testing.T) {
	if *keepCommands != "" {
		text, err := os.ReadFile(filepath.Join("testdata", "commands.txt"))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.CopyFS(filepath.Join("testdata", "frozen", *keepCommands), fstest.MapFS{"commands.txt": {Data: text}}); err != nil {
			t.Fatal(err)
		}
	}
	frozen(t, "commands.txt", func(t *testing.T, text string) {
		for line := range strings.Lines(text) {
			_, digits, _ := strings.Cut(strings.TrimSpace(line), " ")
			want, err := hex.DecodeString(digits)
			if err != nil {
				t.Fatal(err)
			}
			c, err := Decode(want)
			if err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			if _, ok := c.Op.(obsolete); ok {
				continue
			}
			if _, isOld := oldOps[opKind(want[1])]; isOld {
				if !slices.ContainsFunc(replacedOps(), func(op Op) bool { return reflect.DeepEqual(op, c.Op) }) {
					t.Errorf("%s reads as %+v", line, c.Op)
				}
				continue
			}
			if got, err := Encode(c); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%+v\n got  %x, %v\n want %x", c, got, err, want)
			}
		}
	})
}

func TestSnapshotsOfReleasedVersionsMakeTheSameState(t *testing.T) {
	frozen(t, "snapshot.txt", func(t *testing.T, text string) {
		s, want := New(), undump(t, text)
		if err := s.Restore(bytes.NewReader(want)); err != nil {
			t.Fatal(err)
		}
		if got := snapshotBytes(t, s); !bytes.Equal(got, snapshotBytes(t, furnished(t, 4))) {
			t.Errorf("it is written as\n%s", hex.Dump(got))
		}
	})
}

// These are the values of an etcd's keys.
func TestPartsOfReleasedVersionsMakeTheSameState(t *testing.T) {
	frozen(t, "parts.txt", func(t *testing.T, text string) {
		s := New()
		for line := range strings.Lines(text) {
			var path, digits string
			var order uint64
			if _, err := fmt.Sscan(line, &path, &order, &digits); err != nil {
				t.Fatal(err)
			}
			content, err := hex.DecodeString(digits)
			if err != nil {
				t.Fatal(err)
			}
			if name, is := strings.CutPrefix(path, "base/"); is {
				err = s.InstallShard(name, content)
			} else if name, is := strings.CutPrefix(path, "delta/"); is {
				err = New().InstallDelta(name, content) // the sample is no part of this state
			} else {
				var p Part
				if p, err = ParsePart(path); err == nil {
					err = s.Install(Stored{Part: p, Content: content, Order: order})
				}
			}
			if err != nil {
				t.Errorf("%s: %v", path, err)
			}
		}
		if !bytes.Equal(snapshotBytes(t, s), snapshotBytes(t, furnished(t, 4))) {
			t.Error("it is another state than the one that was written")
		}
	})
}

// snapshot-1.txt was written before pipelines counted their rewinds, and before refused log-ons were kept.
func TestAnOlderSnapshotIsRestored(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("testdata", "frozen", "snapshot-1.txt"))
	if err != nil {
		t.Fatal(err)
	}
	s := New()
	if err := s.Restore(bytes.NewReader(undump(t, string(text)))); err != nil {
		t.Fatal(err)
	}
	furnishLogons(t, s) // which it has no place for
	if !bytes.Equal(snapshotBytes(t, s), snapshotBytes(t, furnished(t, 4))) {
		t.Error("it is another state than the one that was written")
	}
}

// Settings of 50 KB were committed, and a program that allowed 40 KB ended at each start: every limit was part of the format. What is here has
// been written under higher limits than today's.
func TestCommandsBeyondTheLimitsAreReadAndApplied(t *testing.T) {
	long, kinds := strings.Repeat("x", 300), make([]string, maxAlarmKinds+1)
	for i := range kinds {
		kinds[i] = fmt.Sprintf("%s%03d", long, i)
	}
	large := with(fullRequest(1), func(q *CloseRequest) {
		q.ID, q.IdempotencyKey, q.Node, q.Comment = long, long, long, strings.Repeat("c", MaxRequestBytes)
		q.Fields = nil
		for i := range maxRequestFields + 1 {
			q.Fields = append(q.Fields, Field{fmt.Sprintf("%s%03d", long, i), "v"})
		}
	})
	for _, op := range []Op{
		TermStart{Node: long, ClusterID: long, Cause: long, At: t0},
		Commit{Pipeline: long, Sent: asSent(versionOf(1, ms0, 0)), Raised: kinds[:2]},
		Commit{Pipeline: "p", Parked: []Parked{{Key: testID(1), At: t0, Payload: make([]byte, 2*MaxCommandBytes)}}},
		Commit{Pipeline: "p", Raised: kinds},
		SetConfig{Text: make([]byte, 2*MaxConfigBytes), Author: "ann", At: t0},
		SetManagementGroup{Name: long},
		SetPipelines{Names: make([]string, MaxPipelines+1), PreviousNames: map[string]string{long: long}, At: t0},
		SetMaintenance{Node: long, On: true, UnlessInMaintenance: make([]string, maxMaintenance+1), At: t0},
		AdoptPipeline{Node: long, Epoch: Epoch{1, long}, Pipeline: long, Raised: kinds[:2]},
		AdoptSettings{Node: "n", Text: make([]byte, 2*MaxConfigBytes), At: t0, KnownVersions: make([]ConfigSum, 2*MaxConfigVersions)},
		Accept{Request: large, MaxEntries: 2 * MaxOutbox, MaxBytes: 2 * MaxOutboxBytes},
		Settle{Results: []RequestResult{{ID: long, Outcome: RequestDone}}, At: t0},
		Discard{IDs: []string{long}},
		AdoptOutbox{Node: "n", Requests: []CloseRequest{large}, Parked: []ParkedRequest{{Request: request(2), At: t0}}},
		NoteLogon{Account: long, Event: LogonRejected, At: t0, Until: t0.Add(time.Hour), Console: long, Node: long},
	} {
		c := Command{Token: tok(1), Op: op}
		if _, err := Encode(c); err == nil {
			t.Errorf("%T is within the limits: this tests nothing", op)
		}
		b := appendCommand(nil, c)
		if got, err := Decode(b); err != nil || !reflect.DeepEqual(got, c) {
			t.Errorf("%T: got %.200v, %v", op, got, err)
			continue
		}
		s := started(t)
		if c.Op.kind() == kindTermStart {
			s = New()
		}
		if _, _, err := s.Apply(1, 1, b); err != nil {
			t.Errorf("apply %T: %v", op, err)
		}
		want := snapshotBytes(t, s)
		got := New()
		if err := got.Restore(bytes.NewReader(want)); err != nil || !bytes.Equal(snapshotBytes(t, got), want) {
			t.Errorf("%T: its snapshot reads back with %v", op, err)
		}
		if c, err := s.Clone(); err != nil || !bytes.Equal(snapshotBytes(t, c), want) {
			t.Errorf("%T: its parts read back with %v", op, err)
		}
	}
}

func TestASnapshotBeyondTheLimitsIsRestored(t *testing.T) {
	for name, grow := range map[string]func(d *contents){
		"flags": func(d *contents) {
			d.maintenance = nil
			for i := range maxMaintenance + 1 {
				d.maintenance = append(d.maintenance, Maintenance{Node: fmt.Sprintf("n%03d", i), At: t0})
			}
		},
		"notes":           func(d *contents) { d.notes = make([]Note, maxNotes+1) },
		"leader changes":  func(d *contents) { d.leaderChanges = make([]LeaderChange, maxLeaderChanges+1) },
		"parked requests": func(d *contents) { d.outbox.parked["q"].Reason = strings.Repeat("x", 100_000); d.fillParked(170) },
		"settled": func(d *contents) {
			for i := range MaxCompleted {
				d.outbox.recordCompleted(CloseRequest{ID: fmt.Sprint("s", i), At: t0}, RequestDone, "", t0)
			}
		},
	} {
		s := furnished(t, 1)
		grow(&s.contents)
		want, got := snapshotBytes(t, s), New()
		if err := got.Restore(bytes.NewReader(want)); err != nil || !bytes.Equal(snapshotBytes(t, got), want) {
			t.Errorf("more %s than may be: %v", name, err)
		}
	}
}

// Nodes of two versions apply the same log, and a log is applied again after a restart: another limit would make another state of it, on
// that node alone.
func TestLimitsOfWhatIsAppliedNeverChange(t *testing.T) {
	got := fmt.Sprint(MaxRemembered, MaxParked, MaxParkedBytes, MaxOutbox, MaxOutboxBytes, MaxCompleted,
		CompletedRetention, MaxPipelines, maxAlarmKinds, MaxConfigVersions,
		maxLeaderChanges, maxTextBytes, maxNotes, maxNoteBytes, maxReasonBytes, maxMaintenance, maxLogons, logonRetention,
		RemovedPipelineRetention, bucketMillis, maxMutes)
	const want = "500000 1000 16777216 1000000 1073741824 1000 24h0m0s 64 64 20 100 512 50 2048 1024 32 64 24h0m0s 168h0m0s 10000 2000"
	if got != want {
		t.Errorf("got  %s\nwant %s\nleave them as they are, and see limits.go", got, want)
	}
}
