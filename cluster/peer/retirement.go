package peer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
)

const (
	// announceInterval is the pause between calls to retired machines. Together with
	// HandshakeTimeout, it is less than the 10 s that a restarted sole voter waits before it leads.
	announceInterval = 5 * time.Second
	// maxAnnounceAge is how long a machine is called after its retirement, unless it is seen
	// running. A confirmation does not end the calls, because the machine may be restored from an
	// earlier snapshot.
	maxAnnounceAge = 90 * 24 * time.Hour
	// minPartnerContact is how long contact must last before another node counts as a working
	// partner. Two retired machines that boot together stay in contact for less time.
	minPartnerContact = 30 * time.Second
)

// RecentlyRetired reports whether the retired machine's addresses are still called.
func (m Machine) RecentlyRetired() bool { return time.Since(m.RetiredAt) < maxAnnounceAge }

// retirements is the part of a Port that spreads the list of retired machines, and decides whose
// list to trust. A node's partner is another member that is not a witness.
//
// A retired machine does not learn of its retirement, and can lead, in these cases:
//   - It reaches no member that it trusts. Without etcd, a machine that boots together with its
//     former partner trusts no member.
//   - Its ID is shared with a clone.
//   - Its ID is unknown: no remaining Primary or Secondary has seen it, the others were restored
//     from before they saw it, or it starts without its machine.json and so gets a new ID.
//   - All members have lost their DataDir, since backups lack the list.
//   - It boots from a snapshot of a single node, which has no cluster port.
//   - The nodes of a split pair remove each other and restart.
type retirements struct {
	machines        *Machines
	self            cluster.Member
	members         []cluster.Member
	membersHash     string
	started         time.Time
	partnerRecorded sync.Once

	mu       sync.Mutex          // guards the fields below
	partners map[string]presence // by the ClusterAddress of a Primary or Secondary
	running  map[string]presence // retired machines that still run unaware of their retirement, by ID
}

// presence records the first and the last greeting of another node.
type presence struct {
	process     string
	first, last time.Time
}

func (p presence) seenWithin(d time.Duration) bool { return time.Since(p.last) < d }

// UseMachines gives the port its node's identity. Call it before any other method.
func (p *Port) UseMachines(machines *Machines, nodeID string, members []cluster.Member) {
	self, _ := cluster.FindMember(members, nodeID)
	p.retirements = &retirements{
		machines: machines, self: self, members: members, membersHash: MembersHash(members), started: time.Now(),
		partners: map[string]presence{}, running: map[string]presence{},
	}
}

// handshakeGreeting returns this node's greeting with its list of retired machines.
func (p *Port) handshakeGreeting() Greeting {
	g := p.LocalGreeting()
	g.Retired, _ = p.retirements.machines.Retired()
	return g
}

// checkRetired merges the other side's list of retired machines if it is trusted and concerns this
// cluster, and returns a rejection if either machine is retired. The backend must not see a retired
// machine's greeting, or this node could rejoin that machine's epoch. called is the member that
// this node has dialled, or zero for an inbound connection.
func (p *Port) checkRetired(theirs Greeting, called cluster.Member) (rejection string) {
	r := p.retirements
	if len(theirs.Retired) > 0 && r.trustsList(theirs, called) {
		// A node without a cluster may belong to another connector, and be called only because it
		// has a retired machine's address.
		concernsThisNode := called.NodeID != "" || theirs.listsAsRetired(r.machines.ID())
		clusterID := p.LocalGreeting().ClusterID
		isJoining := clusterID == "" && concernsThisNode
		if clusterID == theirs.ClusterID || isJoining {
			r.machines.AddRetired(theirs.Retired...)
		}
	}

	m, retired := r.machines.FindRetired(theirs.Machine)
	if retired {
		r.recordRunning(theirs)
	} else if m, retired = r.machines.FindRetired(r.machines.ID()); !retired {
		return ""
	}
	return fmt.Sprintf("the machine of %s was %s", m.Label(), m.Retired)
}

// trustsList reports whether to accept the other side's list of retired machines. A node that has a
// partner, or has had one since its start, trusts only the processes at the addresses in its
// Members. A copy of a machine, as in a test of a restore, must not stop a healthy node. A copy on
// which a member was removed can still retire the real member, if the real member starts without
// its partner.
func (r *retirements) trustsList(theirs Greeting, called cluster.Member) bool {
	member, listed := cluster.FindMember(r.members, theirs.NodeID)
	if !listed || member.Role == cluster.Witness || r.machines.IsRetired(theirs.Machine) {
		return false
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if called.ClusterAddress == member.ClusterAddress || r.partners[member.ClusterAddress].process == theirs.Process {
		return true
	}
	for _, partner := range r.partners {
		if partner.seenWithin(announceInterval) || partner.last.Sub(partner.first) >= minPartnerContact {
			return false
		}
	}

	// If this node and its partner have worked together after a retirement without knowing of it,
	// both were restored on purpose, and a list with that retirement is outdated.
	undone := slices.ContainsFunc(theirs.Retired, func(m Machine) bool {
		return !r.machines.IsRetired(m.ID) && m.RetiredAt.Before(r.machines.partnerAt())
	})
	// Just after the start, a partner's first response may be on its way.
	return !undone && time.Since(r.started) >= HandshakeTimeout
}

func (g Greeting) listsAsRetired(id string) bool {
	return slices.ContainsFunc(g.Retired, func(m Machine) bool { return m.ID == id })
}

// recordRunning records that a retired machine is still running.
func (r *retirements) recordRunning(theirs Greeting) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if theirs.listsAsRetired(theirs.Machine) {
		delete(r.running, theirs.Machine) // it is stopping
		return
	}

	p := r.running[theirs.Machine]
	if p.process != theirs.Process {
		p = presence{process: theirs.Process, first: time.Now()}
	}
	p.last = time.Now()
	r.running[theirs.Machine] = p
}

