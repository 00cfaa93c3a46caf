package folder

import (
	"testing"

	"scomconnector/cluster/state"
)

// An operator's takeover came while the node was taking over by itself. Its partner then kept back an entry that this node had never had.
func TestASecondDecisionDoesNotMoveTheForkForward(t *testing.T) {
	before, first := state.Epoch{Number: 1, Node: "primary"}, state.Epoch{Number: 2, Node: "secondary"}
	for _, second := range []state.Epoch{first, {Number: 3, Node: "secondary"}} {
		id := Identity{Epoch: second}
		id.addFork(fork{Epoch: first, Before: before, Last: 10})
		id.addFork(fork{Epoch: second, Before: before, Last: 11})
		if has10, has11 := id.ContinuedFrom(before, 10), id.ContinuedFrom(before, 11); !has10 || has11 {
			t.Errorf("epoch %d: reached entry 10: %t, entry 11: %t; want only the first", second.Number, has10, has11)
		}
	}
}
