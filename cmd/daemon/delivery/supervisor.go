package delivery

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/cluster"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/ledger"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/writeback"
)

// supervisor starts, replaces and stops the workers during one term as leader. Only the goroutine
// that runs Runner.Lead uses it. That goroutine never waits for a single worker before the term
// ends.
type supervisor struct {
	*Runner
	term      cluster.Term
	termStart time.Time
	clientSet *clientSet // the clients and settings that were last applied to the workers; nil at first

	// workers holds the workers by name. A stopped worker stays until its successor starts.
	// Otherwise its destination would appear to be removed.
	workers   map[string]*worker
	mirrors   map[mirrorKey]*runningMirror
	published []*worker                        // the workers that the Runner's methods see
	writer    atomic.Pointer[writeback.Writer] // the newest worker that closes alerts in SCOM; it may be replaced while pipelines run

	// The last registration of the pipelines in the replicated state. See registerPipelines.
	registeredNames   []string
	registeredAt      time.Time // zero makes the next registerPipelines commit even unchanged names
	needsRegistration bool      // since then, the clientSet has changed or a removed pipeline has stopped

	workerChanged chan struct{}  // signals that a worker has stopped, or its destination has recovered; capacity 1
	goroutines    sync.WaitGroup // the workers and their helper goroutines; abort waits for them
}

func newSupervisor(r *Runner, term cluster.Term) *supervisor {
	return &supervisor{
		Runner:        r,
		term:          term,
		termStart:     time.Now(),
		workers:       map[string]*worker{},
		mirrors:       map[mirrorKey]*runningMirror{},
		workerChanged: make(chan struct{}, 1),
	}
}

// drainTimeout is how long a worker that is being replaced may take to drain, that is, to finish its
// request in flight. It covers the destination's response and the commit after it. A request that is
// cancelled earlier could be sent again by the next worker, and arrive twice.
const drainTimeout = 35 * time.Second

// retireUnplanned tells each worker whose plan is not among the given plans to finish its request
// and stop. It returns the names of those workers.
func (s *supervisor) retireUnplanned(plans []plan) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(s.workers)) {
		w := s.workers[name]
		if w.retired || slices.ContainsFunc(plans, w.equal) {
			continue
		}
		w.retired = true
		names = append(names, name)
		w.drain()
		s.goroutines.Go(func() {
			select {
			case <-w.done:
			case <-time.After(drainTimeout):
				s.Log.Warn("the request in progress did not finish in time; it may be sent again", "pipeline", name)
				w.cancel()
			}
		})
	}
	return names
}

// removeStopped removes the workers that have stopped and get no successor of the same name.
func (s *supervisor) removeStopped(plans []plan) {
	for name, w := range s.workers {
		if retry.IsClosed(w.done) && !isPlanned(plans, name) {
			delete(s.workers, name)
			s.needsRegistration = true
		}
	}
	s.publishWorkers(plans)
}

// publishWorkers makes the workers visible to the Runner's methods, in the order of the plans. It
// releases the clients of the workers that are gone.
func (s *supervisor) publishWorkers(plans []plan) {
	rest := maps.Clone(s.workers)
	before := s.published
	s.published = nil
	for _, p := range plans {
		if w := rest[p.name]; w != nil {
			s.published = append(s.published, w)
			delete(rest, p.name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(rest)) {
		s.published = append(s.published, rest[name])
	}

	s.setRunning(s.published)
	for _, w := range before {
		if !slices.Contains(s.published, w) {
			s.goroutines.Go(w.release) // signing out of SCOM may take seconds
		}
	}
}

func (s *supervisor) isRunning(name string) bool {
	w := s.workers[name]
	return w != nil && !retry.IsClosed(w.done)
}

// startablePlans returns the plans that have no running worker, and need not wait for an old
// pipeline to stop.
func (s *supervisor) startablePlans(clients *clientSet, plans []plan) (startable []plan) {
	// Find out lazily which old pipeline each new one continues. That is only needed while an old
	// pipeline is still finishing its request.
	origins := sync.OnceValue(func() settings.Origins { return s.origins(clients) })
	for _, p := range plans {
		if w := s.workers[p.name]; w != nil && (!w.retired || !retry.IsClosed(w.done)) {
			continue
		}
		mustStopFirst := func(w *worker) bool {
			return w.retired && !retry.IsClosed(w.done) && w.spec != nil &&
				w.spec.mustStopBefore(p.spec, !isPlanned(plans, w.name), origins().ByPipeline[p.name])
		}
		if p.spec == nil || !slices.ContainsFunc(s.published, mustStopFirst) {
			startable = append(startable, p)
		}
	}
	return startable
}

// mustStopBefore reports whether this retired pipeline must stop before the pipeline next, which has
// another name, may start. There are two reasons to wait. After a rename, the new pipeline inherits
// the old one's progress, which must include the old one's last commit. And if the new pipeline
// takes over sending the connector's alarms to the destination, a late clear from the old pipeline
// would cancel an alarm that the new one has raised.
func (s *pipelineSpec) mustStopBefore(next *pipelineSpec, removed bool, from settings.Origin) bool {
	passesAlarms := !s.pollerConfig.NoSelfEvents && !next.pollerConfig.NoSelfEvents
	if s.destination.Name == next.destination.Name {
		return passesAlarms
	}
	if from.Pipeline == s.name {
		return true
	}
	return removed && passesAlarms && s.destination.SameReceiver(next.destination)
}

// startWorker starts the worker of a plan. It replaces the stopped worker of the same name, if any.
func (s *supervisor) startWorker(ctx context.Context, clients *clientSet, p plan) error {
	if old := s.workers[p.name]; old != nil && old.pipeline != nil { // its last request may have ended a fault
		err := s.setFlags(ctx, s.term.Propose, p.name, func(f *ledger.Flags) { f.Faults.Update(old.pipeline.Status().Faults) })
		if err != nil {
			return err
		}
	}
	if p.spec != nil {
		if err := errors.Join(s.flagRestored(ctx, clients, p.spec), s.flagChangedSelection(ctx, p.spec)); err != nil {
			return err
		}
	}
	w, err := s.newWorker(clients, p)
	if err != nil {
		return err
	}
	if err := s.resendAfterMove(ctx, w); err != nil {
		w.release()
		return err
	}

	ctx, w.cancel = context.WithCancel(ctx)
	s.workers[p.name] = w
	s.goroutines.Go(func() {
		defer w.cancel()
		w.err = w.run(ctx)
		close(w.done)
		retry.Wake(s.workerChanged)
	})
	return nil
}

// workerError returns the error of a worker that has failed. A worker that stopped because an
// operator moved its cursor back has not failed: its plan has changed, so it is restarted anyway.
func (s *supervisor) workerError() error {
	for _, w := range s.published {
		if retry.IsClosed(w.done) && w.err != nil && !errors.Is(w.err, pipeline.ErrRewound) {
			return w.err
		}
	}
	return nil
}

// abort cancels all workers. It returns when they have stopped, and all callers of
// Runner.AcquirePipelines have released them.
func (s *supervisor) abort() {
	for _, w := range s.workers {
		w.cancel()
	}
	for _, w := range s.workers {
		<-w.done
	}
	clear(s.workers)
	s.updateMirrors(nil)
	s.publishWorkers(nil)
	s.goroutines.Wait()
	s.registeredAt = time.Time{}
}
