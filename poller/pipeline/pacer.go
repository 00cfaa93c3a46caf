package pipeline

import (
	"bytes"
	"cmp"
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

// pacer sits between the reader and the sender. It is used if the destination has a rate limit, or
// if its waiting events are withdrawn (dropped) once they are no longer needed. The pacer collects
// the reader's work, and fills one batch at the moment when the next request is allowed, so alerts
// that had to wait are sent together. One goroutine owns it.
type pacer struct {
	pipeline *Pipeline
	in, out  *queue    // from the reader, and to the sender
	inFlight *inFlight // versions that were read from SCOM, but are not committed yet
	// requestsSinceSilencing counts the requests for other events that have overtaken a waiting
	// silencing event, that is, a resolve or an acknowledge.
	requestsSinceSilencing int
	corrections            []ledger.Last // these need no request, and may overtake the waiting items
	waiting                []pacerItem   // in the order in which they were read
	waitingBytes           int           // total size of the waiting events
}

// pacerItem is one element of the reader's work. Exactly one field is set.
type pacerItem struct {
	event      *alert.Event
	recordOnly *ledger.Last
	parked     *ParkedEntry
	result     *pollResult
}

// id returns the ID of the item's alert, or zero if it has none.
func (i pacerItem) id() alert.ID {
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

// newPacer returns a pacer that reads from in. The sender reads from the pacer's out queue, which
// has a single batch.
func newPacer(p *Pipeline, in *queue, f *inFlight) *pacer {
	out := &queue{work: make(chan work, 1), free: make(chan *batch, 1)}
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
			wait := c.pipeline.pace.Delay()
			if wait == 0 || c.waiting[0].event == nil {
				c.out.work <- c.fillBatch(b, wait == 0) // never blocks: there is only one batch
				b = nil
				continue
			}
			c.pipeline.live.onRateLimited(rateLimit{label: c.pipeline.cfg.DestinationLabel, paced: true}, wait)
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
		c.in.free <- b // never blocks: the channel fits all batches
	}
	if w.result == nil {
		return
	}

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

// add queues an event. If the alert's last waiting event is a minor update (same state and
// severity), the new event replaces it. Otherwise frequent repeats would fill the queue.
func (c *pacer) add(e *alert.Event) {
	c.waitingBytes += len(e.Body)
	old := c.predecessor(e)
	if old == nil || old.ID != e.ID || !old.Minor {
		c.waiting = append(c.waiting, pacerItem{event: e})
		return
	}
	c.pipeline.discard(c.inFlight, old.Version)
	c.waitingBytes -= len(old.Body)
	// If the replaced event was a reminder, make the new event one too, unless its state differs or
	// its severity is higher. As a plain update, it might not page anybody.
	if old.Reminder && e.State == old.State && e.Facts.Severity <= old.Facts.Severity {
		e.Reminder = true
	}
	*old = *e
}

// predecessor finds the last waiting item that has the same alert or the same pager key as e, and
// returns that item's event. It returns nil if there is no such item, if the item is not an event,
// or if no other version of e's alert is in flight.
func (c *pacer) predecessor(e *alert.Event) *alert.Event {
	if entry, _ := c.inFlight.get(e.ID); entry.count < 2 { // avoids a search for each alert of a storm
		return nil
	}
	for _, item := range slices.Backward(c.waiting) {
		sameKey := item.event != nil && e.Key != "" && item.event.Key == e.Key
		if item.id() == e.ID || sameKey {
			return item.event
		}
	}
	return nil
}

// fillBatch moves as many waiting items into b as one request can carry. If mayPost is false, it
// moves only items that need no request. Like the reader's batches, b gets at most one version of
// each alert. A poll result stays behind all items that were read before it.
func (c *pacer) fillBatch(b *batch, mayPost bool) work {
	b.reset(0)
	b.corrections = c.corrections
	c.corrections = nil
	var next *alert.Event // the only event that may be posted; nil allows any
	if mayPost && c.pipeline.policy.WithdrawsWaiting() {
		c.dropWithdrawn()
	}
	if mayPost && c.pipeline.policy.IsPager() {
		next = c.chooseNextEvent()
	}

	w := work{batch: b}
	w.result = c.moveWaiting(b, mayPost, next)
	if c.pipeline.policy.IsPager() {
		w.laterResult = c.resultBehindPrecautions()
	}
	return w
}

// moveWaiting moves the waiting items that may be sent now into the batch. If the argument next is
// not nil, no other event is moved. It returns the last poll result that no remaining item
// precedes, or nil.
func (c *pacer) moveWaiting(b *batch, mayPost bool, next *alert.Event) (result *pollResult) {
	remaining := c.waiting[:0]
	size := 0
	seenAlerts := map[alert.ID]bool{}
	for _, item := range c.waiting {
		if item.event != nil && len(b.events) > 0 {
			mayPost = mayPost && len(b.events) < c.pipeline.cfg.MaxBatchEvents &&
				size+len(item.event.Body)+1 <= c.pipeline.cfg.MaxBatchBytes
		}
		mayGo := mayPost && (next == nil || item.event == next)
		switch {
		case item.result != nil && len(remaining) == 0:
			result = item.result
			continue
		case item.result != nil, seenAlerts[item.id()], item.event != nil && !mayGo,
			item.parked != nil && len(b.parked) >= maxParkedPerBatch:
			remaining = append(remaining, item)
		case item.event != nil:
			c.countRequests(item.event)
			b.events = append(b.events, *item.event)
			size += len(item.event.Body) + 1
			c.waitingBytes -= len(item.event.Body)
		case item.parked != nil:
			b.parked = append(b.parked, *item.parked)
			continue
		default:
			b.recordOnly = append(b.recordOnly, *item.recordOnly)
		}
		if item.result == nil {
			seenAlerts[item.id()] = true
		}
	}
	clear(c.waiting[len(remaining):])
	c.waiting = remaining
	return result
}

// A pager accepts one event per request, and few requests. So it matters which waiting events are
// still needed, and which is posted next.

// maxRequestsPerSilencing keeps silencing events (resolves and acknowledges) from starving. While
// one is waiting, at least one in every maxRequestsPerSilencing requests carries such an event.
const maxRequestsPerSilencing = 5

// dropWithdrawn removes the waiting events that the reader has withdrawn, because their alerts have
// ended or are no longer selected.
func (c *pacer) dropWithdrawn() {
	c.waiting = slices.DeleteFunc(c.waiting, func(i pacerItem) bool {
		gone := i.event != nil && c.pipeline.dropIfWithdrawn(i.event, c.inFlight)
		if gone {
			c.waitingBytes -= len(i.event.Body)
		}
		return gone
	})
}

// chooseNextEvent returns the event to post next, or nil if none is waiting. Minor updates and
// resends come after other events. Resolves and acknowledges come last, within the limit of
// maxRequestsPerSilencing. An event never overtakes another with the same key, by which the pager
// identifies the incident.
func (c *pacer) chooseNextEvent() *alert.Event {
	first := func(matches func(*alert.Event) bool) *alert.Event {
		if i := slices.IndexFunc(c.waiting, func(i pacerItem) bool {
			return i.event != nil && matches(i.event)
		}); i >= 0 {
			return c.waiting[i].event
		}
		return nil
	}
	firstOfKey := func(e *alert.Event) *alert.Event {
		return first(func(o *alert.Event) bool { return o.ID == e.ID || e.Key != "" && o.Key == e.Key })
	}

	silencing := cmp.Or(
		first(func(e *alert.Event) bool { return c.silences(e) && !c.isPrecaution(e) }),
		first(c.silences),
	)
	other := cmp.Or(
		first(func(e *alert.Event) bool {
			return !e.Minor && !c.silences(e) && !c.isResend(e)
		}),
		first(func(e *alert.Event) bool { return !c.silences(e) }),
	)
	switch {
	case silencing == nil && other == nil:
		return nil
	case silencing == nil:
		c.requestsSinceSilencing = 0
	case other == nil, c.requestsSinceSilencing+requestsFor(other) >= maxRequestsPerSilencing:
		return firstOfKey(silencing)
	}
	return firstOfKey(other)
}

// silences reports whether e only resolves or acknowledges an incident.
func (c *pacer) silences(e *alert.Event) bool {
	return e.State >= alert.StateAcknowledged && c.pipeline.policy.Silences(e, c.pipeline.known(e.ID))
}

// isResend reports whether e only repeats a version that the destination was sent before.
func (c *pacer) isResend(e *alert.Event) bool {
	last := c.pipeline.known(e.ID).Last
	return last.NeedsResend() && last.LastModified == e.LastModified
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

// countRequests updates requestsSinceSilencing for an event that goes to the sender.
func (c *pacer) countRequests(e *alert.Event) {
	c.requestsSinceSilencing += requestsFor(e)
	if c.silences(e) {
		c.requestsSinceSilencing = 0
	}
}

// requestsFor returns how many requests e may need. An acknowledge may first need a request that
// opens the incident.
func requestsFor(e *alert.Event) int {
	if e.State == alert.StateAcknowledged {
		return 2
	}
	return 1
}
