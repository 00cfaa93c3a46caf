package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"scomconnector/cmd/tools/doctor"
	"scomconnector/poller/alert"
)

func newDoctorCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "test the connections to SCOM, the destinations and the other nodes",
		Long: `Tests the path from SCOM to the destinations from this machine, and prints a line for each check with
its result and what to do. It checks DNS, TCP, TLS and certificate expiry, logon, permissions, SCOM's version, clocks,
a poll of the last hour, each destination, the other nodes, etcd if it is used, and the disk. It reads the open
alerts, finds one again by its time and its id, and counts those of each entry of Groups. It works with or without a
running node; a running node adds the cluster's state, and lets it test whether SyncBack finds the open alerts. It
takes at most four minutes.

The first line says which settings were tested: the file that --config names, else the settings in use, else the node's
file. The last line counts failures, warnings and skipped checks. A skipped check shows "not tried".

It changes nothing and sends no alert. It logs on once to each web console, and not at all while logons are paused to
avoid a lockout. A password that a proxy or a destination rejects is not tried again.

The JSON is {"node","version","time","ok","text","hops":[{"part","name","step","result","seen","do","ms"}]}; result is
"ok", "warning", "fail" or "not tried". Fields may be added, but are never renamed.

Exit code: 1 if a failure prevents delivery, else 0.`,
		Example: `  scomconnector doctor --node /etc/scomconnector/node.json
  scomconnector doctor --probe-lam --moogsoft https://moog.contoso.com`,
	}
	flags := cmd.Flags()
	f := settingsPathFlags(flags)
	opt := doctor.Options{Version: version}
	flags.StringVar(&opt.URL, "url", "", "`URL` the running node's address (default: from node.json)")
	tokenFile := flags.String("token-file", "",
		"`FILE` the read token, if the node requires one (default: ReadTokenFile of node.json)")
	flags.StringVar(&opt.ProbeWriteAlert, "probe-write", "",
		"`ID` close this alert in SCOM, to test the account's permission")
	flags.BoolVar(&opt.ProbeEvent, "probe-event", false,
		"post a test alert's close to each destination that takes one, and a large one to a LAM; "+
			"a webhook without CloseUrl may treat it as a new alert")
	flags.BoolVar(&opt.ProbeEvent, "probe-lam", false, "the same as --probe-event")
	flags.BoolVar(&opt.ForceLogOn, "force", false,
		"log on even while logons are paused, which may lock the account; send stored secrets to the new hosts of --config")
	bundle := flags.String("bundle", "",
		"`FILE` also write a support bundle (zip): this result, each node's status, the settings without "+
			"secrets, the log, and the structure of SCOM's responses. It is sent nowhere")
	moogsoftOptions := readBackFlags(flags)
	asJSON := jsonFlag(flags)
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		t := terminalOf(cmd)
		opt.Moogsoft, err = moogsoftOptions(t, opt.ProbeEvent)
		if err != nil {
			return err
		}
		opt.ClusterFile = f.cluster
		f.applyDefaults(cmd.Context())
		opt.NodeFile = f.node
		opt.Dial = envOf(cmd.Context()).Dial
		return runDoctor(cmd.Context(), t, opt, *tokenFile, *bundle, *asJSON)
	}
	return cmd
}

func runDoctor(ctx context.Context, t terminal, opt doctor.Options, tokenFile, bundleFile string, asJSON bool) error {
	if opt.ProbeWriteAlert != "" {
		if _, err := alert.ParseID(opt.ProbeWriteAlert); err != nil {
			return usageError{fmt.Errorf("--probe-write %q: expected the ID of an alert, a GUID such as 5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01, "+
				"as the page and SCOM show it", clip(opt.ProbeWriteAlert, 60))}
		}
	}
	if tokenFile != "" {
		var err error
		opt.Token, err = readTokenFile(t, tokenFile)
		if err != nil {
			return hintedError{
				err:  fmt.Errorf("read the token: %w", err),
				hint: "--token-file names the file that the node's ReadTokenFile names",
			}
		}
	}

	ctx, stop := untilInterrupt(ctx)
	defer stop()
	progress := newProgressLine(t.err)
	opt.Progress = func(step string) { progress.show("testing: " + step) }
	if bundleFile != "" {
		return runDoctorWithBundle(ctx, t, opt, bundleFile, progress, asJSON)
	}
	report := doctor.Run(ctx, opt)
	progress.finish()
	return printOutcome(t, asJSON, &report, report.OK, func() { report.Print(t.out) })
}
