package writeback

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

// Target is the client that reads and changes alerts in SCOM. It must be safe for concurrent use. A
// failed call returns an *alert.Fault or ctx's error. The write may still have happened after ctx's
// error, and after a fault with InDoubt set.
type Target interface {
	// Poll reads alerts by their IDs, and calls the function row for each row of the response.
	Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error)
	// SetState sets the resolution state of alerts, all with one comment.
	SetState(ctx context.Context, ids []alert.ID, state uint8, comment string) (alert.WriteResult, error)
	// SetFields changes only the given fields of one alert. It returns alert.ErrUnsupported if the
	// server cannot do that.
	SetFields(ctx context.Context, id alert.ID, fields []alert.Field) (alert.WriteResult, error)
	// ResetMonitor makes the alert's monitor healthy. It returns alert.ErrUnsupported if the server
	// cannot do that.
	ResetMonitor(ctx context.Context, id alert.ID) (alert.WriteResult, error)
	// ResetResult reports whether a reset that ResetMonitor has started is finished, and the reason
	// if it has failed.
	ResetResult(ctx context.Context, id alert.ID) (ended bool, failure string, err error)
	// GuardsMonitors reports whether SCOM is known to reject the close of an unhealthy monitor's
	// alert.
	GuardsMonitors(ctx context.Context) (bool, error)
	// FindMarks returns those of the given marks (request IDs, which each write puts into its
	// comment) that occur in the alert's history. It returns alert.ErrUnsupported if the server
	// offers no history.
	FindMarks(ctx context.Context, id alert.ID, marks []string) ([]string, error)
	// StateSetBetween returns the alerts among ids that are in the given state, and entered it
	// between from and to. A zero bound means no bound.
	StateSetBetween(ctx context.Context, ids []alert.ID, state uint8, from, to alert.Millis) ([]alert.ID, error)
	// Account is the name under which SCOM records the connector's changes, or "" if it is unknown.
	Account() string
}

// Config holds the settings of a Writer.
type Config struct {
	LowerBackoff, UpperBackoff time.Duration // bounds of the pause after a failed call
	// ResetMonitors lets the Writer reset an unhealthy monitor in order to close its alert. Without
	// it, such a close is rejected.
	ResetMonitors bool
}

// Deps are the dependencies of a Writer.
type Deps struct {
	Target  Target
	Outbox  Outbox
	Parked  ParkedRequests // if nil, rejected requests stay parked until a person removes them
	Log     hclog.Logger   // if nil, nothing is logged
	Metrics *Metrics       // if nil, no metrics are exported
	Rand    func() float64 // returns a number in [0,1); if nil, math/rand is used
	// IsOutdated reports whether a destination was sent a later version of the alert than v, with
	// another resolution state. If so, the SCOM server that returned v is lagging, or SCOM's clock
	// was set back. If nil, no version is outdated.
	IsOutdated func(v alert.Version) bool
	// Origins checks a Conditional request against the destination at which the person acted. Other
	// requests do not need it.
	Origins Origins
	// SendAgain commits that the destinations which have the alert are sent it again, because its
	// close was skipped. It may be nil. Its errors are those of an Outbox.
	SendAgain func(ctx context.Context, a *alert.Alert) error
	// Previous is the Writer that this one replaces within a term, or nil. The two Writers share
	// their records of recent writes and of dates.
	Previous *Writer
}

const (
	// maxGroupSize limits the alerts of one write. The query that precedes the write names these
	// alerts, and needs space for a few more that test whether SCOM hides alerts.
	maxGroupSize = alert.MaxQueryIDs - maxControlAlerts
	// maxCommentBytes limits a write's comment, including the marks. SCOM documents no limit for
	// comments, so this is the size of its longest text column.
	maxCommentBytes = 2000
	// writeVisibleDelay is how long a write may still take to appear in SCOM after a timeout, or
	// after its leader died. Nothing is decided about the write until then.
	writeVisibleDelay = 3 * time.Second
	// initialScanSize is how many requests are read from the outbox at first. More are read only if
	// none of these is ready.
	initialScanSize = 1000
	// maxParallelLookUps is how many alert histories are read at the same time.
	maxParallelLookUps = 16
	// parkRetryDelay is the pause before the next attempt to park a rejected request (set it aside
	// for an operator), when the list of parked requests is full.
	parkRetryDelay = 5 * time.Second
)

