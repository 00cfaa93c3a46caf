package pipeline

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/ledger"
)

// The limits of the pacer's queue. Beyond them the reader waits, and further changes stay in SCOM.
const (
	maxPacerItems = 10_000
	maxPacerBytes = 16 << 20
)

// restOfPollTimeout is how long the pacer waits for the rest of a poll, where people read ends. SCOM
// returns rows in any order, so a fault's close may follow its return.
const restOfPollTimeout = 3 * time.Second

// recheckInterval is how often the pacer asks again while all requests are taken. The limit can rise
// without a response, when a request becomes overdue.
const recheckInterval = 250 * time.Millisecond

// pacer sits between the reader and the sender. It collects the reader's items, and fills a batch
// at the moment when the next request is allowed. So alerts that had to wait are sent together, and
// with Pipeline.ranksEvents the most urgent go first (pacer_order.go). It is safe for concurrent use.
type pacer struct {
	pipeline *Pipeline
	// ready wakes the sender, and taken the reader.
	ready, taken chan struct{}
	readyTimer   *time.Timer
	inFlight     *inFlight    // versions that were read from SCOM, but are not committed yet
	sharers      atomic.Int32 // how many pipelines get the same rows

	mu           sync.Mutex // guards all below
	order        order
	batch        batch             // the one that the sender has taken last
	corrections  []ledger.Last     // these need no request, and may overtake the waiting items
	waiting      []pacerItem       // in the order in which they were read, but see placeOf
	waitingBytes int               // total size of the waiting events
	inBatch      map[alert.ID]bool // only chooseOldest uses it
	restOfPollAt time.Time         // end of the restOfPollTimeout; zero if the last poll is complete

	postingCount int // the items whose choice is posting
	// The rate limiter counts a request only when it starts. So while the item that was chosen last is
	// posting, the next must also wait for its spacing.
	lastChosen  alert.ID
	spacedUntil time.Time
}

// settlement lists the alerts of posting items that the sender is done with. The value is nil, or the
// event if it must wait again.
type settlement map[alert.ID]*alert.Event

// pacerItem is one element of the reader's work. Exactly one of its pointers is set.
type pacerItem struct {
	event      *alert.Event
	recordOnly *ledger.Last
	parked     *ParkedEntry
	result     *pollResult

	rank   rank   // of the event
	choice choice // whether the event goes into the batch that is being filled
}

// id returns the ID of the item's alert, or zero if it has none.
func (i *pacerItem) id() alert.ID {
	switch {
	case i.event != nil:
		return i.event.ID
	case i.recordOnly != nil:
		return i.recordOnly.ID
	case i.parked != nil:
		return i.parked.Version.ID
	}
	return alert.ID{}
}

func (i pacerItem) awaitsRequest() bool { return i.event != nil && i.choice != posting }

// sharesIncident reports whether the item concerns the same incident at the destination as e.
func (i *pacerItem) sharesIncident(e *alert.Event) bool {
	if i.event != nil {
		return i.event.SharesIncident(e)
	}
	return i.id() == e.ID
}

func newPacer(p *Pipeline, f *inFlight) *pacer {
	c := &pacer{pipeline: p, inFlight: f, ready: make(chan struct{}, 1), taken: make(chan struct{}, 1)}
	c.inBatch = map[alert.ID]bool{}
	c.readyTimer = time.AfterFunc(0, func() { retry.Wake(c.ready) })
	c.sharers.Store(1)
	return c
}

// take returns the work that may be done now, which is valid until the next call. If there is none, ready
// is signalled when there may be.
func (c *pacer) take() (w work, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer retry.Wake(c.taken)
	c.batch.recycle()
	if len(c.waiting) == 0 {
		return work{}, false
	}
	paceDelay := max(c.pipeline.pace.Delay(), time.Until(c.spacedUntil))
	wait := max(paceDelay, time.Until(c.restOfPollAt))
	if wait == 0 || c.waiting[0].event == nil {
		if w := c.fillBatch(&c.batch, wait == 0); !w.batch.empty() || w.result != nil {
			retry.Wake(c.ready)
			return w, true
		}
		wait = recheckInterval
	}
	if paceDelay > 0 && slices.ContainsFunc(c.waiting, pacerItem.awaitsRequest) {
		c.pipeline.live.onRateLimited(rateLimit{label: c.pipeline.cfg.DestinationLabel, paced: true}, wait)
	}
	c.readyTimer.Reset(wait)
	return work{}, false
}

