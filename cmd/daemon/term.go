package daemon

import (
	"context"
	"errors"
	"sync"
	"time"

	"scomconnector/cluster"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/settings"
	"scomconnector/poller"
	"scomconnector/poller/alert"
	"scomconnector/poller/writeback"
)

// basis is what the running pipelines were made for. When it changes they finish what is in flight, and new ones start from the
// committed positions.
type basis struct {
	version uint64 // of the settings
	rewinds uint64 // state.RewindVersion
}

func (n *node) basis() basis {
	return basis{n.live.ConfigNumber(), n.live.RewindVersion()}
}

// lead runs one term: pipelines for the settings in use, and others whenever these change or a cursor is rewound. It returns when
// the term ends.
func (n *node) lead(ctx context.Context, term cluster.Term) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var finishing sync.WaitGroup
	defer finishing.Wait()
	finishing.Go(func() {
		select {
		case <-ctx.Done():
			return
		case <-term.Finish:
		}
		if !n.delivery.drain(ctx, cluster.FinishTime) {
			n.log.Warn("the batch in flight was not finished in time; it may be sent again by the next leader")
		}
		cancel()
	})
	for ctx.Err() == nil {
		at := n.basis()
		part, end := context.WithCancel(ctx)
		var wg sync.WaitGroup
		wg.Go(func() {
			if what := n.untilChanged(part, at); what != "" && at.version > 0 {
				if !n.delivery.drain(part, changeTime) && part.Err() == nil {
					n.log.Warn("the batch in flight was not finished in time; it may be sent again")
				}
				if part.Err() == nil {
					n.goesOn(what, at)
				}
			}
			end()
		})
		n.feedFor(part, term, at)
		end()
		wg.Wait()
	}
	return nil
}

// The changes that a term goes on with.
const (
	otherSettings = "delivery goes on with the changed settings"
	otherSecret   = "delivery goes on with the changed password or token"
	otherCursor   = "delivery goes on from where the cursor was put back to"
)

// goesOn logs what is in use from now on.
func (n *node) goesOn(what string, was basis) {
	if what == otherSettings {
		n.changes().Info(what, "version", n.live.ConfigNumber(), "was", was.version)
		return
	}
	n.changes().Info(what)
}

// changeTime is how long the batch in flight may delay a change of the settings: a LAM's answer and the commit after it. A batch
// that is given up earlier could arrive twice.
const changeTime = 35 * time.Second

// rereadSecrets is how often the secrets that the settings name are read again, so that a corrected password is used soon.
const rereadSecrets = 5 * time.Second

// untilChanged waits until the basis or a secret has changed, and returns what has; empty when ctx ends.
func (n *node) untilChanged(ctx context.Context, at basis) (what string) {
	tick := time.NewTicker(rereadSecrets)
	defer tick.Stop()
	for {
		st := n.live
		changed := st.SteeringChanged()
		if n.basis() != at {
			break
		}
		select {
		case <-ctx.Done():
			return ""
		case <-changed:
		case <-tick.C:
			if f := n.currentFeed(); f != nil && f.version == at.version && f.stale() {
				return otherSecret
			}
		}
	}
	if n.live.ConfigNumber() == at.version {
		return otherCursor
	}
	return otherSettings
}

// firstSettings is how long the Primary may take to give a new cluster its settings before their absence is shown.
const firstSettings = 10 * time.Second

// feedFor delivers on one basis until ctx ends. What keeps it from starting is
// shown and tried again: a secret's file may appear, a console may come back.
func (n *node) feedFor(ctx context.Context, term cluster.Term, at basis) {
	if at.version == 0 {
		select { // the Primary's file is on its way
		case <-ctx.Done():
			return
		case <-time.After(firstSettings):
		}
		n.delivery.setTrouble(health.Trouble{Text: "this cluster has no settings yet", Do: "start the Primary with its SCOMConnectorConfig.json"})
		<-ctx.Done()
		return
	}
	defer n.delivery.setTrouble(health.Trouble{})
	for {
		f, err := n.readyFeed(ctx, term, at.version)
		if err == nil {
			n.delivery.setTrouble(health.Trouble{})
			err = n.runFeed(ctx, term, f)
		}
		// Drained for a stop or for another basis: nothing new may start.
		if n.stopping.Load() || n.basis() != at {
			<-ctx.Done()
		}
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			n.delivery.setTrouble(health.TroubleOf(err))
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(retryFeed):
		}
	}
}

