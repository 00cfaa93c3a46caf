package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/spf13/cobra"

	"scomconnector/poller/kit/typedtime"
)

// maxStorm is the limit of --storm, because the simulators keep all alerts in memory. It equals one
// hour of the worst storm that has been reported.
const maxStorm = 200_000

// demoOptions are the flags of the demo.
type demoOptions struct {
	listen       netip.AddrPort // address of the Primary's pages; zero means the default
	duration     time.Duration  // 0 means until Ctrl-C
	storm        int            // number of alerts to raise at once
	fault        demoFault
	azure        bool
	simulatorsIP string // if set, only the simulators run, at this address
}

func newDemoCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "try it out: three nodes with a simulated SCOM, Moogsoft, pager and chat",
		Long: `Runs a cluster of three nodes (Primary, Secondary, witness) on this machine, and prints the address of
its pages. A simulated SCOM keeps raising and closing alerts. Moogsoft and Slack receive all of them, and PagerDuty
and ServiceNow only errors. These are simulated too. A second address shows what people would see in Moogsoft,
PagerDuty and Slack. Close an alert there, and SCOM and the others follow. The nodes' files are in a temporary folder
that is removed at the end. Ctrl-C stops the demo.`,
		Example: `  scomconnector demo --storm 20000
  scomconnector demo --fault lam
  scomconnector demo --azure`,
	}
	flags := cmd.Flags()
	var opts demoOptions
	flags.BoolVar(&opts.azure, "azure", false, "add a simulated workspace of Azure Monitor Logs as another destination")
	flags.Func("fault", "`WHAT` simulate a fault, to see how the pages report it: "+describeDemoFaults(),
		func(s string) (err error) {
			opts.fault, err = findDemoFault(s)
			return err
		})
	flags.Func("listen",
		"`IP:PORT` loopback address of the Primary's pages; by default 127.0.0.1:8085. If the port is in use, a free one is chosen",
		func(s string) (err error) {
			opts.listen, err = netip.ParseAddrPort(s)
			if err != nil || !opts.listen.Addr().IsLoopback() {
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
		"`N` also raise N alerts at once, and show how fast they are delivered; PagerDuty and Slack do not get them",
		func(s string) (err error) {
			opts.storm, err = strconv.Atoi(s)
			if err != nil || opts.storm < 0 || opts.storm > maxStorm {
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
		if opts.storm > 0 || opts.fault.name != "" || opts.azure || opts.listen.IsValid() {
			return usageError{errors.New("--storm, --fault, --azure and --listen are for the whole demo, not for --simulators")}
		}
		return runSimulators(ctx, t.out, opts.simulatorsIP)
	}
	return runDemoCluster(ctx, t.out, opts)
}

// runDemoCluster runs the simulators and three nodes, until ctx is done or something fails.
func runDemoCluster(ctx context.Context, to io.Writer, opts demoOptions) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// Ignore SIGPIPE, as from "demo | head", which would end the process before it has removed its
	// files.
	signal.Ignore(syscall.SIGPIPE)
	defer signal.Reset(syscall.SIGPIPE)
	out := &demoScreen{out: to, isTerminal: isTerminal(to), onWriteError: cancel}

	dir, err := os.MkdirTemp("", "scomconnector-demo-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	destinations := []demoDestination{(*demoEnvironment).startServiceNow}
	if opts.azure {
		destinations = append(destinations, (*demoEnvironment).startAzureWorkspace)
	}
	destinations = append(destinations, (*demoEnvironment).startPagerDuty, (*demoEnvironment).startSlack)
	env, err := newDemoEnvironment(dir, cmp.Or(opts.listen, netip.MustParseAddrPort("127.0.0.1:8085")), destinations...)
	if err != nil {
		return err
	}
	defer env.Close()
	env.createPage()
	out.printLine("Starting the demo. Its files and logs are in %s", dir)

	var wg sync.WaitGroup
	defer wg.Wait()
	failures := make(chan error, len(env.nodes)+1)
	start := func(name string, run func(context.Context) error) {
		wg.Go(func() {
			if err := run(ctx); err != nil {
				failures <- fmt.Errorf("%s: %w", name, err)
				cancel()
			}
		})
	}
	for _, n := range env.nodes {
		start("node "+n.id, n.run)
	}
	start("the demo's page", env.servePage)

	if err = env.runScenario(ctx, out, opts); ctx.Err() != nil {
		err = nil
	}
	select {
	case err = <-failures:
	default:
	}
	cancel()
	out.printLine("Stopping the demo.")
	return err
}
