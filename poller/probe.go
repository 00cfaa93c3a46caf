package poller

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// probing is the state of an ambiguous outage: the destination answers and accepts nothing, and no test event can show whether it
// or the events are at fault. Only other alerts can. So reading continues, the events are held in the set-aside list without blame,
// and different ones are posted until one is accepted.
type probing struct {
	on      bool
	next    time.Time // no post before
	untried time.Time // the same for an alert that was never posted alone; not after next
}

// hold keeps events until the destination accepts one.
func (s *sender) hold(events []alert.Event) {
	for _, e := range events {
		x := s.aside.byID[e.ID]
		if x == nil {
			x = &refused{id: e.ID, since: time.Now().UTC(), fresh: true, held: true}
			s.aside.add(x)
		}
		s.aside.keep(x, e)
	}
}

// startProbing notes an ambiguous failure, and decides when the next event is posted.
func (s *sender) startProbing(away *alert.Away) {
	for _, r := range away.Suspects {
		if x := s.aside.byID[r.ID]; x != nil {
			x.why, x.taken, x.fresh, x.held = r, s.had, false, true
			x.probes++
		}
	}
	now := time.Now()
	next := now.Add(s.noteOutage(away))
	s.probing = probing{on: true, next: next, untried: next}
	tried := 0
	for _, x := range s.aside.list {
		if x.held && x.probes > 0 {
			tried++
		}
	}
	if away.RetryAfter == 0 && away.Status != http.StatusUnauthorized && (tried < fewAside || judgesContent(away.Status)) {
		s.probing.untried = now.Add(min(tryAtLeast, next.Sub(now)))
	}
	s.openGate()
}

// probe is the event to post now during an outage, if any: the one tried least, and of those the newest, which has least in common
// with the first that was refused.
func (s *sender) probe(now time.Time) []*refused {
	list := slices.DeleteFunc(slices.Clone(s.aside.list), (*refused).answered)
	if len(list) == 0 {
		return nil
	}
	if !s.probing.on {
		return list[:1]
	}
	x := slices.MinFunc(list, func(a, b *refused) int {
		return cmp.Or(a.probes-b.probes, cmp.Compare(b.events[0].LastModified, a.events[0].LastModified))
	})
	if now.Before(s.probing.untried) || x.probes > 0 && now.Before(s.probing.next) {
		return nil
	}
	return []*refused{x}
}

// answered reports whether the destination has refused x in a way that says nothing about an outage, so that x is useless as a probe.
func (x *refused) answered() bool { return x.why.Unproven && !x.held && !x.fresh }

// tryNow receives an operator's order to end the pause between two probes.
func (s *sender) tryNow() <-chan struct{} {
	if !s.probing.on {
		return nil
	}
	return s.p.tryLAM
}
