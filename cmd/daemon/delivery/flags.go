package delivery

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"scomconnector/cluster/state"
	"scomconnector/poller"
)

// setFlags raises and clears flags of a pipeline. It proposes nothing if they are so already.
func (r *Runner) setFlags(ctx context.Context, propose func(context.Context, state.Op) (state.Result, error), pipeline string, raise, drop []string) error {
	p, _ := r.state.Pipeline(pipeline)
	op := state.Commit{Pipeline: pipeline, Rewinds: p.Rewinds}
	op.Raised = slices.DeleteFunc(slices.Clone(raise), func(flag string) bool { return slices.Contains(p.Raised, flag) })
	op.Cleared = slices.DeleteFunc(p.Raised, func(flag string) bool { return !slices.Contains(drop, flag) || slices.Contains(raise, flag) })
	if len(op.Raised)+len(op.Cleared) == 0 {
		return nil
	}
	if res, err := propose(ctx, op); err != nil || res.Err != nil {
		return fmt.Errorf("record the flags of %s: %w", pipeline, cmp.Or(err, res.Err))
	}
	return nil
}

// flagSelectionSum is the checksum of the Filter, Groups and Computers with which a pipeline last began, if it has any.
const flagSelectionSum poller.CountFlag = poller.FlagPrefix + "selection-"

// flagSelection has a pipeline judge the open alerts again if its selection has changed, also under another leader.
func (c *crew) flagSelection(ctx context.Context, l *line) error {
	p, _ := c.state.Pipeline(l.name)
	sum := int(crc32.ChecksumIEEE([]byte(l.destination.Selection())) >> 1)
	flags, before := flagSelectionSum.In(p.Raised)
	if sum == before || l.events() {
		return nil
	}
	raise := []string{flagSelectionSum.With(sum)}
	if p.Started {
		raise = append(raise, poller.FlagNewFilter)
	}
	return c.setFlags(ctx, c.term.Propose, l.name, raise, flags)
}

// updateFlags records what the running pipelines have found out, for later terms.
func (c *crew) updateFlags(ctx context.Context) {
	for _, w := range c.shown {
		if w.pipeline == nil || w.retired {
			continue
		}
		s := w.pipeline.Status()
		err := c.setCount(ctx, w.name, poller.FlagVanished, max(s.Vanished, s.Confirmed))
		err = cmp.Or(err, c.setFlag(ctx, w.name, poller.FlagReconcileFails, s.ReconcileFails))
		if err := cmp.Or(err, c.countSkipped(ctx, w), c.flagAdmissions(ctx, w)); err != nil { // the next call tries again
			c.Log.Debug("a flag was not recorded", "error", err)
		}
	}
}

// flagConsole begins the flag of a console that is known to belong to the pipeline's management group.
const flagConsole = poller.FlagPrefix + "console-"

// admissions are the consoles that any pipeline has a flag for.
func (r *Runner) admissions() (all []string) {
	for _, p := range r.state.Pipelines() {
		if p.RemovedAt.IsZero() { // the flags of a removed one are out of date
			all = append(all, admissionsIn(p.Raised)...)
		}
	}
	return all
}

func admissionsIn(raised []string) (all []string) {
	for _, flag := range raised {
		if admission, is := strings.CutPrefix(flag, flagConsole); is {
			all = append(all, admission)
		}
	}
	return all
}

// flagAdmissions records the admitted consoles, since the alerts that prove their management group may be gone after a restart.
func (c *crew) flagAdmissions(ctx context.Context, w *worker) error {
	flags := func(admissions []string) (all []string) {
		for _, a := range admissions {
			all = append(all, flagConsole+a)
		}
		return all
	}
	p, _ := c.state.Pipeline(w.name)
	before := admissionsIn(p.Raised)
	return c.setFlags(ctx, c.term.Propose, w.name, flags(c.feed.scom.Admissions(before)), flags(before))
}

// flagRestored flags a pipeline that is about to skip the open alerts because its cluster was rebuilt from a backup. One that was added
// since is an ordinary new destination.
func (c *crew) flagRestored(ctx context.Context, f *feed, l *line) error {
	p, _ := c.state.Pipeline(l.name)
	if flags, _ := poller.FlagSkipped.In(p.Raised); p.Started || len(flags) > 0 || l.events() || l.cfg.FirstStart != poller.FirstNow {
		return nil
	}
	if !c.addedIn(f, l).Restored() {
		return nil
	}
	return c.setFlags(ctx, c.term.Propose, l.name, []string{poller.FlagSkipped.With(0)}, nil)
}

// countSkipped keeps the count in the flag of such a pipeline up to date. Before the first reconcile and its look-ups, the pipeline knows only a part.
func (c *crew) countSkipped(ctx context.Context, w *worker) error {
	c.skippedMu.Lock()
	defer c.skippedMu.Unlock()
	p, _ := c.state.Pipeline(w.name)
	if flags, _ := poller.FlagSkipped.In(p.Raised); len(flags) == 0 || !w.notes.Compared() || len(w.pipeline.Status().Lookups.Waiting) > 0 {
		return nil
	}
	return c.setCount(ctx, w.name, poller.FlagSkipped, w.pipeline.Status().Skipped)
}

func (c *crew) setFlag(ctx context.Context, pipeline, flag string, raised bool) error {
	if raised {
		return c.setFlags(ctx, c.term.Propose, pipeline, []string{flag}, nil)
	}
	return c.setFlags(ctx, c.term.Propose, pipeline, nil, []string{flag})
}

// setCount clears the flag if n is zero.
func (c *crew) setCount(ctx context.Context, pipeline string, flag poller.CountFlag, n int) error {
	p, _ := c.state.Pipeline(pipeline)
	before, _ := flag.In(p.Raised)
	var counted []string
	if n > 0 {
		counted = []string{flag.With(n)}
	}
	return c.setFlags(ctx, c.term.Propose, pipeline, counted, before)
}

// AcceptSkipped records that the alerts which were skipped after a restore need not be sent, and returns their number, summed over the
// destinations. What the status does not show yet is not accepted.
func (r *Runner) AcceptSkipped(ctx context.Context) (accepted int, err error) {
	r.skippedMu.Lock()
	defer r.skippedMu.Unlock()
	running, _ := r.Statuses()
	for _, s := range running {
		p, _ := r.state.Pipeline(s.Name)
		if flags, count := poller.FlagSkipped.In(p.Raised); len(flags) > 0 && max(count, s.Skipped) > 0 {
			if err := r.setFlags(ctx, r.Cluster.Propose, s.Name, nil, flags); err != nil {
				return accepted, err
			}
			accepted += max(count, s.Skipped)
		}
	}
	return accepted, nil
}
