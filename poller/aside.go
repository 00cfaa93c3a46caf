package poller

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
)

// The limits are those of a destination's parked entries, where the events may end up. One batch
// more may be added, since a batch is judged as a whole.
const (
	maxAside      = 1000
	maxAsideBytes = 16 << 20
)

// refused is an event that a LAM refused, with what came after it for the same alert.
type refused struct {
	id     alert.ID
	events []alert.Event // own copies; the first is the one refused, the others wait behind it
	since  time.Time
	why    alert.Refusal
	taken  uint64    // alerts that LAMs had accepted by then
	fresh  bool      // the first one was not refused itself: it waited behind one that is gone, or met an outage
	tries  int       // posts of the first one alone
	proofs int       // how often it was refused alone after the same LAM had taken others
	next   time.Time // no try before
	held   bool      // it waits for the end of an ambiguous outage, and does not count as refused
	probes int       // posts alone during such outages
}

// aside holds refused events until it is clear whether the event or the LAM is at fault, and
// everything that cannot be parked yet. The cursor stays before the oldest of them.
type aside struct {
	list  []*refused
	byID  map[alert.ID]*refused
	n     int
	bytes int

	rows      []Parked  // broken rows for which the parked entries have no room
	parkFull  bool      // there was no room for the last entry
	nextPark  time.Time // no entry is parked before
	nextProbe time.Time // no event is tried before whose LAM has taken no other since
}

func (a *aside) empty() bool { return a.n == 0 && len(a.rows) == 0 }
func (a *aside) full() bool  { return a.n+len(a.rows) >= maxAside || a.bytes >= maxAsideBytes }

// holds reports whether an event waits for the end of an ambiguous outage.
func (a *aside) holds() bool {
	return slices.ContainsFunc(a.list, func(x *refused) bool { return x.held })
}

func (a *aside) add(x *refused) {
	a.byID[x.id] = x
	a.list = append(a.list, x)
}

func (a *aside) keep(x *refused, e alert.Event) {
	e.Body = bytes.Clone(e.Body)
	x.events = append(x.events, e)
	a.n++
	a.bytes += len(e.Body)
}

// drop removes the first event of x.
func (a *aside) drop(x *refused) {
	a.n--
	a.bytes -= len(x.events[0].Body)
	if x.events = x.events[1:]; len(x.events) > 0 {
		x.fresh, x.tries, x.proofs, x.probes = true, 0, 0, 0
		return
	}
	delete(a.byID, x.id)
	a.list = slices.DeleteFunc(a.list, func(y *refused) bool { return y == x })
}

// acquit takes the blame from the events that were refused like x and no later, now that x was accepted: that was an outage. Otherwise
// they would all be parked if it came back.
func (a *aside) acquit(x *refused) {
	if x.fresh || !x.why.Unproven {
		return
	}
	for _, y := range a.list {
		if y.why.Unproven && y.why.Status == x.why.Status && y.taken <= x.taken {
			y.fresh, y.proofs = true, 0
		}
	}
}

// behind removes events that must wait behind a refused version of the same alert, and returns the
// others, in place.
func (a *aside) behind(events []alert.Event) []alert.Event {
	if a.n == 0 {
		return events
	}
	free := events[:0]
	for _, e := range events {
		if x := a.byID[e.ID]; x != nil {
			a.keep(x, e)
		} else {
			free = append(free, e)
		}
	}
	return free
}

// oldest is the lastModified of the oldest event held, or zero.
func (a *aside) oldest() alert.Millis {
	var m alert.Millis
	for _, x := range a.list {
		for _, e := range x.events {
			if m == 0 || e.LastModified < m {
				m = e.LastModified
			}
		}
	}
	return m
}

// shown are the oldest refused events and the number of all, for the status. The list is never changed later.
func (a *aside) shown() (all []RefusedAlert, n int) {
	for _, x := range a.list {
		if x.held {
			continue
		}
		if n += len(x.events); len(all) == maxShown {
			continue
		}
		all = append(all, RefusedAlert{
			ID: x.id, LAM: x.why.LAM, HTTPStatus: x.why.Status, Said: x.why.Answer, What: x.why.What, Do: x.why.Do, Since: x.since,
		})
	}
	return all, n
}

// setAside keeps e, which a LAM has refused.
func (s *sender) setAside(e alert.Event, why alert.Refusal) {
	x := s.aside.byID[e.ID]
	if x == nil {
		x = &refused{id: e.ID, since: time.Now().UTC(), why: why, taken: s.had}
		if s.aside.n == 0 {
			s.aside.nextProbe = time.Now().Add(s.retryPause(0))
		}
		if !why.Together {
			x.tries = 1
		}
		s.aside.add(x)
		s.reportRefused(&e, why)
	}
	s.aside.keep(x, e)
}

// reportRefused notes the first refusal of an event.
func (s *sender) reportRefused(e *alert.Event, why alert.Refusal) {
	s.refused(e, why, alert.FateRefused, 0)
	if len(s.aside.list) <= maxShown { // not a line for each event of a storm
		s.log.Warn("an alert was rejected and will be retried; the others are delivered", "alert", e.ID.String(), "lam", why.LAM, "status", why.Status,
			"why", why.What, "answer", why.Answer, "do", why.Do)
	}
}

// showAside puts the events that are set aside into the status, and stops the reader if there are
// too many.
func (s *sender) showAside() {
	a := &s.aside
	text, do := "", ""
	shown, n := a.shown()
	if n > 0 {
		x := a.byID[shown[0].ID]
		do = x.why.Do
		text = fmt.Sprintf("alert %s is not delivered: %s", x.id, x.why.What)
		if x.why.Answer != "" {
			text += fmt.Sprintf(", with the response %q", x.why.Answer)
		}
		text += "; the others are. It is retried, and parked if it still fails: " + do
	}
	s.p.board.warn(warnRefused, text)
	var full, refuses blockage
	if a.parkFull = a.parkFull && !a.empty(); a.parkFull {
		full = blockedBy(alert.CauseTooManyParked, wording.Facts{Count: a.n + len(a.rows)})
	}
	s.p.board.warn(warnParked, full.text())
	s.p.board.set(func(st *Status) { st.SetAside, st.Refused = n, shown })
	switch {
	case !a.full():
		full = blockage{}
	case full.cause == "" && n == a.n:
		refuses = blockedBy(alert.CauseAllRefused, wording.Facts{Advice: do})
	}
	s.block(blockParked, full)
	s.block(blockRefused, refuses)
	s.openGate()
}

// block shows why nothing more is read; the zero value ends the blockage.
func (s *sender) block(slot int, why blockage) {
	if !s.p.board.block(slot, why) {
		return
	}
	if why.cause != "" {
		s.log.Error("the pipeline is blocked", "why", why.text())
	} else {
		s.log.Info("a cause of the blockage is resolved")
	}
}
