package simulated

import (
	"slices"
	"strconv"
	"testing"
	"time"
)

func TestTheNextLeaderClearsTheAlarmOfANodeThatNeverReturns(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		t.Run(strconv.Itoa(nodes), func(t *testing.T) {
			inWorld(t, site{nodes: nodes, settings: quick}, func(w *world) {
				w.formed()
				w.breakDisk("primary")
				w.await("the alarm is raised and cleared", time.Minute, func() bool { return slices.Equal(w.own("stopped-primary"), []int{5, 0}) })
			})
		})
	}
}
