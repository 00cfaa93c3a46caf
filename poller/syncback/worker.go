package syncback

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

const (
	interval = 15 * time.Second
	// overlap is how late a vendor may list an update.
	overlap = 5 * time.Minute
	// lookback is how far back a new leader reads: as long as the outbox remembers a request.
	lookback = 24 * time.Hour
	// fewWaiting is how many requests may wait before tickets are postponed. Those of a storm would delay every close behind them.
	fewWaiting = 20
)

// Config is what the settings say about one destination.
type Config struct {
	Destination string
	Product     string // such as PagerDuty
	Server      string // the API's address; unlike Destination, it stays the same after a rename
	Source      Source
	Actions     []Action
	// SendsFields: the destination is sent a change of TicketId, which would reopen an alert that a person has ended there.
	SendsFields bool
}

// Deps are what a Worker works with.
type Deps struct {
	API      API
	Unusable error // why there is no API, such as an unreadable secret
	Ledger   Ledger
	Outbox   Outbox
	Log      hclog.Logger // must leave out no similar lines: only it names each alert that SCOM has not followed
	// OpenInSCOM returns those of the alerts that SCOM shows as open; none if it cannot be asked.
	OpenInSCOM func(ctx context.Context, ids []alert.ID) []alert.ID
	// Previous is the ended Worker that this one replaces within a term, so that a new key loses nothing; nil: none.
	Previous *Worker
}

// Ledger is what the destination was sent. Calls may overlap.
type Ledger interface {
	// Prefix is what comes before the id in a signature; empty while the management group is unknown.
	Prefix() string
	Sent(id alert.ID) (v alert.Version, found bool)
	Ends(state uint8) bool
	// Open lists the alerts whose close was not sent.
	Open() []alert.Version
}

// Worker follows one destination, for at most one term. Run owns all fields above mu.
type Worker struct {
	cfg Config
	Deps
	tested  bool                 // the API has responded, so its clock is known
	since   time.Time            // all updates before this were listed
	queue   map[string]*queued   // by ID
	done    map[string]time.Time // when each was read, by ID
	waiting map[string]Request   // in the outbox, by ID
	// reopened are skipped closes whose alert was open at the destination afterwards, by ID.
	reopened map[string]alert.ID
	sample   sample

	mu     sync.Mutex              // guards what follows
	closes map[string]confirmation // by request
	report report
}

type queued struct {
	Update
	failures int
}

// New returns a Worker that asks nothing before Run.
func New(cfg Config, deps Deps) *Worker {
	w := &Worker{
		cfg: cfg, Deps: deps, since: time.Now().Add(-lookback),
		queue: map[string]*queued{}, done: map[string]time.Time{}, waiting: map[string]Request{}, closes: map[string]confirmation{},
		reopened: map[string]alert.ID{}, report: report{current: time.Now(), differences: map[alert.ID]difference{}},
	}
	w.readFrom(deps.Outbox.Oldest())
	if p := deps.Previous; p != nil {
		w.readFrom(p.since)
		maps.Copy(w.report.differences, p.report.differences)
	}
	w.Previous = nil // or a chain of them would stay in memory
	return w
}

// readFrom has the next list begin at t or earlier, with all of its updates read again.
func (w *Worker) readFrom(t time.Time) {
	if t.Before(w.since) {
		w.since = t
	}
	clear(w.done)
}

// Run polls until ctx ends.
func (w *Worker) Run(ctx context.Context) {
	for {
		next := time.Now().Add(interval)
		err := w.poll(ctx)
		if ctx.Err() != nil {
			return
		}
		w.collect()
		w.notePoll(err)
		w.checkReopened(ctx)
		if !retry.Sleep(ctx, max(time.Until(next), retryAfter(err))) {
			return
		}
	}
}

func (w *Worker) poll(ctx context.Context) error {
	if w.Unusable != nil {
		return w.Unusable
	}
	if !w.tested {
		if err := w.cfg.Source.Test(ctx, w.API); err != nil {
			return err
		}
		w.tested = true
	}
	if w.Ledger.Prefix() == "" { // so nothing was sent
		return nil
	}
	listErr := w.list(ctx)
	if listErr != nil && len(w.queue) < MaxUpdates {
		return listErr
	}
	until := time.Now().Add(interval)
	if err := cmp.Or(w.confirmAgain(ctx, until), w.readQueue(ctx, until), listErr); err != nil {
		return err
	}
	return w.checkSample(ctx)
}

// list adds the new updates to the queue.
func (w *Worker) list(ctx context.Context) error {
	if len(w.queue) >= MaxUpdates {
		return ErrTooMany
	}
	began := time.Now()
	// A time that is made from the duration survives a step of this node's clock.
	updates, err := w.cfg.Source.List(ctx, w.API, w.Ledger.Prefix(), began.Add(-began.Sub(w.since)-overlap))
	if err != nil {
		return err
	}
	for _, u := range updates {
		if q := w.queue[u.ID]; q != nil {
			q.Update = u
		} else if _, done := w.done[u.ID]; !done {
			w.queue[u.ID] = &queued{Update: u}
		}
	}
	w.since = began
	maps.DeleteFunc(w.done, func(_ string, at time.Time) bool { return began.Sub(at) > 2*overlap })
	return nil
}

// readQueue reads updates until the next list is due.
func (w *Worker) readQueue(ctx context.Context, until time.Time) error {
	for _, q := range slices.SortedFunc(maps.Values(w.queue), inTurn) {
		for !q.Urgent && len(w.waiting) >= fewWaiting && time.Now().Before(until) && retry.Sleep(ctx, 100*time.Millisecond) {
			w.collect()
		}
		if retry.Ended(ctx) || !time.Now().Before(until) {
			break
		}
		complete, err := w.read(ctx, q.Update)
		if err != nil {
			q.failures++
			return err
		}
		delete(w.queue, q.ID)
		if complete { // otherwise the lists within the overlap bring it back
			w.done[q.ID] = time.Now()
		}
	}
	return nil
}

// inTurn puts urgent updates first, and the newest of each kind: most of a new leader's list was followed long ago.
func inTurn(a, b *queued) int {
	return cmp.Or(cmp.Compare(a.rank(), b.rank()), b.At.Compare(a.At), cmp.Compare(a.ID, b.ID))
}

// rank puts an update that keeps failing behind the others.
func (q *queued) rank() int {
	if q.Urgent {
		return q.failures / 2
	}
	return q.failures/2 + 1
}
