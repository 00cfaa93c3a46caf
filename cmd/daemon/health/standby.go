package health

import (
	"cmp"
	"maps"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
)

// standbyFindings are about standbys whose password differs from the leader's. The leader and that standby each tell it themselves.
func standbyFindings(s *v1.Status, leading bool) []finding {
	var out []finding
	for _, m := range s.Members {
		if m.NotReady != "" && (leading || m.Node == s.Node) {
			f, with := finding{Key: Key{AreaNode, alert.CauseStandbyPassword, m.Node}, level: v1.Degraded}, wording.Facts{Detail: human.Sentence(m.NotReady)}
			if leading {
				f.Area, f.but, with.Node = AreaOther, true, m.Node
			}
			out = append(out, f.worded(with))
		}
	}
	return out
}

// showUnready marks this node among the members if a finding says that it could not become leader.
func showUnready(s *v1.Status, findings []finding) {
	for i := range s.Members {
		if m := &s.Members[i]; m.Node == s.Node {
			for _, f := range findings {
				m.NotReady = cmp.Or(m.NotReady, v1.OneLine(f.unready))
			}
		}
	}
}

// secretWarnings are about the differences that bar no handover.
func (in *Snapshot) secretWarnings() []string {
	var out []string
	for _, id := range slices.Sorted(maps.Keys(in.Mismatches)) {
		out = append(out, in.Mismatches[id].Warnings...)
	}
	return out
}
