package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster/rpc"
	"scomconnector/cmd/daemon/preview"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/retry"
)

// simulateTimeout bounds a simulation.
const simulateTimeout = 30 * time.Second

const simulateCall rpc.Call[dryRunRequest, simulateResponse] = "simulate"

// dryRunRequest is a job that evaluates a settings text without applying it.
type dryRunRequest struct {
	jobRequest
	Settings []byte `json:"settings,omitempty"`
	Local    bool   `json:"local,omitempty"` // the caller is the leader, so the result needs no size limit
}

// simulateResponse is the state of a simulation job.
type simulateResponse struct {
	Pending bool           `json:"pending,omitempty"`
	Fault   string         `json:"fault,omitempty"` // why it could not run
	Cause   string         `json:"cause,omitempty"` // of v1.Error
	Result  *v1.Simulation `json:"result,omitempty"`
}

// Simulate implements api.Actions. The leader evaluates the settings against SCOM's alerts.
func (c Cluster) Simulate(ctx context.Context, text []byte, query v1.SimulateQuery) (v1.Simulation, error) {
	for _, version := range c.State.ConfigHistory() { // the text of a rollback needs the secrets of an earlier version
		text = settings.Unmasked(text, version.Text)
	}
	req := dryRunRequest{
		jobRequest: jobRequest{ID: newID(), Key: query.Alert, List: query.List},
		Settings:   text,
		Local:      c.View().Leader == c.Node.NodeID,
	}
	for {
		resp, err := simulateCall.RequestFromLeader(ctx, c.Peers, req)
		switch {
		case err != nil:
			return v1.Simulation{}, fmt.Errorf("%w: %w", api.ErrSimulationNotRun, err)
		case resp.Fault != "":
			return v1.Simulation{}, &api.HintedError{
				Err:   fmt.Errorf("%w: %s", api.ErrSimulationNotRun, resp.Fault),
				Cause: resp.Cause,
			}
		case resp.Result != nil:
			resp.Result.Moves = c.moves(ctx, c.parse(text))
			return *resp.Result, nil
		}
		if !retry.Sleep(ctx, jobPollInterval) {
			return v1.Simulation{}, fmt.Errorf("%w: SCOM takes too long", api.ErrSimulationNotRun)
		}
	}
}

// serveSimulate starts or polls a simulation. Only one runs at a time.
func (a *Actions) serveSimulate(_ context.Context, req dryRunRequest) (simulateResponse, error) {
	begin := func() (func(context.Context) simulateResponse, simulateResponse) {
		if !a.isSimulating.CompareAndSwap(false, true) {
			return nil, simulateResponse{Fault: "another simulation is in progress: retry in half a minute"}
		}
		return func(ctx context.Context) simulateResponse {
			defer a.isSimulating.Store(false)
			result, err := preview.Simulate(ctx, a.delivery, req.Settings, v1.SimulateQuery{List: req.List, Alert: req.Key})
			if _, invalid := errors.AsType[settings.Faults](err); invalid {
				return simulateResponse{Fault: err.Error(), Cause: v1.CauseInvalidSettings}
			}
			if err != nil {
				return simulateResponse{Fault: cmp.Or(err.Error(), "it failed")}
			}
			if !req.Local {
				truncateForRemote(result.Destinations)
			}
			return simulateResponse{Result: &result}
		}, simulateResponse{}
	}
	resp, pending := a.simulations.startOrPoll(req.ID, simulateTimeout, begin)
	resp.Pending = pending
	return resp, nil
}

// truncateForRemote shortens the lists of alerts so that they fit in a response to another node.
func truncateForRemote(destinations []v1.SimulatedDestination) {
	for i := range destinations {
		dest := &destinations[i]
		limit := preview.MaxListedRemote / len(destinations)
		if len(dest.Alerts) > limit {
			dest.More += len(dest.Alerts) - limit
			dest.Alerts = dest.Alerts[:limit]
		}
	}
}
