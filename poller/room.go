package poller

import (
	"cmp"
	"context"
	"maps"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/window"
)

// newError is how old an error may be to take one of the last places of the delivered map.
const newError = time.Hour

// admit reports whether an alert that is not in the delivered map may be sent. The last places are
// kept for new errors, and once those are taken such an error is sent without a place.
func (r *reader) admit(a *alert.Alert, v alert.Version) bool {
	kept, events := r.p.cfg.ErrorRoom, r.p.cfg.Stream == StreamEvents
	now := cmp.Or(r.clock.now(), alert.MillisOf(r.asked))
	urgent := a.Severity == alert.Error && !a.Closed() && now.Sub(v.LastModified) <= newError
	if events || urgent {
		kept = 0
	}
	if r.hasRoomBeyond(kept) {
		return true
	}
	r.oldestUntracked = alert.Oldest(r.oldestUntracked, v.LastModified)
	switch {
	case events, len(r.inFlight.unplaced) >= r.p.cfg.MaxUnplaced:
		r.full = r.full || r.room <= 0
	case urgent:
		r.inFlight.setUnplaced(v.ID, true)
		return true
	}
	return false
}

// place has an alert recorded that was sent without a place, if there is one by now. Until then the
// cursor stays before it, so that another term reads it again.
func (r *reader) place(ctx context.Context, sent alert.Version) error {
	if _, pending := r.inFlight.newest(sent.ID); pending || !r.hasRoom() {
		r.oldestUntracked = alert.Oldest(r.oldestUntracked, sent.LastModified)
		return nil
	}
	if err := r.handled(ctx, sent); err != nil {
		return err
	}
	r.inFlight.setUnplaced(sent.ID, false)
	return nil
}

// hasRoom reports whether one more id fits into the delivered map, and reserves its place.
func (r *reader) hasRoom() bool { return r.hasRoomBeyond(0) }

func (r *reader) hasRoomBeyond(kept int) bool {
	if r.room <= kept {
		pending := r.inFlight.ids() // first: what lands in between then counts twice, instead of not at all
		r.room = r.p.ledger.Room() - pending
	}
	if r.room <= kept {
		return false
	}
	r.room--
	return true
}

// overflow makes room while the delivered map is full. The cursor then stays before the oldest
// alert for which there is no room, and the map keeps every closed version after the cursor, so
// closing alerts would never make room.
//
// Instead overflow remembers, for the term, the closed versions that full reads show, and the map
// may forget them. After a crash in that state they are sent once more. The zero value is off.
type overflow struct {
	on     bool
	closed map[alert.ID]alert.Version // kept until no read reaches back to them
}

// maxOverflow bounds that memory, as the delivered map is bounded.
const maxOverflow = 500_000

// forgetStep allows for the steps of ten seconds in which the map forgets.
const forgetStep = 11 * time.Second

func (c *overflow) remember(v alert.Version) {
	if c.on && v.State == alert.StateClosed && len(c.closed) < maxOverflow {
		c.closed[v.ID] = v
	}
}

// answered handles an answer that was read to its end. It returns up to where the map may forget,
// or zero. Later full reads begin at start.
func (c *overflow) answered(kind window.Kind, held, newest, start alert.Millis) alert.Millis {
	switch {
	case kind == window.Fast:
	case held == 0:
		c.on = false
		maps.DeleteFunc(c.closed, func(_ alert.ID, v alert.Version) bool { return v.LastModified.Add(forgetStep) < start })
	case !c.on: // the next read completes the memory
		c.on = true
		if c.closed == nil {
			c.closed = make(map[alert.ID]alert.Version)
		}
	case len(c.closed) < maxOverflow:
		return newest.Add(forgetStep) // the map knows nothing newer yet
	}
	return 0
}

// showRoom shows that the delivered map is full. Known alerts are still delivered, above all their
// closes, which make room again.
func (r *reader) showRoom() {
	var why blockage
	switch {
	case r.full && r.p.cfg.Stream == StreamEvents:
		why = blockedBy(alert.CauseTooManyEvents, wording.Facts{})
	case r.full:
		why = blockedBy(alert.CauseTooManyAlerts, wording.Facts{})
	case r.oldestUntracked != 0:
		why = blockedBy(alert.CauseOnlyErrors, wording.Facts{})
	}
	if r.p.board.block(blockFull, why) && why.cause != "" {
		r.log.Error("the limit of open alerts is reached", "oldest", r.oldestUntracked.String())
	}
}
