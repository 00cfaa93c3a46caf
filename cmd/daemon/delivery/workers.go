package delivery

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

// workers are the pipelines and the writeback of one feed in one term.
type workers struct {
	pipelines []*poller.Pipeline
	endpoints []endpoints // of pipelines
	writeback *writeback.Writer
	ended     chan struct{} // closed when all have returned
}

// endpoints holds a pipeline's source and sink.
type endpoints struct {
	source *grouped
	sink   *sink
}

// drain has all workers return once they have finished what is in flight.
func (w workers) drain() {
	w.writeback.Drain()
	for _, p := range w.pipelines {
		p.Drain()
	}
}

// drain lets the running workers finish what is in flight, for at most limit. It reports whether they did.
func (r *Runner) drain(ctx context.Context, limit time.Duration) bool {
	w := r.running()
	if w.ended == nil {
		return true
	}
	w.drain()
	select {
	case <-w.ended:
		return true
	case <-ctx.Done():
	case <-time.After(limit):
	}
	return false
}

// runFeed runs all workers of the feed until ctx ends, or one of them cannot go on.
func (r *Runner) runFeed(ctx context.Context, term cluster.Term, f *feed) error {
	var chores sync.WaitGroup
	defer chores.Wait()
	defer r.holders.Wait() // their jobs end with the pipelines
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	back, changed := r.newWriteback(term, f)
	chores.Go(func() { r.announce(ctx, changed) })
	chores.Go(func() { r.forget(ctx, term, f) })
	w, err := r.workersOf(term, f, back)
	if err != nil {
		return err
	}
	r.Health.Begin()
	r.setRunning(w)
	defer close(w.ended)
	defer r.setRunning(workers{})
	if r.stopping.Load() { // the stop may have found nothing to drain a moment ago
		w.drain()
	}
	runs := []func(context.Context) error{back.Run}
	for _, p := range w.pipelines {
		runs = append(runs, p.Run)
	}
	errs := make([]error, len(runs))
	var wg sync.WaitGroup
	for i, run := range runs {
		wg.Go(func() {
			// After a rewind the others are drained, as for any other basis: see Lead.
			if errs[i] = run(ctx); errs[i] != nil && !errors.Is(errs[i], poller.ErrRewound) {
				cancel() // the term is over for the others, too
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// workersOf makes the pipelines of the feed; none where the settings want no polling.
func (r *Runner) workersOf(term cluster.Term, f *feed, back *writeback.Writer) (workers, error) {
	if !f.cfg.IsActiveAlertPolling {
		r.setTrouble(health.Trouble{Cause: alert.CausePollingOff, Mild: true})
	}
	if t := f.trouble(); t.Cause != "" {
		r.setTrouble(t)
	}
	w := workers{writeback: back, ended: make(chan struct{})}
	for _, l := range f.lines {
		if !l.isPolled(f.cfg) {
			continue
		}
		notes := r.Recorder.Pipeline(l.destination, f.version)
		source, err := f.group(r, term, l, notes)
		if err != nil {
			return workers{}, err
		}
		if !l.events() {
			source.answered = back.Wake
		}
		sink, book := newSink(notes.Sink(l.dest), l.name, r.Log.Named("send")), newLedger(term, r.state, l.name)
		deps := poller.Deps{
			Source: source, Sink: sink, Encoder: source, Ledger: book, Orders: orders{book, notes}, Record: notes.Record(),
			Log: r.Log.Named("poller"), Metrics: r.polling,
			Alarms:  func() []poller.Alarm { return r.alarms(f, l.name) },
			Orphans: func() []string { return r.orphans(f, l) },
		}
		if echoes := f.cfg.Echoes(l.destination); !l.events() && echoes != settings.AllEchoes {
			deps.Echo = func(a *alert.Alert, old alert.Version) bool {
				return (echoes == settings.NoEchoes || !a.Closed()) && back.Echo(a, old)
			}
		}
		w.pipelines, w.endpoints = append(w.pipelines, poller.New(l.cfg, deps)), append(w.endpoints, endpoints{source, sink})
	}
	return w, nil
}
