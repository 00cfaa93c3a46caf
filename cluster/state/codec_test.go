package state

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/hostname"
	"scomconnector/poller/ledger"
)

// everyOp has each kind with each field set, and each kind at its least.
func everyOp() []Op {
	return []Op{
		TermStart{Node: "primary", ClusterID: "c1", Cause: "formed", Reason: "first start", At: t0.Add(123456789)},
		TermStart{Node: "n", At: time.Time{}},
		Commit{Pipeline: "alerts/default", Start: true, Cursor: ms0, Floor: ms0 - 5, Forget: ms0 - 60_000,
			Sent:    asSent(versionOf(1, ms0-3, 0), versionOf(2, ms0-10, 255)),
			Handled: asSent(versionOf(3, ms0-4, 0)),
			Parked:  []Parked{parkedEntry(1, 5), {At: t0}},
			Raised:  []string{"full"}, Cleared: []string{"scom-outage", "lam-outage"}},
		Commit{Pipeline: "p"},
		Commit{Pipeline: "p", Rewinds: 300, Cursor: ms0, Sent: asSent(versionOf(1, ms0-3, 0))},
		Commit{Pipeline: "p", Sent: asSent(
			alert.Version{LastModified: minMillis}, alert.Version{LastModified: maxMillis, State: 7}, alert.Version{LastModified: minMillis},
		)},
		SetConfig{ExpectedVersion: 7, Text: []byte(`{"a":1}`), Author: "ann", At: t0},
		SetConfig{At: t0},
		SetManagementGroup{Name: "CONTOSO-MG", Force: true},
		SetManagementGroup{Name: "x"},
		Rewind{Pipeline: "p", To: ms0, Author: "bob", At: t0},
		Rewind{Pipeline: "p", At: t0},
		Unpark{Pipeline: "p", Keys: []alert.ID{testID(1), testID(2)}},
		Unpark{Pipeline: "p"},
		SetPipelines{Names: []string{"b", "a"}, PreviousNames: map[string]string{"b": "x", "a": "y"}, At: t0},
		SetPipelines{At: t0},
		SetMaintenance{Node: "primary", On: true, Sticky: true, StartCount: 1 << 33, UnlessInMaintenance: []string{"secondary", "witness"}, Author: "ann", At: t0},
		SetMaintenance{Node: "n", At: t0},
		AdoptPipeline{Node: "primary", Epoch: epoch2, Pipeline: "alerts/default", Parked: []Parked{parkedEntry(1, 5), {At: t0}}, Raised: []string{"full"}},
		AdoptPipeline{Node: "n", Pipeline: "p"},
		AdoptSettings{Node: "primary", Epoch: epoch2, Text: []byte(`{"a":1}`), Author: "ann", At: t0, KnownVersions: []ConfigSum{{1, 1<<64 - 1}, {1 << 40, 0}}},
		AdoptSettings{Node: "n", At: t0},
		AdoptNote{Node: "primary", Epoch: epoch2, Text: "it led", At: t0},
		AdoptNote{Node: "n", Text: "x", At: t0},
		Accept{Request: CloseRequest{ID: "r", Alert: testID(1), Node: "n", At: t0}, MaxEntries: 1, MaxBytes: 1},
		Begin{Requests: []BegunRequest{{ID: requestID(1), SeenModified: ms0}, {ID: "r"}}},
		Begin{},
		Settle{Results: []RequestResult{{ID: requestID(1), Outcome: RequestDone}, {ID: requestID(2), Outcome: RequestRejected, Reason: "not allowed"}}, At: t0},
		Settle{At: t0},
		Retry{IDs: []string{requestID(1), requestID(2)}, MaxEntries: MaxOutbox, MaxBytes: MaxOutboxBytes},
		Retry{MaxEntries: 1, MaxBytes: 1},
		Discard{IDs: []string{requestID(1)}},
		Discard{},
		AdoptOutbox{Node: "primary", Epoch: epoch2, Requests: []CloseRequest{fullRequest(1), request(2)},
			Parked: []ParkedRequest{{Request: fullRequest(3), Reason: "not allowed", At: t0.Add(time.Second)}, {Request: request(4), At: t0}}},
		AdoptOutbox{Node: "n"},
		NoteLogon{
			Account:    `CONTOSO\svc`,
			SecretHash: 1<<16 - 1,
			Event:      LogonRejected,
			At:         t0,
			Until:      t0.Add(time.Hour),
			Reason:     "HTTP 401",
			Console:    "scom1",
			Node:       "primary",
		},
		NoteLogon{Account: "a", Event: LogonAccepted},
		Send{Pipeline: "alerts/default", Request: SendRequest{Alert: testID(1), From: "ann", At: t0}},
		Send{Pipeline: "p", Request: SendRequest{Alert: testID(1)}},
		CancelSend{Pipeline: "alerts/default", Alerts: []alert.ID{testID(1), testID(2)}},
		CancelSend{Pipeline: "p"},
		Rewind{Pipeline: "p", To: 1500, KeepDelivered: true},
		Rewind{Pipeline: "p", To: 1500, KeepDelivered: true, MinEndState: 254},
		Commit{Pipeline: "alerts/pager", Rewinds: 2, EvaluatedUpTo: ms0 - 1, SetBack: ms0, Overwrites: true, Unconfirmed: []string{"full"},
			Handled: []ledger.Last{{
				Version: versionOf(1, ms0-3, 249), Delivery: ledger.Moved, Severity: alert.Error,
				Repeat: alert.Repeat{At: ms0 - 9, Count: 300, IsCounted: true, Postponed: true},
			}},
			Baselines: []ledger.BaselineUpdate{{ID: testID(2), Baseline: ledger.Baseline{
				Kind: ledger.BaselineDropped, Severity: alert.Warning, Repeats: 7, RepeatedAt: ms0 - 8, ExpiresAt: ms0 + 8,
			}}},
			Flags: &ledger.FlagEdit{From: ledger.Flags{Replay: true}, To: sampleFlags}},
		AdoptPipeline{Node: "n", Pipeline: "p", Unconfirmed: []string{"full"}, Flags: sampleFlags},
		SetMute{ForgetBefore: t0.AddDate(0, 0, -7), Mute: Mute{ID: "3f9a", From: t0, Until: t0.Add(8 * time.Hour), Host: "web01", Alert: "Disk full",
			Destination: "pager", SettingsVersion: 4, Alarms: true, By: "ann", Comment: "disk swap"}},
		SetMute{Mute: Mute{ID: "a", All: true}},
		SetMute{ForgetBefore: t0},
		SetRecord{Table: "people", Key: "3f9a", IfVersion: 2, JSON: `{"name":"Ann"}`},
		SetMute{ForgetBefore: t0, Mute: Mute{ID: "a", Host: "sql07", Object: "Sales"}},
		SetMute{Mute: Mute{ID: "a", All: true, AtEndMonitors: true}},
		Accept{Request: fullRequest(1), MaxEntries: 100_000, MaxBytes: 64 << 20},
		SetMute{ForgetBefore: t0, Mute: Mute{ID: "a", Hosts: hostname.NewList("web01", "db*"), Object: "C:"}},
		SetMute{Mute: Mute{ID: "a", Host: "web01", Revision: 2}},
		Commit{Pipeline: "p",
			Baselines: []ledger.BaselineUpdate{{ID: testID(2), Baseline: ledger.Baseline{Kind: ledger.BaselineVoid, HeldBy: 300}}},
			Flags: &ledger.FlagEdit{To: ledger.Flags{
				Faults: ledger.Faults{Page: ledger.Fault{Lasted: time.Second, OnlyAlert: testID(3)}},
				Summaries: []ledger.Summary{
					{Number: 300, Kind: 1 << 60, TemplateJSON: "{}", Route: "ops", HasNews: true, Held: 4, HeldAtOpening: 3, BeganAt: ms0, WaitsUntil: ms0 + 5},
					{Number: 301, Flaps: true},
				},
			}}},
	}
}

