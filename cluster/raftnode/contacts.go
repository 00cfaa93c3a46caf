package raftnode

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
)

// contacts polls and calls the other members, and detects mismatches between them and this node. It
// is safe for concurrent use.
type contacts struct {
	*common
	raft *engine

	mu             sync.Mutex        // guards the fields below
	foreignAlarms  map[string]string // by NodeID: the member belongs to another cluster
	settingsAlarms map[string]string // by NodeID: the member's PairTakeover or Timing differs
}

// watch polls the member's status until ctx ends.
func (c *contacts) watch(ctx context.Context, p *remote) {
	p.Watch(ctx, c.port, func() bool {
		if c.isFullMember(p) {
			return c.tick(ctx, idleInterval)
		}
		return c.tick(ctx, peer.StatusInterval)
	}, func(g greeting, _ bool) { c.recordGreeting(g) })
}

// isFullMember reports whether the member is a working voter in this node's epoch, so that it can
// be polled less often.
func (c *contacts) isFullMember(p *remote) bool {
	peerStatus := p.Status()
	if peerStatus.Fault != "" || peerStatus.Empty || !peerStatus.Ready {
		return false
	}
	return peerStatus.Epoch == c.identity().Epoch && c.raft.isVoter(p.NodeID)
}

// call sends one request to the member, and records the greeting in the response.
func (c *contacts) call(ctx context.Context, m cluster.Member, r request) (response, error) {
	var contact *peer.Contact // stays nil for a member that only Raft's configuration lists
	if p := c.peers[m.NodeID]; p != nil {
		contact = p.Contact
	}
	resp, err := contact.Call(ctx, r.Op, func() (net.Conn, error) {
		return c.connect(ctx, peer.KindCall, m)
	}, func(conn net.Conn) (response, error) {
		r.Timeout = peer.CallTimeout(ctx)
		return peer.Exchange[response](ctx, conn, r, r.Timeout)
	})
	if resp.Greeting.NodeID != "" {
		c.recordGreeting(resp.Greeting)
	}
	return resp, err
}

// connect opens a connection, unless the member belongs to another cluster.
func (c *contacts) connect(ctx context.Context, kind byte, m cluster.Member) (net.Conn, error) {
	conn, theirs, err := c.port.Call(ctx, kind, m)
	if theirs.NodeID != "" {
		c.recordGreeting(theirs)
	}
	if err == nil && c.isForeign(theirs) {
		conn.Close()
		return nil, errForeign
	}
	return conn, err
}

// recordGreeting records a member's response. Inbound calls are not recorded, because they do not
// prove that this node can reach the member.
func (c *contacts) recordGreeting(g greeting) {
	if p := c.peers[g.NodeID]; p != nil && !c.recordIfNewest(p, g) {
		return
	}
	c.updateAlarms(g)
}

// recordIfNewest records the greeting and returns true, unless a newer one has arrived. Greetings
// on different connections can overtake each other.
func (c *contacts) recordIfNewest(p *remote, g greeting) bool {
	p.greetingLock <- struct{}{}
	defer func() { <-p.greetingLock }()
	if g.Process == p.newestGreeting.Process && g.Serial < p.newestGreeting.Serial {
		return false
	}

	p.newestGreeting = g
	if reason := c.checkOlderCopy(p, g); reason != "" {
		p.recordOlderCopy(g, reason)
	} else {
		p.recordGreeting(g)
	}
	return true
}

// updateAlarms raises or clears the alarms about a member of another cluster and about differing
// settings.
func (c *contacts) updateAlarms(g greeting) {
	c.updateSettingsAlarm(g)
	text := ""
	if c.isForeign(g) {
		text = fmt.Sprintf("%s: %v", g.NodeID, errForeign)
	}
	if c.setAlarm(c.foreignAlarms, g.NodeID, text) && text != "" {
		c.log.Error("a member belongs to another cluster: not exchanging data with it",
			"member", g.NodeID, "cluster", g.ClusterID, "own", c.identity().ClusterID,
			"do", cluster.ImpasseTwoClusters.Cause().Remedy())
	}
}

