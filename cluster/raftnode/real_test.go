package raftnode_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/raftnode"
	"scomconnector/test/freeport"
	"scomconnector/test/testmain"
)

// real runs nodes on real files and loopback TCP.
type real struct {
	shape clustertest.Shape
	dir   string
}

func newReal(t testing.TB, shape clustertest.Shape) *real {
	t.Helper()
	shape = slices.Clone(shape)
	for i := range shape {
		shape[i].ClusterAddress = freeport.Reserve(t)
	}
	return &real{shape: shape, dir: t.TempDir()}
}

func (r *real) config(nodeID string) raftnode.Config {
	i := slices.IndexFunc(r.shape, func(m cluster.Member) bool { return m.NodeID == nodeID })
	// A busy machine can stall a leader for longer than the leases of the other timings. The tests in simulated time cover those.
	return raftnode.Config{
		NodeID:  nodeID,
		Role:    r.shape[i].Role,
		Members: r.shape,
		DataDir: filepath.Join(r.dir, nodeID),
		Version: "test",
		Timing:  "relaxed",
		Serve:   clustertest.EchoHandler(nodeID),
	}
}

func (r *real) Open(nodeID string) (clustertest.Node, error) {
	n, err := raftnode.Open(r.config(nodeID), hclog.NewNullLogger(), prometheus.NewRegistry())
	if err != nil {
		return nil, err // not a nil *Node in an interface
	}
	return n, nil
}

func (r *real) Crashed(string)      {}
func (r *real) Isolate(string) bool { return false }
func (r *real) Heal(string)         {}

// Only tests that mostly wait may be parallel in this package: next to one that keeps the processors busy, these leaders lose their leases.
func TestConformanceOnFilesAndTCP(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for name, shape := range map[string]clustertest.Shape{"one": clustertest.One, "three": clustertest.Three} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			clustertest.RunConformance(t, clustertest.Suite{
				Shape: shape,
				New:   func(t *testing.T) clustertest.Backend { return newReal(t, shape) },
			})
		})
	}
}

func TestSeveralMachinesNeedTLS(t *testing.T) {
	c := newReal(t, clustertest.Pair).config("primary")
	c.Members = slices.Clone(c.Members)
	c.Members[1].ClusterAddress = "scomc2.contoso.com:8086"
	_, err := raftnode.Open(c, hclog.NewNullLogger(), prometheus.NewRegistry())
	wantErr(t, err, "ClusterTls")
}

func TestSettingsFaultsAreReportedTogether(t *testing.T) {
	c := newReal(t, clustertest.Pair).config("primary")
	c.Timing, c.DataDir, c.WriteDeadline, c.Role = "slow", "", -1, cluster.Witness
	c.Members = []cluster.Member{{NodeID: "primary", Role: cluster.Primary}, {NodeID: "primary", Role: cluster.Primary, ClusterAddress: "127.0.0.1:1"}}
	_, err := raftnode.Open(c, hclog.NewNullLogger(), prometheus.NewRegistry())
	for _, part := range []string{"Timing", "DataDir", "WriteDeadline", "Role is", "used twice", "is empty or", "at most one"} {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("the refusal lacks %q: %v", part, err)
		}
	}
}