// sampleFlags has different values in neighbouring fields, so that the golden files fix their order.
var sampleFlags = ledger.Flags{
	NewFilter: true, Restored: true, Vanished: 1, Skipped: 2, SelectionChecksum: 3, ClosesSince: t0, KnownAlert: testID(4),
	Consoles: []string{"scom1"}, Receivers: []string{"a1"},
	Faults: ledger.Faults{Post: ledger.Fault{Since: t0, Lasted: time.Minute, Cause: "tls", HTTPStatus: 500, URLStatus: 404, Settings: 5}},
}

// epoch2 is the one that nodes yield in tests.
var epoch2 = Epoch{Number: 2, Node: "primary"}

func TestKindsAreKnownUpToTheHighest(t *testing.T) {
	highest := byte(0)
	for _, op := range everyOp() {
		b, err := Encode(Command{Token: tok(1), Op: op})
		if err != nil || b[1] != KindOf(op) {
			t.Errorf("%T: encoded as kind %d with %v, want %d", op, b[1], err, KindOf(op))
		}
		highest = max(highest, KindOf(op))
	}
	if highest != MaxKind {
		t.Errorf("the highest kind is %d, MaxKind says %d", highest, MaxKind)
	}
}

func TestEveryCommandReadsBackAsItWas(t *testing.T) {
	for _, op := range everyOp() {
		c := Command{Token: tok(1 << 40), Op: op}
		b, err := Encode(c)
		if err != nil {
			t.Errorf("encode %+v: %v", op, err)
			continue
		}
		got, err := Decode(b)
		if err != nil || !reflect.DeepEqual(got, c) {
			t.Errorf("got %+v, %v\nwant %+v", got, err, c)
		}
	}
}

