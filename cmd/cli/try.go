package cli

import (
	"context"
	"fmt"
	"net/url"
	"strconv"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
)

func newTryCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "try DESTINATION|lam|scom",
		Short: "retry a destination or SCOM server that is down, without waiting",
		Long: `Makes the leader retry a failed destination or SCOM server immediately, and shows the result. This
takes up to 30 seconds, works through any node, and is limited to once in 5 seconds. scomconnector status shows the
next automatic retry.

  DESTINATION   the destination of this name
  lam           the destinations, of any type, that are down
  scom          the SCOM servers that are down

Exit code: 0 if it works, 1 if it fails or could not be retried.`,
		Example: `  scomconnector try pager`,
	}
	unlocked := cmd.Flags().Bool("unlocked",
		false, "confirm that the account was unlocked, or its password corrected in the directory. "+
			"This resets the count of rejected logons")
	return readCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, target string) error {
		request := v1.TryOrder{What: target, Unlocked: *unlocked}
		if target != v1.TryLAM && target != v1.TrySCOM {
			request.What = v1.TryLAM
			request.Destination = target
		}
		n.announcePlan(ctx, t, "try", url.Values{
			"what": {request.What}, "destination": {request.Destination}, "unlocked": {strconv.FormatBool(*unlocked)},
		})
		result, err := n.Try(ctx, request)
		if err != nil {
			return err
		}
		return printOutcome(t, n.json, result, result.Works, func() { fmt.Fprintln(t.out, v1.OneLine(result.Text)) })
	})
}
