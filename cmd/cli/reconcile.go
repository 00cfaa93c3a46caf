package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

func newReconcileCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "reconcile",
		Short: "confirm that many alerts have disappeared from SCOM, or that skipped ones stay unsent",
		Long: `Alerts that were sent and that SCOM no longer shows are closed at the destinations. If many disappear
at once (more than 20 and more than 5 %, or at least 5 and more than half), none is closed, because a change of the
SCOM account's scope looks the same. The status page shows how many. With several consoles, one that shows none of the
alerts is not used at all, since it may belong to another management group. If the alerts really were removed from
SCOM, confirm it. That covers the alerts that the last reconcile found missing. If a restart interrupts their closes,
the status asks again.

After a loss of data, pagers and chats get the Critical alerts of open monitors again, and skip the other open alerts.
The same command accepts that these are not sent, and ends the status's report and the alarm about the loss.`,
	}
	cmd.AddCommand(newReconcileConfirmCommand())
	return cmd
}

func newReconcileConfirmCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "confirm",
		Short:   "close the missing alerts, and accept the skipped ones",
		Long:    `Closes the missing alerts at the destinations, and accepts the skipped ones.`,
		Example: `  scomconnector reconcile confirm`,
	}
	return changeCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, _ string) error {
		const question = "Close at the destinations all alerts that the last reconcile found missing, and leave unsent any that were skipped after a restore?"
		if err := n.confirm(t, question); err != nil {
			return err
		}
		confirmed, err := n.Confirm(ctx)
		if err != nil {
			return err
		}

		var sentences []string
		if confirmed.DataLoss {
			sentences = append(sentences, "The loss of data is confirmed.")
		}
		acceptedOther := confirmed.Skipped > 0 || confirmed.DataLoss
		if confirmed.Vanished > 0 || !acceptedOther {
			sentences = append(sentences,
				fmt.Sprintf("Confirmed for %d alerts, summed over the destinations.", confirmed.Vanished),
				"A reconcile begins now, and closes those that are still missing from SCOM.")
		}
		if confirmed.Skipped > 0 {
			sentences = append(sentences, fmt.Sprintf("Accepted: %s, skipped after the restore, will not be sent.",
				formatOpenAlerts(confirmed.Skipped)))
		}
		return n.printResult(t, confirmed, strings.Join(sentences, " "))
	})
}
