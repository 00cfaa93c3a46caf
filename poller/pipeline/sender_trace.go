package pipeline

import (
	"context"
	"net/http"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// This file adds the sender's results to the record of alerts: the node's local history of each
// change, which the trace command reads.

// recordDelivered records that an endpoint has accepted an event. scomNow and localNow are the
// current time by SCOM's clock and by this node's.
func (s *sender) recordDelivered(e *alert.Event, endpoint, receipt string, scomNow, localNow alert.Millis) {
	c := alert.Change{
		Version:  e.Version,
		Facts:    e.Facts,
		Outcome:  alert.OutcomeDelivered,
		At:       localNow,
		Endpoint: endpoint,
		Detail:   receipt,
		Delay:    delaySince(scomNow, max(e.LastModified, e.DueAt)),
		Purpose:  s.pipeline.policy.PurposeOf(e),
	}
	c.Tries = s.retryQueue.Tries(e.ID)
	s.pipeline.record.AddChange(c)
}

// publish passes the events to the Sink, and records those that may have arrived without a
// confirmation. Any goroutine may call it.
func (s *sender) publish(ctx context.Context, events []alert.Event, options alert.PublishOptions) alert.Delivery {
	delivery := s.pipeline.sink.Publish(ctx, events, options)
	for _, i := range delivery.Unconfirmed {
		if e := &events[i]; e.Kind == "" {
			s.pipeline.record.AddChange(alert.Change{
				Version: e.Version,
				Facts:   e.Facts,
				Outcome: alert.OutcomeUnanswered,
				At:      alert.MillisOf(time.Now()),
				Purpose: s.pipeline.policy.PurposeOf(e),
			})
		}
	}
	return delivery
}

// recordUnneeded records an event that turned out to be unnecessary, such as a precautionary close
// of an alert that the destination does not have.
func (s *sender) recordUnneeded(e *alert.Event, scomNow, localNow alert.Millis) {
	c := alert.Change{Version: e.Version, Facts: e.Facts, At: localNow, Delay: delaySince(scomNow, e.LastModified)}
	switch {
	case !s.pipeline.policy.IsEndState(e.State), e.IsSuperseded: // the destination needs no request for this change
		c.Outcome = alert.OutcomeUnchanged
	case s.pipeline.policy.Ends == decide.EndsNotSent:
		c.Outcome = alert.OutcomeCloseOmitted
	default:
		c.Outcome = alert.OutcomeDelivered
		c.Status = http.StatusNotFound
	}
	s.pipeline.record.AddChange(c)
}

// recordRejected records that an endpoint rejects an event while it accepts others.
func (s *sender) recordRejected(e *alert.Event, rejection alert.Rejection, outcome alert.Outcome, tries int) {
	s.pipeline.record.AddChange(alert.Change{
		Version:  e.Version,
		Facts:    e.Facts,
		Outcome:  outcome,
		At:       alert.MillisOf(time.Now()),
		Delay:    delaySince(s.clock.Now(), e.LastModified),
		Endpoint: rejection.Endpoint,
		Status:   rejection.Status,
		Detail:   rejection.ResponseText,
		Tries:    tries,
		Purpose:  s.pipeline.policy.PurposeOf(e),
	})
}

// recordOutage records an outage of the destination that has lasted until now.
func (s *sender) recordOutage(now time.Time) {
	status := s.pipeline.Status()
	fault := status.Faults.Post
	s.pipeline.record.AddChange(alert.Change{
		Version:  alert.Version{LastModified: alert.MillisOf(now.Add(-status.OwnPart(fault)))},
		Outcome:  alert.OutcomeDestinationDown,
		At:       alert.MillisOf(now),
		Endpoint: fault.Server,
		Detail:   fault.Summary,
	})
}
