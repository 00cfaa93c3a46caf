package main

import (
	"context"
	"flag"
	"os"
	"os/signal"
	"syscall"

	"scomconnector/cmd/tools/doctor"
)

var destinationTestCommand = command{
	name: "test", arg: "NAME",
	about: "does for one destination what doctor --probe-event does for all: it tests the connection from this machine, " +
		"posts a test event, and prints each result. Run it on the Primary or the Secondary, without --url. The node need not be running",
	flags: func(fs *flag.FlagSet) action {
		f := settingsPathFlags(fs)
		asJSON := jsonFlag(fs)
		return func(t terminal, name string) error {
			opt := doctor.Options{Version: version, ClusterFile: f.cluster} // without --config, the settings in use
			f.applyDefaults()
			opt.NodeFile = f.node
			return probeDestination(t, opt, name, *asJSON)
		}
	},
}

func probeDestination(t terminal, opt doctor.Options, name string, asJSON bool) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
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
