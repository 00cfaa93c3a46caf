package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

func newSendCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "send [ID]",
		Short: "send an alert that was filtered out, or send open alerts again",
		Long: `Sends one alert as SCOM shows it now, even if it is filtered out. Later changes of this alert and its
close are sent too. The Filter is not changed. ID is the alert's id in SCOM, which scomconnector trace shows. The
command works through any node. If SCOM or the destination is down, the cluster keeps the request and sends the alert
later, also after a failover.

With --open, it sends every alert again that is open at the destination. Use it if that has lost or dropped
them. A pager pages for each alert, and a chat posts each.

With --ended, it sends only the alerts that have ended at a destination with SyncBack and are still open in SCOM. The
Destinations page lists them. They include those that a timer has ended, and those whose monitor is unhealthy.
Such a timer starts again. One run sends a pager at most 1,000 Acknowledged alerts; the others stay listed.

Exit code: 0 if it is delivered, 1 if not or not yet; with --open or --ended, 0 once the cluster has saved the request.`,
		Example: `  scomconnector send 5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01
  scomconnector send --open --destination tickets
  scomconnector send --ended --destination pager`,
	}
	flags := cmd.Flags()
	to := flags.String("destination", "", "`DESTINATION` where to send it; needed if the settings have several destinations")
	open := flags.Bool("open", false,
		"instead of one alert, send all that are open at the destination; asks for confirmation")
	ended := flags.Bool("ended", false,
		"instead of one alert, send all that have ended at the destination and are open in SCOM; asks for confirmation")
	cmd.PreRunE = func(_ *cobra.Command, args []string) error {
		sendsMany := *open || *ended
		hasID := argText(args) != ""
		hasBothFlags := *open && *ended
		if sendsMany == hasID || hasBothFlags {
			return usageError{errors.New("send needs one of ID, --open and --ended")}
		}
		return nil
	}
	return changeCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, id string) error {
		if id == "" {
			return sendOpen(ctx, t, n, v1.OpenOrder{Destination: *to, Ended: *ended, DryRun: true})
		}
		n.announcePlan(ctx, t, "send", url.Values{"id": {id}, "destination": {*to}})
		sent, err := n.Send(ctx, v1.SendOrder{Alert: id, Destination: *to})
		if err != nil {
			return err
		}
		return printOutcome(t, n.json, sent, sent.Status == v1.SentDelivered, func() {
			fmt.Fprintln(t.out, v1.OneLine(sent.Text))
		})
	})

}

// sendOpen implements send --open and send --ended. It counts the alerts with a dry run, asks for
// confirmation, and then sends the request.
func sendOpen(ctx context.Context, t terminal, n *nodeClient, dryRun v1.OpenOrder) error {
	sent, err := n.SendOpen(ctx, dryRun)
	if sent.Uncompared > 0 {
		fmt.Fprintf(t.err, "warning: SyncBack has %s left to compare, so more may have ended\n",
			human.Count(sent.Uncompared, "alert", "alerts"))
	}
	switch {
	case err != nil:
		return err
	case sent.Open == 0 && sent.Ended:
		return n.printResult(t,
			sent, fmt.Sprintf("No alert is known to have ended at %s while it is open in SCOM: nothing was sent.",
				sent.Destination))
	case sent.Open == 0:
		return n.printResult(t, sent, fmt.Sprintf("No alert is open at %s: nothing was sent.", sent.Destination))
	case !n.json && sent.Ended:
		fmt.Fprintf(t.out,
			"%s ended at %s, but not in SCOM. This sends each again, whatever has ended it. A pager pages for each.\n",
			human.Count(sent.Open, "alert has", "alerts have"), v1.OneLine(sent.Destination))
	case !n.json:
		fmt.Fprintf(t.out, "This sends %s to %s again. A pager pages for each, and a chat posts each.\n",
			formatOpenAlerts(sent.Open), v1.OneLine(sent.Destination))
	}

	if err := n.confirm(t, "Send them?"); err != nil {
		return err
	}
	if sent, err = n.SendOpen(ctx, v1.OpenOrder{
		Destination: sent.Destination,
		Ended:       dryRun.Ended,
	}); err != nil {
		return err
	}
	return n.printResult(t, sent, fmt.Sprintf("The request is saved: the leader reads %s from SCOM, and sends each to %s.",
		formatOpenAlerts(sent.Open), sent.Destination))
}

func formatOpenAlerts(n int) string {
	return fmt.Sprintf("%d open %s", n, human.Plural(n, "alert", "alerts"))
}

// printMoves prints what becomes of the open alerts of each destination that gets a new receiver.
func printMoves(w io.Writer, moves []v1.Move) {
	for _, m := range moves {
		open := "its open alerts"
		if m.Open != nil {
			open = formatOpenAlerts(*m.Open)
		}
		result := "The new system gets only later changes."
		if m.Resent {
			result = "The new system is sent " + open + "."
		}
		fmt.Fprintf(w, "\nDestination %s gets a new address or key. %s The old one keeps %s, and gets no more closes.\n",
			v1.OneLine(m.Destination), result, open)
	}
}

// printRewinds prints the rewind command for each destination that a rollback returns to its
// earlier receiver. until is when that receiver was replaced.
func printRewinds(w io.Writer, moves []v1.Move, until time.Time) {
	const margin = 5 * time.Minute // for changes that were still undelivered then
	for _, m := range moves {
		fmt.Fprintf(w,
			"If another system got the changes of %s meanwhile, this one lacks them, including closes. This sends them:\n"+
				"  scomconnector cursors rewind alerts/%[1]s --to %s\n", v1.OneLine(m.Destination),
			until.Add(-margin).UTC().Format(time.RFC3339))
	}
}
