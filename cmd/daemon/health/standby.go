package health

import (
	"maps"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/failover"
)

// standbyFindings are about standbys whose password differs from the leader's. The leader and that standby each tell it themselves.
func standbyFindings(s *v1.Status, leading bool) []finding {
	var out []finding
	for _, m := range s.Members {
		if m.NotReady != "" && (leading || m.Node == s.Node) {
			f := finding{
				level: v1.Degraded, cause: "password of " + m.Node, but: true, text: ended(failover.NotReady(m.Node, m.NotReady)),
				do: failover.CorrectPassword, over: "The password of " + m.Node + " no longer bars a handover",
			}
			if !leading {
				f.but, f.area, f.text = false, areaNode, ended(failover.NotReady("This node", m.NotReady))
			}
			out = append(out, f)
		}
	}
	return out
}

// secretWarnings are about the differences that bar no handover.
func (in *Snapshot) secretWarnings() []string {
	var out []string
	for _, id := range slices.Sorted(maps.Keys(in.Mismatches)) {
		out = append(out, in.Mismatches[id].Warnings...)
	}
	return out
}
