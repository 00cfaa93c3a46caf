package state

import (
	"slices"
	"time"

	"scomconnector/poller/kit/human"
)

// Note tells operators what a node did in an epoch that it has yielded.
type Note struct {
	Node  string
	Epoch Epoch
	Text  string
	At    time.Time
}

// Notes lists the last 50 notes of merges, newest first.
func (s *State) Notes() []Note {
	s.mu.RLock()
	defer s.mu.RUnlock()
	out := slices.Clone(s.notes)
	slices.Reverse(out)
	return out
}

// noteList is a list of at most maxNotes notes, oldest first.
type noteList []Note

func (l *noteList) adopt(op AdoptNote) (Result, Parts) {
	n := Note{Node: op.Node, Epoch: op.Epoch, Text: human.Truncate(op.Text, maxNoteBytes), At: op.At}
	// At is not compared, because each attempt to merge has its own time.
	if slices.ContainsFunc(*l, func(o Note) bool { return o.Node == n.Node && o.Epoch == n.Epoch && o.Text == n.Text }) {
		return Result{}, nil
	}
	*l = append(*l, n)
	if len(*l) > maxNotes {
		*l = slices.Clone((*l)[1:])
	}
	return Result{}, partsOf(Part{Kind: PartNotes})
}
