package state

import (
	"slices"
	"strings"
	"time"
)

// Maintenance is the flag of a node that must not lead.
type Maintenance struct {
	Node   string
	Sticky bool   // only an operator ends it
	Start  uint64 // the start number of the node's process when it was set
	Author string
	At     time.Time
}

// stableFor is how long a node must run after a crash before its maintenance ends: a crash loop must not end it.
const stableFor = 5 * time.Minute

// EndedByRestart reports whether the flag no longer holds for the process with this start number, which has run for uptime.
// clean says that the process before it ended as planned.
func (m Maintenance) EndedByRestart(start uint64, clean bool, uptime time.Duration) bool {
	return !m.Sticky && m.Start != start && (clean || uptime >= stableFor)
}

// Maintenance lists the nodes that must not lead, by name.
func (s *State) Maintenance() []Maintenance {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Clone(s.flags)
}

// InMaintenance reports whether the node must not lead. It is cheap.
func (s *State) InMaintenance(node string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	_, on := s.flags.find(node)
	return on
}

// flags are sorted by node, at most maxMaintenance.
type flags []Maintenance

// find is where the node's flag is, or would have to be.
func (f flags) find(node string) (int, bool) {
	return slices.BinarySearchFunc(f, node, func(m Maintenance, name string) int { return strings.Compare(m.Node, name) })
}

func (f *flags) set(op SetMaintenance) (Result, Parts) {
	i, known := f.find(op.Node)
	if !op.On {
		return f.end(op, i, known)
	}
	for _, other := range op.Unless {
		if _, on := f.find(other); on && other != op.Node {
			return refuse(ErrMaintenance)
		}
	}
	m := Maintenance{Node: op.Node, Sticky: op.Sticky, Start: op.Start, Author: clip(op.Author), At: op.At}
	switch {
	case known:
		(*f)[i] = m
	case len(*f) >= maxMaintenance:
		return refuse(ErrFull)
	default:
		*f = slices.Insert(*f, i, m)
	}
	return Result{}, partsOf(Part{Kind: PartMaintenance})
}

// end removes a flag. A node that ends its own flag after a restart names the start it has seen, so
// that it does not end one that was set again since.
func (f *flags) end(op SetMaintenance, i int, known bool) (Result, Parts) {
	if !known {
		return Result{}, nil
	}
	if op.Start != 0 && op.Start != (*f)[i].Start {
		return refuse(ErrStale)
	}
	*f = slices.Delete(*f, i, i+1)
	return Result{}, partsOf(Part{Kind: PartMaintenance})
}
