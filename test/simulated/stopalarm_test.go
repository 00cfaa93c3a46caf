package simulated

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"scomconnector/cmd/daemon"
	"scomconnector/deploy/service"
	"scomconnector/test/testmain"
)

func TestOnlyTheLastNodeToStopSendsTheAlarm(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		t.Run(strconv.Itoa(nodes), func(t *testing.T) {
			inWorld(t, site{nodes: nodes, settings: quick}, func(w *world) {
				w.formed()
				w.breakDisk("primary")
				w.raise(1)
				w.awaitDelivered(time.Minute)
				w.breakDisk("secondary")
				if first, last := w.own("stopped-primary"), w.own("stopped-secondary"); len(first) > 0 || !slices.Equal(last, []int{5}) {
					t.Errorf("got %v of the first node and %v of the last, want only an alarm of the last", first, last)
				}
			})
		})
	}
}

func TestAStandbyThatCannotTakeOverFromAStoppedNodeSendsAnAlarm(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick + `"OutageAlertAfter": 60,`}, func(w *world) {
		w.formed()
		w.stop("witness")
		w.breakDisk("primary")
		w.awaitOwn("noleader", 5)
	})
}

// hungSupervisor keeps one of a node's goroutines from ending, as a disk that hangs does.
type hungSupervisor struct {
	service.NopSupervisor
	over chan struct{}
}

func (h hungSupervisor) Beat() { <-h.over }

func TestAFailedLeaderThatCannotExitLetsTheStandbyTakeOver_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 2, settings: quick}, func(w *world) {
		w.formed()
		hung := hungSupervisor{over: make(chan struct{})}
		w.adjust = func(o *daemon.Options) { o.Supervisor = hung }
		w.stop("primary")
		w.start("primary")
		defer w.breakDisk("primary")
		defer close(hung.over)
		w.await("the Primary leads again", 20*time.Minute, func() bool { return w.status("secondary").Leader == "primary" })
		w.pass(10 * time.Second)
		w.broken["primary"].Store(true)
		w.pass(time.Minute)
		if got := w.status("secondary").Leader; got != "secondary" {
			w.t.Errorf("got the leader %q, want secondary", got)
		}
	})
}
