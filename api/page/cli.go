package page

import (
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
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
	return consoleState(s, c).Word
}

// EndpointState returns the label of the state of a destination's server.
func EndpointState(s *v1.Status, l v1.LAM) string {
	return serverState(l.State, l.InUse,
		slices.ContainsFunc(s.LAMs, func(o v1.LAM) bool { return o.InUse && o.Destination == l.Destination })).Word
}

// MuteEnded describes the result of ending a mute.
func MuteEnded(m v1.Mute) string {
	text := "Mute " + m.ID + " has ended."
	if count, _ := v1.HeldBackBy([]v1.Mute{m}); count > 0 {
		text += " It held back " + human.Count(count, "open alert", "open alerts") + "."
	}
	return text
}
