package etcdnode

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
	"scomconnector/cluster/state/statetest"
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

var keepKeys = flag.String("keep-keys", "", "write testdata/keys/`VERSION`.json.gz, once for each release")

// kept is what the nodes of a release have written to an etcd, and what they had made of it.
type kept struct {
	Revision int64
	Keys     []keptKey
	Snapshot []byte // of their state
}

type keptKey struct {
	Key         string
	Value       []byte
	Create, Mod int64
}

func (k kept) items() (out []keyValue) {
	for _, it := range k.Keys {
		out = append(out, keyValue{Key: it.Key, Value: it.Value, Create: it.Create, Mod: it.Mod})
	}
	return out
}

// eachRelease runs f with the keys of every release that has kept some. These files are never written again.
func eachRelease(t *testing.T, f func(t *testing.T, k kept)) {
	t.Helper()
	files, err := filepath.Glob("testdata/keys/*.json.gz")
	if err != nil || len(files) == 0 {
		t.Fatalf("there are no keys of any release: %v", err)
	}
	for _, path := range files {
		t.Run(filepath.Base(path), func(t *testing.T) {
			file, err := os.Open(path)
			if err != nil {
				t.Fatal(err)
			}
			defer file.Close()
			z, err := gzip.NewReader(file)
			if err != nil {
				t.Fatal(err)
			}
			var k kept
			requireNoError(t, json.NewDecoder(z).Decode(&k))
			f(t, k)
		})
	}
}

// Every prefix that a release has written opens whole in every later one.
func TestKeysOfEachReleaseOpenWhole(t *testing.T) {
	eachRelease(t, func(t *testing.T, k kept) {
		r, want := newReplica(), state.New()
		requireNoError(t, r.load(k.Revision, k.items()))
		requireNoError(t, want.Restore(bytes.NewReader(k.Snapshot)))
		if r.damageText != "" || r.unknownKey != "" || !bytes.Equal(clustertest.SnapshotBytes(t, r.state), clustertest.SnapshotBytes(t, want)) {
			t.Errorf("it is another state; damaged %q, later %q", r.damageText, r.unknownKey)
		}
	})
}

// keptRetired is in the prefixes from 0.5.0 on.
var keptRetired = peer.Machine{
	ID: "0123456789abcdef", Member: cluster.Member{NodeID: "third", Role: cluster.Secondary, ClusterAddress: "third:8086"},
	Partners: []string{"primary:8086", "secondary:8086"}, Retired: cluster.Removed, RetiredAt: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC),
}

// A retired machine that reaches no member learns of its retirement only from its key.
func TestAMachineThatAReleaseHasRetiredFindsItsKey(t *testing.T) {
	eachRelease(t, func(t *testing.T, k kept) {
		if strings.HasPrefix(filepath.Base(t.Name()), "v0-") { // the releases up to 0.4.0 retire no machines
			return
		}
		items := k.items()
		i := slices.IndexFunc(items, func(it keyValue) bool { return it.Key == dirRetired+keptRetired.ID })
		if i < 0 {
			t.Fatal("the machine has no key")
		}
		if got := decodeValue[peer.Machine](&items[i]); !reflect.DeepEqual(got, keptRetired) {
			t.Errorf("got %+v, want %+v", got, keptRetired)
		}
	})
}

// The parts that have kept their format are stored in the same bytes, because nothing else would
// tell an earlier release that they have changed.
func TestPartsAreWrittenAsEachReleaseReadsThem(t *testing.T) {
	eachRelease(t, func(t *testing.T, k kept) {
		r := newReplica()
		requireNoError(t, r.load(k.Revision, k.items()))
		pipes := map[string]string{} // store -> pipeline
		for name, store := range r.stores {
			pipes[store] = name
		}
		compared := map[string]int{}
		for _, it := range k.items() {
			dir, _, _ := strings.Cut(it.Key, "/")
			var now []byte
			switch dir + "/" {
			case keyCluster + "/", keyEpoch + "/", keyLeader + "/", keyHandover + "/", keyCommit + "/":
				continue
			case dirRetired: // no part of the state
				now = encodeJSON(keptRetired)
			case dirBase, dirDelta, dirPipeline, "password-marks/": // these formats are only read
				continue
			default:
				st, err := r.toStoredPart(it, pipes)
				if err != nil {
					t.Fatal(err)
				}
				now = r.state.ExportPart(st.Part).Content
			}
			compared[dir]++
			if !bytes.Equal(now, it.Value) {
				t.Errorf("%s is written as other bytes", it.Key)
			}
		}
		if len(compared) < 10 {
			t.Errorf("compared only %v", compared)
		}
	})
}