// count returns the number of waiting items, and whether the reader must wait. Where events need no
// queue, a few batches are enough.
func (c *pacer) count() (n int, isFull bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maxItems, maxBytes := maxPacerItems, maxPacerBytes
	if !c.pipeline.ranksEvents() {
		maxItems, maxBytes = c.batchLimits()
		maxItems, maxBytes = 2*maxItems, 2*maxBytes
	}
	if len(c.waiting) >= maxItems && c.pipeline.policy.WithdrawsWaiting() {
		c.dropWithdrawn()
	}
	return len(c.waiting), len(c.waiting) >= maxItems || c.waitingBytes >= maxBytes
}

// All pipelines that get the same rows divide these limits among them, so that memory does not grow with
// their number. Up to four pipelines get the default batch size.
const (
	sharedBatchEvents = 2000
	sharedBatchBytes  = 4 << 20
	minBatchEvents    = 100 // smaller batches slow down a backlog
)

func (c *pacer) batchLimits() (events, bytes int) {
	cfg := &c.pipeline.cfg
	sharers := int(c.sharers.Load())
	if sharers <= 1 {
		return cfg.MaxBatchEvents, cfg.MaxBatchBytes
	}
	events = min(cfg.MaxBatchEvents, max(sharedBatchEvents/sharers, minBatchEvents))
	return events, min(cfg.MaxBatchBytes, sharedBatchBytes/sharers)
}

// correct queues a correction.
func (c *pacer) correct(last ledger.Last) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.corrections) < maxPacerItems { // bounded, because in an outage each poll repeats them
		c.corrections = append(c.corrections, last)
	}
}

// observe queues one item of the reader's work.
func (c *pacer) observe(item pacerItem) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case item.event != nil && c.pipeline.ranksEvents():
		c.add(item.event)
		if c.restOfPollAt.IsZero() && c.pipeline.policy.PeopleReadEnds() {
			c.restOfPollAt = time.Now().Add(restOfPollTimeout)
		}
		return
	case item.event != nil:
		c.waitingBytes += len(item.event.Body)
	case item.result != nil:
		c.restOfPollAt = time.Time{}
		// fillBatch also drops withdrawn events, but it is not called during an outage. Without this
		// call, withdrawn events would then fill the queue, and keep new events out.
		if c.pipeline.policy.WithdrawsWaiting() {
			c.dropWithdrawn()
		}
		// If the last item is a poll result, replace it. Otherwise the results of all polls during a
		// long wait would fill the list.
		if n := len(c.waiting) - 1; n >= 0 && c.waiting[n].result != nil {
			c.waiting = c.waiting[:n]
		}
	}
	c.waiting = append(c.waiting, item)
}

// chooseOldest fills the batch in the order of reading, up to a second version of an alert.
func (c *pacer) chooseOldest(b *batch) {
	maxEvents, maxBytes := c.batchLimits()
	clear(c.inBatch)
	size := 0
	for i := range c.waiting {
		item := &c.waiting[i]
		if item.event != nil {
			size += len(item.event.Body) + 1
			isFull := len(b.events) == maxEvents || len(b.events) > 0 && size > maxBytes
			if isFull || c.inBatch[item.event.ID] {
				return
			}
			item.choice = chosen
			b.events = append(b.events, *item.event)
		}
		c.inBatch[item.id()] = true
	}
}

// settle removes the posting items that the sender is done with, or lets them wait again.
func (c *pacer) settle(settled settlement) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer retry.Wake(c.ready)
	if _, ok := settled[c.lastChosen]; ok {
		c.spacedUntil = time.Time{}
	}
	for i := range c.waiting {
		item := &c.waiting[i]
		if item.choice != posting {
			continue
		}
		returned, isSettled := settled[item.event.ID]
		if !isSettled {
			continue
		}
		c.postingCount--
		if returned != nil {
			item.event = returned
			item.choice = undecided
		} else {
			c.waitingBytes -= len(item.event.Body)
			*item = pacerItem{}
		}
	}
	c.waiting = slices.DeleteFunc(c.waiting, func(i pacerItem) bool { return i == pacerItem{} })
}

// add queues an event. If the alert's last waiting event is a minor update (same state and
// severity), the new event replaces it. Otherwise frequent repeats would fill the queue.
func (c *pacer) add(e *alert.Event) {
	c.waitingBytes += len(e.Body)
	item := c.predecessor(e)
	if item == nil || !item.awaitsRequest() || item.event.ID != e.ID || !item.event.Minor {
		c.waiting = slices.Insert(c.waiting, c.placeOf(e), pacerItem{event: e, rank: c.rankOf(e)})
		return
	}
	old := item.event
	c.pipeline.discard(c.inFlight, old.Version)
	c.waitingBytes -= len(old.Body)
	// If the replaced event was a reminder, make the new event one too, unless its state differs or
	// its severity is higher. As a plain update, it might not page anybody.
	if old.Reminder && e.State == old.State && e.Facts.Severity <= old.Facts.Severity {
		e.Reminder = true
		e.FailsAgain = e.FailsAgain || old.FailsAgain
	}
	*item = pacerItem{event: e, rank: c.rankOf(e)}
}

