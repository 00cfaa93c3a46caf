package state

import (
	"fmt"
	"strings"
	"testing"
)

func enter(node string, start uint64) SetMaintenance {
	return SetMaintenance{Node: node, On: true, StartCount: start, Author: "ann", At: t0}
}

func TestAFlagIsReplacedAsAWhole(t *testing.T) {
	s := started(t)
	first := enter("primary", 3)
	first.Sticky = true
	mustApply(t, s, 1, first)
	again := SetMaintenance{Node: "primary", On: true, StartCount: 4, Author: strings.Repeat("ü", 1000), At: t0.AddDate(0, 0, 1)}
	mustApply(t, s, 1, again)
	got := s.Maintenance()
	if len(got) != 1 || got[0].Sticky || got[0].StartCount != 4 || len(got[0].Author) != maxTextBytes || !got[0].At.Equal(again.At) {
		t.Errorf("got %+v, want the second with its author cut to %d bytes", got, maxTextBytes)
	}
	got[0].Node = "x"
	if !s.InMaintenance("primary") || s.Maintenance()[0].Node != "primary" {
		t.Error("a reader's copy is not its own")
	}
}

func TestFlagsAreLimited(t *testing.T) {
	s := started(t)
	for i := range maxMaintenance {
		mustApply(t, s, 1, enter(fmt.Sprint("n", i), 1))
	}
	mustRefuse(t, s, 1, enter("one-more", 1), ErrFull)
	mustApply(t, s, 1, enter("n7", 2))
}
