package rejections

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/retry"
)

const (
	// A single event is retried every 10 to 15 s. Behind a proxy, only a post shows that an
	// endpoint has recovered, and one small request does no harm.
	minRetryDelay = 10 * time.Second
	retryJitter   = 5 * time.Second // the most that is added to minRetryDelay at random
	// MinPause is the shortest pause between two tries. It applies because the duration of a slow
	// try is subtracted from the normal pause.
	MinPause = time.Second
	// minRejectedToSuspectEndpoint is how many alerts an endpoint must reject, without accepting
	// any, before the endpoint is suspected rather than the events.
	minRejectedToSuspectEndpoint = 3
	// A 404 to a close normally means that the destination does not have the alert, so the close is
	// unneeded. A 404 to an open alert means instead that the URL is wrong, perhaps only at times,
	// as behind a load balancer with one bad server. For distrust404Period after that, a close that
	// gets a 404 is parked (set aside for an operator) instead of dropped.
	distrust404Period = time.Hour
)

// Action tells the caller how to handle an event.
type Action struct {
	Kind      ActionKind
	Event     alert.Event
	Rejection alert.Rejection
	Tries     int // how often the event was rejected; set only for ActionPark
}

// ActionKind says which action the caller must take.
type ActionKind uint8

const (
	ActionReport   ActionKind = iota // report the first rejection of an event that had waited for an outage to end
	ActionPark                       // park the event, which is at fault, and then call Remove
	ActionUnneeded                   // the event closes an alert unknown to the destination, and has left the queue
)

// Pause returns the delay before the next try of an event: 10 to 15 s, or the configured backoff
// for this number of tries if that is shorter.
func (q *RetryQueue) Pause(tries int) time.Duration {
	d := minRetryDelay + time.Duration(q.cfg.Random()*float64(retryJitter))
	return min(d, q.backoff(tries))
}

// EndPause makes a rejected event due at once, because its endpoint may have been repaired.
func (q *RetryQueue) EndPause() { q.nextTry = time.Time{} }

// backoff returns the configured delay after this number of tries, with jitter.
func (q *RetryQueue) backoff(tries int) time.Duration {
	return retry.Backoff(q.cfg.LowerBackoff, q.cfg.UpperBackoff, tries, q.cfg.Random(), 0)
}

// Due returns the events to post now, as one batch. While the destination is down, it returns at
// most one.
func (q *RetryQueue) Due(now time.Time, down bool) []alert.Event {
	var due []*entry
	if down {
		due = q.dueProbe(now)
	} else {
		due = q.dueRetries(now)
	}
	// Only a request of its own shows whether an event still fails as it did.
	if i := slices.IndexFunc(due, func(x *entry) bool { return x.rejection.Unproven && !x.untried }); i >= 0 {
		due = due[i : i+1]
	}
	var events []alert.Event
	for _, x := range due[:min(len(due), q.cfg.MaxBatchEvents)] {
		x.tryIsProof = !x.untried && !x.rejection.WithOthers && q.acceptedOthers(x)
		events = append(events, x.events[0])
	}
	return events
}

// acceptedOthers reports whether the endpoint that rejected the entry's event has accepted another
// alert since.
func (q *RetryQueue) acceptedOthers(x *entry) bool {
	return q.accepted > x.acceptedAtRejection && q.cfg.IsRejectionProven(x.rejection)
}

// dueRetries returns the entries to retry while the destination is up. These are mainly the entries
// whose endpoint has accepted other alerts since it rejected them. If no entry is due, it returns a
// single one from time to time, to find out whether the endpoint was at fault and has been
// repaired.
func (q *RetryQueue) dueRetries(now time.Time) (due []*entry) {
	for _, x := range q.entries {
		pauseEnded := !now.Before(x.notBefore)
		awaitsProof := q.acceptedOthers(x) && (x.proofs == 0 || pauseEnded)
		awaitsParking := x.rejection.Unsendable && pauseEnded
		if x.untried || x.awaitsRecovery || awaitsProof || awaitsParking {
			due = append(due, x)
		}
	}
	if len(due) > 0 || len(q.entries) == 0 || now.Before(q.nextTry) {
		return due
	}

	x := slices.MinFunc(q.entries, func(a, b *entry) int { return a.tries - b.tries })
	pause := q.Pause(x.tries)
	if len(q.entries) < minRejectedToSuspectEndpoint {
		pause = q.backoff(x.tries)
	}
	q.nextTry = now.Add(pause)
	return []*entry{x}
}

