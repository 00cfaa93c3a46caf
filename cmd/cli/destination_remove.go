package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/human"
)

func newDestinationRemoveCommand() *cobra.Command {
	return forcibleSettingsCommand(&cobra.Command{
		Use:   "remove DESTINATION",
		Short: "remove a destination on all nodes",
		Long: `Shows what would change, asks for confirmation, and removes the destination on all nodes, with its LAMs
and the MuteWindows that name it. Its open alerts stay open there. A catch-all whose Unless names it gets its
alerts from then on, also the open ones. The last destination cannot be removed. config rollback undoes the removal.`,
		Example: `  scomconnector destination remove ops`,
	}, removeDestination)
}

func removeDestination(ctx context.Context, t terminal, n *nodeClient, typedName string, force bool) error {
	current, err := n.Settings(ctx, 0)
	if err != nil {
		return err
	}

	// Errors are reported when the change is validated. Masking does not hide the destinations'
	// names.
	inUse, _ := settings.ParseCluster("", settings.WithDummySecrets([]byte(current.Text)), settings.Options{})
	destination, err := inUse.DestinationNamed(typedName)
	if err != nil {
		return hintedError{
			err:  err,
			hint: "nothing was changed; scomconnector destination list shows each destination's type and state",
		}
	}
	if len(inUse.AllDestinations()) == 1 {
		return hintedError{
			err:  fmt.Errorf("nothing was changed: %s is the last destination, which cannot be removed", destination.Name),
			hint: "first add another with scomconnector destination add. To send no alerts for a while, use scomconnector mute",
		}
	}

	text, err := settings.RemoveDestination([]byte(current.Text), destination.Name)
	if err != nil {
		return err
	}
	change := &settingsChange{
		node:        n,
		current:     current,
		name:        "without destination " + destination.Name,
		text:        text,
		force:       force,
		generated:   true,
		onlyRemoves: true,
	}
	if err := change.computeDiff(ctx); err != nil {
		return err
	}

	status, err := n.Status(ctx)
	if err != nil {
		return err
	}
	change.diff.Notes = slices.Concat(change.diff.Notes, notesOnAlertsLeft(destination.Name, status),
		notesOnMutesLeft(destination.Name, inUse, status.Mutes))
	return change.apply(ctx, t)
}

// notesOnAlertsLeft returns notes that count the open and undelivered alerts of a destination that
// is being removed.
func notesOnAlertsLeft(name string, status v1.Status) []string {
	var notes []string
	for _, pipeline := range status.Pipelines {
		if pipeline.Destination() != name || pipeline.OfEvents() {
			continue
		}

		switch {
		case pipeline.Open == nil: // not counted
		case *pipeline.Open == 0:
			notes = append(notes, "no alert is open at "+name)
		default:
			notes = append(notes,
				fmt.Sprintf("%s has %s, and will get no close from the connector", name, formatOpenAlerts(*pipeline.Open)))
		}
		if undelivered := pipeline.Flow.Waiting + pipeline.OnHold + pipeline.Parked; undelivered > 0 {
			notes = append(notes, fmt.Sprintf("%s will not get %s", name,
				human.Count(undelivered, "change that is waiting or parked", "changes that are waiting or parked")))
		}
	}
	return notes
}

// notesOnMutesLeft returns notes about the mute windows and mutes that name a destination that is
// being removed. The mutes are not ended, because a rollback of the settings could not restore
// them.
func notesOnMutesLeft(name string, inUse *settings.Cluster, mutes []v1.Mute) []string {
	var notes []string
	for i, window := range inUse.MuteWindows {
		if window.Destination == name {
			notes = append(notes, fmt.Sprintf("MuteWindows[%d] is removed too, because it mutes only %s", i, name))
		}
	}
	for _, mute := range mutes {
		if mute.Destination == name && mute.Schedule == "" {
			notes = append(notes,
				fmt.Sprintf("mute %s stays until %s, and applies again if a destination is named %s before then",
					mute.ID, formatMuteTime(mute.Until), name))
		}
	}
	return notes
}
