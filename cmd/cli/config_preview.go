package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon"
	"scomconnector/cmd/settings"
)

// simulatedKeyPrefixes are the prefixes of the settings' keys whose change is simulated, because it
// can affect what is sent, or in which form.
var simulatedKeyPrefixes = []string{
	"Filter", "Mapping", "SeverityMap", "Destinations", "EventFilter", "EventMapping", "ManagementGroup", "ConnectorUrl",
	"WebConsoleUrl",
	"IsActiveAlertPolling", "MuteWindows", "GlobalFilter",
}

// changesKey reports whether the change affects a key with one of these prefixes.
func (p *settingsChange) changesKey(prefixes []string) bool { return changesKey(p.diff, prefixes) }

func changesKey(diff settings.Difference, prefixes []string) bool {
	return slices.ContainsFunc(diff.Keys(), func(key string) bool {
		return slices.ContainsFunc(prefixes, func(s string) bool { return strings.HasPrefix(key, s) })
	})
}

// previewDelivery simulates the change on the last day's alerts and prints the result, if the
// change can affect delivery. The result is zero if the simulation is skipped or fails. The error
// is daemon.ErrAwaitsSCOM, for a node that has just started.
func (p *settingsChange) previewDelivery(ctx context.Context, t terminal) (v1.Simulation, error) {
	// Masking does not hide the addresses.
	inUse, _ := settings.ParseCluster("", []byte(p.current.Text), settings.Options{})
	next, _ := settings.ParseCluster("", settings.Masked(p.text), settings.Options{})
	origins := inUse.OriginsOf(next)
	sameReceivers := len(origins.Moves(next)) == 0 && len(origins.Notes(inUse, next)) == 0
	affectsDelivery := p.changesKey(simulatedKeyPrefixes) || p.generated || !sameReceivers
	if !affectsDelivery || p.current.Version == 0 {
		return v1.Simulation{}, nil
	}

	result, err := p.simulate(ctx)
	if errors.Is(err, daemon.ErrAwaitsSCOM) {
		return v1.Simulation{}, err
	}
	if err != nil {
		if !p.node.json {
			printNewWindows(ctx, t.out, inUse.MuteWindows, next.MuteWindows, nil)
			fmt.Fprintln(t.out, "No preview:", v1.OneLine(err.Error()))
		}
		return v1.Simulation{}, nil
	}
	if p.onlyRemoves {
		if !p.node.json {
			printEffects(t, result)
			printOrphans(t, result.Orphans)
		}
		return result, nil
	}
	if p.generated { // show only the new destination
		result.Destinations = slices.DeleteFunc(result.Destinations, func(d v1.SimulatedDestination) bool {
			return slices.ContainsFunc(inUse.AlertPipelines(), func(old settings.Destination) bool { return old.Name == d.Name })
		})
	}
	if !p.node.json {
		printNewWindows(ctx, t.out, inUse.MuteWindows, next.MuteWindows, p.node.PreviewMute)
		printEffects(t, result)
		if result.Tried > 0 || result.Events != nil {
			printSimulation(t, result, p.name, false)
		}
		p.printMessages(t, result)
		printMoves(t.out, result.Moves)
		p.movesPrinted = true
		printOrphans(t, result.Orphans)
	}
	return result, nil
}

// scomKeyPrefixes are the prefixes of the settings' keys whose change can repair the reading of SCOM.
var scomKeyPrefixes = []string{
	"ScomServers", "WinAuthOverride", "ManagementGroup", "CriteriaDateForm", "LowerTimeoutBound", "UpperTimeoutBound",
}

// simulateAtStartTimeout is how long a node that has just started waits for the simulation of a
// change that can repair the reading of SCOM. After that the change is applied without one, because
// the simulation reads SCOM with the settings in use.
const simulateAtStartTimeout = 20 * time.Second

// simulate has the leader simulate the change.
func (p *settingsChange) simulate(ctx context.Context) (v1.Simulation, error) {
	deadline := time.Now().Add(simulateAtStartTimeout)
	for {
		result, err := p.node.Simulate(ctx, p.text, v1.SimulateQuery{})
		apiErr, responded := errors.AsType[*client.Error](err)
		isInvalid := responded && (apiErr.Code/100 == 4 || apiErr.Cause == v1.CauseInvalidSettings)
		switch {
		case err == nil, isInvalid, !p.atStart:
			return result, err
		case !p.mayRepairSCOM:
			return result, fmt.Errorf("%w (%w)", daemon.ErrAwaitsSCOM, err)
		case time.Now().After(deadline):
			return result, err
		}
		time.Sleep(time.Second)
	}
}