// recordMachine records the machine that responds at a member's address. Once that machine has
// joined, it retires the machine that had the same name at another address, unless this node is a
// witness. A predecessor at the same address is not retired, because the original may return after
// a restore.
func (p *Port) recordMachine(member cluster.Member, theirs Greeting) {
	r := p.retirements
	if member.Role != cluster.Witness {
		r.mu.Lock()
		first := cmp.Or(r.partners[member.ClusterAddress].first, time.Now())
		r.partners[member.ClusterAddress] = presence{process: theirs.Process, first: first, last: time.Now()}
		r.mu.Unlock()
		if time.Since(first) >= minPartnerContact {
			r.partnerRecorded.Do(r.machines.recordPartner)
		}
	}

	previous, seen := r.machines.LastSeen(member.NodeID)
	current := Machine{ID: theirs.Machine, Member: member}
	if theirs.MembersHash == r.membersHash {
		current.Partners = partnersOf(member.NodeID, r.members)
	} else if previous.ID == current.ID {
		current.Partners = previous.Partners
	}
	unchanged := previous.ID == current.ID && previous.Member == current.Member &&
		slices.Equal(previous.Partners, current.Partners)
	if current.ID == "" || unchanged {
		return
	}
	if !theirs.Ready || theirs.Empty || theirs.ClusterID == "" || theirs.ClusterID != p.LocalGreeting().ClusterID {
		return // it has not joined
	}

	if seen && previous.ID != current.ID && previous.ClusterAddress != current.ClusterAddress &&
		r.self.Role != cluster.Witness {
		previous.Retired = cluster.Replaced
		previous.RetiredAt = time.Now().UTC()
		r.machines.AddRetired(previous)
	}
	r.machines.setSeen(current)
}

// AnnounceRetirements runs until ctx ends. It saves the list of retired machines, closes their
// connections, and sends the list to them and to the members.
func (p *Port) AnnounceRetirements(ctx context.Context, log hclog.Logger) {
	machines := p.retirements.machines
	announced, _ := machines.Retired()
	for failing := false; ; {
		stopping := ctx.Err() != nil // read before the save, which must include a retirement that stopped this node
		retired, changed := machines.Retired()
		p.closeWhere(func(c *trackedConn) bool { return machines.IsRetired(c.machine) })
		err := machines.Save()
		if err != nil && !failing {
			log.Warn("the list of retired machines cannot be saved; retrying", "error", err)
		}
		failing = err != nil
		if stopping {
			return
		}

		for _, m := range retired[len(announced):] {
			log.Info("a machine is retired", "member", m.NodeID, "address", m.ClusterAddress, "reason", m.Retired)
		}
		var again <-chan time.Time
		if failing || len(retired) > 0 {
			again = time.After(announceInterval)
		}
		var calls sync.WaitGroup
		for _, m := range p.dueCalls(retired, len(announced)) {
			calls.Go(func() { _, _, _ = p.Call(ctx, KindRetired, m) }) // the handshake carries the list
		}
		calls.Wait()
		announced = retired
		select {
		case <-ctx.Done(): // loop once more, to save
		case <-changed:
		case <-again:
		}
	}
}

// dueCalls returns the nodes to which the list must be sent now. announced is the number of retired
// machines that have been announced before.
//
// After the first call, a retired machine normally learns of its retirement when it boots and calls
// a partner. Its address is therefore called again only while none of its partners is available, or
// while it is seen running. Without etcd this leaves two gaps: a machine whose partners are all
// gone and that boots after maxAnnounceAge, and a machine that boots from a snapshot whose
// node.json lists only machines that are gone, while the members expect its call.
func (p *Port) dueCalls(retired []Machine, announced int) (to []cluster.Member) {
	r := p.retirements
	if r.self.Role == cluster.Witness {
		return nil // no node trusts a witness's list
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	available := func(address string) bool {
		isThisNode := address == r.self.ClusterAddress && p.Listener != nil
		return isThisNode || r.partners[address].seenWithin(announceInterval)
	}

	for i, m := range retired {
		uninformed := i >= announced || !slices.ContainsFunc(m.Partners, available)
		needsCall := uninformed && m.RecentlyRetired()
		if needsCall || r.running[m.ID].seenWithin(time.Minute) {
			to = append(to, m.Member)
		}
	}

	if announced < len(retired) {
		to = append(to, r.members...)
	}
	return slices.DeleteFunc(to, func(m cluster.Member) bool { return m.ClusterAddress == r.self.ClusterAddress })
}

// AddRetiredToView marks the members whose machines are retired, and raises an alarm for each such
// machine that keeps running.
func (p *Port) AddRetiredToView(v *cluster.View) {
	r := p.retirements
	for i := range v.Members {
		v.Members[i].MarkRetired(r.machines.RetirementOf(v.Members[i].Member))
	}

	alternative := "only one of the two nodes if they have removed each other"
	if r.self.Role == cluster.Witness {
		alternative = "empty this witness's DataDir if the other nodes were restored on purpose"
	}

	retired, _ := r.machines.Retired()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range retired {
		if seen := r.running[m.ID]; seen.seenWithin(3*announceInterval) && seen.last.Sub(seen.first) >= announceInterval {
			v.RaiseAlarm(cluster.AlarmClone,
				fmt.Sprintf("%s was %s, but keeps running, and may deliver too: uninstall it, or %s",
					m.Label(), m.Retired, alternative))
		}
	}
}
