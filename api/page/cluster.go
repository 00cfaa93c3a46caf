package page

import (
	"cmp"

	"scomconnector/api/safety"
	v1 "scomconnector/api/v1"
)

// clusterView is the data for cluster.html.
type clusterView struct{ Frame }

// MemberState returns a member's state, as the Overview shows it.
func (v clusterView) MemberState(m v1.Member) statusRow {
	var r statusRow
	r.state, r.Detail = nodeState(&v.Status, m)
	if r.Detail == m.NotReady || m.Fault != "" { // the table shows NotReady and Fault in a row of their own
		r.Detail = ""
	}
	return r
}

// EndpointState returns the state of an etcd endpoint.
func (clusterView) EndpointState(e v1.EtcdEndpoint) state {
	switch {
	case e.Fault != "":
		return stateDown
	case e.Alarm != "":
		return state{Tone: toneWarning, Word: "Alarm"}
	}
	return stateConnected
}

// CanFailOver reports whether there is a second node that could be leader.
func (v clusterView) CanFailOver() bool { return len(safety.LeaderCandidates(&v.Status)) > 1 }

// Failovers returns the last ten changes of leader.
func (v clusterView) Failovers() []v1.Change { return v.Changes[:min(len(v.Changes), 10)] }

// Kind returns a short label for the cause of a change of leader.
func (clusterView) Kind(c v1.Change) string {
	return cmp.Or(map[string]string{
		"formed":      "First leader",
		"elected":     "Re-elected",
		"lost":        "Failover",
		"takeover":    "Takeover",
		"alone":       "Continued alone",
		"transfer":    "Planned failover",
		"maintenance": "Maintenance",
		"stop":        "Planned stop",
		"failback":    "Failback",
		"work":        "Leader could not deliver",
		"witness":     "Passed on by the witness",
		"restart":     "Planned restart",
	}[c.Cause], c.Cause)
}
