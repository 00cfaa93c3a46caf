package clustertest

import (
	"cmp"
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/test/pipenet"
)

// HostBackend is a Backend whose nodes can run on any host. Its methods take a host's name in place
// of a NodeID.
type HostBackend interface {
	Backend
	OpenOn(Setup) (Node, error)
	// CopyDisk and Wipe handle the node's data that is not in Setup.DataDir.
	CopyDisk(from, to string)
	Wipe(host string)
}

// Setup holds the parameters with which a node starts on a host.
type Setup struct {
	cluster.Member
	Host     string
	Members  Shape
	DataDir  string
	Machines *peer.Machines
	Listener net.Listener
	Dial     func(ctx context.Context, network, addr string) (net.Conn, error)
}

// Site is a Cluster whose machines can be added, copied and retired. Its methods take the names of
// hosts, which initially equal those of their nodes. As in the daemon, a node stops once it learns
// that it is retired. The test fails if a machine is retired without a call of AllowRetirement.
type Site struct {
	*Cluster
	net               *pipenet.Net
	dir               string // holds a DataDir for each host
	disks             HostBackend
	hosts             map[string]*host
	hostByMachineList map[*peer.Machines]string // the machine list of every process so far
	hostByMachineID   map[string]string         // the host on which each machine last ran
	mayRetire         map[string]bool           // by machine ID

	mu     sync.Mutex        // guards routes
	routes map[string]string // redirects a ClusterAddress to another host
}

// host is one simulated machine, with the settings of its node.json.
type host struct {
	nodeID   string
	members  Shape
	machines *peer.Machines // of its last process
}

// NewSite returns a Site with one host for each member. Start starts their nodes.
func NewSite(t testing.TB, shape Shape, network *pipenet.Net, b HostBackend) *Site {
	s := &Site{
		net: network, dir: MemoryDir(t), disks: b, hosts: map[string]*host{}, hostByMachineList: map[*peer.Machines]string{},
		hostByMachineID: map[string]string{}, mayRetire: map[string]bool{}, routes: map[string]string{},
	}
	t.Cleanup(s.checkRetirements)
	s.Cluster = NewWithBackend(t, shape, b)
	s.site = s
	for _, m := range shape {
		s.Install(m.NodeID, m.NodeID, shape)
	}
	return s
}

// MemoryDir returns a temporary folder, in memory if possible, so that synced writes do not slow a
// test down.
func MemoryDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "clustertest")
	if err != nil {
		return t.TempDir() // this system has no /dev/shm
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// WithHost returns a copy of the shape with that member on another host.
func (s Shape) WithHost(nodeID, host string) Shape {
	s = slices.Clone(s)
	s[slices.IndexFunc(s, func(m cluster.Member) bool { return m.NodeID == nodeID })].ClusterAddress = host + ":8086"
	return s
}

// Without returns a copy of the shape without that member.
func (s Shape) Without(nodeID string) Shape {
	return slices.DeleteFunc(slices.Clone(s), func(m cluster.Member) bool { return m.NodeID == nodeID })
}

func (s *Site) openOn(name string) (_ Node, err error) {
	h := s.hosts[name]
	h.machines, err = peer.LoadMachines(s.dataDir(name), h.nodeID)
	if err != nil {
		return nil, err
	}
	s.hostByMachineList[h.machines] = name
	s.hostByMachineID[h.machines.ID()] = name

	ln, err := s.net.Listen(name + ":8086")
	if err != nil {
		return nil, err
	}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		s.mu.Lock()
		address = cmp.Or(s.routes[address], address)
		s.mu.Unlock()
		return s.net.Dialer(name)(ctx, network, address)
	}
	self, _ := cluster.FindMember(h.members, h.nodeID)
	return s.disks.OpenOn(Setup{
		Member:   self,
		Host:     name,
		Members:  h.members,
		DataDir:  s.dataDir(name),
		Machines: h.machines,
		Listener: ln,
		Dial:     dial,
	})
}

func (s *Site) dataDir(host string) string { return filepath.Join(s.dir, host) }

func (s *Site) requireNoError(err error) {
	s.tb.Helper()
	if err != nil {
		s.tb.Fatal(err)
	}
}

