package failover

import (
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/settings"
)

// Members are those of the view, as the status shows them and package safety judges them.
func Members(view cluster.View, node *settings.Node) []v1.Member {
	self, _ := view.Member(view.NodeID)
	out := make([]v1.Member, 0, len(view.Members))
	for _, m := range view.Members {
		s := v1.Member{
			Node: m.NodeID, Role: string(m.Role), URL: m.Url, Voter: m.Candidate(),
			Leader: m.NodeID == view.Leader, LastContact: m.LastContact, Version: m.Version, Fault: m.Fault, Slow: m.Slow.Text,
			Host: m.Host(), Unreached: strings.Join(m.Unreached, " "), ClaimFault: m.ClaimFault, Retired: string(m.Retired),
		}
		if node.Coordination == "etcd" {
			s.Voter = s.Voter && m.Present() // else it is what was last heard
			switch {
			case s.Voter:
				s.Part = v1.PartReady
			case m.Present():
				s.Part = v1.PartWithout
			default:
				s.Part = v1.PartAway
			}
		}
		if m.Applied < self.Applied {
			s.Behind = self.Applied - m.Applied
		}
		for _, flag := range view.State.Maintenance() {
			if flag.Node == m.NodeID {
				s.Maintenance, s.Sticky = true, flag.Sticky
			}
		}
		out = append(out, s)
	}
	return out
}

// Status has what package safety needs of a status, except for NotReady: an order asks the standby itself.
func (c *Controller) Status() *v1.Status {
	v := c.cfg.Cluster.View()
	return &v1.Status{Node: v.NodeID, Time: time.Now(), Leader: v.Leader, Members: Members(v, c.cfg.Node)}
}