// What a later release adds is a key of its own: it ends no node of this one, stays when that one leads, and is not carried to another backend.
func TestWhatALaterReleaseAddsIsPassedOver(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		all(t, c, 0, 5)
		r.etcd.change(func() { // as the leader does
			commit := r.etcd.keys[keyCommit]
			m := decodeValue[commitValue](&commit)
			m.Count++
			r.etcd.apply([]txnOp{put("pace/alerts/default", []byte{1}), put(keyCommit, encodeJSON(m))})
		})
		handed(t, c, "secondary")
		all(t, c, 5, 300) // some are folded
		for _, id := range []string{"primary", "secondary"} {
			c.Crash(id)
		}
		c.Start()
		c.AwaitLeader(time.Minute)
		all(t, c, 305, 5)
		holds(t, c, 310)
		r.etcd.change(func() {
			if len(r.etcd.keys["pace/alerts/default"].Value) != 1 {
				t.Error("the key is gone")
			}
		})
		for _, id := range []string{"primary", "secondary"} {
			if v := c.Node(id).View(); v.Alarm != "" || v.Notice != "" {
				t.Errorf("%s: alarm %q, notice %q", id, v.Alarm, v.Notice)
			}
		}
	})
}

// filled puts something of every kind into the state, and entries as large as they may be: a lower limit must not make them unreadable.
func filled(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	at := time.Now().UTC()
	do := func(op state.Op) { t.Helper(); must(t, c.Node("primary"), op) }
	long := func(s string, n int) string { return s + strings.Repeat("x", n-len(s)) }
	id := func(n int) (id alert.ID) { copy(id[:], fmt.Sprintf("%016d", n)); return id }
	c.Node("primary").(*Node).cfg.Machines.AddRetired(keptRetired)
	do(state.SetManagementGroup{Name: long("Größe ", 255)})
	for i := range 21 {
		do(state.SetConfig{
			ExpectedVersion: uint64(i),
			Text:            []byte(long(fmt.Sprintf(`{"ConnectorName": "c%d"} //`, i), 60<<10)),
			Author:          long("anna ü", 512),
			At:              at,
		})
	}
	all(t, c, 0, 300)
	for p := range 3 {
		for i := range 20 {
			now := alert.MillisOf(at.Add(time.Duration(i) * time.Minute))
			op := state.Commit{Pipeline: fmt.Sprintf("alerts/d%d", p), Start: i == 0, Cursor: now, Floor: now - 1000}
			for k := range 64 {
				if i == 0 {
					op.Raised = append(op.Raised, long(fmt.Sprintf("kind%02d", k), 64))
				}
			}
			for k := range 20 {
				op.Sent = append(op.Sent, clustertest.Sent(alert.Version{ID: id(p*100_000 + i*1000 + k), LastModified: now - alert.Millis(k), State: uint8(k * 12)})...)
			}
			v := alert.Version{ID: id(p*100_000 + i*1000 + 500), LastModified: now, State: 255}
			op.Handled = append(op.Handled, clustertest.Sent(v)...)
			payload := bytes.Repeat([]byte{1, 2, 3}, 1+i/19*(50<<10)/3)
			op.Parked = []state.Parked{{Key: v.ID, Version: v, At: at, Reason: "refused: größer", Endpoint: "lam", Status: 400, ResponseText: "no", Payload: payload}}
			do(op)
		}
	}
	// The amendment of d2 ends up in a base, because the pipeline is carried; that of d1 stays a delta.
	amend := func(name string, p int) {
		info, _ := c.Node("primary").View().State.Pipeline(name)
		op := state.Commit{Pipeline: name, Overwrites: true, Rewinds: info.Rewinds, SetBack: alert.MillisOf(at.Add(-time.Minute))}
		for k := range 20 {
			op.Handled = append(op.Handled, ledger.Last{
				Version:  alert.Version{ID: id(p*100_000 + k), LastModified: op.SetBack, State: uint8(k)},
				Delivery: ledger.Sent,
				Severity: alert.Error - alert.Severity(k%3),
			})
		}
		do(op)
		do(statetest.Summaries(info, byte(p)))
	}
	amend("alerts/d2", 2)
	do(state.Rewind{Pipeline: "alerts/d1", To: alert.MillisOf(at.Add(10 * time.Minute)), Author: "anna", At: at})
	amend("alerts/d1", 1)
	for i := range 3 {
		do(state.Send{Pipeline: "alerts/d1", Request: state.SendRequest{Alert: id(800_000 + i), From: long("anna ü", 512), At: at}})
	}
	do(state.SetPipelines{
		Names:         []string{"alerts/d0", "alerts/d1", "alerts/default", "alerts/e2"},
		PreviousNames: map[string]string{"alerts/e2": "alerts/d2"},
		At:            at,
	})
	for i := range 31 {
		do(state.SetMaintenance{Node: long(fmt.Sprintf("node%02d", i), 255), On: true, Sticky: i%2 == 0, StartCount: uint64(i), Author: "anna", At: at})
	}
	for i := range 64 {
		do(state.NoteLogon{
			Account:    fmt.Sprintf(`CONTOSO\svc%d`, i),
			SecretHash: uint16(i * 1000),
			Event:      state.LogonRejected,
			At:         at,
			Until:      at.Add(time.Hour),
			Reason:     "wrong password",
			Console:    "scom1",
			Node:       "primary",
		})
	}
	for _, op := range statetest.Mutes("kept") {
		do(op)
	}
	for i := range 55 {
		do(state.AdoptNote{Node: "secondary", Epoch: state.Epoch{Number: uint64(i + 1), Node: "secondary"}, Text: long(fmt.Sprint("note ", i), 2048), At: at})
	}
	var settled []state.RequestResult
	for i := range 40 {
		q := state.CloseRequest{
			ID:             fmt.Sprintf("%016x", (i*7919+13)%9973),
			IdempotencyKey: fmt.Sprint("k", i),
			Alert:          id(900_000 + i),
			State:          255,
			Comment:        "closed",
			From:           "moogsoft",
			Node:           "primary",
			At:             at,
		}
		for k := range 32 {
			if i == 9 {
				q.IdempotencyKey, q.Comment = long("k", 255), long("a long word ", 10<<10)
				q.Fields = append(q.Fields, state.Field{Name: fmt.Sprintf("CustomField%02d", k), Value: "v"})
			}
		}
		must(t, c.Node([]string{"primary", "secondary"}[i%2]), state.Accept{Request: q, MaxEntries: 1000, MaxBytes: 1 << 20})
		switch i % 5 {
		case 0, 1, 2:
			settled = append(settled, state.RequestResult{ID: q.ID, Outcome: state.RequestDone + state.RequestOutcome(i%5)})
		case 3:
			do(state.Begin{Requests: []state.BegunRequest{{ID: q.ID, SeenModified: alert.MillisOf(at)}}})
		}
	}
	do(state.Settle{At: at, Results: settled})
	for i := range 101 {
		to := []string{"secondary", "primary"}[i%2]
		c.Eventually(time.Minute, to+" leads", func() bool { return c.Node(to).Transfer(t.Context(), to, reasonOfTest) == nil })
	}
	do(state.SetPipelines{Names: []string{"alerts/d1", "alerts/default", "alerts/e2"}, At: at})
	all(t, c, 300, 5)
}

