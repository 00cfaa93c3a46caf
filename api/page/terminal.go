package page

import (
	"slices"

	v1 "scomconnector/api/v1"
)

// The command line takes its state words from these functions, so that it agrees with the pages.

// NodeState is the state of a member in a word.
func NodeState(s *v1.Status, m v1.Member) string {
	st, _ := nodeState(s, m)
	return st.Word
}

// SCOMState is the state of a SCOM server in a word.
func SCOMState(s *v1.Status, c v1.Console) string {
	return serverState(c.State, c.InUse, slices.ContainsFunc(s.SCOM, func(o v1.Console) bool { return o.InUse })).Word
}

// LAMState is the state of one server of a destination in a word.
func LAMState(s *v1.Status, l v1.LAM) string {
	return serverState(l.State, l.InUse, slices.ContainsFunc(s.LAMs, func(o v1.LAM) bool { return o.InUse && o.Destination == l.Destination })).Word
}
