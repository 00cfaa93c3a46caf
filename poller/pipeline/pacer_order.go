package pipeline

import (
	"cmp"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// This file chooses the events of the pacer's next batch. Each choice scans all waiting events. An
// index would be faster, but the scan compares only precomputed ranks, and costs far less than the
// request that it precedes.

// maxRequestsPerSilencing keeps a pager's silencing events (resolves and acknowledges) from starving.
// While one is waiting, at least one in every maxRequestsPerSilencing requests carries such an event.
const maxRequestsPerSilencing = 5

// order is what the pacer remembers of its earlier choices. The zero value is ready to use.
type order struct {
	turns    int             // how many events were chosen
	lastTurn map[string]*int // by alert name, the value of turns when that name was last chosen
	// requestsSinceSilencing counts the requests for other events that have overtaken a waiting
	// silencing event.
	requestsSinceSilencing int
}

// rank says how urgent a waiting event is.
type rank struct {
	lastTurn *int // shared by all events with the same alert name
	severity alert.Severity
	released bool // a mute has withheld the alert
	// isRoutine marks an event that tells the destination nothing new: a resend, an alert's reminder,
	// a minor update, or the end of an alert that a pager is not known to have.
	isRoutine bool
	// isRuleFailure marks the reminder of a rule that has failed again; see rankRuleFailures.
	isRuleFailure bool
	// silences marks the resolve or acknowledge of a pager's incident. Elsewhere, an end is ranked like
	// its alert. Otherwise people could read "Closed" after the message that reports the fault's return.
	silences bool
}

// goesBefore reports whether r is more urgent than other. Severity comes before turns, because
// turns do not help against a storm of warnings with different names.
func (r *rank) goesBefore(other *rank) bool {
	switch {
	case r.isRoutine != other.isRoutine:
		return other.isRoutine
	case r.severity != other.severity:
		return r.severity > other.severity
	case r.released != other.released:
		return other.released
	}
	return *r.lastTurn < *other.lastTurn
}

// choice is the state of a waiting event while a batch is filled.
type choice uint8

const (
	undecided choice = iota
	chosen
	postponed // the batch already has an event that must be delivered first
	posting   // the event has a request of its own, and stays until the sender has settled it
)

// rankOf returns the rank of an event that begins to wait.
func (c *pacer) rankOf(e *alert.Event) rank {
	if c.order.lastTurn == nil {
		c.order.lastTurn = map[string]*int{}
	}
	name := e.Facts.Name
	if c.order.lastTurn[name] == nil {
		c.order.lastTurn[name] = new(0)
	}
	return rank{
		lastTurn:      c.order.lastTurn[name],
		severity:      e.Facts.Severity,
		released:      e.Released,
		isRoutine:     c.isRoutine(e),
		isRuleFailure: e.Reminder && e.Repeat.IsCounted && !e.ID.IsSummary(),
	}
}

// isRoutine reports whether e changes nothing about an alert that the destination was sent before.
func (c *pacer) isRoutine(e *alert.Event) bool {
	last := c.pipeline.known(e.ID).Last
	isResend := last.NeedsResend() && last.LastModified == e.LastModified
	isNewFault := e.Reminder && e.ID.IsSummary() // it may report new alerts
	return !isNewFault && (isResend || e.Minor || e.Reminder)
}

// rankSilencing updates the ranks of a pager's resolves and acknowledges. They depend on whether the
// pager has the alert, which can change while they wait.
func (c *pacer) rankSilencing() {
	for i := range c.waiting {
		item := &c.waiting[i]
		if item.event == nil || item.event.State < alert.StateAcknowledged {
			continue
		}
		item.rank.silences = c.pipeline.policy.Silences(item.event, c.pipeline.known(item.event.ID))
		if c.pipeline.policy.IsEndState(item.event.State) {
			item.rank.isRoutine = c.isPrecaution(item.event)
		}
	}
}

// rankRuleFailures ranks the new failures of rules like new alerts, as long as any of those waits.
// Otherwise it ranks them as routine, so that rules that keep failing do not starve the reminders of
// monitors.
func (c *pacer) rankRuleFailures() {
	hasNews := slices.ContainsFunc(c.waiting, func(item pacerItem) bool {
		return item.event != nil && !item.rank.isRoutine && !item.rank.isRuleFailure && !item.rank.silences
	})
	for i := range c.waiting {
		if rank := &c.waiting[i].rank; rank.isRuleFailure {
			rank.isRoutine = !hasNews
		}
	}
}

// chooseEvents fills the batch with the most urgent events. It takes only as many as are posted at
// once, so that the others can still be overtaken or withdrawn.
func (c *pacer) chooseEvents(b *batch) {
	p := c.pipeline
	if p.policy.IsPager() && !p.policy.PeopleReadEnds() {
		c.rankSilencing()
	}
	c.rankRuleFailures()
	limit := p.cfg.MaxBatchEvents
	if p.inFlightLimit != nil {
		limit = min(limit, p.inFlightLimit()) - c.postingCount
	}
	if p.inFlightLimit != nil && p.pace != nil { // further events would only wait in the Sink
		limit = min(limit, 1)
	}

	var choices []earlierTurn
	for size := 0; len(b.events) < limit; {
		item := c.nextEvent(b)
		if item == nil {
			break
		}
		size += len(item.event.Body) + 1
		if len(b.events) > 0 && size > p.cfg.MaxBatchBytes {
			break
		}
		choices = append(choices, earlierTurn{item: item, turn: *item.rank.lastTurn})
		c.order.choose(item)
		b.events = append(b.events, *item.event)
		if p.inFlightLimit != nil {
			item.choice = posting
			c.postingCount++
			c.lastChosen = item.event.ID
			c.spacedUntil = time.Now().Add(p.pace.Interval() * time.Duration(requestsFor(item.event)))
		}
	}

	// Only a chat knows how many events fit into one message, and only once it has seen them.
	if p.countFitting != nil && len(b.events) > 1 {
		b.events = b.events[:p.countFitting(b.events)]
		for _, excess := range slices.Backward(choices[len(b.events):]) {
			excess.item.choice = undecided
			*excess.item.rank.lastTurn = excess.turn
		}
	}
}

// earlierTurn is the last turn that an item's name had before the item was chosen.
type earlierTurn struct {
	item *pacerItem
	turn int
}

// nextEvent returns the next item for the batch, or nil if the batch can take no more. No event
// overtakes another of the same incident, so an urgent event takes its predecessors forward with it.
func (c *pacer) nextEvent(b *batch) *pacerItem {
	for urgent := c.mostUrgent(); urgent >= 0; urgent = c.mostUrgent() {
		item := c.firstOfIncident(urgent)
		if item.event == nil { // finishBatch moves that item, and the next batch gets the event
			return nil
		}
		hasVersion := slices.ContainsFunc(b.events, func(e alert.Event) bool { return e.ID == item.event.ID })
		if item.choice == undecided && !hasVersion {
			return item
		}
		c.postponeIncident(c.waiting[urgent].event)
	}
	return nil
}

// mostUrgent returns the index of the most urgent undecided event, or -1 if there is none. Among
// equals it is the one that was read first. Silencing events come last, within the limit of
// maxRequestsPerSilencing.
func (c *pacer) mostUrgent() int {
	silencing := -1
	other := -1
	for i := range c.waiting {
		item := &c.waiting[i]
		if item.event == nil || item.choice != undecided {
			continue
		}
		best := &other
		if item.rank.silences {
			best = &silencing
		}
		if *best < 0 || item.rank.goesBefore(&c.waiting[*best].rank) {
			*best = i
		}
	}

	switch {
	case silencing < 0:
		c.order.requestsSinceSilencing = 0
	case other < 0, c.order.requestsSinceSilencing+requestsFor(c.waiting[other].event) >= maxRequestsPerSilencing:
		return silencing
	}
	return other
}

// firstOfIncident returns the item that must be sent first, so that the event at this index can follow.
func (c *pacer) firstOfIncident(index int) *pacerItem {
	first := &c.waiting[index]
	follower := first.event
	for i := range slices.Backward(c.waiting[:index]) {
		if item := &c.waiting[i]; item.choice != chosen && item.sharesIncident(follower) {
			first = item
			follower = cmp.Or(item.event, follower)
		}
	}
	return first
}

// postponeIncident leaves the undecided events of e's incident to a later batch.
func (c *pacer) postponeIncident(e *alert.Event) {
	for i := range c.waiting {
		if item := &c.waiting[i]; item.choice == undecided && item.sharesIncident(e) {
			item.choice = postponed
		}
	}
}

// choose notes that the item's event goes to the sender.
func (o *order) choose(item *pacerItem) {
	item.choice = chosen
	o.turns++
	*item.rank.lastTurn = o.turns
	o.requestsSinceSilencing += requestsFor(item.event)
	if item.rank.silences {
		o.requestsSinceSilencing = 0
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