func TestADecodedCommandOwnsItsBytes(t *testing.T) {
	b := encoded(t, tok(1), SetConfig{Text: []byte("text"), At: t0})
	c, err := Decode(b)
	requireNoError(t, err)
	clear(b)
	if got := string(c.Op.(SetConfig).Text); got != "text" {
		t.Errorf("got %q: the log's buffer shows through", got)
	}
}

func TestEncodeRefusesWhatIsOutOfBounds(t *testing.T) {
	long := strings.Repeat("x", 256)
	far := time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)
	var kinds []string
	for range maxAlarmKinds + 1 {
		kinds = append(kinds, "k")
	}
	for _, c := range []struct {
		op   Op
		want string
	}{
		{nil, "<nil> is not a command"},
		{&Unpark{Pipeline: "p"}, "*state.Unpark is not a command"},
		{TermStart{At: t0}, "node: a name must have 1 to 255 bytes"},
		{TermStart{Node: "n", ClusterID: long, At: t0}, "cluster id: a name must"},
		{TermStart{Node: "n", Cause: long, At: t0}, "cause: a name must"},
		{TermStart{Node: "n", At: far}, "not within the years 0 to 9999"},
		{SetMute{Mute: Mute{ID: long}}, "mute: a name must"},
		{SetMute{Mute: Mute{ID: "a", Destination: long}}, "destination: a name must"},
		{SetMute{Mute: Mute{ID: "a", Host: "h", Comment: strings.Repeat("x", maxMuteTextBytes)}}, "a mute's texts of 4097 bytes"},
		{SetMute{Mute: Mute{ID: "a", Host: "h", Object: strings.Repeat("x", maxMuteTextBytes)}}, "a mute's texts of 4097 bytes"},
		{SetMute{Mute: Mute{ID: "a", Until: far}}, "not within the years 0 to 9999"},
		{SetMute{ForgetBefore: far}, "not within the years 0 to 9999"},
		{Commit{}, "pipeline: a name must"},
		{Commit{Pipeline: long}, "pipeline: a name must"},
		{Commit{Pipeline: "p", Cursor: maxMillis + 1}, "cursor: 253402300800000 ms is not"},
		{Commit{Pipeline: "p", Floor: minMillis - 1}, "floor"},
		{Commit{Pipeline: "p", Forget: minMillis - 1}, "forget"},
		{Commit{Pipeline: "p", Raised: []string{""}}, "the kind of a self-alert must have 1 to 64 bytes"},
		{Commit{Pipeline: "p", Cleared: []string{long}}, "the kind of a self-alert must have 1 to 64 bytes"},
		{Commit{Pipeline: "p", Raised: kinds}, "65 self-alerts at once"},
		{Commit{Pipeline: "p", Sent: asSent(versionOf(1, maxMillis+1, 0))}, "alert " + testID(1).String()},
		{Commit{Pipeline: "p", Handled: asSent(versionOf(1, maxMillis+1, 0))}, "alert " + testID(1).String()},
		{Commit{Pipeline: "p", Parked: []Parked{{At: far}}}, "parked alert"},
		{Commit{Pipeline: "p", Parked: []Parked{{Payload: make([]byte, MaxCommandBytes)}}}, "are more than the 65536 a command may have"},
		{Commit{Pipeline: "p", Sent: []ledger.Last{{}}}, "a field is out of range"},
		{Commit{Pipeline: "p", Baselines: []ledger.BaselineUpdate{{}}}, "a field of its baseline is out of range"},
		{Commit{Pipeline: "p", Flags: &ledger.FlagEdit{To: ledger.Flags{Vanished: -1}}}, "flags: a number"},
		{AdoptPipeline{Node: "n", Pipeline: "p", Flags: ledger.Flags{ClosesSince: far}}, "flags: a number"},
		{SetConfig{Text: make([]byte, MaxConfigBytes+1), At: t0}, "settings of 262145 bytes"},
		{SetManagementGroup{}, "management group: a name"},
		{Rewind{Pipeline: "p", To: maxMillis + 1, At: t0}, "position"},
		{Unpark{}, "pipeline: a name"},
		{SetPipelines{Names: []string{""}, At: t0}, "pipeline: a name"},
		{SetPipelines{Names: make([]string, MaxPipelines+1), At: t0}, "more than 64 pipelines"},
		{SetPipelines{PreviousNames: map[string]string{"a": ""}, At: t0}, "previous name: a name"},
		{SetPipelines{}, "the time is missing"},
		{SetMaintenance{At: t0}, "node: a name"},
		{SetMaintenance{Node: "n", At: far}, "not within the years 0 to 9999"},
		{SetMaintenance{Node: "n", UnlessInMaintenance: []string{""}, At: t0}, "other node: a name"},
		{SetMaintenance{Node: "n", UnlessInMaintenance: make([]string, maxMaintenance+1), At: t0}, "33 other nodes are more than 32"},
		{AdoptPipeline{Pipeline: "p"}, "node: a name"},
		{AdoptPipeline{Node: "n", Epoch: Epoch{Node: long}, Pipeline: "p"}, "the epoch's node: a name"},
		{AdoptPipeline{Node: "n"}, "pipeline: a name"},
		{AdoptPipeline{Node: "n", Pipeline: "p", Raised: kinds}, "65 self-alerts at once"},
		{AdoptPipeline{Node: "n", Pipeline: "p", Parked: []Parked{{At: far}}}, "parked alert"},
		{AdoptPipeline{Node: "n", Pipeline: "p", Parked: []Parked{{At: t0, Payload: make([]byte, MaxCommandBytes)}}}, "are more than the 65536 a command may have"},
		{AdoptSettings{At: t0}, "node: a name"},
		{AdoptSettings{Node: "n", At: far}, "not within"},
		{AdoptSettings{Node: "n", Text: make([]byte, MaxConfigBytes+1), At: t0}, "settings of 262145 bytes"},
		{AdoptSettings{Node: "n", KnownVersions: make([]ConfigSum, 21), At: t0}, "21 known versions of the settings are more than the 20"},
		{AdoptNote{Text: "x", At: t0}, "node: a name"},
		{AdoptNote{Node: "n", At: t0}, "the note says nothing"},
		{AdoptNote{Node: "n", Text: "x", At: far}, "not within"},
		{Accept{Request: request(1), MaxBytes: 1}, "1 to 1000000 requests"},
		{Accept{Request: request(1), MaxEntries: 1, MaxBytes: MaxOutboxBytes + 1}, "1 to 1073741824 bytes"},
		{Accept{Request: request(1), MaxEntries: -1, MaxBytes: 1}, "not to -1 and 1"},
		{accept(with(request(1), func(q *CloseRequest) { q.ID = "" })), "the ID of a request must have 1 to 64 bytes"},
		{accept(with(request(1), func(q *CloseRequest) { q.ID = long })), "the ID of a request must have 1 to 64 bytes"},
		{accept(with(request(1), func(q *CloseRequest) { q.IdempotencyKey = long })), "Idempotency-Key: a name"},
		{accept(with(request(1), func(q *CloseRequest) { q.Node = "" })), "node: a name"},
		{accept(with(request(1), func(q *CloseRequest) { q.At = far })), "not within"},
		{accept(with(request(1), func(q *CloseRequest) { q.Alert = alert.ID{} })), "names no alert"},
		{accept(with(request(1), func(q *CloseRequest) { q.Comment = strings.Repeat("x", MaxRequestBytes) })), "more than the 16384 that one may have"},
		{accept(with(request(1), func(q *CloseRequest) { q.Fields = []Field{{"b", "1"}, {"a", "2"}} })), "field a: fields must be sorted by name, each once"},
		{accept(with(request(1), func(q *CloseRequest) { q.Fields = []Field{{"a", "1"}, {"a", "2"}} })), "field a: fields must be sorted by name, each once"},
		{accept(with(request(1), func(q *CloseRequest) { q.Fields = []Field{{"", "1"}} })), "field: a name"},
		{accept(with(request(1), func(q *CloseRequest) { q.Fields = make([]Field, maxRequestFields+1) })), "33 fields are more than 32"},
		{Settle{Results: []RequestResult{{ID: "r"}}, At: t0}, "0 is no outcome"},
		{Settle{Results: []RequestResult{{ID: "r", Outcome: RequestRejected + 1}}, At: t0}, "4 is no outcome"},
		{Settle{Results: []RequestResult{{Outcome: RequestDone}}, At: t0}, "the ID of a request"},
		{Settle{At: far}, "not within"},
		{Retry{IDs: []string{"r"}}, "the outbox may be limited"},
		{Retry{IDs: []string{""}, MaxEntries: 1, MaxBytes: 1}, "the ID of a request"},
		{Discard{IDs: []string{long}}, "the ID of a request"},
		{AdoptOutbox{}, "node: a name"},
		{AdoptOutbox{Node: "n", Requests: []CloseRequest{{}}}, "the ID of a request"},
		{AdoptOutbox{Node: "n", Parked: []ParkedRequest{{At: t0}}}, "the ID of a request"},
		{AdoptOutbox{Node: "n", Parked: []ParkedRequest{{Request: request(1), At: far}}}, "not within"},
	} {
		b, err := Encode(Command{Token: tok(1), Op: c.op})
		if err == nil || !strings.Contains(err.Error(), c.want) || len(b) > 0 {
			t.Errorf("%T: got %d bytes and %v, want an error with %q", c.op, len(b), err, c.want)
		}
	}
	if _, err := Encode(Command{Token: Token{Epoch: Epoch{Node: long}}, Op: Unpark{Pipeline: "p"}}); err == nil {
		t.Error("a token with a long node was encoded")
	}
}

