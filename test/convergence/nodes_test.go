package convergence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing/synctest"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/logging"
	"scomconnector/test/memdisk"
)

// node is one machine.
type node struct {
	id, host string
	file     string // node.json
	api      *client.Client
	data     data
	backup   data     // from some earlier moment
	process  *process // nil while none runs
}

// data is a data folder.
type data struct {
	disk   *memdisk.Disk
	record string // a folder
}

type process struct {
	stop   context.CancelFunc
	killed atomic.Bool
	ended  chan struct{}
}

func (s *site) addNodes(count int) {
	roles := []string{"Primary", "Secondary", "Witness"}[:count]
	var members []string
	for i, role := range roles {
		// Loopback addresses, since nodes on several machines need certificates.
		n := &node{id: strings.ToLower(role), host: fmt.Sprintf("127.0.0.%d", i+1), data: s.emptyData(), backup: s.emptyData()}
		n.api = client.New("http://"+n.host+":8085", "")
		n.api.ForcesSettings = true
		n.api.HTTP = &http.Client{Timeout: time.Minute, Transport: &http.Transport{DialContext: s.net.Dialer("127.0.0.9"), DisableKeepAlives: true}}
		s.nodes = append(s.nodes, n)
		members = append(members, fmt.Sprintf(`{"NodeID": %q, "Role": %q, "ClusterAddress": "%s:8086", "Url": "http://%[3]s:8085"}`, n.id, role, n.host))
	}
	s.pairTakeover = cmp.Or(s.pairTakeover, pick(s, "availability", "operator"))
	for i, n := range s.nodes {
		n.file = fmt.Sprintf(`{"NodeID": %q, "Role": %q, "ListenAddress": "%s:8085", "AdvertiseUrl": "http://%[3]s:8085", "ClusterAddress": "%[3]s:8086",
			"DataDir": "unused", "Timing": "relaxed", "PairTakeover": %q, "Members": [%s]}`, n.id, roles[i], n.host, s.pairTakeover, strings.Join(members, ","))
	}
}

func (s *site) emptyData() data { return data{memdisk.New(), s.t.TempDir()} }

// copyOf is a snapshot of the folder, taken while no goroutine writes.
func (s *site) copyOf(d data) data {
	synctest.Wait()
	c := data{d.disk.Clone(), s.t.TempDir()}
	s.must(os.CopyFS(c.record, os.DirFS(d.record)))
	return c
}

// Limits for the cache of open alerts.
const (
	noRow   = 1
	tenRows = 4000
)

// start runs a node with the newest settings as its file, as the manual asks of a backup.
func (s *site) start(n *node) {
	file, faults := settings.ParseNode("node.json", []byte(n.file), "/")
	s.must(faults.Err())
	log, err := logging.Open(logging.Config{}, &s.log)
	s.must(err)
	ctx, stop := context.WithCancel(context.Background())
	p := &process{stop: stop, ended: make(chan struct{})}
	opts := daemon.Options{
		Node: file, ClusterFile: "SCOMConnectorConfig.json", Version: "test", Memory: n.data.disk, RecordDir: n.data.record,
		Listener: s.listen(n.host + ":8085"), ClusterListener: s.listen(n.host + ":8086"),
		Log: log.Logger().Named(n.id), Audit: log.Audit().Named(n.id), LogLevels: log,
		HeartbeatInterval: 500 * time.Millisecond, // much of what a history costs is heartbeats
		StoreBytes:        map[uint64]int{1: noRow, 2: tenRows}[s.seed%5],
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			if p.killed.Load() {
				return nil, errors.New("this process was killed")
			}
			return s.net.Dialer(n.host)(ctx, network, address)
		},
	}
	if n.id != "witness" {
		opts.ClusterText = s.versions[len(s.versions)-1].text()
	}
	n.process = p
	s.pages.noteStart(n.host)
	s.processes.Go(func() {
		defer close(p.ended)
		if err := daemon.Run(ctx, opts); err != nil && !p.killed.Load() {
			s.t.Errorf("seed %d: %s ended: %v", s.seed, n.id, err)
		}
	})
}

// kill ends a process at once. Its goroutines still have to return, but reach neither the network nor the node's data.
func (s *site) kill(n *node) {
	if n.process == nil {
		return
	}
	n.data = s.copyOf(n.data)
	n.process.killed.Store(true)
	s.net.Crash(n.host)
	n.process.stop()
	n.process = nil
	s.note("", "%s crashes", n.id)
	s.crashes.add(0)
}

// leader is a node that leads by its own word, and its status; nil if there is none.
func (s *site) leader() (*node, v1.Status) {
	for _, n := range s.nodes {
		if status, err := n.api.Status(s.t.Context()); err == nil && status.Leader == n.id && n.id != "witness" {
			return n, s.withoutGap(status)
		}
	}
	return nil, v1.Status{}
}

// whole returns the leader if every node has the data and a vote, and nil otherwise.
func (s *site) whole() *node {
	n, status := s.leader()
	if slices.ContainsFunc(status.Members, func(m v1.Member) bool { return !m.Voter || m.Fault != "" }) {
		return nil
	}
	return n
}

// ifWhole makes an action of a fault of nodes. These come one at a time, so that the test knows which of them lose data.
// The fault returns how long it takes.
func ifWhole(fault func(s *site, leader *node) time.Duration) func(*site) {
	return func(s *site) {
		if leader := s.whole(); leader != nil && !s.nodeFault {
			s.nodeFault = true
			began, lasts := time.Now(), fault(s, leader)
			if lasts > 0 {
				s.excused = append(s.excused, span{began, time.Now().Add(lasts + moment)})
				s.nodeFaults = append(s.nodeFaults, span{began, time.Now().Add(lasts)})
			}
			s.after(lasts+lookEvery, func() { s.nodeFault = false })
		}
	}
}

