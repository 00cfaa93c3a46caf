package pipeline

import (
	"slices"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/ledger"
)

// This file has the sender's bookkeeping for events that the destination has accepted, or does not
// need.

// onChangeAccepted adds an accepted change of an alert to the next commit, the local record of
// alerts, and the metrics. scomNow is the time by SCOM's clock, and localNow by this node's.
func (s *sender) onChangeAccepted(e *alert.Event, endpoint, receipt string, scomNow, localNow alert.Millis) {
	s.uncommitted.sent = append(s.uncommitted.sent, s.delivered(e))
	s.pipeline.firing.onAccepted(e, s.pipeline.encoder)
	// A webhook may need each close for a record of its own.
	policy := &s.pipeline.policy
	keepsNoRecords := policy.HasNoIncidents || policy.Ends == decide.EndsExplained
	if keepsNoRecords && e.Key != "" && !policy.IsEndState(e.State) {
		s.retryQueue.SupersedeEnds(e)
	}
	s.recordDelivered(e, endpoint, receipt, scomNow, localNow)
	if scomNow > e.LastModified && s.pipeline.cfg.Stream == StreamAlerts {
		s.pipeline.metrics.deliveryLag.Observe(delaySince(scomNow, max(e.LastModified, e.DueAt)).Seconds())
	}
	s.selfEvents.CountIfLate(e.Version)
	if count := s.pipeline.metrics.CountOpened; count != nil && s.opensAlert(e) {
		count(strings.TrimPrefix(s.pipeline.cfg.Name, StreamAlerts+"/"), e.Facts.Severity)
	}
}

// opensAlert reports whether an accepted event is the first that the destination has of an open alert.
// A lost response clears NewToDestination, so the delivered map decides about the other events.
func (s *sender) opensAlert(e *alert.Event) bool {
	if e.IsLogEntry || e.IsUpdate || s.pipeline.policy.IsEndState(e.State) {
		return false
	}
	return e.NewToDestination || !s.pipeline.ledger.Entry(e.ID).Last.IsConfirmed()
}

// onUnneeded adds an event that the destination does not need to the next commit and the record. If
// an operator has requested an ended alert, it is committed as sent, because only that ends the
// request.
func (s *sender) onUnneeded(e *alert.Event, scomNow, localNow alert.Millis) {
	if s.pipeline.policy.IsEndState(e.State) && slices.Contains(s.pipeline.sendRequests.List(), e.ID) {
		s.uncommitted.sent = append(s.uncommitted.sent, s.delivered(e))
	} else {
		s.uncommitted.recordOnly = append(s.uncommitted.recordOnly, s.delivered(e))
	}
	s.recordUnneeded(e, scomNow, localNow)
}

// onReminderAccepted adds an accepted reminder to the next commit and the record. It is committed
// as record-only (handled, but not counted as sent), because the ledger would otherwise count the
// same change as delivered twice.
func (s *sender) onReminderAccepted(e *alert.Event, endpoint, receipt string, localNow alert.Millis) {
	s.uncommitted.recordOnly = append(s.uncommitted.recordOnly, s.delivered(e))
	s.pipeline.record.AddChange(alert.Change{
		Version:  e.Version,
		Facts:    e.Facts,
		Outcome:  alert.OutcomeDelivered,
		At:       localNow,
		Endpoint: endpoint,
		Detail:   receipt,
		Reminder: true,
		Purpose:  s.pipeline.policy.PurposeOf(e),
	})
}

// delivered returns what to commit for an event that the destination has accepted, or does not need.
func (s *sender) delivered(e *alert.Event) ledger.Last {
	var recorded ledger.Last
	if e.IsUpdate { // no other event depends on it, and a storm should not pay for the lookup
		recorded = s.pipeline.ledger.Entry(e.ID).Last
	}
	return s.pipeline.policy.Delivered(e, recorded)
}

// acceptedCounts counts the accepted events of one post, by kind.
type acceptedCounts struct{ changes, reminders, selfEvents int }

// countAccepted reports the result of a post to the metrics, the retry queue and the status.
func (s *sender) countAccepted(delivery alert.Delivery, counts acceptedCounts) {
	s.counters.sent.Add(float64(counts.changes))
	s.pipeline.metrics.reminders.Add(float64(counts.reminders))
	// Only accepted alerts prove that the destination works. They prove nothing if a webhook
	// accepts closes at its separate URL while its main URL fails, or if a pager still accepts no page.
	proofs := counts.changes + counts.reminders
	if delivery.OnlyClosesWork || s.pipeline.live.faults().Page.IsActive() {
		proofs = 0
	}
	s.retryQueue.OnPosted(delivery, proofs, time.Now())
	s.pipeline.live.accepted.Add(uint64(counts.changes))
	if counts == (acceptedCounts{}) {
		return
	}
	s.pipeline.live.set(func(st *Status) {
		st.LastSent = time.Now().UTC()
		if counts.changes > 0 {
			st.LastAlert = st.LastSent
		}
	})
}
