package clustertest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"scomconnector/cluster"
)

// Turnover removes, replaces and boots machines for a random fault schedule. A member's current
// host keeps the member's name, so that the schedule's other faults can find it. The departing
// machine is copied to another host, and takes its ClusterAddress along.
type Turnover struct {
	Site *Site
	Rand *rand.Rand
	// NeverLeads requires that an old machine does not lead, even if it reaches no member.
	NeverLeads bool
	// Restart restarts a member's node, or starts it.
	Restart func(nodeID string)

	// Removed, Replaced and Booted count the operations so far.
	Removed, Replaced, Booted int

	oldHosts      []string // the hosts of the retired machines
	bootedHost    string   // the old host that is running, or empty
	bootedCluster *Cluster // runs bootedHost
}

// Remove removes a member, running or not, through a random other node that is no witness, and then
// adds a new machine under its name. The cluster must have no fault, and another leader. onStopped
// is called once the member has stopped.
func (o *Turnover) Remove(nodeID string, onStopped func()) {
	s := o.Site
	old := o.snapshotDeparting(nodeID)
	remaining := s.hosts[nodeID].members.Without(nodeID)
	through := remaining[o.Rand.IntN(len(remaining))]
	if through.Role == cluster.Witness {
		through = remaining[0]
	}

	running := o.Rand.IntN(2) == 0
	if running {
		o.Restart(nodeID)
		s.AwaitVoters(len(remaining)+1, 3*time.Minute)
	}

	s.Eventually(time.Minute, "a leader other than "+nodeID, func() bool {
		leader := s.Node(through.NodeID).View().Leader
		return leader != "" && leader != nodeID
	})
	s.requireNoError(s.Remove(through.NodeID, nodeID))
	if running {
		s.AwaitRetirement(nodeID, 10*time.Second)
	}
	onStopped()

	o.Removed++
	o.installSuccessor(nodeID, old)
}

// Replace gives a stopped member a new machine at a new address. The cluster must have no other
// fault.
func (o *Turnover) Replace(nodeID string) {
	o.Replaced++
	o.installSuccessor(nodeID, o.snapshotDeparting(nodeID))
}

// IsKnownToAll reports whether all other members have seen the member's current machine. Otherwise
// they cannot retire it.
func (o *Turnover) IsKnownToAll(nodeID string) bool {
	s := o.Site
	for _, m := range s.hosts[nodeID].members.Without(nodeID) {
		if seen, _ := s.Machines(m.NodeID).LastSeen(nodeID); seen.ID != s.Machines(nodeID).ID() {
			return false
		}
	}
	return true
}

// snapshotDeparting takes a snapshot of the member's machine, and returns the name of the host on
// which that snapshot may boot later.
func (o *Turnover) snapshotDeparting(nodeID string) (old string) {
	// This member may be the only one that could tell the booted machine of its retirement.
	o.stopBooted(o.bootedCluster.Crash)
	old = fmt.Sprint("old", len(o.oldHosts))
	o.Site.AllowRetirement(nodeID)
	o.Site.Copy(nodeID, old+"-snapshot")
	return old
}

// installSuccessor gives the member a new machine at a new address, restarts all members, and waits
// until they have recorded the retirement.
func (o *Turnover) installSuccessor(nodeID, old string) {
	s := o.Site
	before, _ := cluster.FindMember(s.hosts[nodeID].members, nodeID)
	name := fmt.Sprint("new", len(o.oldHosts))
	members := s.hosts[nodeID].members.WithHost(nodeID, name)
	s.mu.Lock()
	s.routes[before.ClusterAddress] = old + ":8086"
	s.routes[name+":8086"] = nodeID + ":8086"
	s.mu.Unlock()

	s.Install(nodeID, nodeID, members)
	for _, i := range o.Rand.Perm(len(members)) {
		s.Configure(members, members[i].NodeID)
		o.Restart(members[i].NodeID)
		time.Sleep(time.Duration(o.Rand.Int64N(int64(2 * time.Second))))
	}

	s.AwaitVoters(len(members), 3*time.Minute)
	o.oldHosts = append(o.oldHosts, old)
	o.AwaitRetirementLists()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	// With etcd, the retired machines are stored before this commit.
	s.Eventually(time.Minute, "a commit", func() bool { return proposeEntry(ctx, s.Node(nodeID), 0) == nil })
}

// AwaitRetirementLists requires that each member learns of all retirements. All members must be
// running.
func (o *Turnover) AwaitRetirementLists() {
	s := o.Site
	for _, m := range s.shape {
		for _, old := range o.oldHosts {
			s.Eventually(time.Minute, m.NodeID+" knows that "+old+" is retired", func() bool {
				return s.KnowsRetired(m.NodeID, old+"-snapshot")
			})
		}
	}
}

// BootOldMachine boots a retired machine from a snapshot that predates its retirement. It first
// switches the previous one off, because two old machines that are partners would trust only each
// other.
func (o *Turnover) BootOldMachine() {
	if len(o.oldHosts) == 0 {
		return
	}
	o.stopBooted(o.bootedCluster.Crash)
	o.bootedHost = o.oldHosts[o.Rand.IntN(len(o.oldHosts))]
	o.bootedCluster = o.Site.SeparateCluster()
	o.Site.Copy(o.bootedHost+"-snapshot", o.bootedHost)
	o.bootedCluster.Start(o.bootedHost)
	o.Booted++
}

// AwaitOldMachineStop requires that the booted machine stops by itself. All members must be
// running, without a fault.
func (o *Turnover) AwaitOldMachineStop() {
	o.stopBooted(func(host string) { o.bootedCluster.AwaitRetirement(host, 20*time.Second) })
}

func (o *Turnover) stopBooted(stop func(host string)) {
	if o.bootedHost == "" {
		return
	}
	stop(o.bootedHost)
	if o.NeverLeads && len(o.bootedCluster.Leads()) > 0 {
		o.Site.tb.Errorf("the retired machine on %s has led", o.bootedHost)
	}
	o.bootedHost = ""
}
