package cli

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"strconv"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
)

func newTransferCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "transfer [NODE]",
		Short: "make another node the leader (planned failover)",
		Long: `Makes another node the leader in a planned failover. It continues where the old leader stopped, so
nothing is lost. To keep the Primary on standby, use maintenance instead: after a transfer it becomes the leader again
automatically (Failback).

Exit code: 0 once that node is the leader; 1 if it was refused.`,
		Example: `  scomconnector transfer secondary`,
	}
	flags := cmd.Flags()
	var request v1.TransferOrder
	flags.StringVar(&request.To, "to", "",
		"`NODE` the same as NODE: the new leader or its host; not needed if there is only one standby")
	flags.BoolVar(&request.Force, "force", false,
		"even if that node cannot reach SCOM or a destination, or has a different password; all other checks still apply")
	return changeCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, to string) error {
		request.To = cmp.Or(request.To, to)
		if to != "" && to != request.To {
			return usageError{errors.New("name the new leader only once")}
		}
		n.announcePlan(ctx, t, "transfer", url.Values{"to": {request.To}, "force": {strconv.FormatBool(request.Force)}})
		leadership, err := n.Transfer(ctx, request)
		if err != nil {
			return err
		}
		defer printStopWarning(t, leadership)
		return n.printResult(t, leadership, leaderSentence(leadership.Leader))
	})
}

func leaderSentence(node string) string {
	if node == "" {
		return "No leader is known."
	}
	return v1.OneLine(node) + " is the leader."
}
