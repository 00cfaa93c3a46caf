package rig

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/test/etcdrig"
	"scomconnector/test/testmain"
)

// BatchSize is the MaxBatchEvents of FastSettings. At most that many events may arrive twice after
// one crash or unplanned change of leader.
const BatchSize = 50

// FastSettings are cluster settings with short poll cycles and timeouts. AlertPollCycleTime, the
// upper limit of a cycle, is short too: otherwise a slow poll on a busy machine would delay the
// next poll, and that would look like a gap in the cluster's delivery.
var FastSettings = fmt.Sprintf(`"MinPollCycleTime": 0.5, "AlertPollCycleTime": 1, "MaxBatchEvents": %d, "LowerTimeoutBound": 0.1, "UpperTimeoutBound": 0.5,`,
	BatchSize)

// MaxDeliveryGap is how long the LAM may receive nothing after a node is lost. It covers the
// detection, the election and the first poll.
const MaxDeliveryGap = 2500 * time.Millisecond

// DefaultTiming is the node setting for the Timing that a new cluster has.
const DefaultTiming = `"Timing": "relaxed",`

// ThreeNodesLAN is two nodes and a witness, with the Timing "lan".
var ThreeNodesLAN = TestbedOptions{Nodes: 3, NodeSettings: `"Timing": "lan",`, ClusterSettings: FastSettings}

// ThreeNodesRelaxed is two nodes and a witness with the Timing of a new cluster.
var ThreeNodesRelaxed = TestbedOptions{Nodes: 3, NodeSettings: DefaultTiming, ClusterSettings: FastSettings}

// TakeoverAfter is the lowest value that the setting TakeoverAfter allows.
const TakeoverAfter = 5 * time.Second

// usesLANTiming reports whether tests of faults use the Timing "lan". It is not the default,
// because with it each short pause of a shared machine acts as an additional fault.
func usesLANTiming() bool { return *Timed || testmain.IsFullSize() }

// ThreeNodes returns the options for two nodes and a witness, for a test of a fault.
func ThreeNodes() TestbedOptions {
	if usesLANTiming() {
		return ThreeNodesLAN
	}
	return ThreeNodesRelaxed
}

// Pair returns the options for two nodes without a witness. takeover is their PairTakeover setting.
func Pair(takeover string) TestbedOptions {
	if usesLANTiming() {
		return PairWithTiming("lan", takeover)
	}
	return PairWithTiming("relaxed", takeover)
}

// PairWithTiming is Pair with a given Timing.
func PairWithTiming(timing, takeover string) TestbedOptions {
	return TestbedOptions{
		Nodes:           2,
		ClusterSettings: FastSettings,
		NodeSettings: fmt.Sprintf(`"Timing": %q, "PairTakeover": %q, "TakeoverAfter": %d,`,
			timing, takeover, TakeoverAfter/time.Second),
	}
}

// EtcdPair returns the options for two nodes that use e for coordination, with a lease of ttl
// seconds.
func EtcdPair(e *etcdrig.Etcd, ttl int) TestbedOptions {
	return TestbedOptions{Nodes: 2, ClusterSettings: FastSettings, NodeSettings: fmt.Sprintf(
		`"Coordination": "etcd", "Etcd": {"Endpoints": ["%s"], "TTLSeconds": %d},`, strings.Join(e.URLs(), `", "`), ttl)}
}

// AwaitVoters waits until the leader reports exactly n voters, and has had contact with each within
// the last second.
func AwaitVoters(t testing.TB, leader *Process, n int) {
	t.Helper()
	Await(t, fmt.Sprintf("%d voters", n), 30*time.Second, func() bool {
		s, err := leader.Status()
		voters := 0
		for _, m := range s.Members {
			if !m.Voter {
				continue
			}
			if time.Since(m.LastContact) >= time.Second {
				return false
			}
			voters++
		}
		return err == nil && voters == n
	})
}

// StartWithFlow starts all nodes and a steady flow of alerts. It returns the leader once all nodes
// are voters and alerts reach the LAM.
func (p *Testbed) StartWithFlow() (leader *Process) {
	p.T.Helper()
	for _, pr := range p.Procs {
		pr.Start()
	}
	leader = p.AwaitAssembled()
	if leader != p.Procs[0] {
		p.T.Errorf("%s leads the new cluster, want the Primary", leader.ID)
	}
	p.StopFlow = StartFlow(p.Group)
	p.T.Cleanup(func() { p.StopFlow() })
	p.AwaitDeliveriesBy(leader)
	// Check again: if the machine has stalled meanwhile, the leader of a pair may have continued as
	// the only voter.
	AwaitVoters(p.T, leader, len(p.Procs))
	return leader
}