// dueProbe returns the entry to post now during an outage, if any. In an ambiguous outage it picks
// the least probed entry. Among equals it picks the newest event, which is the least likely to
// share a defect with the first rejected event.
func (q *RetryQueue) dueProbe(now time.Time) []*entry {
	list := slices.DeleteFunc(slices.Clone(q.entries), (*entry).hasUnprovenRejection)
	if len(list) == 0 || !q.probing {
		return list[:min(len(list), 1)]
	}
	x := slices.MinFunc(slices.DeleteFunc(list, q.yieldsToEnd), func(a, b *entry) int {
		return cmp.Or(a.probes-b.probes, cmp.Compare(b.events[0].LastModified, a.events[0].LastModified))
	})
	if now.Before(q.nextUntriedProbe) || x.probes > 0 && now.Before(q.nextProbe) {
		return nil
	}
	return []*entry{x}
}

// yieldsToEnd reports whether the entry must not be a probe yet, because it could overtake the end of
// an earlier alert of its incident. It gets a turn now and then, in case that end causes the failures.
func (q *RetryQueue) yieldsToEnd(x *entry) bool {
	const probesPerTurn = 10
	end := q.endBefore(&x.events[0])
	return end != nil && end.probes < probesPerTurn*(x.probes+1)
}

// Observe evaluates the post of the events that Due returned, and must be called after OnPosted.
// pending are the events that were neither accepted nor rejected.
//
// eventsAtFault is true if delivery.Err is caused by the events and not by an outage: they fail
// just as they did before, although other alerts were accepted in between.
func (q *RetryQueue) Observe(
	events, pending []alert.Event, delivery alert.Delivery, now time.Time, down bool,
) (actions []Action, eventsAtFault bool) {
	rejections := delivery.Rejections
	outage := delivery.Err
	eventsAtFault = outage != nil && !down && q.eventsExplainFailure(events, outage)
	if eventsAtFault {
		rejections = slices.Concat(rejections, outage.Suspects)
	}
	byIndex := make(map[int]alert.Rejection, len(rejections))
	for _, r := range rejections {
		byIndex[r.Index] = r
	}

	for i, e := range events {
		x := q.byID[e.ID]
		x.events[0].MayNotBeOpen = e.MayNotBeOpen
		x.events[0].NewToDestination = e.NewToDestination
		r, isRejected := byIndex[i]
		switch {
		case isRejected:
			actions = append(actions, q.onRejectedAgain(x, r, now)...)
		case !slices.ContainsFunc(pending, func(p alert.Event) bool { return p.ID == e.ID }):
			q.resetProofs(x)
			q.Remove(e.ID)
		case x.hasUnprovenRejection() && !eventsAtFault && outage != nil && !outage.RateLimited:
			// The event has run into an outage, so it must serve as a probe for the recovery.
			x.awaitsRecovery = true
		}
	}
	return actions, eventsAtFault
}

// eventsExplainFailure reports whether the events, and not an outage, have caused a failed post.
// That is so if all suspected events have failed with the same status as before, and other alerts
// were accepted in between.
func (q *RetryQueue) eventsExplainFailure(events []alert.Event, outage *alert.Outage) bool {
	return outage.Ambiguous && len(outage.Suspects) > 0 &&
		!slices.ContainsFunc(outage.Suspects, func(r alert.Rejection) bool {
			x := q.byID[events[r.Index].ID]
			return r.Status != x.rejection.Status || !x.tryIsProof && x.proofs == 0
		})
}

// resetProofs is called for an entry whose event the last post has delivered. If that event had an
// Unproven rejection, the rejection was really an outage. The same then goes for the other Unproven
// rejections that had the same status and came no later. Their entries' counts of proofs are reset,
// because those entries would otherwise all be parked if the outage returned.
func (q *RetryQueue) resetProofs(x *entry) {
	if q.accepted == q.acceptedBeforePost || x.untried || !x.rejection.Unproven {
		return
	}
	for _, y := range q.entries {
		if y.rejection.Unproven && y.rejection.Status == x.rejection.Status &&
			y.acceptedAtRejection <= x.acceptedAtRejection {
			y.untried = true
			y.proofs = 0
		}
	}
}

// onRejectedAgain counts a rejection of the entry's first event, and returns the resulting actions.
//
// After a restart, a failover or a change of the destination, the pipeline may no longer know that
// an alert was rejected, and assumes that the destination may have it. A 404 to its close then
// keeps a warning in the status until another alert is accepted, or the close is parked.
func (q *RetryQueue) onRejectedAgain(x *entry, rejection alert.Rejection, now time.Time) (actions []Action) {
	e := x.events[0]
	if x.awaitsRecovery && x.tries == 0 {
		actions = append(actions, Action{Kind: ActionReport, Event: e, Rejection: rejection, Tries: 0})
	}
	sameStatus := rejection.Status == x.rejection.Status
	bothProven := !rejection.Unproven && !x.rejection.Unproven
	if x.tryIsProof && (sameStatus || bothProven) {
		x.proofs++
	}

	x.rejection = rejection
	x.acceptedAtRejection = q.acceptedBeforePost
	x.untried = false
	x.awaitsRecovery = false
	x.notBefore = now.Add(q.Pause(x.tries))
	x.tries++
	switch {
	case x.proofs < requiredProofs(rejection):
		return actions
	case e.MayNotBeOpen && rejection.Status == http.StatusNotFound && q.trusts404(x):
		q.Remove(e.ID)
		return append(actions, Action{Kind: ActionUnneeded, Event: e, Rejection: rejection, Tries: 0})
	}
	return append(actions, Action{Kind: ActionPark, Event: e, Rejection: rejection, Tries: x.tries})
}

