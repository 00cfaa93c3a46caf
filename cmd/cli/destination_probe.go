package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"scomconnector/cmd/tools/doctor"
)

func newDestinationTestCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "test DESTINATION",
		Short: "test a destination from this machine",
		Long: `Does for one destination what doctor --probe-event does for all: it tests the connection from this
machine, posts a test event, and prints each result. Run it on the Primary or the Secondary, without --url. The node
need not be running.

With --page, it asks, and then opens a real incident that says it is a test. That pages whoever is on call, whatever
the Filter and the mutes are. The incident ends after a minute, or at Ctrl-C.

Exit code: 0 if the destination has accepted a test event, 1 if a failure prevents delivery, 3 if nothing has
failed but no test event was posted or accepted, as at a log table or under a rate limit.`,
		Example: `  scomconnector destination test ops
  scomconnector destination test on-call --page`,
	}
	flags := cmd.Flags()
	f := settingsPathFlags(flags)
	asJSON := jsonFlag(flags)
	page := flags.Bool("page", false, "open a real incident for a minute, to prove the key and the phone")
	yes := yesFlag(flags)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		opt := doctor.Options{Version: version, ClusterFile: f.cluster} // without --config, the settings in use
		f.applyDefaults(cmd.Context())
		opt.NodeFile = f.node
		opt.Dial = envOf(cmd.Context()).Dial
		switch {
		case *page && *asJSON:
			return usageError{errors.New("--page prints no JSON: its exit code has the result")}
		case *page:
			return confirmAndPage(cmd.Context(), terminalOf(cmd), opt, args[0], *yes)
		}
		return probeDestination(cmd.Context(), terminalOf(cmd), opt, args[0], *asJSON)
	}
	return cmd
}

func probeDestination(ctx context.Context, t terminal, opt doctor.Options, name string, asJSON bool) error {
	ctx, stop := untilInterrupt(ctx)
	defer stop()

	progress := newProgressLine(t.err)
	opt.Progress = func(step string) { progress.show("testing: " + step) }
	report, err := doctor.RunDestination(ctx, opt, name)
	progress.finish()
	if err != nil {
		return err
	}

	if err := printOutcome(t, asJSON, &report, report.OK, func() { report.Print(t.out) }); err != nil {
		return err
	}
	if !report.EventAccepted() {
		return errNothingSent
	}
	return nil
}
