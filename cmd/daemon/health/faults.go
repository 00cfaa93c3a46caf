package health

import (
	"cmp"
	"strings"

	v1 "scomconnector/api/v1"
)

// Fault is a finding that makes the status amber or red, as the journal needs it.
type Fault struct {
	ID            string // the same for as long as the fault lasts, under any leader
	Text          string
	IsOfNode      bool   // only this node observes it; all others are the leader's
	StopsDelivery bool   // to Destination, or to all destinations if that is empty
	Destination   string // empty if the fault is not that of one destination
}

// Faults returns the faults that this node observes itself.
func (a Assessment) Faults() (faults []Fault) {
	for _, f := range a.findings {
		isOfNode := f.Area == AreaNode
		if f.onlyLogged || levelRank[f.level] == 0 || !a.leading && !isOfNode {
			continue
		}
		fault := Fault{
			ID:            strings.TrimSpace(f.logKey().encode() + " " + f.stops),
			Text:          cmp.Or(f.text, f.headline),
			IsOfNode:      isOfNode,
			StopsDelivery: a.leading && (f.level == v1.Stopped || f.stops != ""),
			Destination:   f.stops,
		}
		if fault.StopsDelivery { // the outage that follows a single failure has a beginning of its own
			fault.ID += " stops"
		}
		faults = append(faults, fault)
	}
	return faults
}
