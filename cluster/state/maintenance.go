package state

import (
	"slices"
	"strings"
	"time"
)

// Maintenance is the flag of a node that must not lead.
type Maintenance struct {
	Node       string
	Sticky     bool   // only an operator ends it
	StartCount uint64 // the start count of the node's process when the flag was set
	Author     string
	At         time.Time
}

// minStableUptime is how long a node must run after a crash before its maintenance ends, so that a
// crash loop does not end it.
const minStableUptime = 5 * time.Minute

// ClearedByRestart reports whether a restart of the node has ended its maintenance. startCount and
// uptime describe the current process. cleanStart means that the previous process ended as planned.
func (m Maintenance) ClearedByRestart(startCount uint64, cleanStart bool, uptime time.Duration) bool {
	isStable := cleanStart || uptime >= minStableUptime
	return !m.Sticky && m.StartCount != startCount && isStable
}

// Maintenance lists the nodes that must not lead, by name.
func (s *State) Maintenance() []Maintenance {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Clone(s.maintenance)
}

// InMaintenance reports whether the node must not lead. It is cheap.
func (s *State) InMaintenance(node string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	_, on := s.maintenance.find(node)
	return on
}

// maintenanceFlags is a list of at most maxMaintenance flags, sorted by node.
type maintenanceFlags []Maintenance

// find returns the index of the node's flag, or its insertion point, and whether it was found.
func (f maintenanceFlags) find(node string) (int, bool) {
	return slices.BinarySearchFunc(f, node, func(m Maintenance, name string) int { return strings.Compare(m.Node, name) })
}

func (f *maintenanceFlags) set(op SetMaintenance) (Result, Parts) {
	i, known := f.find(op.Node)
	if !op.On {
		return f.clearFlag(op, i, known)
	}

	for _, other := range op.UnlessInMaintenance {
		if _, on := f.find(other); on && other != op.Node {
			return reject(ErrMaintenance)
		}
	}

	m := Maintenance{
		Node:       op.Node,
		Sticky:     op.Sticky,
		StartCount: op.StartCount,
		Author:     truncateText(op.Author),
		At:         op.At,
	}
	switch {
	case known:
		(*f)[i] = m
	case len(*f) >= maxMaintenance:
		return reject(ErrFull)
	default:
		*f = slices.Insert(*f, i, m)
	}
	return Result{}, partsOf(Part{Kind: PartMaintenance})
}

// clearFlag removes the flag at index i. A node that clears its own flag after a restart passes the
// flag's StartCount, so that it does not clear a flag that was set again in the meantime.
func (f *maintenanceFlags) clearFlag(op SetMaintenance, i int, known bool) (Result, Parts) {
	if !known {
		return Result{}, nil
	}
	if op.StartCount != 0 && op.StartCount != (*f)[i].StartCount {
		return reject(ErrStale)
	}
	*f = slices.Delete(*f, i, i+1)
	return Result{}, partsOf(Part{Kind: PartMaintenance})
}
