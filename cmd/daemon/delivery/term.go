package delivery

import (
	"context"
	"errors"
	"sync"
	"time"

	"scomconnector/cluster"
	"scomconnector/cmd/daemon/health"
	"scomconnector/poller/alert"
	"scomconnector/poller/retry"
)

// basis is what the running pipelines were made for. When it changes they finish what is in flight, and new ones start from the
// committed positions.
type basis struct {
	version uint64 // of the settings
	rewinds uint64 // state.RewindVersion
}

func (r *Runner) basis() basis {
	return basis{r.state.ConfigNumber(), r.state.RewindVersion()}
}

// Lead runs one term: pipelines for the settings in use, and others whenever these change or a cursor is rewound. It returns when
// the term ends.
func (r *Runner) Lead(ctx context.Context, term cluster.Term) error {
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
		if !r.drain(ctx, cluster.FinishTime) {
			r.Log.Warn("the batch in flight was not finished in time; it may be sent again by the next leader")
		}
		cancel()
	})
	for ctx.Err() == nil {
		at := r.basis()
		part, end := context.WithCancel(ctx)
		var wg sync.WaitGroup
		wg.Go(func() {
			if what := r.untilChanged(part, at); what != "" && at.version > 0 {
				if !r.drain(part, changeTime) && part.Err() == nil {
					r.Log.Warn("the batch in flight was not finished in time; it may be sent again")
				}
				if part.Err() == nil {
					r.goesOn(what, at)
				}
			}
			end()
		})
		r.feedFor(part, term, at)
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
func (r *Runner) goesOn(what string, was basis) {
	if what == otherSettings {
		r.Changes.Info(what, "version", r.state.ConfigNumber(), "was", was.version)
		return
	}
	r.Changes.Info(what)
}

// changeTime is how long the batch in flight may delay a change of the settings: a LAM's answer and the commit after it. A batch
// that is given up earlier could arrive twice.
const changeTime = 35 * time.Second

// rereadSecrets is how often the secrets that the settings name are read again, so that a corrected password is used soon.
const rereadSecrets = 5 * time.Second

// untilChanged waits until the basis or a secret has changed, and returns what has; empty when ctx ends.
func (r *Runner) untilChanged(ctx context.Context, at basis) (what string) {
	tick := time.NewTicker(rereadSecrets)
	defer tick.Stop()
	for {
		st := r.state
		changed := st.SteeringChanged()
		if r.basis() != at {
			break
		}
		select {
		case <-ctx.Done():
			return ""
		case <-changed:
		case <-tick.C:
			if f := r.currentFeed(); f != nil && f.version == at.version && f.stale() {
				return otherSecret
			}
		}
	}
	if r.state.ConfigNumber() == at.version {
		return otherCursor
	}
	return otherSettings
}

// firstSettings is how long the Primary may take to give a new cluster its settings before their absence is shown.
const firstSettings = 10 * time.Second

// feedFor delivers on one basis until ctx ends. What keeps it from starting is
// shown and tried again: a secret's file may appear, a console may come back.
func (r *Runner) feedFor(ctx context.Context, term cluster.Term, at basis) {
	if at.version == 0 {
		if !retry.Sleep(ctx, firstSettings) { // the Primary's file is on its way
			return
		}
		r.setTrouble(health.Trouble{Cause: alert.CauseNoSettings})
		<-ctx.Done()
		return
	}
	defer r.setTrouble(health.Trouble{})
	for {
		f, err := r.readyFeed(ctx, term, at.version)
		if err == nil {
			r.setTrouble(health.Trouble{})
			err = r.runFeed(ctx, term, f)
		}
		// Drained for a stop or for another basis: nothing new may start.
		if r.stopping.Load() || r.basis() != at {
			<-ctx.Done()
		}
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			r.setTrouble(health.TroubleOf(err))
		}
		if !retry.Sleep(ctx, retryFeed) {
			return
		}
	}
}

// readyFeed makes or finds the feed of this version and what it needs before a pipeline can start.
func (r *Runner) readyFeed(ctx context.Context, term cluster.Term, version uint64) (*feed, error) {
	f, err := r.feedOf(version)
	if err != nil {
		return nil, err
	}
	if res, err := term.Propose(ctx, r.wanted(f)); err != nil || res.Err != nil {
		return nil, errors.Join(err, res.Err)
	}
	return f, nil
}

// feedOf returns the feed of this version of the settings, made once and kept for later terms.
func (r *Runner) feedOf(version uint64) (*feed, error) {
	old := r.currentFeed()
	cfg, err := r.Settings.Of(version)
	if err != nil {
		return nil, err
	}
	if old != nil && old.version == version && old.cfg == cfg && !old.stale() {
		return old, nil
	}
	f, err := newFeed(r, version, cfg, old)
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	r.feed = f
	r.mu.Unlock()
	if old != nil {
		old.close(f)
	}
	return f, nil
}
