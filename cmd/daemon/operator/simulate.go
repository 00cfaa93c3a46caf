package operator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/preview"
	"scomconnector/cmd/settings"
)

// simulateTimeout bounds a simulation.
const simulateTimeout = 30 * time.Second

// Simulate implements api.Actions. Only one simulation runs at a time.
func (a *Actions) Simulate(ctx context.Context, text []byte, query v1.SimulateQuery) (v1.Simulation, error) {
	if !a.isSimulating.CompareAndSwap(false, true) {
		return v1.Simulation{}, fmt.Errorf("%w: another simulation is in progress: retry in half a minute", api.ErrSimulationNotRun)
	}
	defer a.isSimulating.Store(false)
	for _, version := range a.State.ConfigHistory() { // the text of a rollback needs the secrets of an earlier version
		text = settings.Unmasked(text, version.Text)
	}

	ctx, cancel := context.WithTimeout(ctx, simulateTimeout)
	defer cancel()
	result, err := preview.Simulate(ctx, a.delivery, text, query)
	if err != nil {
		failure := &api.HintedError{Err: fmt.Errorf("%w: %w", api.ErrSimulationNotRun, err)}
		if _, isInvalid := errors.AsType[settings.Faults](err); isInvalid {
			failure.Cause = v1.CauseInvalidSettings
		}
		return v1.Simulation{}, failure
	}
	result.Moves = a.moves(a.parse(text))
	return result, nil
}