func TestDecodeTellsNewerFromDamaged(t *testing.T) {
	good := encoded(t, tok(300), Commit{Pipeline: "p", Sent: asSent(versionOf(1, ms0, 0))})
	newer := map[string][]byte{
		"version": append([]byte{commandVersion + 1}, good[1:]...),
		"kind":    append([]byte{commandVersion, MaxKind + 1}, good[2:]...),
		"kind 0":  append([]byte{commandVersion, 0}, good[2:]...),
	}
	for name, b := range newer {
		s := started(t)
		if _, _, err := s.Apply(1, 7, b); !errors.Is(err, ErrUnknownCommand) || !strings.Contains(err.Error(), "log entry 7") {
			t.Errorf("unknown %s: got %v, want ErrUnknownCommand at log entry 7", name, err)
		}
	}
	damaged := map[string][]byte{
		"longer": append(bytes.Clone(good), 0),
	}
	for n := range good {
		damaged[fmt.Sprint("cut at ", n)] = good[:n]
	}
	for name, b := range damaged {
		if c, err := Decode(b); err == nil || errors.Is(err, ErrUnknownCommand) {
			t.Errorf("%s: got %+v and %v, want an error that does not say \"newer\"", name, c, err)
		}
	}
}

func TestDecodeAllocatesNoMoreThanItWasGiven(t *testing.T) {
	b := []byte{commandVersion, byte(kindCommit), 1, 1, 'n', 1, 1, 'p', 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}
	b = append(b, 0xff, 0xff, 0xff, 0xff, 0x0f) // 4 billion versions
	if _, err := Decode(b); !errors.Is(err, errShort) {
		t.Errorf("got %v, want %v", err, errShort)
	}
}