// comeback is the data that a node starts with.
type comeback string

const (
	ownData   comeback = "its own data"
	oldData   comeback = "old data"
	emptyData comeback = "an empty folder"
)

func (s *site) startAfter(d time.Duration, n *node, with comeback) {
	s.after(d, func() {
		switch with {
		case oldData:
			n.data = s.copyOf(n.backup)
		case emptyData:
			n.data, n.backup = s.emptyData(), s.emptyData()
		}
		s.note("", "%s starts with %s", n.id, with)
		s.start(n)
	})
}

func (s *site) backUp(*node) time.Duration {
	s.note("", "all machines get a snapshot")
	s.backedUp = time.Now()
	for _, n := range s.nodes {
		n.backup = s.copyOf(n.data)
	}
	return 0
}

func (s *site) restart(leader *node) time.Duration {
	s.note("", "%s is stopped", leader.id)
	leader.process.stop()
	<-leader.process.ended
	leader.process = nil
	away := s.between(time.Second, 30*time.Second)
	s.startAfter(away, leader, ownData)
	return away
}

func (s *site) crashOne(leader *node) time.Duration {
	if len(s.nodes) == 1 {
		return s.crashAll(leader)
	}
	n, away := pick(s, leader, pick(s, s.nodes...)), s.between(time.Second, 80*time.Second)
	s.kill(n)
	s.startAfter(away, n, pick(s, ownData, oldData, emptyData))
	return away
}

func (s *site) crashAll(*node) time.Duration {
	with, away := pick(s, ownData, oldData, emptyData), s.between(time.Second, 60*time.Second)
	for _, n := range s.nodes {
		s.kill(n)
		s.startAfter(away, n, with)
	}
	if with != ownData {
		s.dataLost = time.Now().Add(away)
		if s.dataFrom = s.dataLost; with == oldData && s.backedUp.After(s.emptied) { // an empty folder has no snapshot
			s.dataFrom = s.backedUp
		} else {
			s.emptied = s.dataLost
		}
		for i := range s.requests {
			s.requests[i].destroyed = true
		}
	}
	return away
}

// crashInPost kills the leader between a receiver's write and its answer. The alert then changes so that most filters exclude it.
func (s *site) crashInPost(leader *node) time.Duration {
	a, d := s.raise(selectedByAll), pick(s, s.versions[0].destinations...)
	for range 50 {
		if open, _ := d.state(d.key(a)); open {
			break
		}
		<-time.After(100 * time.Millisecond)
	}
	s.kill(leader)
	s.fade(a)
	away := s.between(time.Second, 30*time.Second)
	s.startAfter(away, leader, ownData)
	return away
}

// crashInTurn leaves a pair with only its older copy, which takes over by itself or by the operator's order. No data is lost, since the
// other node returns.
func (s *site) crashInTurn(leader *node) time.Duration {
	if len(s.nodes) != 2 {
		return 0
	}
	follower := s.nodes[1-slices.Index(s.nodes, leader)]
	alone, away := s.between(0, time.Minute), s.between(70*time.Second, 3*time.Minute)
	s.olderCopy = append(s.olderCopy, span{time.Now(), time.Now().Add(alone + away + moment)})
	s.kill(follower)
	s.after(alone, func() {
		s.kill(leader)
		s.startAfter(time.Second, follower, ownData)
		s.startAfter(away, leader, ownData)
	})
	return alone + away
}

// hinder makes the links of a node slow, or lets it open no new connection to the other nodes.
func (s *site) hinder(*node) time.Duration {
	n, lasts, roundTrip := pick(s, s.nodes...), s.faultTime(), pick(s, 0, 100*time.Millisecond, 300*time.Millisecond)
	for _, o := range s.nodes {
		if o == n {
			continue
		}
		if roundTrip == 0 {
			s.note("", "a firewall stops new connections of %s to %s for %v", n.id, o.id, lasts)
			s.net.BlockDials(n.host, o.host)
		} else {
			s.note("", "%s and %s are %v apart for %v", n.id, o.id, roundTrip, lasts)
			s.net.SetRoundTrip(n.host, o.host, roundTrip)
		}
		s.after(lasts, func() {
			s.net.UnblockDials(n.host, o.host)
			s.net.SetRoundTrip(n.host, o.host, 0)
		})
	}
	return lasts
}

// isolate cuts the leader off from the other nodes. In a pair with "availability" both nodes then lead, and one may lose SCOM, too.
func (s *site) isolate(leader *node) time.Duration {
	away := s.between(5*time.Second, 80*time.Second)
	if len(s.nodes) == 2 && s.pairTakeover == "availability" {
		away += 30 * time.Second
		s.split.add(away + moment)
		s.after(away, func() { s.split.prolong(moment) })
		if s.oneIn(2) {
			s.cutFromSCOM(pick(s, s.nodes...), away)
		}
	}
	return s.cutOff(leader, away)
}

func (s *site) cutFromSCOM(n *node, away time.Duration) {
	s.note("", "%s cannot reach SCOM for %v", n.id, away)
	s.net.Cut(n.host, "scom")
	s.after(away, func() { s.net.Heal(n.host, "scom") })
}

func (s *site) cutOff(leader *node, away time.Duration) time.Duration {
	for _, n := range s.nodes {
		if n == leader {
			continue
		}
		s.note("", "the link of %s and %s is cut", leader.id, n.id)
		s.net.Cut(leader.host, n.host)
		s.after(away, func() {
			s.note("", "the link of %s and %s is back", leader.id, n.id)
			s.net.Heal(leader.host, n.host)
		})
	}
	return away
}
