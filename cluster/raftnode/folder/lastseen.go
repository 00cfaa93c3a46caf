package folder

import (
	"fmt"
	"slices"

	"scomconnector/cluster/peer"
)

// LastSeen is a node's record of another node's data folder. It is enough to detect an older copy
// of that folder, or two copies in use.
type LastSeen struct {
	Incarnation string `json:"Incarnation"`
	StartCount  uint64 `json:"Start"`   // the count at the last accepted greeting
	Process     string `json:"Process"` // the process of that start
	// PastIncarnations are the earlier incarnations, newest last. A folder that returns with one of
	// them is an older copy.
	PastIncarnations []string `json:"Past"`
}

// maxPastIncarnations limits LastSeen.PastIncarnations. A folder gets a new incarnation when it is
// wiped or joins.
const maxPastIncarnations = 16

// Updated returns the record after the greeting g, which must not come from an older copy.
func (s LastSeen) Updated(g peer.Greeting) LastSeen {
	next := LastSeen{
		Incarnation:      g.Incarnation,
		StartCount:       g.StartCount,
		Process:          g.Process,
		PastIncarnations: s.PastIncarnations,
	}
	if s.Incarnation != "" && s.Incarnation != g.Incarnation {
		next.PastIncarnations = append(slices.Clone(s.PastIncarnations), s.Incarnation)
		next.PastIncarnations = slices.DeleteFunc(next.PastIncarnations, func(id string) bool { return id == g.Incarnation })
		next.PastIncarnations = next.PastIncarnations[max(0, len(next.PastIncarnations)-maxPastIncarnations):]
	}
	return next
}

// OlderCopyReason returns why g comes from an older copy of the data folder, or "" if it does not.
// highestIndex is the highest log index that the folder is known to have had.
func (s LastSeen) OlderCopyReason(g peer.Greeting, highestIndex uint64) string {
	if g.Empty {
		return ""
	}
	switch {
	case slices.Contains(s.PastIncarnations, g.Incarnation):
		return "it was wiped, or joined again, after that copy was made"
	case s.Incarnation == "" || g.Incarnation != s.Incarnation:
		return ""
	case g.StartCount < s.StartCount:
		return fmt.Sprintf("it is at its start number %d, and was at %d before", g.StartCount, s.StartCount)
	case g.StartCount == s.StartCount && g.Process != s.Process:
		return fmt.Sprintf("its start number %d was another process's before", g.StartCount)
	case g.LastIndex < highestIndex:
		return fmt.Sprintf("its log ends at entry %d, and it has had %d", g.LastIndex, highestIndex)
	}
	return ""
}
