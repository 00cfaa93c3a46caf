package poller

import (
	"cmp"
	"slices"

	"scomconnector/poller/alert"
)

// A pager takes one event in each request, and few requests. So it matters which of the waiting events are still needed, and which is next.

// endEvery is how many requests at most go by until one is an end that waits.
const endEvery = 5

// withdraws reports whether e is dropped, because its alert has ended while it waited. The delivered map keeps the mark of an earlier post.
func (p *Pipeline) withdraws(e *alert.Event, f *inFlight) bool {
	if !p.hasEnded(e, f) {
		return false
	}
	f.landed([]alert.Version{e.Version})
	p.metrics.rowCounters(p.cfg.Stream).filtered.Inc()
	return true
}

// hasEnded reports whether e would page for an alert whose end a query has shown since.
func (p *Pipeline) hasEnded(e *alert.Event, f *inFlight) bool {
	if !p.policy.SilentEnds || e.Kind != "" {
		return false
	}
	flying, _ := f.get(e.ID)
	return p.policy.Withdrawn(e, flying.ended > e.LastModified || p.shared.ends.after(e.Version))
}

// prune drops the waiting events that need no request any more. The sender has no batch, so the delivered map has all that it has posted.
func (c *pacer) prune() {
	left, earlier := c.waiting[:0], map[alert.ID]bool{}
	for _, i := range c.waiting {
		switch e := i.event; {
		case e == nil:
		case c.p.withdraws(e, c.inFlight):
			c.bytes -= len(e.Body)
			continue
		case !earlier[e.ID] && c.p.policy.Needless(e, c.p.known(e.ID)):
			c.bytes -= len(e.Body)
			c.p.record.Note(alert.Change{Version: e.Version, Facts: e.Facts, Fate: alert.FateNeverOpened, At: e.Facts.Read})
			i = item{quiet: &e.Version}
		default:
			earlier[e.ID] = true
		}
		left = append(left, i)
	}
	clear(c.waiting[len(left):])
	c.waiting = left
}

// choose returns the event to post next; nil if none waits. Ends yield to other events, and so do versions that are only sent
// again. None yields to an event with the same key.
func (c *pacer) choose() *alert.Event {
	first := func(is func(*alert.Event) bool) *alert.Event {
		if i := slices.IndexFunc(c.waiting, func(i item) bool { return i.event != nil && is(i.event) }); i >= 0 {
			return c.waiting[i].event
		}
		return nil
	}
	firstOfKey := func(e *alert.Event) *alert.Event {
		return first(func(o *alert.Event) bool { return o.ID == e.ID || e.Key != "" && o.Key == e.Key })
	}
	end := first(func(e *alert.Event) bool { return c.p.policy.Ends(e.State) })
	other := cmp.Or(
		first(func(e *alert.Event) bool { return !c.p.policy.Ends(e.State) && c.p.known(e.ID).Last != e.Version.Due() }),
		first(func(e *alert.Event) bool { return !c.p.policy.Ends(e.State) }),
	)
	switch {
	case end == nil && other == nil:
		return nil
	case end == nil:
		c.sinceEnd = 0
	case other == nil, c.sinceEnd+requestsFor(other) >= endEvery:
		return firstOfKey(end)
	}
	return firstOfKey(other)
}

// chosen counts the requests of an event that goes to the sender.
func (c *pacer) chosen(e *alert.Event) {
	if c.sinceEnd += requestsFor(e); c.p.policy.Ends(e.State) {
		c.sinceEnd = 0
	}
}

// requestsFor allows for the trigger that may precede an acknowledgement.
func requestsFor(e *alert.Event) int {
	if e.State == alert.StateAcknowledged {
		return 2
	}
	return 1
}