func FuzzDecode(f *testing.F) {
	for _, op := range everyOp() {
		b, err := Encode(Command{Token: tok(3), Op: op})
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	for _, b := range frozenCommands(f, filepath.Join("testdata", "frozen", "v0.7.0", "commands.txt")) {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := Decode(b)
		if err != nil {
			return
		}
		if _, isOld := oldOps[opKind(b[1])]; !isOld {
			if again, err := Decode(appendCommand(nil, c)); err != nil || !reflect.DeepEqual(again, c) {
				t.Errorf("%x decodes as %+v, which reads back as %+v, %v", b, c, again, err)
			}
		}
		s := New()
		s.token = c.Token
		if _, _, err := s.Apply(0, 1, b); err != nil {
			t.Errorf("%+v decodes, and does not apply: %v", c, err)
		}
		if err := New().Restore(bytes.NewReader(snapshotBytes(t, s))); err != nil {
			t.Errorf("%+v makes a state whose snapshot cannot be restored: %v", c, err)
		}
	})
}

func TestAVersionTakesTwentyBytes(t *testing.T) {
	const n = 3000
	c := Commit{Pipeline: "alerts/default", Cursor: ms0, Forget: ms0 - 60_000}
	for i := range n { // 500 a second, in no order, as a storm comes
		c.Sent = append(c.Sent, sentAs(versionOf(i, ms0+alert.Millis(i*7919%n*2), 0)))
	}
	b := encoded(t, tok(1), c)
	if got := float64(len(b)) / n; got > 20.5 {
		t.Errorf("%.1f bytes a version, want about 20", got)
	}
}

