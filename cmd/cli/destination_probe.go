package cli

import (
	"context"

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

Exit code: 0 if the receiver has accepted a test event, 1 if a failure prevents delivery, 3 if nothing has
failed but no test event was posted or accepted, as at a log table or under a rate limit.`,
		Example: `  scomconnector destination test ops`,
	}
	flags := cmd.Flags()
	f := settingsPathFlags(flags)
	asJSON := jsonFlag(flags)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		opt := doctor.Options{Version: version, ClusterFile: f.cluster} // without --config, the settings in use
		f.applyDefaults(cmd.Context())
		opt.NodeFile = f.node
		opt.Dial = envOf(cmd.Context()).Dial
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
