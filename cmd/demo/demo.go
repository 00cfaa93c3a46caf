// Package demo runs three nodes among a simulated SCOM and simulated destinations, for the command
// demo. Read demo.go first, then environment.go and scenario.go.
package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

// Options configure Run.
type Options struct {
	Listen netip.AddrPort // address of the Primary's pages; zero means the default
	Storm  int            // number of alerts to raise at once
	Fault  *Fault         // nil for none
	Azure  bool           // adds a workspace of Azure Monitor Logs as a destination

	Version, Revision string // of the program, which the nodes show
}

// Run runs the simulators and three nodes, until ctx is done or something fails. It shows
// its progress only if the output is a terminal.
func Run(ctx context.Context, to io.Writer, isTerminal bool, opts Options) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// Ignore SIGPIPE, as from "demo | head", which would end the process before it has removed its
	// files.
	signal.Ignore(syscall.SIGPIPE)
	defer signal.Reset(syscall.SIGPIPE)
	out := &screen{out: to, isTerminal: isTerminal, onWriteError: cancel}

	dir, err := os.MkdirTemp("", "scomconnector-demo-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	destinations := []destination{(*environment).startServiceNow}
	if opts.Azure {
		destinations = append(destinations, (*environment).startAzureWorkspace)
	}
	destinations = append(destinations, (*environment).startPagerDuty, (*environment).startSlack, (*environment).startMail)
	env, err := newEnvironment(dir, cmp.Or(opts.Listen, netip.MustParseAddrPort("127.0.0.1:8085")), destinations...)
	if err != nil {
		return err
	}
	defer env.Close()
	env.createPage()
	writePastWeek(ctx, env.nodes[0], time.Now())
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
		start("node "+n.id, func(ctx context.Context) error { return n.run(ctx, opts) })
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
