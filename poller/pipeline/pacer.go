package pipeline

import (
	"bytes"
	"context"
	"slices"
	"time"

	"scomconnector/poller/alert"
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

// pacer sits between the reader and the sender, if events may have to queue (Pipeline.hasPacer). It
// collects the reader's work, and fills one batch at the moment when the next request is allowed. So
// the most urgent events go first (pacer_order.go), and alerts that had to wait are sent together.
// One goroutine owns it.
type pacer struct {
	pipeline *Pipeline
	in, out  *queue    // from the reader, and to the sender
	inFlight *inFlight // versions that were read from SCOM, but are not committed yet
	order    order

	corrections  []ledger.Last // these need no request, and may overtake the waiting items
	waiting      []pacerItem   // in the order in which they were read, but see placeOf
	waitingBytes int           // total size of the waiting events
	restOfPollAt time.Time     // end of the restOfPollTimeout; zero if the last poll is complete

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

// newPacer returns a pacer that reads from in. The sender reads from the pacer's out queue, which
// has a single batch.
func newPacer(p *Pipeline, in *queue, f *inFlight) *pacer {
	out := &queue{work: make(chan work, 1), free: make(chan *batch, 1), settled: make(chan settlement)}
	out.free <- &batch{}
	return &pacer{pipeline: p, in: in, out: out, inFlight: f}
}

// run passes work to the sender until ctx ends. The next pipeline reads any remaining items from
// SCOM again.
func (c *pacer) run(ctx context.Context) {
	var b *batch // the only batch of c.out; nil while the sender has it
	for {
		var nextRequest <-chan time.Time
		if b != nil && len(c.waiting) > 0 {
			paceDelay := max(c.pipeline.pace.Delay(), time.Until(c.spacedUntil))
			wait := max(paceDelay, time.Until(c.restOfPollAt))
			if wait == 0 || c.waiting[0].event == nil {
				if w := c.fillBatch(b, wait == 0); !b.empty() || w.result != nil {
					c.out.work <- w // never blocks: there is only one batch
					b = nil
					continue
				}
				wait = recheckInterval
			}
			if paceDelay > 0 && slices.ContainsFunc(c.waiting, pacerItem.awaitsRequest) {
				c.pipeline.live.onRateLimited(rateLimit{label: c.pipeline.cfg.DestinationLabel, paced: true}, wait)
			}
			nextRequest = time.After(wait)
		}

		in := c.in.work
		if len(c.waiting) >= maxPacerItems || c.waitingBytes >= maxPacerBytes {
			in = nil
		}
		select {
		case <-ctx.Done():
			return
		case w := <-in:
			c.collect(w)
		case settled := <-c.out.settled:
			c.settle(settled)
		case b = <-c.out.free:
		case <-nextRequest:
		}
	}
}

// collect copies the reader's work into the waiting items, and returns the batch to the reader for
// reuse.
func (c *pacer) collect(w work) {
	if b := w.batch; b != nil {
		for _, p := range b.parked {
			c.waiting = append(c.waiting, pacerItem{parked: &p})
		}
		for _, v := range b.recordOnly {
			c.waiting = append(c.waiting, pacerItem{recordOnly: &v})
		}
		if len(c.corrections) < maxPacerItems { // bounded, because in an outage each poll repeats them
			c.corrections = append(c.corrections, b.corrections...)
		}
		for _, e := range b.events {
			e.Body = bytes.Clone(e.Body)
			c.add(&e)
		}
		if len(b.events) > 0 && c.restOfPollAt.IsZero() && c.pipeline.policy.PeopleReadEnds() {
			c.restOfPollAt = time.Now().Add(restOfPollTimeout)
		}
		c.in.free <- b // never blocks: the channel fits all batches
	}
	if w.result == nil {
		return
	}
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
	c.waiting = append(c.waiting, pacerItem{result: w.result})
}

// settle removes the posting items that the sender is done with, or lets them wait again.
func (c *pacer) settle(settled settlement) {
	if _, ok := settled[c.lastChosen]; ok {
		c.spacedUntil = time.Time{}
	}
	c.postingCount -= len(settled)
	for i := range c.waiting {
		item := &c.waiting[i]
		if item.choice != posting {
			continue
		}
		if returned, ok := settled[item.event.ID]; returned != nil {
			item.event = returned
			item.choice = undecided
		} else if ok {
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
// items that need no request. Like the reader's batches, b gets at most one version of each alert.
func (c *pacer) fillBatch(b *batch, mayPost bool) work {
	b.reset(0)
	b.corrections = c.corrections
	c.corrections = nil
	if mayPost && c.pipeline.policy.WithdrawsWaiting() {
		c.dropWithdrawn()
	}
	if mayPost {
		c.chooseEvents(b)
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
