package state

import (
	"slices"
	"time"

	"scomconnector/poller/kit/human"
)

// Note is a sentence for people about what a node did in an epoch that it has yielded.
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

// notes are oldest first, at most maxNotes.
type notes []Note

func (l *notes) adopt(op AdoptNote) (Result, Parts) {
	n := Note{Node: op.Node, Epoch: op.Epoch, Text: human.Truncate(op.Text, maxNoteText), At: op.At}
	// The time is that of the attempt to hand over.
	if slices.ContainsFunc(*l, func(o Note) bool { return o.Node == n.Node && o.Epoch == n.Epoch && o.Text == n.Text }) {
		return Result{}, nil
	}
	*l = append(*l, n)
	if len(*l) > maxNotes {
		*l = slices.Clone((*l)[1:])
	}
	return Result{}, partsOf(Part{Kind: PartNotes})
}
