package raftnode

import (
	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/lead"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cluster/state"
)

// common holds the dependencies that all parts of a node share. Its fields do not change once the
// node is open. Values that change have their own locks.
type common struct {
	*lead.Lifetime
	*clock
	cancelTerm func()
	cfg        Config
	timing     timing
	pair       *pairTiming // nil unless the cluster has exactly two members
	log        hclog.Logger
	folder     *folder.Folder // nil until the folder is open
	port       *peer.Port
	state      *state.State
	status     *status
	peers      map[string]*remote // the other members, by NodeID
	peerList   []*remote          // the same members, in the order of cfg.Members
	// membersHash is the hash of cfg.Members.
	membersHash string
	// cleanStart is true if this node's previous process stopped as planned.
	cleanStart bool

	// reconfiguring is a lock with one slot. It keeps reconcileMembers from adding a member again
	// between its removal and its retirement.
	reconfiguring chan struct{}
}

// identity returns the data folder's current identity. The caller must not change its map.
func (c *common) identity() folder.Identity { return c.folder.Identity() }

// mayLead reports whether this node is neither a witness nor in maintenance.
func (c *common) mayLead() bool {
	return c.cfg.Role != cluster.Witness && !c.state.InMaintenance(c.cfg.NodeID)
}

// fail makes Run return err, unless the node has already failed, and ends the term at once.
func (c *common) fail(err error) {
	c.Fail(err)
	c.cancelTerm()
}
