package raftnode

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cluster/state/statetest"
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// keepFolder writes what a release has to leave behind. Nothing in testdata/folders is ever written again.
var keepFolder = flag.String("keep-folder", "", "write testdata/folders/`VERSION`.tar.gz, once for each release, and what its state is")

// TestFoldersOfEveryReleaseOpenWhole: every data folder that a release has written is read whole by every later one, and makes the very same
// state. The folders have entries at each limit, and beyond those that only the state machine knows, both in a snapshot and in the log after
// it.
func TestFoldersOfEveryReleaseOpenWhole(t *testing.T) {
	if *keepFolder != "" {
		keep(t, filepath.Join("testdata", "folders", *keepFolder))
	}
	all, err := filepath.Glob(filepath.Join("testdata", "folders", "*.tar.gz"))
	if err != nil || len(all) == 0 {
		t.Fatal("there is none: ", err)
	}
	for _, path := range all {
		name := strings.TrimSuffix(path, ".tar.gz")
		t.Run(filepath.Base(name), func(t *testing.T) {
			dir := unpack(t, path)
			if !bytes.Equal(snapshotOfFolder(t, dir), snapshotOfRelease(t, name)) {
				t.Error("it makes another state than it did in its release")
			}
			solo(t, dir, func(n *Node, term cluster.Term) {
				before := count(n)
				commitN(t, term, 60_000, 60_010)
				if got := count(n) - before; got != 10 {
					t.Errorf("%d of 10 new entries are there", got)
				}
				handedOver(t, n.View().State)
				for _, a := range n.View().Archives {
					f, err := os.Open(filepath.Join(dir, "archive", a.Name))
					if err != nil {
						t.Fatal(err)
					}
					if err := errors.Join(state.New().Restore(f), f.Close()); err != nil {
						t.Errorf("archive %s: %v", a.Name, err)
					}
				}
			})
		})
	}
}

// handedOver: a node that yields hands over what it has in commands, which are held to today's limits.
func handedOver(t *testing.T, s *state.State) {
	t.Helper()
	for _, op := range state.Merge("primary", s, time.Now()) {
		if _, err := state.Encode(state.Command{Op: op}); err != nil {
			t.Errorf("what the folder holds cannot be handed over: %T: %v", op, err)
		}
	}
}