// errForeign leaves the repair to an operator, who alone knows which of the two clusters is the
// right one.
var errForeign = errors.New(
	"it belongs to another cluster: stop the node whose data is not wanted, move its data folder away, and start it again")

// isForeign reports whether the greeting comes from a member of another cluster. It is false while
// this node has no data.
func (c *contacts) isForeign(g greeting) bool {
	clusterID := ""
	if c.raft.lastIndex() > 0 {
		clusterID = c.identity().ClusterID
	}
	return g.ClusterID != "" && clusterID != "" && g.ClusterID != clusterID
}

const settingsRemedy = "set the same in node.json of each node, and restart those that were changed, one after the other"

// updateSettingsAlarm raises or clears the alarm about settings that must be equal on all nodes,
// since one node.json is easily forgotten. The alarm stays while the member is unreachable, which
// is when the difference matters.
func (c *contacts) updateSettingsAlarm(g greeting) {
	var differences []string
	if c.pair != nil && g.PairTakeover != "" && g.PairTakeover != c.cfg.PairTakeover {
		differences = append(differences,
			fmt.Sprintf("PairTakeover is %s here and %s on %s, so both could become leader if they lose contact",
				c.cfg.PairTakeover, g.PairTakeover, g.NodeID))
	}
	if g.Timing != c.cfg.Timing {
		differences = append(differences,
			fmt.Sprintf("Timing is %s here and %s on %s, so one may be elected before the other has stepped down",
				c.cfg.Timing, g.Timing, g.NodeID))
	}

	text := strings.Join(differences, "; ")
	if text != "" {
		text += ": " + settingsRemedy
	}
	switch {
	case !c.setAlarm(c.settingsAlarms, g.NodeID, text):
	case text == "":
		c.log.Info("a member has the same settings again", "member", g.NodeID)
	default:
		c.log.Error("a member has different values for settings that must be the same on all nodes",
			"member", g.NodeID, "what", strings.Join(differences, "; "), "do",
			settingsRemedy)
	}
}

// setAlarm sets the alarm about a member, or clears it if text is empty. It reports whether the
// alarm changed.
func (c *contacts) setAlarm(alarms map[string]string, nodeID, text string) (changed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	changed = alarms[nodeID] != text
	alarms[nodeID] = text
	if text == "" {
		delete(alarms, nodeID)
	}
	return changed
}

// alarms returns a sentence for each member's certificate, retirement, cluster or setting that does
// not fit this node. Only an operator can fix these.
func (c *contacts) alarms() []string {
	var linkAlarms []string
	for _, p := range c.peers {
		linkAlarms = p.AppendAlarm(linkAlarms)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.foreignAlarms)+len(c.settingsAlarms) == 0 {
		return linkAlarms
	}
	return slices.Concat(linkAlarms, slices.Sorted(maps.Values(c.foreignAlarms)),
		slices.Sorted(maps.Values(c.settingsAlarms)))
}

// unreachableMembers lists the members to which the last request or connection failed.
func (c *contacts) unreachableMembers() (ids []string) {
	for _, p := range c.peerList {
		if peerStatus := p.Status(); peerStatus.Fault != "" || peerStatus.Unreachable.Cause != "" {
			ids = append(ids, p.NodeID)
		}
	}
	return ids
}

// higherEpoch returns a member of this cluster that has committed the start of a higher epoch.
func (c *contacts) higherEpoch() (*remote, bool) {
	id := c.identity()
	if id.Forced.Pending() {
		return nil, false // begin this node's own epoch first, and compare afterwards
	}
	for _, p := range c.peers {
		peerStatus := p.Status()
		if peerStatus.IsFresh() && !peerStatus.Empty && peerStatus.ClusterID == id.ClusterID &&
			peerStatus.Epoch.Compare(id.Epoch) > 0 {
			return p, true
		}
	}
	return nil, false
}

// highestEpoch returns the highest epoch number that this node or any member has reported.
func (c *contacts) highestEpoch() uint64 {
	highest := max(c.state.Token().Epoch.Number, c.identity().Epoch.Number)
	for _, p := range c.peers {
		highest = max(highest, p.Status().Epoch.Number)
	}
	return highest
}