// A full prefix is read back as it was written. With -keep-keys it is kept for all later releases.
func TestAFullPrefixIsReadBack(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		filled(t, c)
		c.AwaitSameState(time.Minute)
		var k kept
		r.etcd.change(func() {
			k.Revision = r.etcd.revision
			for key, kv := range r.etcd.keys {
				k.Keys = append(k.Keys, keptKey{key, kv.Value, kv.Create, kv.Mod})
			}
		})
		slices.SortFunc(k.Keys, func(a, b keptKey) int { return strings.Compare(a.Key, b.Key) })
		var snapshot bytes.Buffer
		if _, err := c.Node("primary").View().State.Snapshot().WriteTo(&snapshot); err != nil {
			t.Fatal(err)
		}
		k.Snapshot = snapshot.Bytes()
		read := newReplica()
		requireNoError(t, read.load(k.Revision, k.items()))
		if read.damageText != "" || !bytes.Equal(clustertest.SnapshotBytes(t, read.state), clustertest.SnapshotBytes(t, c.Node("primary").View().State)) {
			t.Errorf("it is another state; damaged %q", read.damageText)
		}
		for name, id := range map[string]string{"alerts/d1": "0000000000100000", "alerts/e2": "0000000000200000"} {
			if got := read.state.Entry(name, alert.ID([]byte(id))).Last.Severity; got != alert.Error {
				t.Errorf("%s has the severity %v, want the one that was sent", name, got)
			}
		}
		if *keepKeys == "" {
			return
		}
		file, err := os.OpenFile("testdata/keys/"+*keepKeys+".json.gz", os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		z := gzip.NewWriter(file)
		requireNoError(t, json.NewEncoder(z).Encode(k))
		requireNoError(t, z.Close())
	})
}