// snapshotOfFolder returns the state that a stopped folder has.
func snapshotOfFolder(t *testing.T, dir string) []byte {
	t.Helper()
	var snapshot bytes.Buffer
	err := Export(soloConfig(dir), hclog.NewNullLogger(), func(c cluster.ExportedState) error {
		_, err := c.State.Snapshot().WriteTo(&snapshot)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return snapshot.Bytes()
}

// snapshotOfRelease returns the state that the folder made in its release, converted to the present
// format. The release's sum shows that the kept snapshot is that state.
func snapshotOfRelease(t *testing.T, name string) []byte {
	t.Helper()
	packed, err := os.ReadFile(name + ".snapshot.gz")
	if err != nil {
		t.Fatal(err)
	}
	z, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	s := state.New()
	sum := sha256.New()
	requireNoError(t, s.Restore(io.TeeReader(z, sum)))
	if want, err := os.ReadFile(name + ".sum"); err != nil || fmt.Sprintf("%x\n", sum.Sum(nil)) != string(want) {
		t.Fatalf("the snapshot has the sum %x, want %s (%v)", sum.Sum(nil), want, err)
	}
	var converted bytes.Buffer
	if _, err := s.Snapshot().WriteTo(&converted); err != nil {
		t.Fatal(err)
	}
	return converted.Bytes()
}

func keep(t *testing.T, name string) {
	dir := filepath.Join(t.TempDir(), "data")
	solo(t, dir, func(n *Node, term cluster.Term) {
		commitN(t, term, 0, 200)
		fillToLimits(t, n, term, "before")
		amendToLimits(t, n, term, 'b')
		addMutesAndSummaries(t, n, term, "before")
		requireNoError(t, n.raft.inst.Load().raft.Snapshot().Error())
		commitN(t, term, 200, 230)
		fillToLimits(t, n, term, "after")
		amendToLimits(t, n, term, 'a')
		addMutesAndSummaries(t, n, term, "after")
		archiveNow(t, n)
	})
	pack(t, dir, name+".tar.gz")
	// pack has failed if the release was kept before.
	snapshot := snapshotOfFolder(t, dir)
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, err := z.Write(snapshot)
	requireNoError(t, errors.Join(err, z.Close()))
	sum := fmt.Appendf(nil, "%x\n", sha256.Sum256(snapshot))
	requireNoError(t, errors.Join(os.WriteFile(name+".snapshot.gz", packed.Bytes(), 0o644), os.WriteFile(name+".sum", sum, 0o644)))
}

// fillToLimits proposes commands at each limit, and those beyond it that are refused only when they are applied. The part tells one
// call's names from another's.
func fillToLimits(t *testing.T, n *Node, term cluster.Term, part string) {
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	long := func(i, n int) string { return (fmt.Sprintf("%s-%04d-", part, i) + strings.Repeat("x", n))[:n] }
	var refused []error
	do := func(op state.Op) state.Result {
		t.Helper()
		res, err := term.Propose(t.Context(), op)
		if err != nil {
			t.Fatalf("%T: %v", op, err)
		}
		refused = append(refused, res.Err)
		return res
	}
	ids := func(from, n int) (list []alert.ID) {
		for i := range n {
			list = append(list, alert.ID{part[0], byte((from + i) >> 8), byte(from + i)})
		}
		return list
	}

	for _, days := range []int{0, 8} { // room for pipelines and flags of maintenance
		do(state.SetPipelines{Names: []string{"p"}, At: at.AddDate(0, 0, days)})
	}
	for _, m := range n.View().State.Maintenance() {
		do(state.SetMaintenance{Node: m.Node, At: at})
	}

	do(state.SetManagementGroup{Name: long(0, state.MaxNameBytes), Force: true})
	version := do(state.SetConfig{ExpectedVersion: 1 << 40, At: at}).Version // refused, and says which one there is
	for i := range 21 {
		do(state.SetConfig{ExpectedVersion: version + uint64(i), Text: []byte(long(i, 100)), Author: long(i, 600), At: at})
	}
	do(state.SetConfig{ExpectedVersion: version + 21, Text: []byte(long(0, state.MaxConfigBytes)), Author: long(0, 600), At: at})

	var kinds []string
	for i := range 65 {
		kinds = append(kinds, long(i, 64))
	}
	pipeline := long(0, state.MaxNameBytes)
	do(state.Commit{Pipeline: pipeline, Start: true, Cursor: alert.MillisOf(at), Floor: alert.MillisOf(at), Raised: kinds[:64]})
	do(state.Commit{Pipeline: pipeline, Raised: kinds[64:]})
	for n := 0; n <= state.MaxParked; n += 100 {
		var parked []state.Parked
		for _, id := range ids(n, 100) {
			parked = append(parked, state.Parked{
				Key:          id,
				Version:      alert.Version{ID: id},
				At:           at,
				Reason:       "refused",
				Endpoint:     "lam",
				Status:       400,
				ResponseText: "no",
				Payload:      []byte{1},
			})
		}
		do(state.Commit{Pipeline: pipeline, Parked: parked})
	}
	for _, id := range ids(2000, 3) {
		do(state.Send{Pipeline: pipeline, Request: state.SendRequest{Alert: id, From: long(0, 600), At: at}})
	}
	do(state.CancelSend{Pipeline: pipeline, Alerts: ids(2000, 1)})
	if got := n.View().State.SendRequests(pipeline); len(got) != 2 {
		t.Errorf("%s: %d send orders, want 2", part, len(got))
	}
	do(largest(t, term.Token, long(1, 20)))
	for i := range 65 {
		do(state.Commit{Pipeline: long(i, 30), Cursor: alert.MillisOf(at)})
	}

	var others []string
	for i := range 32 {
		others = append(others, long(i, state.MaxNameBytes))
	}
	for i := range 33 {
		do(state.SetMaintenance{Node: "node " + long(i, 200), On: true, UnlessInMaintenance: others, Author: long(i, 600), At: at})
	}
	for i := range 51 {
		do(state.AdoptNote{Node: "secondary", Epoch: state.Epoch{Number: 1, Node: "secondary"}, Text: long(i, 3000), At: at})
	}
	for i := range 65 {
		do(state.NoteLogon{Account: long(i, state.MaxNameBytes), SecretHash: uint16(i), Event: state.LogonRejected,
			At: at.Add(time.Duration(i) * time.Second), Until: at.Add(time.Hour),
			Reason: long(i, 600), Console: long(i, state.MaxNameBytes), Node: long(i, state.MaxNameBytes)})
	}
	fillOutbox(part, at, do, ids, long)
	if n := len(refused) - len(slices.DeleteFunc(refused, func(err error) bool { return err != nil })); n < 5 {
		t.Errorf("%s: %d commands were refused, want one for each limit", part, n)
	}
}

// amendToLimits gives the state many severities and earlier times, and a cursor that went back.
func amendToLimits(t *testing.T, n *Node, term cluster.Term, part byte) {
	at := alert.MillisOf(time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC))
	sent := state.Commit{Pipeline: "p", Cursor: at}
	amend := state.Commit{Pipeline: "p", SetBack: at - 60_000, Overwrites: true}
	for i := range 1000 {
		id := alert.ID{part, byte(i >> 8), byte(i), 3}
		sent.Sent = append(sent.Sent, ledger.Last{Version: alert.Version{ID: id, LastModified: at}, Delivery: ledger.Sent})
		amend.Handled = append(amend.Handled, ledger.Last{
			Version:  alert.Version{ID: id, LastModified: at - 60_000, State: uint8(i)},
			Delivery: ledger.Sent,
			Severity: alert.Error - alert.Severity(i%3),
		})
	}
	for _, op := range []state.Op{sent, amend} {
		if res, err := term.Propose(t.Context(), op); err != nil || res.Err != nil {
			t.Fatalf("%T: %v, %v", op, err, res.Err)
		}
	}
	s, first := n.View().State, amend.Handled[0]
	p, _ := s.Pipeline("p")
	if last := s.Entry("p", first.ID).Last; last != first || p.Cursor != amend.SetBack {
		t.Errorf("the state lacks the amendment: %+v, %+v", p, last)
	}
}

func addMutesAndSummaries(t *testing.T, n *Node, term cluster.Term, part string) {
	p, _ := n.View().State.Pipeline("p")
	for _, op := range append(statetest.Mutes(part), statetest.Summaries(p, part[0])) {
		if res, err := term.Propose(t.Context(), op); err != nil || res.Err != nil {
			t.Fatalf("%T: %v, %v", op, err, res.Err)
		}
	}
}

func fillOutbox(part string, at time.Time, do func(state.Op) state.Result, ids func(from, n int) []alert.ID, long func(i, n int) string) {
	large := state.CloseRequest{
		ID:             long(0, 64),
		IdempotencyKey: long(0, state.MaxNameBytes),
		Alert:          ids(0, 1)[0],
		State:          255,
		From:           "moogsoft",
		Node:           "primary",
		At:             at,
	}
	for i := range 32 {
		large.Fields = append(large.Fields, state.Field{Name: long(i, 100), Value: long(i, 100)})
	}
	for n := state.MaxRequestBytes; ; n-- { // what is left of its size
		large.Comment = strings.Repeat("c", n)
		if _, err := state.Encode(state.Command{Op: state.Accept{Request: large, MaxEntries: 1, MaxBytes: 1}}); err == nil {
			break
		}
	}
	do(state.Accept{Request: large, MaxEntries: state.MaxOutbox, MaxBytes: state.MaxOutboxBytes})
	do(state.Begin{Requests: []state.BegunRequest{{ID: large.ID, SeenModified: alert.MillisOf(at)}}})
	for n := 0; n < 1100; n += 100 {
		adopt, settle := state.AdoptOutbox{Node: "secondary", Epoch: state.Epoch{Number: 1, Node: "secondary"}}, state.Settle{At: at}
		for i, id := range ids(1+n, 100) {
			q := state.CloseRequest{ID: fmt.Sprintf("%s-%05d", part, n+i), Alert: id, State: 255, Comment: "closed", Node: "secondary", At: at}
			adopt.Requests = append(adopt.Requests, q)
			if i > 0 {
				settle.Results = append(settle.Results, state.RequestResult{ID: q.ID, Outcome: state.RequestOutcome(i%2 + 1)})
			}
		}
		settle.Results[0].Outcome, settle.Results[0].Reason = state.RequestRejected, long(n, 1200)
		do(adopt)
		do(settle)
	}
}

// largest is a command of the most bytes that one may have.
func largest(t *testing.T, token state.Token, pipeline string) state.Op {
	t.Helper()
	entry := state.Parked{Key: alert.ID{1}, Reason: "large"}
	for n := state.MaxCommandBytes; ; n-- {
		entry.Payload = make([]byte, n)
		op := state.Commit{Pipeline: pipeline, Parked: []state.Parked{entry}}
		if b, err := state.Encode(state.Command{Token: token, Op: op}); err == nil {
			if len(b) != state.MaxCommandBytes {
				t.Fatalf("the largest command has %d bytes", len(b))
			}
			return op
		}
	}
}

func pack(t *testing.T, dir, path string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	z, err := gzip.NewWriterLevel(f, gzip.BestCompression)
	if err != nil {
		t.Fatal(err)
	}
	w := tar.NewWriter(z)
	requireNoError(t, errors.Join(w.AddFS(os.DirFS(dir)), w.Close(), z.Close(), f.Close()))
}

func unpack(t *testing.T, path string) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "data")
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return dir
		}
		if err != nil {
			t.Fatal(err)
		}
		to := filepath.Join(dir, filepath.FromSlash(h.Name))
		if h.FileInfo().IsDir() {
			err = os.MkdirAll(to, 0o700)
		} else {
			var b []byte
			if b, err = io.ReadAll(r); err == nil {
				err = errors.Join(os.MkdirAll(filepath.Dir(to), 0o700), os.WriteFile(to, b, 0o600))
			}
		}
		if err != nil {
			t.Fatalf("%s: %v", h.Name, err)
		}
	}
}
