package poller

import (
	"context"
	"fmt"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/refusals"
)

// The sender's part in refusals: it posts, parks and shows what the package refusals decides.

// setAside keeps e, which the destination has refused.
func (s *sender) setAside(e alert.Event, why alert.Refusal) {
	if s.refusals.Add(e, why, time.Now()) {
		s.reportRefused(&e, why)
	}
}

// reportRefused notes the first refusal of an event.
func (s *sender) reportRefused(e *alert.Event, why alert.Refusal) {
	s.refused(e, why, alert.FateRefused, 0)
	if s.refusals.Alerts() <= maxShown { // not a line for each event of a storm
		s.log.Warn("an alert was rejected and will be retried; the others are delivered", "alert", e.ID.String(), "lam", why.LAM, "status", why.Status,
			"why", why.What, "answer", why.Answer, "do", why.Do)
	}
}

// setAsideCount counts the events and rows that wait to be retried or parked.
func (s *sender) setAsideCount() int { return s.refusals.Events() + len(s.parking.rows) }

func (s *sender) setAsideFull() bool { return s.refusals.Full(len(s.parking.rows)) }

// retryAside posts the events that are due, and then parks what has waited for room.
func (s *sender) retryAside(ctx context.Context) error {
	if s.setAsideCount() == 0 {
		return nil
	}
	defer s.showAside()
	for {
		due := s.refusals.Due(time.Now(), s.fails > 0)
		if len(due) == 0 {
			break
		}
		if s.ended(ctx) {
			return retry.ErrEnded
		}
		if down, err := s.retry(ctx, due); down || err != nil {
			return err
		}
	}
	for s.setAsideFull() && s.fails == 0 {
		a, ok := s.refusals.Unproven()
		if !ok {
			break
		}
		if parked, err := s.giveUp(ctx, a, "too many rejected events are waiting"); err != nil {
			return err
		} else if !parked {
			break
		}
	}
	return s.parkRows(ctx)
}

// retry posts events that were set aside. It reports whether the destination is down.
func (s *sender) retry(ctx context.Context, events []alert.Event) (down bool, err error) {
	rest, d := s.post(ctx, events)
	actions, explained := s.refusals.Observe(events, rest, d, time.Now(), s.fails > 0)
	if explained {
		s.p.sink.ForgetFailure()
	}
	for _, a := range actions {
		switch a.Kind {
		case refusals.Report:
			s.reportRefused(&a.Event, a.Why)
		case refusals.Unneeded:
			s.quiet = append(s.quiet, a.Event.Version)
			s.unneeded(&a.Event, s.clock.now(), alert.MillisOf(time.Now()))
		case refusals.Park:
			if _, err := s.giveUp(ctx, a, "accepts others"); err != nil {
				return false, err
			}
		}
	}
	if err := s.record(ctx); err != nil || len(rest) == 0 || explained {
		return false, err
	}
	if d.Err != nil && d.Err.Ambiguous {
		s.startProbing(d.Err)
		return true, nil
	}
	return d.Err == nil || !d.Err.RateLimited, s.waitWithAlerts(ctx, d.Err)
}

// giveUp parks an event, if there is room. because completes the refusal's sentence.
func (s *sender) giveUp(ctx context.Context, a refusals.Action, because string) (parked bool, err error) {
	e, why := &a.Event, a.Why
	left, err := s.park(ctx, []Parked{{
		Key: versionKey(e.Version), Version: e.Version, At: time.Now().UTC(), Reason: why.What + ", and " + because + ": " + why.Do,
		LAM: why.LAM, Status: why.Status, Answer: why.Answer, Payload: e.Body[:min(len(e.Body), maxParkedPayload)],
	}})
	if err != nil || len(left) > 0 {
		return false, err
	}
	s.log.Error("parked a rejected alert", "alert", e.ID.String(), "lam", why.LAM, "status", why.Status, "why", why.What, "answer", why.Answer, "do", why.Do)
	s.count.parked.Inc()
	s.refused(e, why, alert.FateParked, a.Tries)
	s.refusals.Remove(e.ID)
	return true, nil
}

// startProbing shows an ambiguous outage, during which reading continues.
func (s *sender) startProbing(away *alert.Away) {
	s.refusals.StartProbing(away, time.Now(), s.noteOutage(away))
	s.openGate()
}

// showAside puts the events that are set aside into the status, and stops the reader if there are too many.
func (s *sender) showAside() {
	text, do := "", ""
	shown, n := s.refusals.Refused(maxShown)
	if n > 0 {
		first := shown[0]
		text, do = fmt.Sprintf("alert %s is not delivered: %s", first.ID, first.What), first.Do
		if first.Said != "" {
			text += fmt.Sprintf(", with the response %q", first.Said)
		}
		text += "; the others are. It is retried, and parked if it still fails: " + do
	}
	s.p.live.warn(warnRefused, text)
	var full, refuses blockage
	if s.parking.full = s.parking.full && s.setAsideCount() > 0; s.parking.full {
		full = blockedBy(alert.CauseTooManyParked, wording.Facts{Count: s.setAsideCount()})
	}
	s.p.live.warn(warnParked, full.text())
	s.p.live.set(func(st *Status) { st.SetAside, st.Refused = n, shown })
	switch {
	case !s.setAsideFull():
		full = blockage{}
	case full.cause == "" && n == s.refusals.Events():
		refuses = blockedBy(alert.CauseAllRefused, wording.Facts{Advice: do})
	}
	s.block(blockParked, full)
	s.block(blockRefused, refuses)
	s.openGate()
}

// block shows why nothing more is read; the zero value ends the blockage.
func (s *sender) block(slot int, why blockage) {
	if !s.p.live.block(slot, why) {
		return
	}
	if why.cause != "" {
		s.log.Error("the pipeline is blocked", "why", why.text())
	} else {
		s.log.Info("a cause of the blockage is resolved")
	}
}
