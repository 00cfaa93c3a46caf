package cli

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/typedtime"
)

func newCursorsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cursors",
		Short: "show each destination's cursor, or rewind it to send alerts again",
		Long: `A cursor is the time up to which a destination has all changes. If a destination has lost alerts, for
example because its database was restored, rewind the cursor to send them again.`,
	}
	cmd.AddCommand(
		readCommand(&cobra.Command{
			Use:     "show",
			Aliases: []string{"list"},
			Short:   "show each destination's cursor, and how far it can be rewound",
			Example: `  scomconnector cursors show`,
		}, showCursors),
		newCursorsRewindCommand(),
	)
	return withDefaultSubcommand(cmd, "show")
}

func newCursorsRewindCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rewind [CURSOR]",
		Short: "rewind a cursor, to send alerts again",
		Long: `Shows what will be sent again, asks for confirmation, and rewinds the cursor to --to; CURSOR is
needed if there are several. Everything in SCOM that has changed since then is sent again, the oldest first; new
alerts may wait until that is done. Events keep their signatures. A cursor cannot be moved forward, so nothing is
skipped. At most 7 days back: by default SCOM deletes resolved alerts after that.

A rewind begins OverlapSeconds before --to.`,
		Example: `  scomconnector cursors rewind --to 6h`,
	}
	to := cmd.Flags().String("to", "", "`TIME` "+typedtime.PastForms)
	return changeCommand(cmd, func(ctx context.Context, t terminal, n *nodeClient, pipeline string) error {
		return rewindCursor(ctx, t, n, pipeline, *to)
	})
}

func showCursors(ctx context.Context, t terminal, n *nodeClient, _ string) error {
	list, err := n.Cursors(ctx, time.Time{})
	if err != nil {
		return err
	}
	if n.json {
		return printJSON(t, v1.CursorList{Cursors: list})
	}
	if len(list) == 0 {
		fmt.Fprintln(t.out, "There is no cursor yet: the cluster has no settings, or has not begun to poll.")
		return nil
	}
	w := newTable(t.out, "CURSOR\tDELIVERED UP TO\tREMEMBERED\tREWOUND\tREWIND LIMIT")
	for _, p := range list {
		fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%s\n", cell(p.Pipeline, 80), formatTime(p.Cursor), p.Remembered,
			p.Rewinds, formatTime(p.Earliest))
	}
	return w.Flush()
}

func rewindCursor(ctx context.Context, t terminal, n *nodeClient, pipeline, typed string) error {
	to, err := parseRewindTime(typed, time.Now())
	if err != nil {
		return err
	}
	order := url.Values{"pipeline": {pipeline}, "to": {to.Format(time.RFC3339Nano)}}
	if err := n.confirmPlan(ctx, t, "rewind", order, "Rewind now?"); err != nil {
		return err
	}
	rewound, err := n.Rewind(ctx, v1.RewindOrder{Pipeline: pipeline, To: to})
	if err != nil {
		return err
	}
	return n.printResult(t,
		rewound, fmt.Sprintf("Rewound to %s; cursors show and the status page show its progress.", formatTime(rewound.To)))
}

// parseRewindTime parses the value of --to, which is a time or a duration before now.
func parseRewindTime(typed string, now time.Time) (time.Time, error) {
	if typed == "" {
		return time.Time{}, usageError{errors.New("cursors rewind needs --to TIME, such as 2026-01-02T03:04:05Z, 6h or 7d")}
	}
	to, err := typedtime.Past(typed, now)
	if err != nil {
		return to, usageError{fmt.Errorf("--to %q: %w", clip(typed, 60), err)}
	}
	return to.UTC(), nil
}
