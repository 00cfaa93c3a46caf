package operator

import (
	"testing"

	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
)

func TestOnlyARequestToCloseEndsAsClosed(t *testing.T) {
	closing := state.CloseRequest{State: alert.StateClosed}
	for _, c := range []struct {
		request state.CloseRequest
		outcome state.RequestOutcome
		want    string
	}{
		{closing, state.RequestDone, "closed"},
		{closing, state.RequestAlreadyDone, "already_closed"},
		{closing, state.RequestRejected, "refused"},
		{state.CloseRequest{State: alert.StateAcknowledged}, state.RequestDone, "done"},
		{state.CloseRequest{State: alert.StateClosed, KeepState: true}, state.RequestAlreadyDone, "already_done"},
	} {
		if got := resultStatusOf(state.CompletedRequest{Request: c.request, Outcome: c.outcome}); got != c.want {
			t.Errorf("%+v: got %q, want %q", c, got, c.want)
		}
	}
}
