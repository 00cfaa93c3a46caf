package record

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

const (
	// saveInterval is how often the queue is written, and thus how much a crash may lose.
	saveInterval = time.Second
	// pruneInterval is how often old segments are deleted.
	pruneInterval = time.Minute
	// maxQueueEntries limits the entries that wait for Run to write them.
	maxQueueEntries = 16 * entriesPerBlock
	// maxRestoredEntries limits the entries about recurring changes that fill the Cache at the start,
	// because the queue is not written meanwhile. 30,000 open alerts at 32 destinations fit.
	maxRestoredEntries = 1_000_000
)

// Config sets where a record is stored and how much it keeps.
type Config struct {
	Dir       string
	Node      string        // this node's NodeID
	Retention time.Duration // older entries are deleted, but only if that many later days have entries (see prune)
	MaxBytes  int64         // limit for the entries of all nodes together
	Cache     *Cache        // if set, Run fills it from the newest entries
	Log       hclog.Logger
	// DiskFull, if set, returns a warning while the disk is nearly full, and otherwise "". The
	// record then stops writing, to leave the space to components that cannot run without it.
	DiskFull func() string
}

// Record holds this node's entries, and copies of the other nodes' entries. It is safe for
// concurrent use. Append and Titles accept a nil *Record, which keeps and finds nothing.
type Record struct {
	cfg   Config
	local *nodeLog
	wake  chan struct{}
	// firstNumber is the lowest number of this process's entries. It is based on the clock, so that it
	// exceeds the numbers of a log that was lost with its disk.
	firstNumber uint64

	// After Open, only save uses these fields.
	spareQueue    []Entry // the previous queue, for reuse
	knownDropped  int     // the dropped entries that markLosses has already seen
	needsRenumber bool

	flushes  chan chan struct{} // requests from Flush; Run closes each after a save
	importMu sync.Mutex         // serialises Import

	mu            sync.Mutex // guards the fields below
	queue         []Entry
	exclusions    sharedExclusions
	queueOverflow int                 // entries dropped because the queue was full
	others        map[string]*nodeLog // the copies, by NodeID
	fault         Fault
}

// Fault describes why the record cannot be written.
type Fault struct {
	Err   error
	Since time.Time // entries since then may be missing
}

// Open loads the record from disk. It cannot fail: it skips unreadable data, and reports write
// errors through Fault.
func Open(cfg Config) *Record {
	r := &Record{
		cfg:         cfg,
		wake:        make(chan struct{}, 1),
		others:      map[string]*nodeLog{},
		flushes:     make(chan chan struct{}),
		firstNumber: uint64(max(time.Now().UnixMicro(), 1)),
	}
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		r.setFault(err)
	}

	r.local = openNodeLog(cfg, cfg.Node)
	files, _ := os.ReadDir(cfg.Dir) // an unreadable folder has no copies
	for _, f := range files {
		node, isTail := strings.CutSuffix(f.Name(), tailSuffix)
		if !isTail {
			node = nodeOf(f.Name())
		}
		if node != "" && node != cfg.Node && r.others[node] == nil {
			r.others[node] = openNodeLog(cfg, node)
		}
	}

	r.markStart()
	return r
}

// Run writes queued entries to disk and prunes old ones until ctx is done. It then writes the rest
// of the queue.
func (r *Record) Run(ctx context.Context) {
	r.fillCache(ctx)

	tick := time.NewTicker(saveInterval)
	defer tick.Stop()
	var prunedAt time.Time
	for ctx.Err() == nil {
		r.save()
		if time.Since(prunedAt) >= pruneInterval {
			r.prune(time.Now())
			prunedAt = time.Now()
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		case <-r.wake:
		case done := <-r.flushes:
			r.save()
			close(done)
		}
	}
	r.Append(marker(alert.OutcomeRecordStopped, ""))
	r.save()
}

// Flush waits until searches and other nodes can see all entries appended so far, or ctx is done.
func (r *Record) Flush(ctx context.Context) error {
	done := make(chan struct{})
	select {
	case r.flushes <- done:
	case <-ctx.Done():
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Append queues an entry without waiting for the disk. It drops the entry if the queue is full.
func (r *Record) Append(e Entry) {
	if r == nil {
		return
	}
	r.mu.Lock()
	isExclusion := e.Outcome == alert.OutcomeFiltered
	switch {
	case len(r.queue) >= maxQueueEntries:
		r.queueOverflow++
	case isExclusion && r.exclusions.add(&e, len(r.queue)):
	default:
		r.queue = append(r.queue, e)
	}
	// Exclusions wait for the next regular save, so that the other destinations can join them.
	hasFullBlock := len(r.queue)-len(r.exclusions) == entriesPerBlock || len(r.queue) == maxQueueEntries/2
	r.mu.Unlock()
	if hasFullBlock {
		retry.Wake(r.wake)
	}
}

// fillCache fills the Cache from the newest entries.
func (r *Record) fillCache(ctx context.Context) {
	if r.cfg.Cache == nil {
		return
	}
	recurring := 0
	r.scan(ctx, &Query{}, func(e *Entry) bool {
		r.cfg.Cache.restore(e)
		if e.Outcome.CanRecur() {
			recurring += e.pipelineCount()
		}
		return recurring < maxRestoredEntries && !r.cfg.Cache.isFull()
	})
}

// save writes the queue, and any imported entries, to disk.
func (r *Record) save() {
	r.mu.Lock()
	entries := r.queue
	r.queue = r.spareQueue[:0]
	r.spareQueue = nil
	exclusions := r.exclusions
	r.exclusions = nil
	r.mu.Unlock()

	exclusions.mergeInto(entries)
	if r.needsRenumber {
		r.renumber()
	}
	r.local.add(entries, 0)
	r.markLosses()

	clear(entries)
	switch {
	case cap(entries) <= 4*entriesPerBlock:
		r.spareQueue = entries
	default: // a storm grew the queue; release it, but start the next one large
		r.spareQueue = make([]Entry, 0, 2*entriesPerBlock)
	}

	err := r.local.save()
	for _, l := range r.copies() {
		err = errors.Join(err, l.save())
	}
	if err != nil {
		r.setFault(err)
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fault.Err != nil {
		r.cfg.Log.Info("the record of alerts can be written again", "dir", r.cfg.Dir, "missing", r.queueOverflow+r.local.lost)
		r.fault = Fault{}
	}
}

// setFault records a write error, and logs the first of a series.
func (r *Record) setFault(err error) {
	if pathErr, ok := errors.AsType[*os.PathError](err); ok {
		err = pathErr.Err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fault.Err == nil {
		r.fault.Since = time.Now().UTC()
		r.cfg.Log.Warn("the record of alerts cannot be written; delivery continues", "dir", r.cfg.Dir, "error", err)
	}
	r.fault.Err = err
}

// Fault returns why the record cannot be written. Its Err is nil while writing works.
func (r *Record) Fault() Fault {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.fault
}

// copies returns the logs of the other nodes.
func (r *Record) copies() map[string]*nodeLog {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.others)
}

// allLogs returns the logs of all nodes, this node's first.
func (r *Record) allLogs() []*nodeLog {
	logs := []*nodeLog{r.local}
	others := r.copies()
	for _, node := range slices.Sorted(maps.Keys(others)) {
		logs = append(logs, others[node])
	}
	return logs
}
