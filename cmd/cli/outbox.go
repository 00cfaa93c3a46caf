package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

func newOutboxCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "outbox",
		Short: "list the close requests that are waiting for SCOM",
		Long: `Lists the close requests from destinations that are waiting for SCOM, with their sender, time and
progress. Requests that SCOM has rejected permanently are parked: parked list shows them.`,
		Example: `  scomconnector outbox
  scomconnector outbox --settled --url https://scomc1.contoso.com:8085 --ca cluster-ca.crt --token-file read-token`,
	}
	cmd.AddCommand(newOutboxListCommand())
	return withDefaultSubcommand(cmd, "list")
}

func newOutboxListCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "list the close requests"}
	settled := cmd.Flags().Bool("settled", false,
		"also show the last 100 finished requests with their outcome; --json always has them")
	return readCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, _ string) error {
		list, err := n.Outbox(ctx)
		if err != nil {
			return err
		}
		if n.json {
			return printJSON(t, list)
		}
		if err := printOutbox(t, list); err != nil || !*settled {
			return err
		}
		return printSettled(t, list.Settled)
	})
}

func printOutbox(t terminal, list v1.OutboxList) error {
	if list.Error != "" {
		fmt.Fprintf(t.out, "Blocked: %s\n", cell(list.Error, 500))
	}
	if list.Pending == 0 && len(list.Entries) == 0 {
		fmt.Fprintln(t.out, "No close requests are waiting for SCOM.")
		return nil
	}
	fmt.Fprintf(t.out, "Close requests waiting for SCOM: %d, the oldest since %s.\n",
		list.Pending, formatTime(list.Oldest))
	if list.Pending > len(list.Entries) {
		fmt.Fprintf(t.out, "The oldest %d of them:\n", len(list.Entries))
	}
	w := newTable(t.out, "ID\tALERT\tACTION\tBY\tACCEPTED\tON\tPROGRESS")
	for _, e := range list.Entries {
		printRow(w, cell(e.ID, 40), cell(e.Alert, 40), requestedAction(e), cell(e.From, 60), formatTime(e.At),
			cell(e.Node, 40), cell(e.Stands, 100))
	}
	return w.Flush()
}

func printSettled(t terminal, settled []v1.SettledEntry) error {
	fmt.Fprintln(t.out)
	if len(settled) == 0 {
		fmt.Fprintln(t.out, "None has finished within the last day.")
		return nil
	}
	w := newTable(t.out, "ID\tALERT\tACTION\tBY\tACCEPTED\tFINISHED\tOUTCOME")
	for _, e := range settled {
		outcome := human.Join(": ", e.Status, e.Reason)
		requested := requestedAction(v1.OutboxEntry{State: e.State, Fields: e.Fields})
		printRow(w, cell(e.ID, 40), cell(e.Alert, 40), requested, cell(e.From, 60), formatTime(e.Asked), formatTime(e.At),
			cell(outcome, 160))
	}
	return w.Flush()
}

// requestedAction returns the change that a close request asks for, as a table cell.
func requestedAction(e v1.OutboxEntry) string { return cell(page.RequestedChange(e), 80) }
