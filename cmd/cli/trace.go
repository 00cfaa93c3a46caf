package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/typedtime"
)

func newTraceCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "trace [TEXT...]",
		Short: "find an alert: delivered, filtered out or late, and why",
		Long: `Finds alerts and shows their outcome at each destination that selects them: delivered, not delivered or
unconfirmed, with the recorded cause. If no destination selects an alert, it shows why.

TEXT is part of a host, alert name or object, or an alert ID from SCOM, in any letter case. *
matches any text, and all words must match. A time such as 02:10, 2:10 PM or 2026-01-31T02:10 searches 30 minutes
before and after it. Times are in this terminal's time zone. A search by ID also reads the alert's description from
SCOM, and a summary's ID lists the alerts that it holds. The command works on any node.

Outcomes: filtered or held (filtered out), waiting or on-hold (queued, retrying or on hold), muted, summarised, parked,
late (by more than a minute), delivered, quiet (skipped, or nothing new to send), no-pager (Critical, and selected
by no destination that pages)

Exit code: 0 if the search ran, even if nothing matched.`,
		Example: `  scomconnector trace sql07 02:10
  scomconnector trace 5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01 --all
  scomconnector trace --last 1h --what filtered`,
	}
	flags := cmd.Flags()
	all := flags.Bool("all", false, "explain every destination, and print every step with its time")
	last := flags.String("last", "", "`SPAN` search only this much recent time: 30m, 6h, 7d")
	from := flags.String("from", "", "`TIME` search from this time: "+typedtime.PastForms)
	to := flags.String("to", "", "`TIME` search up to this time")
	outcome := flags.String("what", "", "`OUTCOME` filter by one of the outcomes above")
	destination := flags.String("destination", "", "`NAME` explain only this destination, even if it does not select an alert")
	return readCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, text string) error {
		query := v1.TraceQuery{Text: text, Destination: *destination, What: cmp.Or(outcomeAliases[*outcome], *outcome)}
		if query.What != "" && !slices.Contains(v1.Traces, query.What) {
			return usageError{fmt.Errorf("--what %q: must be one of %s", clip(query.What, 40), strings.Join(v1.Traces, ", "))}
		}
		if *last != "" && *from != "" {
			return usageError{fmt.Errorf("--last and --from cannot be used together")}
		}
		for _, f := range []struct {
			name, text string
			at         *time.Time
		}{{"last", *last, &query.From}, {"from", *from, &query.From}, {"to", *to, &query.To}} {
			if f.text == "" {
				continue
			}
			at, err := typedtime.Past(f.text, time.Now())
			if err != nil {
				return usageError{fmt.Errorf("--%s: %w", f.name, err)}
			}
			*f.at = at.UTC()
		}
		if query.Text == "" && !query.HasLimits() {
			return usageError{fmt.Errorf(
				"trace needs something to search for: part of a host, alert name or object, an ID, a time, or --last")}
		}

		query.Zone, query.Offset = localZone()
		found, err := n.Trace(ctx, query)
		if err != nil {
			return err
		}
		if n.json {
			return printJSON(t, found)
		}
		printTrace(t, found, *all)
		return nil
	})
}

// outcomeAliases maps the names of outcomes on the web pages to their names in the API.
var outcomeAliases = map[string]string{"filtered": v1.TracedHeld, "on-hold": v1.TracedWaiting}
