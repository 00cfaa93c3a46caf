package raftnode

import (
	"slices"

	"github.com/hashicorp/raft"

	"scomconnector/cluster"
)

// servers returns Raft's latest configuration, or nil if Raft does not run.
func (e *engine) servers() []raft.Server {
	inst := e.inst.Load()
	if inst == nil {
		return nil
	}
	return inst.raft.GetConfiguration().Configuration().Servers
}

// allMembers returns the configured members, followed by those that only Raft's configuration
// lists. The caller must not change the list.
func (e *engine) allMembers() []cluster.Member { return e.cfg.membersWith(e.servers()) }

// membersWith returns Members, followed by the servers that it lacks.
func (c *Config) membersWith(servers []raft.Server) []cluster.Member {
	list := slices.Clip(c.Members)
	for _, s := range servers {
		if _, ok := cluster.FindMember(c.Members, string(s.ID)); !ok {
			list = append(list, cluster.Member{NodeID: string(s.ID), ClusterAddress: string(s.Address)})
		}
	}
	return list
}

// isVoter reports whether the node has a vote in Raft's latest configuration.
func (e *engine) isVoter(nodeID string) bool { return suffrage(e.servers(), nodeID) == "voter" }

// suffrage returns "voter", "nonvoter" or, for a node that servers lacks, "none".
func suffrage(servers []raft.Server, nodeID string) string {
	for _, s := range servers {
		if string(s.ID) != nodeID {
			continue
		}
		if s.Suffrage == raft.Voter {
			return "voter"
		}
		return "nonvoter"
	}
	return "none"
}

func addressOf(servers []raft.Server, nodeID string) raft.ServerAddress {
	for _, s := range servers {
		if string(s.ID) == nodeID {
			return s.Address
		}
	}
	return ""
}

// isSoleVoter reports whether this node needs no other vote to lead.
func (e *engine) isSoleVoter() bool {
	return e.voterCount() == 1 && e.isVoter(e.cfg.NodeID)
}

func (e *engine) voterCount() (n int) {
	for _, s := range e.servers() {
		if s.Suffrage == raft.Voter {
			n++
		}
	}
	return n
}

// unlistedVoter returns a voter that Members does not list, or "". That is a witness that was
// deleted from node.json but not yet removed. Until then a pair must not demote its follower,
// because the leader would need the witness for every commit. If the witness were already gone, no
// election could be won again.
func (e *engine) unlistedVoter() string {
	for _, s := range e.servers() {
		if _, listed := cluster.FindMember(e.cfg.Members, string(s.ID)); s.Suffrage == raft.Voter && !listed {
			return string(s.ID)
		}
	}
	return ""
}