// readyFeed makes or finds the feed of this version and what it needs before a pipeline can start.
func (n *node) readyFeed(ctx context.Context, term cluster.Term, version uint64) (*feed, error) {
	f, err := n.feedOf(version)
	if err != nil {
		return nil, err
	}
	if res, err := term.Propose(ctx, n.wanted(f)); err != nil || res.Err != nil {
		return nil, errors.Join(err, res.Err)
	}
	return f, nil
}

// runFeed runs all pipelines of the feed until ctx ends, or one of them cannot go on.
func (n *node) runFeed(ctx context.Context, term cluster.Term, f *feed) error {
	var announcing sync.WaitGroup
	defer announcing.Wait()
	defer n.delivery.jobs.Wait() // they end with the pipelines
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	back, changed := n.newWriteback(term, f)
	announcing.Go(func() { n.announce(ctx, changed) })
	announcing.Go(func() { n.forget(ctx, term, f) })
	running, all, err := n.pipelinesOf(term, f, back)
	if err != nil {
		return err
	}
	n.health.Begin()
	n.delivery.begin(running, all, back)
	defer n.delivery.end()
	workers := []worker{back}
	for _, p := range running {
		workers = append(workers, p)
	}
	if n.stopping.Load() { // stop may have found nothing to drain a moment ago
		for _, p := range workers {
			p.Drain()
		}
	}
	errs := make([]error, len(workers))
	var wg sync.WaitGroup
	for i, p := range workers {
		wg.Go(func() {
			// After a rewind the others are drained, as for any other basis: see lead.
			if errs[i] = p.Run(ctx); errs[i] != nil && !errors.Is(errs[i], poller.ErrRewound) {
				cancel() // the term is over for the others, too
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// worker is what runs for a term: a pipeline, or the writeback.
type worker interface {
	Run(ctx context.Context) error
	Drain()
}

// pipelinesOf makes the pipelines of the feed, and what is at the ends of each; none where the settings want no polling.
func (n *node) pipelinesOf(term cluster.Term, f *feed, back *writeback.Writer) ([]*poller.Pipeline, []ends, error) {
	if !f.cfg.IsActiveAlertPolling {
		n.delivery.setTrouble(health.Trouble{Text: "alert polling is switched off in the settings", Do: "set IsActiveAlertPolling to true", Mild: true})
	}
	if t := f.trouble(); t.Text != "" {
		n.delivery.setTrouble(t)
	}
	var running []*poller.Pipeline
	var all []ends
	for _, l := range f.lines {
		if !l.isPolled(f.cfg) {
			continue
		}
		g, err := f.group(n, term, l)
		if err != nil {
			return nil, nil, err
		}
		if !l.events() {
			g.answered = back.Wake
		}
		out := newSink(n, l)
		book := newLedger(term, n.live, l.name)
		deps := poller.Deps{
			Source: g, Sink: out, Encoder: g,
			Ledger: book, Orders: ordered{book, n.seen, n.record},
			Record: g.notes.forPipeline(),
			Log:    n.log.Named("poller"), Metrics: n.polling, Alarms: func() []poller.Alarm { return n.alarms(l.name) },
			Orphans: func() []string { return n.orphans(f, l) },
		}
		if echoes := f.cfg.Echoes(l.destination); !l.events() && echoes != settings.AllEchoes {
			deps.Echo = func(a *alert.Alert, old alert.Version) bool {
				return (echoes == settings.NoEchoes || !a.Closed()) && back.Echo(a, old)
			}
		}
		all = append(all, ends{g, out})
		running = append(running, poller.New(l.cfg, deps))
	}
	return running, all, nil
}

// feedOf returns the feed of this version of the settings, made once and kept for later terms.
func (n *node) feedOf(version uint64) (*feed, error) {
	old := n.currentFeed()
	cfg, err := n.settings.Of(version)
	if err != nil {
		return nil, err
	}
	if old != nil && old.version == version && old.cfg == cfg && !old.stale() {
		return old, nil
	}
	f, err := newFeed(n, version, cfg, old)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	n.feed = f
	n.mu.Unlock()
	if old != nil {
		old.close(f)
	}
	return f, nil
}