// Writer carries out the requests of the outbox for at most one term. It is safe for concurrent
// use.
type Writer struct {
	cfg        Config
	target     Target
	outbox     Outbox
	parked     ParkedRequests // rejected requests that are set aside for an operator
	log        hclog.Logger
	metrics    *Metrics
	rand       func() float64
	echoes     *echoStore // the connector's recent writes, to recognize them in later polls
	isOutdated func(alert.Version) bool
	sendAgain  func(context.Context, *alert.Alert) error
	status     statusState
	origins    Origins      // the destinations that Conditional requests come from
	repeats    *repeatQueue // the closes that Repeat has queued

	// mu guards the fields from here to staleRows. It does not guard the contents of a
	// requestProgress, which only the request's worker uses.
	mu           sync.Mutex
	progress     map[string]*requestProgress // by request ID
	slowRequests map[string]bool             // IDs of the requests that belong to the slow worker
	// completedBySlow has the requests that the slow worker has completed since the main worker
	// began to read the outbox. The main worker's listing may still contain these requests, and it
	// must skip them.
	completedBySlow map[string]bool
	lastResponse    time.Time             // when a worker's read last succeeded, or Wake was called
	lastSuccess     time.Time             // when SCOM last accepted the write of a state or comment
	staleRows       map[alert.ID]staleRow // outdated versions that SCOM keeps returning

	stateDates   *alertDates // when alerts' states were set before the connector acknowledged them
	failureDates *alertDates // when the rules of requested alerts last failed

	newWork  [2]chan struct{} // signals new work: [0] to the main worker, [1] to the slow one
	wake     chan struct{}    // signalled by Wake
	draining context.Context  // cancelled by Drain
	drain    context.CancelFunc
}

// New returns a Writer that does nothing until Run. It is bound to one term, like its Outbox.
func New(cfg Config, deps Deps) *Writer {
	w := &Writer{
		cfg: cfg, target: deps.Target, outbox: deps.Outbox,
		parked: deps.Parked,
		log:    cmp.Or(deps.Log, hclog.NewNullLogger()), metrics: deps.Metrics, rand: deps.Rand,
		progress: make(map[string]*requestProgress), slowRequests: make(map[string]bool),
		completedBySlow: make(map[string]bool),
		newWork:         [2]chan struct{}{make(chan struct{}, 1), make(chan struct{}, 1)},
		wake:            make(chan struct{}, 1), origins: deps.Origins,
		staleRows: make(map[alert.ID]staleRow),
		sendAgain: deps.SendAgain,
	}
	w.repeats = &repeatQueue{writer: w, changed: make(chan struct{}, 1)}
	w.draining, w.drain = context.WithCancel(context.Background())

	if deps.Previous != nil {
		w.echoes = deps.Previous.echoes
		w.stateDates = deps.Previous.stateDates
		w.failureDates = deps.Previous.failureDates
	} else {
		w.echoes = &echoStore{}
		w.stateDates = &alertDates{byAlert: map[alert.ID]time.Time{}}
		w.failureDates = &alertDates{byAlert: map[alert.ID]time.Time{}}
		w.echoes.init()
	}

	w.isOutdated = deps.IsOutdated
	if w.isOutdated == nil {
		w.isOutdated = func(alert.Version) bool { return false }
	}
	if w.metrics == nil {
		w.metrics = NewMetrics(nil)
	}
	if w.rand == nil {
		w.rand = rand.Float64
	}
	return w
}

// Drain stops the Writer for a planned handover of leadership. The Writer completes the write in
// progress and begins no other, and then Run returns nil. Drain itself returns at once. The caller
// limits the wait through Run's context.
func (w *Writer) Drain() { w.drain() }

// Wake reports that SCOM has just responded to another caller. If the Writer is backing off after a
// failed read of alerts, it retries at once. The backoff after a failed write is not shortened.
// Wake never blocks.
func (w *Writer) Wake() {
	w.recordResponse()
	retry.Wake(w.wake)
}

// Run carries out requests until ctx ends or Drain has taken effect, and then returns nil. It also
// stops if the outbox returns ErrTermOver, but for no other reason, however long SCOM is down. It
// must be called only once.
func (w *Writer) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var wg, watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	if w.parked != nil {
		watching.Go(func() { w.watchParked(ctx) })
		watching.Go(func() { w.repeatUnhealthyCloses(ctx) })
	}

	// The closes that Repeat has queued are retried by a separate Writer, so that they delay no
	// request, and their failures stay out of the status and the metrics.
	repeater := New(Config{LowerBackoff: w.cfg.LowerBackoff, UpperBackoff: w.cfg.UpperBackoff},
		Deps{Target: w.target, Outbox: w.repeats, IsOutdated: w.isOutdated, Origins: w.origins, Previous: w})
	repeater.draining = w.draining

	workers := []*worker{{writer: w}, {writer: w, isSlow: true}, {writer: repeater}, {writer: repeater, isSlow: true}}
	errs := make([]error, len(workers))
	for i, k := range workers {
		wg.Go(func() {
			k.querySize = retry.NewQuerySize(maxGroupSize)
			errs[i] = k.run(ctx)
			if errs[i] != nil {
				cancel() // the term is over for the other workers too
			}
		})
	}
	wg.Wait()
	return cmp.Or(errs...)
}

func (w *Writer) isStopped(ctx context.Context) bool {
	return ctx.Err() != nil || w.draining.Err() != nil
}
