package etcdnode

import (
	"cmp"
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/datadir"
	"scomconnector/test/pipenet"
)

// rig runs nodes over the fake, and a network in memory between them.
type rig struct {
	t     testing.TB
	etcd  *fake
	net   *pipenet.Net
	shape clustertest.Shape
	dir   string
	log   hclog.Logger
	ahead sync.Map // by node: by how much its clock on the wall is ahead, a time.Duration
	wall  func(nodeID string) time.Time
	ttl   map[string]time.Duration // by node; else 5 s
	disks map[string]*disk
	older clustertest.OlderNodes
}

// disk is where a node keeps its identity, with a fault switch.
type disk struct {
	mu      sync.Mutex    // guards what follows
	process int           // counts those that have used it
	fault   error         // what each write is answered
	hangs   chan struct{} // closed when writes go on; nil: they do
}

func (d *disk) begin() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.process++
}

func (d *disk) set(fault error, hangs bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.hangs != nil {
		close(d.hangs)
		d.hangs = nil
	}
	if d.fault = fault; hangs {
		d.hangs = make(chan struct{})
	}
}

func (d *disk) save(path string, data []byte) error {
	d.mu.Lock()
	process, hangs := d.process, d.hangs
	d.mu.Unlock()
	if hangs != nil {
		<-hangs
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if process != d.process {
		return errors.New("the process has ended")
	}
	if d.fault != nil {
		return d.fault
	}
	return datadir.Replace(path, data)
}

func newRig(t testing.TB, shape clustertest.Shape) *rig {
	r := &rig{t: t, etcd: newFake(), net: pipenet.New(), shape: shape, dir: clustertest.MemoryDir(t), log: hclog.NewNullLogger(), disks: map[string]*disk{}}
	for _, m := range shape {
		r.disks[m.NodeID] = &disk{}
	}
	if testing.Verbose() {
		r.log = hclog.New(&hclog.LoggerOptions{Level: hclog.Debug, Output: testWriter{t}})
	}
	return r
}

type testWriter struct{ t testing.TB }

func (w testWriter) Write(b []byte) (int, error) {
	w.t.Log(string(b[:len(b)-1]))
	return len(b), nil
}

func (r *rig) Open(nodeID string) (clustertest.Node, error) {
	m, _ := cluster.FindMember(r.shape, nodeID)
	ln, err := r.net.Listen(m.ClusterAddress)
	if err != nil {
		return nil, err
	}
	return r.OpenOn(clustertest.Setup{Member: m, Host: nodeID, Members: r.shape, DataDir: filepath.Join(r.dir, nodeID), Listener: ln, Dial: r.net.Dialer(nodeID)})
}

func (r *rig) OpenOn(s clustertest.Setup) (clustertest.Node, error) {
	var wall func() time.Time
	if r.wall != nil {
		wall = func() time.Time { return r.wall(s.Host) }
	}
	s = r.older.Disguise(s)
	r.disks[s.Host].begin()
	n, err := Open(Config{
		WallClock: wall, Machines: s.Machines,
		NodeID: s.NodeID, Role: s.Role, Members: s.Members, DataDir: s.DataDir, Version: "test", TTL: cmp.Or(r.ttl[s.Host], 5*time.Second),
		Listener: s.Listener, Dial: s.Dial, Serve: clustertest.EchoHandler(s.NodeID), testKV: r.etcd.client(s.Host), saveFile: r.disks[s.Host].save,
	}, r.log.Named(s.Host), prometheus.NewRegistry())
	if err != nil {
		s.Listener.Close()
		return nil, err
	}
	return n, nil
}

func (r *rig) Wipe(host string) { r.disks[host] = &disk{} }

// CopyDisk has nothing to do: a node keeps everything in its DataDir.
func (r *rig) CopyDisk(_, _ string) {}

// Crashed ends the process's connections to its siblings; a node that is closed asks etcd for nothing more by itself.
func (r *rig) Crashed(nodeID string) {
	r.net.Crash(nodeID)
}

// Isolate cuts the node off from all others and from etcd.
func (r *rig) Isolate(nodeID string) bool {
	r.etcd.setCut(nodeID, true)
	for _, m := range r.shape {
		if m.NodeID != nodeID {
			r.net.Cut(nodeID, m.NodeID)
		}
	}
	return true
}

func (r *rig) Heal(nodeID string) {
	r.etcd.setCut(nodeID, false)
	for _, m := range r.shape {
		if m.NodeID != nodeID {
			r.net.Heal(nodeID, m.NodeID)
		}
	}
}

func TestConformanceOverAFake(t *testing.T) {
	for name, shape := range map[string]clustertest.Shape{"one": clustertest.One, "pair": clustertest.Pair} {
		t.Run(name, func(t *testing.T) {
			clustertest.RunConformance(t, clustertest.Suite{
				Shape: shape, Bubble: true, HasArbiter: true,
				New: func(t *testing.T) clustertest.Backend { return newRig(t, shape) },
			})
		})
	}
}

// reasonOfTest is of every handover that a test asks for.
var reasonOfTest = cluster.Reason{Cause: cluster.CauseTransfer, Text: "asked for by the test"}

// requireNoError ends the test if a step that the rest depends on has failed.
func requireNoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantErr(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("got error %v, want one with %q", err, part)
	}
}
