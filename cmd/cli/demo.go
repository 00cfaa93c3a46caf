package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/spf13/cobra"

	"scomconnector/cmd/demo"
	"scomconnector/cmd/settings/preflight"
	"scomconnector/poller/kit/typedtime"
)

// maxStorm is the limit of --storm, because the simulators keep all alerts in memory. It equals one
// hour of the worst storm that has been reported.
const maxStorm = 200_000

// demoOptions are the flags of the demo.
type demoOptions struct {
	demo.Options
	duration     time.Duration // 0 means until Ctrl-C
	simulatorsIP string        // if set, only the simulators run, at this address
}

func newDemoCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "try it out: three nodes with a simulated SCOM, Moogsoft, pager and chat",
		Long: `Runs a cluster of three nodes (Primary, Secondary, witness) on this machine, and prints the address of
its pages. A simulated SCOM keeps raising and closing alerts. Moogsoft and Slack receive all of them, and PagerDuty,
ServiceNow and a mailbox only errors. These are simulated too. A second address shows what people would see there.
Close an alert in Moogsoft or PagerDuty, and SCOM and the others follow. The nodes' files are in a temporary folder
that is removed at the end. Ctrl-C stops the demo.`,
		Example: `  scomconnector demo --storm 20000
  scomconnector demo --fault lam
  scomconnector demo --azure`,
	}
	flags := cmd.Flags()
	opts := demoOptions{Version: version, Revision: revision}
	flags.BoolVar(&opts.Azure, "azure", false, "add a simulated workspace of Azure Monitor Logs as another destination")
	flags.Func("fault", "`WHAT` simulate a fault, to see how the pages report it: "+demo.DescribeFaults(),
		func(s string) (err error) {
			opts.Fault, err = demo.FindFault(s)
			return err
		})
	flags.Func("listen",
		"`IP:PORT` loopback address of the Primary's pages; by default 127.0.0.1:8085. If the port is in use, a free one is chosen",
		func(s string) (err error) {
			opts.Listen, err = netip.ParseAddrPort(s)
			if err != nil || !opts.Listen.Addr().IsLoopback() {
				return errors.New("accepted is a loopback address with a port, such as 127.0.0.1:9000")
			}
			return nil
		})
	flags.Func("simulators",
		"`IP` run only the simulators, for nodes that run elsewhere, as in deploy/compose.yaml: at this address, SCOM has port 8080 and "+
			"the LAM 8081; port 8082 shows which alerts have arrived and which are missing", func(s string) error {
			opts.simulatorsIP = s
			if net.ParseIP(s) == nil {
				return errors.New("accepted is an IP address of this machine, such as 127.0.0.1 or 0.0.0.0")
			}
			return nil
		})
	flags.Func("storm",
		"`N` also raise N alerts at once, and show how fast they are delivered; PagerDuty, Slack and the mailbox do not get them",
		func(s string) (err error) {
			opts.Storm, err = strconv.Atoi(s)
			if err != nil || opts.Storm < 0 || opts.Storm > maxStorm {
				return fmt.Errorf("accepted are 0 to %d", maxStorm)
			}
			return nil
		})
	flags.Func("for", "`TIME` stop after this time, such as 30s", func(s string) (err error) {
		opts.duration, err = typedtime.Length(s)
		if err != nil || opts.duration <= 0 {
			return errors.New("accepted is a time such as 30s, 5m or 1h")
		}
		return nil
	})
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return runDemo(cmd.Context(), terminalOf(cmd), opts) }
	return cmd
}

func runDemo(ctx context.Context, t terminal, opts demoOptions) error {
	ctx, stop := untilSignal(ctx, hclog.NewNullLogger(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if opts.duration > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, opts.duration)
		defer cancel()
	}
	if opts.simulatorsIP != "" {
		if opts.Storm > 0 || opts.Fault != nil || opts.Azure || opts.Listen.IsValid() {
			return usageError{errors.New("--storm, --fault, --azure and --listen are for the whole demo, not for --simulators")}
		}
		return simulatorsHint(demo.RunSimulators(ctx, t.out, opts.simulatorsIP))
	}
	return demo.Run(ctx, t.out, isTerminal(t.out), opts.Options)
}

// simulatorsHint adds a remedy to an error of listening at the address of --simulators.
func simulatorsHint(err error) error {
	if preflight.IsPortInUse(err) {
		return hintedError{
			err:  err,
			hint: "another program uses that port: stop it, or give --simulators another address of this machine; the ports are 8080, 8081 and 8082",
		}
	}
	return remedies{demo.ErrListen: "--simulators takes an address of this machine, such as 127.0.0.1"}.addTo(err)
}
