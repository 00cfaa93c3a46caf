package demo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"scomconnector/api/client"
	"scomconnector/cmd/demo/site"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

const (
	// stepTimeout is how long the demo waits for each step of its scenario.
	stepTimeout = 30 * time.Second
	// retention is how often the simulators are pruned, and the age from which finished alerts
	// are dropped. It bounds their memory, so that a demo can run for days.
	retention = time.Hour
)

// runScenario prints the addresses, plays the examples, and then keeps raising alerts until ctx is
// done. Even with all flags, its output has fewer than 24 lines of 80 characters, so the addresses
// stay on the screen.
func (s *environment) runScenario(ctx context.Context, out *screen, opts Options) error {
	servers := site.New(s.group)
	if err := s.awaitLeader(ctx, s.nodes[0].url); err != nil {
		return err
	}
	out.printLine("\nOpen %s in a browser. Ctrl-C stops the demo.", s.nodes[0].url)
	out.printLine("That is the Primary, which is the leader. The other nodes are at\n%s (Secondary) and %s (witness).",
		s.nodes[1].url, s.nodes[2].url)
	out.printLine(
		"\nOpen %s to see what Moogsoft, PagerDuty, Slack and a mailbox show.\n"+
			"Close an alert there, or acknowledge it under \"Details and actions\".",
		s.pageURL())

	if err := s.playExamples(ctx, out, servers); err != nil {
		return err
	}
	if opts.Storm > 0 {
		if err := s.raiseStorm(ctx, out, opts.Storm); err != nil {
			return err
		}
	}
	if opts.Fault != nil {
		opts.Fault.inject(s)
		out.printLine("Simulated fault: %s.", opts.Fault.description)
	}

	var wg sync.WaitGroup
	wg.Go(func() { s.showTotals(ctx, out) })
	wg.Go(func() { s.pruneSimulators(ctx) })
	wg.Go(func() { servers.RunStorm(ctx) })
	servers.Run(ctx)
	wg.Wait()
	return nil
}

// playExamples raises the first alerts. It waits until the simulators show the outcome of three
// examples, and prints them.
func (s *environment) playExamples(ctx context.Context, out *screen, servers *site.Site) error {
	var warningID, errorID string
	for _, f := range site.InitialFaults {
		switch id := servers.Raise(f); {
		case f.Equal(site.DiskLow):
			warningID = id
		case f.Equal(site.SalesOffline):
			errorID = id
		}
	}
	if err := awaitDelivery(ctx, errorID, s.receivers()); err != nil {
		return err
	}
	if err := awaitDelivery(ctx, warningID, s.receivers()[:1]); err != nil {
		return err
	}
	closedID := servers.Raise(site.BackupFailed)
	if err := awaitDelivery(ctx, closedID, s.receivers()); err != nil {
		return err
	}

	names := lists.Map(s.receivers(), func(r receiver) string { return r.name })
	out.printLine("\nSCOM and the destinations are simulated. Search the first page for these:")
	out.printLine("  sql07  Critical, delivered to %s", human.List(names, "and"))
	out.printLine("  web03  a warning, delivered to Moogsoft and filtered out for ServiceNow")
	if err := s.closeFromMoogsoft(ctx, closedID); err != nil {
		return err
	}
	out.printLine("  app12  closed in Moogsoft; the connector has closed it in SCOM too")
	out.printLine("In a minute, 25 servers fail at once. PagerDuty and Slack get a summary.")
	return nil
}

func awaitDelivery(ctx context.Context, id string, to []receiver) error {
	for _, r := range to {
		if err := await(ctx, "an alert did not reach "+r.name, func(context.Context) bool {
			return r.hasReceived(id)
		}); err != nil {
			return err
		}
	}
	return nil
}

// closeFromMoogsoft closes an alert in the simulated Moogsoft, and waits until SCOM has closed it
// too.
func (s *environment) closeFromMoogsoft(ctx context.Context, id string) error {
	if err := s.page.Moogsoft.Close(ctx, id); err != nil {
		return err
	}
	return await(ctx, "the close request was accepted, but SCOM did not close the alert", func(context.Context) bool {
		a, _ := s.group.Get(id)
		return a.ResolutionState == scomtest.Closed
	})
}

// raiseStorm raises n alerts at once and shows how fast they are delivered to Moogsoft.
func (s *environment) raiseStorm(ctx context.Context, out *screen, n int) error {
	before := s.lam.Counts().Events
	start := time.Now()
	raised := make(chan error, 1)
	go func() {
		_, err := s.group.RaiseStorm(ctx, n, 2*time.Second)
		raised <- err
	}()
	for delivered := 0; delivered < n; delivered = s.lam.Counts().Events - before {
		out.showProgress(fmt.Sprintf("Storm: %s of %s alerts delivered", human.Number(delivered), human.Number(n)))
		if !retry.Sleep(ctx, 100*time.Millisecond) {
			return errors.Join(ctx.Err(), <-raised)
		}
	}
	took := time.Since(start).Seconds()
	out.printLine("Storm: %s delivered in %.1f s (%s/s), %s.",
		human.Count(n, "alert", "alerts"), took, human.Number(int(float64(n)/took)),
		human.Count(s.lam.Counts().Duplicates, "duplicate", "duplicates"))
	return <-raised
}

// showTotals updates the totals of delivered events on the last line, until ctx is done.
func (s *environment) showTotals(ctx context.Context, out *screen) {
	for range retry.Every(ctx, time.Second) {
		totals := lists.Map(s.receivers(), func(r receiver) string { return human.Number(r.Counts().Events) + " to " + r.name })
		out.showProgress(totalsLine(totals))
	}
}

// totalsLine formats the totals. It drops the last ones if they do not fit into 80 columns, because
// a wrapped line cannot be overwritten.
func totalsLine(totals []string) string {
	line := "Delivered: " + strings.Join(totals, ", ")
	if len(line) >= 80 {
		return totalsLine(totals[:len(totals)-1])
	}
	return line
}

// pruneSimulators periodically drops the recorded events, and the finished alerts that are older
// than retention, until ctx is done.
func (s *environment) pruneSimulators(ctx context.Context) {
	for retry.Sleep(ctx, retention) {
		before := time.Now().Add(-retention)
		s.group.Groom(before)
		for _, r := range s.receivers() {
			r.Groom(before)
		}
	}
}

// receivers returns the simulators of all destinations, beginning with Moogsoft.
func (s *environment) receivers() []receiver {
	return append([]receiver{{name: "Moogsoft", simulator: s.lam}}, s.otherReceivers...)
}

// hasReceived reports whether the destination has accepted an event for the alert. It searches the
// whole body, because each type of destination has the ID in a different field.
func (r receiver) hasReceived(id string) bool {
	return slices.ContainsFunc(r.Received(), func(e publishertest.Event) bool {
		return bytes.Contains(e.Body, []byte(id))
	})
}

// awaitLeader waits until the node at url is the leader, using the same check as a load balancer.
func (s *environment) awaitLeader(ctx context.Context, url string) error {
	node := client.New(url, "")
	return await(ctx, "the Primary did not become leader", func(ctx context.Context) bool {
		leads, err := node.Leads(ctx)
		return err == nil && leads
	})
}

// await polls done until it returns true. After stepTimeout it returns an error that begins
// with failure.
func await(ctx context.Context, failure string, done func(context.Context) bool) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stepTimeout, fmt.Errorf("%s within %v", failure, stepTimeout))
	defer cancel()
	for !done(ctx) {
		if !retry.Sleep(ctx, 50*time.Millisecond) {
			return context.Cause(ctx)
		}
	}
	return nil
}