// stopWhenRetired stops the node once its machine is retired, as the daemon does.
func (r *runningNode) stopWhenRetired(machines *peer.Machines) {
	for {
		_, changed := machines.Retired()
		if machines.IsRetired(machines.ID()) {
			r.stop()
			<-r.done
			r.Close()
			return
		}
		select {
		case <-changed:
		case <-r.done:
			return
		}
	}
}

// Install gives the host a node.json and an empty DataDir.
func (s *Site) Install(name, nodeID string, members Shape) {
	s.hosts[name] = &host{nodeID: nodeID, members: members}
	s.requireNoError(os.RemoveAll(s.dataDir(name)))
	s.requireNoError(os.Mkdir(s.dataDir(name), 0o700))
	s.disks.Wipe(name)
}

// Wipe empties the DataDir of a host that does not run.
func (s *Site) Wipe(host string) { s.Install(host, s.hosts[host].nodeID, s.hosts[host].members) }

// Copy copies one host's node.json and DataDir over another's, to take or restore a snapshot.
// Neither host may be running.
func (s *Site) Copy(from, to string) {
	s.Install(to, s.hosts[from].nodeID, s.hosts[from].members)
	s.hosts[to].machines = s.hosts[from].machines
	s.requireNoError(os.CopyFS(s.dataDir(to), os.DirFS(s.dataDir(from))))
	s.disks.CopyDisk(from, to)
}

// Configure changes Members in the hosts' node.json, for their next start.
func (s *Site) Configure(members Shape, hosts ...string) {
	for _, name := range hosts {
		s.hosts[name].members = members
	}
}

// Restart restarts the hosts with these Members, one at a time.
func (s *Site) Restart(members Shape, hosts ...string) {
	s.tb.Helper()
	s.Configure(members, hosts...)
	for _, name := range hosts {
		s.requireNoError(s.Stop(name))
		s.Start(name)
		time.Sleep(3 * time.Second)
	}
}

// SeparateCluster returns a Cluster on the same hosts, whose leads are not compared with those of
// s.
func (s *Site) SeparateCluster() *Cluster {
	c := NewWithBackend(s.tb, nil, s.disks)
	c.site = s
	return c
}

// Machines returns the machine list of the host's last process.
func (s *Site) Machines(host string) *peer.Machines { return s.hosts[host].machines }

// KnowsRetired reports whether host lists the machine on the host other as retired.
func (s *Site) KnowsRetired(host, other string) bool {
	return s.Machines(host).IsRetired(s.Machines(other).ID())
}

// AllowRetirement allows the retirement of the host's machine from now on.
func (s *Site) AllowRetirement(host string) {
	s.checkRetirements()
	s.mayRetire[s.Machines(host).ID()] = true
}

func (s *Site) checkRetirements() {
	for list, by := range s.hostByMachineList {
		for id, host := range s.hostByMachineID {
			if m, retired := list.FindRetired(id); retired && !s.mayRetire[id] {
				s.tb.Errorf("false retirement: %s has it that the machine on %s was %s at %v", by, host, m.Retired, m.RetiredAt)
			}
		}
	}
}

// Remove removes a member through a running node.
func (c *Cluster) Remove(through, nodeID string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	return c.Node(through).(cluster.MemberAdmin).Remove(ctx, nodeID)
}

// AwaitRetirement waits until the node on a Site's host has stopped as planned, and has recorded
// its retirement.
func (c *Cluster) AwaitRetirement(host string, within time.Duration) {
	c.tb.Helper()
	s := c.site
	s.requireNoError(c.AwaitExit(host, within))
	stored, err := peer.LoadMachines(s.dataDir(host), s.hosts[host].nodeID)
	s.requireNoError(err)
	if !stored.IsRetired(stored.ID()) {
		c.tb.Errorf("%s has stopped, but its DataDir does not say that it is retired", host)
	}
}

// HasLedSince reports whether the node has begun a lead at or after since.
func (c *Cluster) HasLedSince(nodeID string, since time.Time) bool {
	return slices.ContainsFunc(c.Leads(), func(l Lead) bool { return l.Node == nodeID && !l.Began.Before(since) })
}