// trusts404 reports whether a 404 to the entry's close means that the destination does not have the
// alert, and not that the URL is wrong.
func (q *RetryQueue) trusts404(x *entry) bool {
	return x.since.Sub(q.lastWrongURLAt) > distrust404Period
}

// requiredProofs returns how often an event must be rejected in a request of its own, each time
// after the same endpoint has accepted others, before it is parked. Once is enough if the response
// is about the event's content. A failure that either side may have caused must recur, so that good
// alerts are not parked because an endpoint fails intermittently.
func requiredProofs(rejection alert.Rejection) int {
	switch {
	case rejection.Unsendable:
		return 0
	case rejection.IsFinal:
		return 1
	case rejection.Unproven && !isContentRejection(rejection.Status):
		return 5 // each rejection may have been the start of another outage
	case rejection.Status == 0, rejection.Status == http.StatusRequestTimeout,
		rejection.Status == http.StatusTooEarly, rejection.Status >= 500:
		return 3
	}
	return 1
}

// isContentRejection reports whether a receiver that validates its input uses this HTTP status to
// reject individual events.
func isContentRejection(status int) bool {
	switch status {
	case http.StatusBadRequest, http.StatusNotFound, http.StatusConflict, http.StatusGone,
		http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity:
		return true
	}
	return false
}

// OldestUnproven returns the action to park the oldest event that was rejected without proof that
// it is at fault. The proof would be another accepted alert, but no other alert is read while the
// queue is full.
func (q *RetryQueue) OldestUnproven() (Action, bool) {
	i := slices.IndexFunc(q.entries, (*entry).hasUnprovenRejection)
	if i < 0 {
		return Action{}, false
	}
	x := q.entries[i]
	return Action{Kind: ActionPark, Event: x.events[0], Rejection: x.rejection, Tries: x.tries}, true
}

// StartProbing starts or continues an ambiguous outage, in which either the events or the
// destination may be at fault. Events are then posted one by one, as probes. The next probe is due
// after the given pause. An alert that has never been probed may be due sooner, while the events
// are still a likely cause.
func (q *RetryQueue) StartProbing(outage *alert.Outage, now time.Time, pause time.Duration) {
	for _, r := range outage.Suspects {
		if x := q.byID[r.ID]; x != nil {
			x.rejection = r
			x.acceptedAtRejection = q.acceptedBeforePost
			x.untried = false
			x.awaitsRecovery = true
			x.probes++
		}
	}
	q.probing = true
	q.nextProbe = now.Add(pause)
	q.nextUntriedProbe = now.Add(pause)

	tried := lists.Count(q.entries, func(x *entry) bool { return x.awaitsRecovery && x.probes > 0 })
	eventsMayBeAtFault := tried < minRejectedToSuspectEndpoint || isContentRejection(outage.Status)
	if outage.HoldsOneAlert || outage.RetryAfter == 0 && outage.Status != http.StatusUnauthorized && eventsMayBeAtFault {
		q.nextUntriedProbe = now.Add(min(MinPause, pause))
	}
}

// SetProbing sets whether an ambiguous outage is in progress, and cancels the pause before the next
// probe.
func (q *RetryQueue) SetProbing(on bool) {
	q.probing = on
	q.nextProbe = time.Time{}
	q.nextUntriedProbe = time.Time{}
}

// Probing reports whether an ambiguous outage is in progress.
func (q *RetryQueue) Probing() bool { return q.probing }

// HasProbe reports whether a queued event can serve as a probe for the end of an outage.
func (q *RetryQueue) HasProbe() bool {
	return slices.ContainsFunc(q.entries, func(x *entry) bool { return !x.hasUnprovenRejection() })
}

// HasUntriedProbe reports whether an ambiguous outage is in progress, and the queue has an event
// that has not been posted as a probe yet.
func (q *RetryQueue) HasUntriedProbe() bool {
	return q.probing && slices.ContainsFunc(q.entries, func(x *entry) bool {
		return x.awaitsRecovery && x.probes == 0 && !q.yieldsToEnd(x)
	})
}

// DefersSelfEvents reports whether the connector's own alarms and heartbeats must wait. They wait
// only in an ambiguous outage: during the pauses between probes, and while a queued alert can be
// the probe, because only an alert proves that the destination works. So the alarms may be delayed
// until the destination accepts an alert again.
func (q *RetryQueue) DefersSelfEvents(now time.Time) bool {
	return q.probing && (now.Before(q.nextProbe) ||
		slices.ContainsFunc(q.entries, func(x *entry) bool { return x.awaitsRecovery }))
}
