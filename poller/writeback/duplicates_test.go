package writeback

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
)

func TestAStormOfEqualRequestsTakesFewQueriesAndKeepsTheOrder(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.scom.set(1, 0)
		r.scom.set(2, 0)
		r.scom.perPoll = 100 * time.Millisecond
		for range 2 * initialScanSize {
			r.out.close(1)
		}
		r.out.ask(Request{Alert: id(1), State: alert.StateNew})
		last := r.out.close(1)
		other := r.out.close(2)
		r.begin()
		r.pass(2 * time.Second)
		r.want(last, RequestDone)
		r.want(other, RequestDone)
		r.wantStates(1, 255, 0, 255)
	})
}
