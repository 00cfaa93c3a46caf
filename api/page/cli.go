package page

import (
	"slices"

	v1 "scomconnector/api/v1"
)

// The command line uses the functions of this file, so that its wording agrees with the pages.

// IsSingleNode reports whether information about leaders and replication can be left out. That is
// not so for a lone node in maintenance, which still needs the form that ends the maintenance.
func IsSingleNode(s v1.Status) bool {
	return len(s.Members) == 1 && len(s.Maintenance) == 0 && !s.Takeover.Possible
}

// HasLAM reports whether the installation uses Moogsoft. Other installations are not shown
// Moogsoft's terms, nor the labels of its original connector.
func HasLAM(s v1.Status) bool { return slices.ContainsFunc(s.LAMs, v1.LAM.IsLAM) }

// DestinationState returns the label of a destination's state.
func DestinationState(d v1.Destination) string { return destinationState(d).Word }

// NodeState returns the label of a member's state.
func NodeState(s *v1.Status, m v1.Member) string {
	st, _ := nodeState(s, m)
	return st.Word
}

// SCOMState returns the label of a SCOM server's state.
func SCOMState(s *v1.Status, c v1.Console) string {
	return serverState(c.State, c.InUse, slices.ContainsFunc(s.SCOM, func(o v1.Console) bool { return o.InUse })).Word
}

// EndpointState returns the label of the state of a destination's server.
func EndpointState(s *v1.Status, l v1.LAM) string {
	return serverState(l.State, l.InUse,
		slices.ContainsFunc(s.LAMs, func(o v1.LAM) bool { return o.InUse && o.Destination == l.Destination })).Word
}

// ExceptStillMuted returns a clause to append to the count of m's alerts if another active mute may
// cover some of them. The count includes such alerts.
func ExceptStillMuted(m v1.Mute, all []v1.Mute) string {
	mayOverlap := func(other v1.Mute) bool { return other.ID != m.ID && other.Active && other.MutesAlerts() }
	if slices.ContainsFunc(all, mayOverlap) {
		return ", except any that another mute covers"
	}
	return ""
}
