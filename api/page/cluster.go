package page

import (
	"cmp"
	"slices"

	"scomconnector/api/safety"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Cluster is the page with the details of the cluster.
func (p *Pages) Cluster(f Frame) (string, error) {
	return p.render(f, layout{Page: "cluster", Title: "Cluster", Live: true}, clusterView{f})
}

// clusterView is the value of cluster.html.
type clusterView struct{ Frame }

// MemberState is the Overview's state of a member.
func (v clusterView) MemberState(m v1.Member) row {
	var r row
	r.state, r.Detail = nodeState(&v.Status, m)
	if r.Detail == m.NotReady || m.Fault != "" { // the table has these already
		r.Detail = ""
	}
	return r
}

// ServerState is the Overview's state of a SCOM server.
func (v clusterView) ServerState(c v1.Console) state {
	return serverState(c.State, c.InUse, slices.ContainsFunc(v.SCOM, func(c v1.Console) bool { return c.InUse }))
}

// EndpointState is the state of an endpoint of etcd.
func (clusterView) EndpointState(e v1.EtcdEndpoint) state {
	switch {
	case e.Fault != "":
		return stateDown
	case e.Alarm != "":
		return state{toneWarning, "Alarm"}
	}
	return stateConnected
}

// CanFailOver reports whether there is a second node that could be leader.
func (v clusterView) CanFailOver() bool { return len(safety.Workers(&v.Status)) > 1 }

// Failovers are the latest changes of leader.
func (v clusterView) Failovers() []v1.Change { return v.Changes[:min(len(v.Changes), 10)] }

// Kind is why the leader changed, in a few words; the reason next to it says it in full.
func (clusterView) Kind(c v1.Change) string {
	return cmp.Or(map[string]string{
		"formed": "First leader", "elected": "Re-elected", "lost": "Failover", "takeover": "Takeover", "alone": "Continued alone",
		"transfer": "Planned failover", "maintenance": "Maintenance", "stop": "Planned stop", "failback": "Failback",
		"work": "Leader could not deliver", "witness": "Passed on by the witness", "restart": "Planned restart",
	}[c.Cause], c.Cause)
}

// Requested is what a completed close request asked for.
func (clusterView) Requested(e v1.SettledEntry) string {
	return Asked(v1.OutboxEntry{State: e.State, Fields: e.Fields})
}

// Outcome is how a close request ended.
func (clusterView) Outcome(e v1.SettledEntry) string {
	switch e.Status {
	case "already_closed", "already_done":
		return cmp.Or(e.Reason, "no change needed")
	case "closed":
		return human.Join(": ", "done", e.Reason)
	case "refused":
		return human.Join(": ", "rejected", e.Reason)
	}
	return human.Join(": ", e.Status, e.Reason)
}