// AwaitAssembled waits until a node leads and has contact with all nodes as voters. It returns the
// leader.
func (p *Testbed) AwaitAssembled() (leader *Process) {
	p.T.Helper()
	leader = p.AwaitNewLeader(nil)
	AwaitVoters(p.T, leader, len(p.Procs))
	return leader
}

// AwaitNewLeader waits until a node other than old leads, and returns it. old may be nil.
func (p *Testbed) AwaitNewLeader(old *Process) (leader *Process) {
	p.T.Helper()
	Await(p.T, "another node leads", 30*time.Second, func() bool {
		for _, pr := range p.Procs {
			if pr != old && pr.IsLeader() {
				leader = pr
			}
		}
		return leader != nil
	})
	return leader
}

// AwaitFollower waits until pr follows leader, and all nodes are voters.
func (p *Testbed) AwaitFollower(pr, leader *Process) {
	p.T.Helper()
	Await(p.T, pr.ID+" follows "+leader.ID, 30*time.Second, func() bool {
		s, err := pr.Status()
		return err == nil && s.Leader == leader.ID && !pr.IsLeader()
	})
	AwaitVoters(p.T, leader, len(p.Procs))
}

// StopFlowAndVerify stops the flow of alerts, and waits until the LAM has the latest version of
// every alert. The test fails if more than maxDuplicates events arrived twice.
func (p *Testbed) StopFlowAndVerify(maxDuplicates int) {
	p.T.Helper()
	p.StopFlow()
	p.AwaitAllDelivered(60 * time.Second)
	counts := p.Receiver.Counts()
	p.T.Logf("%d events in %d requests, %d of them twice", counts.Events, counts.Requests, counts.Duplicates)
	if counts.Duplicates > maxDuplicates {
		p.T.Errorf("%d events came twice, want at most %d", counts.Duplicates, maxDuplicates)
	}
}

// Delivery is one request that the LAM has accepted.
type Delivery struct {
	Node    string // ID of the node that sent it
	request int    // the receiver's number of the request
	At      time.Time
}

var senderNodePattern = regexp.MustCompile(`"Node":"([^"]+)"`)

// Deliveries returns the requests that the LAM has received since the given time, oldest first.
// Unless by is nil, it returns only the requests of that node. It ignores events that name no node,
// and the alarm that a node has stopped.
func (p *Testbed) Deliveries(since time.Time, by *Process) []Delivery {
	var all []Delivery
	for _, e := range p.Receiver.Received() {
		isSameRequest := len(all) > 0 && all[len(all)-1].request == e.Request
		if e.At.Before(since) || isSameRequest {
			continue
		}
		if strings.Contains(e.ExternalID, "::stopped-") { // followers send this alarm too, so it does not show who leads
			continue
		}
		match := senderNodePattern.FindSubmatch(e.Body)
		if match == nil {
			continue
		}
		if node := string(match[1]); by == nil || node == by.ID {
			all = append(all, Delivery{Node: node, request: e.Request, At: e.At})
		}
	}
	slices.SortStableFunc(all, func(a, b Delivery) int { return cmp.Compare(a.At.UnixNano(), b.At.UnixNano()) })
	return all
}

// AwaitDeliveriesBy waits until the node has delivered three more batches.
func (p *Testbed) AwaitDeliveriesBy(pr *Process) {
	p.T.Helper()
	now := time.Now()
	Await(p.T, "alerts flow by "+pr.ID, 30*time.Second, func() bool { return len(p.Deliveries(now, pr)) >= 3 })
}

// LongestGap returns the longest time without a delivery between since and now.
func (p *Testbed) LongestGap(since time.Time) (longest time.Duration) {
	last := since
	for _, d := range append(p.Deliveries(since, nil), Delivery{At: time.Now()}) {
		longest = max(longest, d.At.Sub(last))
		last = d.At
	}
	return longest
}

// TermsSince waits until the cluster is assembled, and returns the number of terms that have begun
// since the given time.
func (p *Testbed) TermsSince(since time.Time) (terms int) {
	p.T.Helper()
	Await(p.T, "the leader's status", time.Minute, func() bool {
		s, err := p.AwaitAssembled().Status()
		terms = len(slices.DeleteFunc(s.Changes, func(c v1.Change) bool { return c.At.Before(since) }))
		return err == nil
	})
	return terms
}