// placeOf returns the index at which a new event waits. That is the last, except that an end goes
// before the later changes of other alerts with its key, which may have been read first.
func (c *pacer) placeOf(e *alert.Event) int {
	place := len(c.waiting)
	if e.Key == "" || !c.pipeline.policy.IsEndState(e.State) {
		return place
	}
	for i := place - 1; i >= 0 && c.waiting[i].id() != e.ID; i-- {
		if other := c.waiting[i]; other.awaitsRequest() && other.event.Key == e.Key && other.event.LastModified >= e.LastModified {
			place = i
		}
	}
	return place
}

// predecessor returns the last waiting item of e's incident. It returns nil if there is none, or if
// no other version of e's alert is in flight.
func (c *pacer) predecessor(e *alert.Event) *pacerItem {
	if entry, _ := c.inFlight.get(e.ID); entry.count < 2 { // avoids a search for each alert of a storm
		return nil
	}
	for i := range slices.Backward(c.waiting) {
		if c.waiting[i].sharesIncident(e) {
			return &c.waiting[i]
		}
	}
	return nil
}

// fillBatch moves the waiting items that may be sent now into b. If mayPost is false, it moves only
// items that need no request. b gets at most one version of each alert.
func (c *pacer) fillBatch(b *batch, mayPost bool) work {
	b.corrections = c.corrections
	c.corrections = nil
	if mayPost && c.pipeline.policy.WithdrawsWaiting() {
		c.dropWithdrawn()
	}
	if mayPost && c.pipeline.ranksEvents() {
		c.chooseEvents(b)
	} else if mayPost {
		c.chooseOldest(b)
	}

	w := work{batch: b}
	w.result = c.finishBatch(b)
	if c.pipeline.policy.IsPager() {
		w.laterResult = c.resultBehindPrecautions()
	}
	return w
}

// finishBatch removes the chosen events from the waiting items, and moves the items that need no
// request into the batch, unless an earlier item has the same alert. It returns the last poll result
// that no remaining item precedes, or nil.
func (c *pacer) finishBatch(b *batch) (result *pollResult) {
	// Only the alerts of these items are tracked, because a map of all waiting alerts would be costly.
	isBehindOther := map[alert.ID]bool{}
	for i := range c.waiting {
		if item := &c.waiting[i]; item.recordOnly != nil || item.parked != nil {
			isBehindOther[item.id()] = false
		}
	}

	remaining := c.waiting[:0]
	for _, item := range c.waiting {
		mustWait, isTracked := isBehindOther[item.id()]
		switch {
		case item.choice == chosen:
			c.waitingBytes -= len(item.event.Body)
			b.originals = append(b.originals, item.event)
		case item.result != nil && len(remaining) == 0:
			result = item.result
		case item.recordOnly != nil && !mustWait:
			b.recordOnly = append(b.recordOnly, *item.recordOnly)
		case item.parked != nil && !mustWait && len(b.parked) < maxParkedPerBatch:
			b.parked = append(b.parked, *item.parked)
			continue
		case item.choice == posting:
			remaining = append(remaining, item)
		default:
			item.choice = undecided
			remaining = append(remaining, item)
		}
		if isTracked && item.result == nil {
			isBehindOther[item.id()] = true
		}
	}
	clear(c.waiting[len(remaining):])
	c.waiting = remaining
	if len(remaining) == 0 {
		c.order = order{} // releases the names
	}
	return result
}

// dropWithdrawn removes the waiting events that the reader has withdrawn, because their alerts have
// ended or are no longer selected. It leaves those with a failed post to sender.dropIfNeedless.
func (c *pacer) dropWithdrawn() {
	c.waiting = slices.DeleteFunc(c.waiting, func(i pacerItem) bool {
		gone := i.awaitsRequest() && !i.event.WasPosted && c.pipeline.dropIfWithdrawn(i.event, c.inFlight)
		if gone {
			c.waitingBytes -= len(i.event.Body)
		}
		return gone
	})
}

// isPrecaution reports whether e ends an alert that is not known to be open at the destination.
func (c *pacer) isPrecaution(e *alert.Event) bool {
	return c.pipeline.policy.IsPrecaution(e.Version, c.pipeline.known(e.ID))
}

// resultBehindPrecautions returns the last waiting poll result that has caught up with SCOM and has
// no event before it except precautions. A precaution ends an alert that the pager is not known to
// have open. The result is nil if there is no such poll result.
func (c *pacer) resultBehindPrecautions() (last *pollResult) {
	for _, i := range c.waiting {
		switch {
		case i.parked != nil, i.event != nil && !c.isPrecaution(i.event):
			return last
		case i.result != nil && i.result.upToDate:
			last = i.result
		}
	}
	return last
}
