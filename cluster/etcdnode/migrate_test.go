package etcdnode

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
	"scomconnector/test/testmain"
)

func bystanders(t *testing.T, f *fake) Config {
	return Config{
		NodeID: "primary", Role: clustertest.One[0].Role, Members: clustertest.One, DataDir: filepath.Join(t.TempDir(), "data"), TTL: 5 * time.Second,
		testKV: f.client("primary"),
	}
}

var second = state.Epoch{Number: 2, Node: "primary"}

func TestWhatWasImportedIsExportedToTheByte(t *testing.T) {
	f := newFake()
	cfg, st, log := bystanders(t, f), clustertest.FilledState(t), hclog.NewNullLogger()
	if _, err := Export(t.Context(), cfg, log); err == nil || !strings.Contains(err.Error(), "hold no cluster") {
		t.Errorf("nothing there: got %v", err)
	}
	requireNoError(t, Import(t.Context(), cfg, log, st, second, nil))
	f.hand(put(dirRetired+"machine", []byte("{}"))) // no part of the state, and no sign of a newer release
	c, err := Export(t.Context(), cfg, log)
	requireNoError(t, err)
	if c.Epoch != second || len(c.Warnings) > 0 {
		t.Errorf("got epoch %v, doubts %v", c.Epoch, c.Warnings)
	}
	if !bytes.Equal(clustertest.SnapshotBytes(t, c.State), clustertest.SnapshotBytes(t, st)) {
		t.Error("what came back is another state")
	}
	wantErr(t, Import(t.Context(), cfg, log, st, second, nil), "already hold a cluster")
	other := cfg
	other.Members = clustertest.Shape{{NodeID: "primary", Role: cfg.Role, ClusterAddress: "elsewhere:8086"}}
	if _, err := Export(t.Context(), other, log); err == nil || !strings.Contains(err.Error(), "another cluster") {
		t.Errorf("a stranger's: got %v", err)
	}
	f.hand(put(keyLeader, encodeJSON(leaderValue{Node: "primary"})))
	if _, err := Export(t.Context(), cfg, log); err == nil || !strings.Contains(err.Error(), "the leader's lease") {
		t.Errorf("while one leads: got %v", err)
	}
	f.hand(remove(keyLeader), txnOp{kind: opDeletePrefix, key: dirBase + "second/"})
	if c, err = Export(t.Context(), cfg, log); err != nil || len(c.Warnings) != 1 {
		t.Errorf("some keys were deleted: got %v, %v", c.Warnings, err)
	}
}

// Cut short before any of its transactions, the import leaves nothing that looks like a cluster, and may be repeated: also with another
// state, nothing of the first one is left then.
func TestImportCutShortLeavesNoCluster(t *testing.T) {
	testmain.SkipUnlessReal(t)
	synctest.Test(t, func(t *testing.T) {
		st, log := clustertest.FilledState(t), hclog.NewNullLogger()
		for cut := 0; ; cut++ {
			f := newFake()
			cfg := bystanders(t, f)
			cfg.testKV = &cutShort{kv: cfg.testKV, left: cut}
			err := Import(t.Context(), cfg, log, st, second, nil)
			if err == nil {
				if cut < 8 {
					t.Errorf("all was written in %d transactions: too few to cut", cut)
				}
				return
			}
			cfg.testKV = f.client("primary")
			if _, err := Export(t.Context(), cfg, log); err == nil {
				t.Fatalf("cut short before transaction %d, there is a cluster", cut)
			}
			f.hand(remove(keyLeader)) // its lease has ended
			fewer, err := st.Clone()
			requireNoError(t, err)
			fewer.Install(state.Stored{Part: state.Part{Kind: state.PartOutbox, Request: st.Outbox(1)[0].ID}}) //nolint:errcheck // it only removes
			if err := Import(t.Context(), cfg, log, fewer, second, nil); err != nil {
				t.Fatalf("again after transaction %d: %v", cut, err)
			}
			c, err := Export(t.Context(), cfg, log)
			requireNoError(t, err)
			if !bytes.Equal(clustertest.SnapshotBytes(t, c.State), clustertest.SnapshotBytes(t, fewer)) {
				t.Fatalf("again after transaction %d: another state", cut)
			}
		}
	})
}

// A node that was in another cluster on an etcd would take no part in the one that is written.
func TestNothingIsImportedOverAnotherClustersIdentity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, st := newFake(), clustertest.FilledState(t)
		cfg := bystanders(t, f)
		cfg.DataDir = t.TempDir()
		if err := os.WriteFile(identityPath(cfg.DataDir), encodeJSON(identity{NodeID: cfg.NodeID, Incarnation: "1", ClusterID: "of another time"}), 0o600); err != nil {
			t.Fatal(err)
		}
		err := Import(t.Context(), cfg, hclog.NewNullLogger(), st, second, nil)
		if err == nil || !strings.Contains(err.Error(), "delete "+identityPath(cfg.DataDir)) || len(f.keys) > 0 {
			t.Errorf("got %v, and %d keys", err, len(f.keys))
		}
		if err := os.WriteFile(identityPath(cfg.DataDir), encodeJSON(identity{NodeID: cfg.NodeID, Incarnation: "1", ClusterID: st.ClusterID()}), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := Import(t.Context(), cfg, hclog.NewNullLogger(), st, second, nil); err != nil {
			t.Errorf("with its own cluster's: %v", err)
		}
	})
}

// cutShort is an etcd that so many transactions reach.
type cutShort struct {
	kv
	left int
}

func (c *cutShort) Txn(ctx context.Context, when []txnCondition, then, orElse []txnOp) (txnResult, error) {
	if c.left == 0 {
		return txnResult{}, errors.New("the machine is gone")
	}
	c.left--
	return c.kv.Txn(ctx, when, then, orElse)
}
