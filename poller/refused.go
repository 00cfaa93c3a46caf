package poller

import (
	"context"
	"net/http"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

// proofsWanted is how often an event must be refused alone, each time after the same LAM has taken
// others, before it is parked. Once is enough if the answer judges the content. A fault that may be
// anyone's must happen again: good alerts must not be parked because a LAM fails now and then.
func proofsWanted(why alert.Refusal) int {
	if why.Unproven && !judgesContent(why.Status) {
		return 5 // each may have been the start of another outage
	}
	switch why.Status {
	case 0, http.StatusRequestTimeout, http.StatusTooEarly:
		return 3
	}
	if why.Status >= 500 {
		return 3
	}
	return 1
}

// judgesContent reports whether a receiver that checks its input refuses single events with this status.
func judgesContent(status int) bool {
	switch status {
	case http.StatusBadRequest, http.StatusNotFound, http.StatusConflict, http.StatusGone, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity:
		return true
	}
	return false
}

// proven reports whether the LAM that refused x has taken another alert since. Own events do not
// count: a LAM whose mapping is broken for alerts may still take a heartbeat.
func (s *sender) proven(x *refused) bool { return s.taken > x.taken && s.p.sink.Proven(x.why) }

// retryAside tries events again whose LAM has taken another one since. Otherwise it tries one event
// from time to time, to find out whether the LAM was at fault and is repaired.
func (s *sender) retryAside(ctx context.Context) error {
	if s.aside.empty() {
		return nil
	}
	defer s.showAside()
	for {
		due := s.due(time.Now())
		if len(due) == 0 {
			if err := s.makeRoom(ctx); err != nil {
				return err
			}
			return s.parkRows(ctx)
		}
		// Only a request of its own shows whether an event still fails as it did.
		if i := slices.IndexFunc(due, func(x *refused) bool { return x.why.Unproven && !x.fresh }); i >= 0 {
			due = due[i : i+1]
		}
		if s.ended(ctx) {
			return retry.ErrEnded
		}
		if away, err := s.retry(ctx, due[:min(len(due), s.p.cfg.MaxBatchEvents)]); away || err != nil {
			return err
		}
	}
}

// makeRoom parks events without proof while they fill the set-aside list: no other alert could be read to give that proof.
func (s *sender) makeRoom(ctx context.Context) error {
	for s.aside.full() && s.fails == 0 {
		i := slices.IndexFunc(s.aside.list, (*refused).answered)
		if i < 0 {
			break
		}
		x := s.aside.list[i]
		if parked, err := s.giveUp(ctx, x, "too many rejected events are waiting"); !parked {
			return err
		}
		s.aside.drop(x)
	}
	return nil
}

// fewAside is how many events a LAM may refuse, while nothing shows that it takes any alert, before
// the LAM is probably at fault.
const fewAside = 3

// due are those whose first event is to be tried now: all whose LAM has taken others, otherwise one
// from time to time. While the destination is away, it is one.
func (s *sender) due(now time.Time) []*refused {
	list := s.aside.list
	if s.fails > 0 {
		return s.probe(now)
	}
	var due []*refused
	for _, x := range list {
		if x.fresh || x.held || s.proven(x) && (x.proofs == 0 || !now.Before(x.next)) {
			due = append(due, x)
		}
	}
	if len(due) > 0 || len(list) == 0 || now.Before(s.aside.nextProbe) {
		return due
	}
	x := slices.MinFunc(list, func(a, b *refused) int { return a.tries - b.tries })
	pause := s.retryPause(x.tries)
	if len(list) < fewAside {
		pause = retry.Backoff(s.p.cfg.LowerBackoff, s.p.cfg.UpperBackoff, x.tries, s.p.rand(), 0)
	}
	s.aside.nextProbe = now.Add(pause)
	return []*refused{x}
}

// retry posts the first event of each x. It reports whether the destination is away.
func (s *sender) retry(ctx context.Context, xs []*refused) (gone bool, err error) {
	events := make([]alert.Event, len(xs))
	proven := make([]bool, len(xs))
	for i, x := range xs {
		events[i], proven[i] = x.events[0], !x.fresh && !x.why.Together && s.proven(x)
	}
	rest, refusals, away := s.post(ctx, events)
	why := make(map[int]alert.Refusal, len(refusals))
	for _, r := range refusals {
		why[r.Index] = r
	}
	// An event that fails as it did before other alerts were accepted is no sign of an outage.
	ambiguous := away != nil && away.Ambiguous
	explained := ambiguous && s.fails == 0 && len(away.Suspects) > 0 && !slices.ContainsFunc(away.Suspects, func(r alert.Refusal) bool {
		x := xs[r.Index]
		return r.Status != x.why.Status || !proven[r.Index] && x.proofs == 0
	})
	if explained {
		s.p.sink.ForgetFailure()
		for _, r := range away.Suspects {
			why[r.Index] = r
		}
	}
	for i, x := range xs {
		x.events[0].Doubtful = events[i].Doubtful
		r, refused := why[i]
		if !refused && slices.ContainsFunc(rest, func(e alert.Event) bool { return e.ID == x.id }) {
			x.held = x.held || x.answered() && !explained && away != nil && !away.RateLimited // it has met an outage, and must show its end
			continue
		}
		if refused {
			if parked, err := s.blame(ctx, x, r, proven[i]); err != nil {
				return false, err
			} else if !parked {
				continue
			}
		} else if s.taken > s.had {
			s.aside.acquit(x)
		}
		s.aside.drop(x)
	}
	if err := s.record(ctx); err != nil || len(rest) == 0 || explained {
		return false, err
	}
	if ambiguous {
		s.startProbing(away)
		return true, nil
	}
	return away == nil || !away.RateLimited, s.waitWithAlerts(ctx, away)
}

// distrust404 is how long after a 404 to an open alert the same answer does not show that a close is needless. The address may be
// wrong now and then, as behind a load balancer with one bad server, so such a close is parked.
const distrust404 = time.Hour

// deniesAnOpening reports whether d has a 404 to an event that is no close. A 404 to a close is always an unproven refusal.
func deniesAnOpening(d alert.Delivery) bool {
	return d.Err != nil && d.Err.Status == http.StatusNotFound ||
		slices.ContainsFunc(d.Refusals, func(r alert.Refusal) bool { return r.Status == http.StatusNotFound && !r.Unproven })
}

// blame decides about an event that was refused again, and reports whether it was parked or is not needed. proven:
// the LAM has taken another alert since it refused this one alone.
func (s *sender) blame(ctx context.Context, x *refused, why alert.Refusal, proven bool) (parked bool, err error) {
	if x.held && x.tries == 0 {
		s.reportRefused(&x.events[0], why)
	}
	if proven && (why.Status == x.why.Status || !why.Unproven && !x.why.Unproven) {
		x.proofs++
	}
	x.why, x.taken, x.fresh, x.held = why, s.had, false, false
	x.next = time.Now().Add(s.retryPause(x.tries))
	x.tries++
	if x.proofs < proofsWanted(why) {
		return false, nil
	}
	if e := &x.events[0]; e.Doubtful && why.Status == http.StatusNotFound && x.since.Sub(s.false404) > distrust404 {
		s.quiet = append(s.quiet, e.Version)
		s.unneeded(e, s.clock.now(), alert.MillisOf(time.Now()))
		return true, nil
	}
	return s.giveUp(ctx, x, "accepts others")
}

// giveUp parks the first event of x, if there is room. because completes the refusal's sentence.
func (s *sender) giveUp(ctx context.Context, x *refused, because string) (parked bool, err error) {
	e, why := &x.events[0], x.why
	left, err := s.park(ctx, []Parked{{
		Key: versionKey(e.Version), Version: e.Version, At: time.Now().UTC(), Reason: why.What + ", and " + because + ": " + why.Do,
		LAM: why.LAM, Status: why.Status, Answer: why.Answer, Payload: e.Body[:min(len(e.Body), maxParkedPayload)],
	}})
	if err != nil || len(left) > 0 {
		return false, err
	}
	s.log.Error("parked a rejected alert", "alert", e.ID.String(), "lam", why.LAM, "status", why.Status, "why", why.What, "answer", why.Answer, "do", why.Do)
	s.count.parked.Inc()
	s.refused(e, why, alert.FateParked, x.tries)
	return true, nil
}
