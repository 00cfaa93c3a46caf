// Package rejections decides whether a rejected event is at fault, or the destination. The sender
// of package pipeline uses it. It has no clock, lock or I/O. Read queue.go first.
//
// A RetryQueue holds rejected events, and later events of the same alerts, while other alerts are
// delivered. The caller posts the events that Due returns, passes the result to Observe, and
// carries out the returned Actions. An event is normally parked (set aside for an operator) only
// with proof that it is at fault: it was rejected in a request of its own, after the same endpoint
// had accepted another alert. The connector's own alarms and heartbeats are no proof, because an
// endpoint whose mapping is broken for alerts may still accept a heartbeat. No proof is needed if
// no request can be built from the event, or if the queue is full (see OldestUnproven).
//
// An outage is ambiguous if the destination responds but accepts nothing, and no test event can
// show which side is at fault. Only other alerts can show that. So reading continues, all events
// wait in the queue without being blamed, and different ones are posted as probes until one is
// accepted.
package rejections

import (
	"bytes"
	"cmp"
	"net/http"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// The limits of a RetryQueue equal the limits on a destination's parked (set aside) events, because
// all queued events may end up parked. The queue may exceed them by one batch, because a batch is
// handled as a whole.
const (
	MaxEvents = 1000
	maxBytes  = 16 << 20
)

// Config holds the pipeline's settings and callbacks that a RetryQueue needs.
type Config struct {
	LowerBackoff, UpperBackoff time.Duration
	MaxBatchEvents             int
	Random                     func() float64 // returns a number in [0,1), for jitter
	// IsRejectionProven reports whether the endpoint that rejected an event has accepted another
	// one since.
	IsRejectionProven func(alert.Rejection) bool
	// Replaces reports whether next makes a waiting version of the same alert obsolete.
	Replaces func(next, waiting *alert.Event) bool
}

// Alert describes an alert that an endpoint has rejected. The alert is retried, and parked if it
// keeps being rejected.
type Alert struct {
	ID              alert.ID
	Endpoint        string    // the endpoint that was tried last
	HTTPStatus      int       // 0 if there was no response
	ResponseText    string    // the response, at most 1 KiB, without secrets
	Summary, Remedy string    // who rejects the alert, in plain words, and how to fix that
	Since           time.Time // when the alert entered the queue
	Event           []byte    // the event's body, which must not be modified
}

// entry holds the queued events of one alert. Only the first event is retried, and the counters
// refer to it. "Alone" means in a request without other events.
type entry struct {
	id                  alert.ID
	events              []alert.Event   // copies, in order; the others wait behind the first
	since               time.Time       // when the entry was created
	rejection           alert.Rejection // the most recent rejection
	acceptedAtRejection uint64          // how many alerts had been accepted before the rejected post
	// untried is set if the first event has no rejection of its own: it waited behind an event that
	// has left the queue, or it ran into an outage.
	untried   bool
	tries     int       // how often it was rejected, except a first rejection together with others
	proofs    int       // how often it was rejected alone after the endpoint had accepted other alerts
	notBefore time.Time // earliest time of the next retry
	probes    int       // how often the event was posted alone in ambiguous outages
	// awaitsRecovery is set if the entry waits for an outage to end, and does not count as
	// rejected.
	awaitsRecovery bool
	tryIsProof     bool // a failure of the current try shows that the event is at fault
}

// hasUnprovenRejection reports whether the entry's event was rejected without evidence that the
// destination accepts other events. Another rejection of it would say nothing about an outage, so
// it is useless as a probe.
func (x *entry) hasUnprovenRejection() bool {
	return x.rejection.Unproven && !x.awaitsRecovery && !x.untried
}

// RetryQueue holds the rejected events of one pipeline. The pipeline's cursor (the time up to which
// all changes count as delivered) must stay before the time that Oldest returns. It is not safe for
// concurrent use.
type RetryQueue struct {
	cfg        Config
	entries    []*entry // the oldest first
	byID       map[alert.ID]*entry
	eventCount int
	bodyBytes  int

	accepted, acceptedBeforePost uint64    // total of accepted alerts, now and before the last post
	lastWrongURLAt               time.Time // last HTTP 404 to an event that is not a close; it suggests a wrong URL
	// nextTry is the earliest time to retry an event whose endpoint has accepted no other since.
	nextTry time.Time

	probing          bool      // an ambiguous outage is in progress
	nextProbe        time.Time // earliest time of the next probe
	nextUntriedProbe time.Time // like nextProbe, for an alert never posted alone; not after nextProbe
}

// New returns an empty RetryQueue.
func New(cfg Config) *RetryQueue { return &RetryQueue{cfg: cfg, byID: map[alert.ID]*entry{}} }

// OnPosted must be called after every post, with the number of alerts that were accepted.
func (q *RetryQueue) OnPosted(delivery alert.Delivery, accepted int, now time.Time) {
	q.acceptedBeforePost = q.accepted
	q.accepted += uint64(accepted)
	// A 404 to a close always has Unproven set. So a 404 without it was the response to an event
	// that is not a close.
	suggestsWrongURL := func(r alert.Rejection) bool { return r.Status == http.StatusNotFound && !r.Unproven }
	if delivery.Err != nil && delivery.Err.Status == http.StatusNotFound ||
		slices.ContainsFunc(delivery.Rejections, suggestsWrongURL) {
		q.lastWrongURLAt = now
	}
}

// AcceptedCount returns how many alerts the destination has accepted in total.
func (q *RetryQueue) AcceptedCount() uint64 { return q.accepted }

// Add queues a rejected event, and reports whether it is the first queued event of its alert.
func (q *RetryQueue) Add(e alert.Event, rejection alert.Rejection, now time.Time) (first bool) {
	if q.eventCount == 0 {
		q.nextTry = now.Add(q.Pause(0))
	}
	x := &entry{id: e.ID, since: now.UTC(), rejection: rejection, acceptedAtRejection: q.acceptedBeforePost}
	if !rejection.WithOthers {
		x.tries = 1
	}
	first = !q.Has(e.ID)
	q.enqueue(cmp.Or(q.byID[e.ID], x), e)
	return first
}

// AwaitRecovery queues events, without blaming them, until the destination accepts an event again.
func (q *RetryQueue) AwaitRecovery(events []alert.Event, now time.Time) {
	for _, e := range events {
		q.enqueue(cmp.Or(q.byID[e.ID], &entry{id: e.ID, since: now.UTC(), untried: true, awaitsRecovery: true}), e)
	}
}

// QueueBehindRejected queues the events whose alert already has an event in the queue, or that must
// follow a queued end. It returns the other events, reusing the slice, and the queued versions that
// the new events have replaced.
func (q *RetryQueue) QueueBehindRejected(
	events []alert.Event, now time.Time,
) (unqueued []alert.Event, replaced []alert.Version) {
	if q.eventCount == 0 {
		return events, nil
	}
	unqueued = events[:0]
	for _, e := range events {
		if x := q.byID[e.ID]; x != nil {
			replaced = append(replaced, q.dropReplaced(x, &e)...)
			q.enqueue(x, e)
		} else if q.endBefore(&e) != nil {
			q.AwaitRecovery([]alert.Event{e}, now)
		} else {
			unqueued = append(unqueued, e)
		}
	}
	return unqueued, replaced
}

// endBefore returns an earlier entry that ends the event's incident and only waits for the
// destination, or nil. Sent after the event, that end would say that a lasting fault is over.
func (q *RetryQueue) endBefore(e *alert.Event) *entry {
	for _, x := range q.entries {
		if e.Key == "" || x.id == e.ID {
			break
		}
		last := &x.events[len(x.events)-1]
		isBlameless := alert.MeansUnavailable(x.rejection.Status) || x.rejection.Status == http.StatusUnauthorized
		if isEnd(last) && x.awaitsRecovery && isBlameless && last.Key == e.Key {
			return x
		}
	}
	return nil
}

// SupersedeEnds marks the queued ends of the incident that an accepted event has opened again.
func (q *RetryQueue) SupersedeEnds(opened *alert.Event) {
	for _, x := range q.entries {
		if last := &x.events[len(x.events)-1]; last.Key == opened.Key && x.id != opened.ID && isEnd(last) {
			last.IsSuperseded = true
		}
	}
}

func isEnd(e *alert.Event) bool { return e.State == alert.StateClosed || e.IsResolve }

// dropReplaced drops the entry's last events if next makes them obsolete. It does so only if the
// entry is waiting for an outage to end. The caller must then queue next.
func (q *RetryQueue) dropReplaced(x *entry, next *alert.Event) (dropped []alert.Version) {
	for i, e := range slices.Backward(x.events) {
		if !x.awaitsRecovery || !q.cfg.Replaces(next, &e) {
			return dropped
		}
		if e.NewToDestination && next.State == alert.StateClosed {
			// If a recent 404 suggests a wrong URL, keep the event that opens the alert. Only that
			// event can show whether the URL is still wrong, because a 404 to a close may be
			// correct.
			if !q.trusts404(x) {
				return dropped
			}
			// The destination never got the alert, so a 404 to its close is correct, and needs no
			// proof.
			next.Precaution = true
			next.MayNotBeOpen = false
		}
		x.events = x.events[:i]
		dropped = append(dropped, e.Version)
		q.eventCount--
		q.bodyBytes -= len(e.Body)
	}
	x.untried = true
	x.tries = 0
	x.proofs = 0
	return dropped
}

// enqueue appends a copy of the event to its alert's entry, and adds the entry to the queue if it
// is new.
func (q *RetryQueue) enqueue(x *entry, e alert.Event) {
	if !q.Has(e.ID) {
		q.byID[e.ID] = x
		q.entries = append(q.entries, x)
	}
	e.Body = bytes.Clone(e.Body)
	x.events = append(x.events, e)
	q.eventCount++
	q.bodyBytes += len(e.Body)
}

// Remove drops the alert's first event, once it is parked or delivered. The alert's next event is
// due at once.
func (q *RetryQueue) Remove(id alert.ID) {
	x := q.byID[id]
	q.eventCount--
	q.bodyBytes -= len(x.events[0].Body)
	x.events = x.events[1:]
	if len(x.events) > 0 {
		x.untried = true
		x.tries = 0
		x.proofs = 0
		x.probes = 0
		return
	}
	delete(q.byID, id)
	q.entries = slices.DeleteFunc(q.entries, func(y *entry) bool { return y == x })
}

// Has reports whether the queue has an event of the alert.
func (q *RetryQueue) Has(id alert.ID) bool { return q.byID[id] != nil }

// Tries returns how often the alert's first event was rejected. A first rejection together with
// other events does not count.
func (q *RetryQueue) Tries(id alert.ID) int {
	if x := q.byID[id]; x != nil {
		return x.tries
	}
	return 0
}

// EventCount returns the number of queued events.
func (q *RetryQueue) EventCount() int { return q.eventCount }

// AlertCount returns the number of alerts that have queued events.
func (q *RetryQueue) AlertCount() int { return len(q.entries) }

// Full reports whether the queue has reached its limits. awaitingParking is the number of entries
// outside the queue that also wait to be parked.
func (q *RetryQueue) Full(awaitingParking int) bool {
	return q.eventCount+awaitingParking >= MaxEvents || q.bodyBytes >= maxBytes
}

// Oldest returns the LastModified of the oldest queued event, or zero if there is none.
func (q *RetryQueue) Oldest() (oldest alert.Millis) {
	for _, x := range q.entries {
		for _, e := range x.events {
			oldest = alert.Oldest(oldest, e.LastModified)
		}
	}
	return oldest
}

// Rejected returns up to limit of the oldest rejected alerts, and the number of queued events of
// all rejected alerts. It leaves out alerts that only wait for an outage to end.
func (q *RetryQueue) Rejected(limit int) (oldest []Alert, events int) {
	for _, x := range q.entries {
		if x.awaitsRecovery {
			continue
		}
		events += len(x.events)
		if len(oldest) < limit {
			oldest = append(oldest, Alert{
				ID:           x.id,
				Endpoint:     x.rejection.Endpoint,
				HTTPStatus:   x.rejection.Status,
				ResponseText: x.rejection.ResponseText,
				Summary:      x.rejection.Summary,
				Remedy:       x.rejection.Remedy,
				Since:        x.since,
				Event:        x.events[0].Body,
			})
		}
	}
	return oldest, events
}
