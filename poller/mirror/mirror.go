// Package mirror does all the reading of alerts and events for the pipelines. The leader has one
// Mirror for each selection of SCOM groups, and each pipeline follows one through a Feed (feed.go).
//
// Three kinds of queries run side by side, so that no regular poll waits for a slow query:
//
//   - Polls (poller.go) return the changes. One poller serves all feeds that are up to date. Feeds
//     that are behind get a poller of their own, until they have caught up.
//   - A pass (pass.go) lists all open alerts, to find what the polls have missed.
//   - A refresh (refresh.go) reads some alerts by ID.
//
// All their rows also go to the Store (store.go), a cache of the open alerts. A sweep shows a feed
// all open alerts: from the Store if that is complete, and otherwise from a pass. Nothing is kept
// beyond a term of leadership, and delivery is correct whatever the Store holds.
//
// SCOM neither sorts nor pages, so a response is an unordered stream. Its rows reach the feeds while
// it is still being read, and a cursor moves only after its last byte. SCOM may return a row half a
// minute after the row's timestamp, so polls overlap, and a feed gets most rows several times.
package mirror

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/singleflight"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/window"
)

// Source reads alerts from SCOM. Calls may be concurrent, and block until ctx ends or the Source's
// own timeouts expire.
//
// Poll sends one query to one SCOM web console, and calls the callback for each returned row. Rows
// are unordered, and an id may occur twice. Poll returns a Response only if it has read the whole
// response. Otherwise it returns an *alert.Fault, the callback's error, or ctx's error. The Source
// chooses the console, logs on, and fails over to another console. The caller decides how often to
// poll.
type Source interface {
	Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error)
}

// Config holds the settings of a Mirror. pipeline.Config describes those that it has too.
type Config struct {
	Window window.Config // without the fields about a first start, which each Feed has for itself

	Cycle, MinCycle            time.Duration
	LowerBackoff, UpperBackoff time.Duration
	OutageAlertAfter           time.Duration

	PassInterval time.Duration // time between two passes
	PassDelay    time.Duration // least time from an outage of SCOM until a pass that no feed has requested
	StoreBytes   int           // limit of the Store; zero if the Source reads only some groups, or events
}

// Deps are the dependencies of a Mirror. None may be nil.
type Deps struct {
	Source Source
	Budget *Budget // shared by all mirrors of one SCOM
	Log    hclog.Logger
	Rand   func() float64 // in [0,1), for jitter
	// OnQuery is called after each query, with the time that SCOM has spent on it.
	OnQuery func(ctx context.Context, err error, took time.Duration)
}

// gatherDelay is how long a new feed waits for others that can share its queries. After a change of
// the settings, pipelines start one by one.
const gatherDelay = 50 * time.Millisecond

// Mirror reads one selection of SCOM's alerts or events. It is safe for concurrent use.
type Mirror struct {
	cfg Config
	Deps
	clock     Clock
	store     *Store
	refreshes singleflight.Group

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	start   sync.Once
	tasks   sync.WaitGroup
	arrived chan struct{} // capacity 1; signals that a poller may be missing

	mu      sync.Mutex // guards the fields below, and those of feeds and pollers that say so
	feeds   []*Feed
	pollers []*poller
	live    *poller // the first poller that has caught up, which the others hand their feeds to; nil until then
	passes  passSchedule
}

// New returns a Mirror that sends no poll until Start. The caller must call Close.
func New(cfg Config, deps Deps) *Mirror {
	m := &Mirror{cfg: cfg, Deps: deps, store: newStore(cfg.StoreBytes), arrived: make(chan struct{}, 1)}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.passes = newPassSchedule(cfg)
	return m
}

// Start begins to poll, unless it was called before. The feeds that exist by then share their first
// query without any wait.
func (m *Mirror) Start() {
	m.start.Do(func() {
		if !m.cfg.Window.Events {
			m.tasks.Go(m.runPasses)
		}
		m.tasks.Go(func() {
			m.startPollers()
			for retry.Sleep(m.ctx, time.Hour, m.arrived) && retry.Sleep(m.ctx, gatherDelay) {
				m.startPollers()
			}
		})
	})
}

// Close ends all queries, and waits for them.
func (m *Mirror) Close() {
	m.cancel()
	m.tasks.Wait()
}

// Clock returns the estimate of SCOM's time.
func (m *Mirror) Clock() *Clock { return &m.clock }

// startPollers finds a poller for each feed that has none. Feeds at about the same position share one.
func (m *Mirror) startPollers() {
	m.mu.Lock()
	defer m.mu.Unlock()
	waiting := slices.DeleteFunc(slices.Clone(m.feeds), func(f *Feed) bool { return f.resume == nil })
	slices.SortStableFunc(waiting, func(a, b *Feed) int {
		return cmp.Compare(a.resume.Position().Cursor, b.resume.Position().Cursor)
	})

	var started []*poller
	for _, f := range waiting {
		i := slices.IndexFunc(started, func(p *poller) bool { return p.window.IsNear(f.resume) })
		if i < 0 {
			i = len(started)
			started = append(started, newPoller(m, *f.resume))
		}
		started[i].adopt(f.resume, f)
		started[i].retries.earlierOutage = max(started[i].retries.earlierOutage, f.scomDownFor)
		f.scomDownFor = 0
		f.resume = nil
	}
	if len(m.pollers)+len(started) == 0 && m.cfg.StoreBytes > 0 { // the Store must be current without any feed
		fromNow := m.cfg.Window
		fromNow.FromNow = true
		started = append(started, newPoller(m, *window.New(fromNow, window.Position{})))
	}

	m.pollers = append(m.pollers, started...)
	m.mergePollers()
	for _, p := range started {
		m.tasks.Go(p.run)
	}
}

// mergePollers hands the feeds of each poller that has caught up to the live one. Both must be between
// two queries. The caller holds m.mu.
func (m *Mirror) mergePollers() {
	if !m.isCurrent() || m.live.isBusy {
		return
	}
	for _, p := range slices.Clone(m.pollers) {
		if p != m.live && !p.isBusy && m.live.window.CanServe(&p.window) {
			m.live.adopt(&p.window, p.feeds...)
			retry.Wake(m.live.adopted)
			m.stopPoller(p)
		}
	}
}

// stopPoller ends a poller that is not the live one. The caller holds m.mu.
func (m *Mirror) stopPoller(p *poller) {
	p.feeds = nil
	p.cancel()
	m.pollers = slices.DeleteFunc(m.pollers, func(other *poller) bool { return other == p })
}

// isCurrent reports whether the last poll has read up to the present. The caller holds m.mu.
func (m *Mirror) isCurrent() bool { return m.live != nil && m.live.isCurrent }