func TestSplitCommitMovesThePositionLast(t *testing.T) {
	whole := Commit{Pipeline: "p", Rewinds: 1, Start: true, Cursor: ms0 + 50_000, Floor: ms0, Forget: ms0 + 20_000, Raised: []string{"a"}, Cleared: []string{"b"}}
	for i := range 10_000 {
		whole.Sent = append(whole.Sent, sentAs(versionOf(i, ms0+alert.Millis(i*7919%50_000), uint8(255*(i%2)))))
	}
	for i := range 500 {
		whole.Handled = append(whole.Handled, sentAs(versionOf(20_000+i, ms0+alert.Millis(i*7919%50_000), 0)))
	}
	for i := range 5 {
		whole.Parked = append(whole.Parked, parkedEntry(i, 20_000))
	}
	pieces, err := SplitCommit(tok(1), whole)
	requireNoError(t, err)
	if len(pieces) < 5 || len(pieces) > 11 {
		t.Errorf("%d pieces for 200 to 480 KB and 100 KB, want 5 to 11", len(pieces))
	}
	s, direct := started(t), started(t)
	for _, s := range []*State{s, direct} {
		mustApply(t, s, 1, Commit{Pipeline: "p"})
		mustApply(t, s, 1, Rewind{Pipeline: "p", To: ms0, At: t0})
	}
	for i, p := range pieces {
		mustApply(t, s, 1, p)
		if i == len(pieces)-1 {
			break
		}
		p.Sent, p.Handled, p.Parked = nil, nil, nil
		if !reflect.DeepEqual(p, Commit{Pipeline: "p", Rewinds: 1}) {
			t.Errorf("piece %d of %d carries %+v, want only versions and parked entries", i, len(pieces), p)
		}
		if info := pipe(t, s, "p"); info.Started || info.Cursor != 0 {
			t.Errorf("piece %d moved the position to %+v", i, info)
		}
	}
	direct.mu.Lock()
	direct.pipelines.commit(&whole) // too long for a command, so by hand
	direct.mu.Unlock()
	if !bytes.Equal(snapshotBytes(t, s), snapshotBytes(t, direct)) {
		t.Error("the pieces do not make the same state as the whole")
	}
}

func TestSplitCommitLeavesAShortOneWhole(t *testing.T) {
	c := everyOp()[2].(Commit)
	pieces, err := SplitCommit(tok(1), c)
	if err != nil || len(pieces) != 1 || !reflect.DeepEqual(pieces[0], c) {
		t.Errorf("got %+v, %v, want the commit itself", pieces, err)
	}
}

func TestSplitCommitRefusesWhatNoCommandHolds(t *testing.T) {
	if p, err := SplitCommit(tok(1), Commit{Pipeline: "p", Parked: []Parked{parkedEntry(1, MaxCommandBytes)}}); !errors.Is(err, ErrTooLarge) {
		t.Errorf("got %d pieces and %v, want %v", len(p), err, ErrTooLarge)
	}
	if p, err := SplitCommit(tok(1), Commit{}); err == nil || errors.Is(err, ErrTooLarge) {
		t.Errorf("got %d pieces and %v for no pipeline, want another error", len(p), err)
	}
}
