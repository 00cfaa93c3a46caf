package pipeline

import (
	"context"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/ledger"
)

// If the destination may have an alert, it must also get the alert's close, whatever the Filter
// says by then. So before it first posts an alert, the sender commits a mark: a version in the
// delivered map that says "may have been delivered".
// Where that map may be incomplete, the reader sends a close as a precaution.

// minStormBatch is the batch size that indicates an alert storm. From this size on, a second commit
// for each batch would slow down the backlog.
const minStormBatch = 100

// prepareEvents calls prepareEvent for each event, and commits the marks that must precede the
// post. It skips both steps for a batch of minStormBatch or more events, if the policy allows that.
// commitAttempts then commits the marks if the post fails.
func (s *sender) prepareEvents(ctx context.Context, events []alert.Event) error {
	if s.pipeline.policy.MaySkipMarks() && len(events) >= minStormBatch && s.pipeline.inFlightLimit == nil {
		return nil
	}
	var marks []ledger.Last
	for i := range events {
		e := &events[i]
		if e.WasPosted {
			e = new(*e) // the mark of its first post must not change the event's text
		}
		if mark, needed := s.prepareEvent(e); needed {
			marks = append(marks, mark)
		}
	}
	return s.commitMarks(ctx, marks)
}

// prepareEvent sets the event's fields that depend on what the destination already has of the
// alert, according to the delivered map. It returns the mark that must be committed before the
// event is posted, if one is needed.
func (s *sender) prepareEvent(e *alert.Event) (mark ledger.Last, needed bool) {
	policy := &s.pipeline.policy
	known := s.pipeline.known(e.ID)
	if policy.TracksSeverity() {
		known = s.pipeline.withParked(known)
	}
	if known.Last.Delivery == ledger.Moved {
		e.FormerReceivers = s.pipeline.cfg.FormerReceivers
	}
	return policy.PreparePost(e, known)
}

// commitAttempts commits that the destination may have the alerts that these events open, so that a
// crash or a lost response loses no close.
func (s *sender) commitAttempts(ctx context.Context, events []alert.Event) error {
	var marks []ledger.Last
	for i := range events {
		if mark, ok := s.pipeline.policy.AttemptMark(events[i].Version, s.pipeline.known(events[i].ID)); ok {
			marks = append(marks, mark)
		}
	}
	return s.commitMarks(ctx, marks)
}

// commitMarks writes the marks, if there are any, to the delivered map.
func (s *sender) commitMarks(ctx context.Context, marks []ledger.Last) error {
	if len(marks) == 0 {
		return nil
	}
	return s.commit(ctx, Commit{Handled: marks})
}

// dropIfNeedless drops an event that is withdrawn, or that cancelUnseenEnd has cancelled. It reports
// whether the event was dropped.
func (s *sender) dropIfNeedless(e *alert.Event) bool {
	showsEnds := s.pipeline.policy.Ends == decide.EndsShown
	if s.pipeline.dropIfWithdrawn(e, s.inFlight) {
		if showsEnds {
			s.cancelUnseenEnd(e)
		}
		return true
	}
	return showsEnds && s.dropIfCancelled(e)
}

// cancelUnseenEnd cancels an alert's queued close or resolve, if the withdrawn event would have
// opened the alert and has never arrived. People would otherwise read "Closed" for an unknown alert.
// The reader cannot decide this, because the delivered map does not say whether a post has failed.
func (s *sender) cancelUnseenEnd(withdrawn *alert.Event) {
	entry, _ := s.inFlight.get(withdrawn.ID)
	neverArrived := withdrawn.NewToDestination && !s.pipeline.isOpen(withdrawn.ID)
	onlyEndWaits := entry.count == 1 && s.pipeline.policy.IsEndState(entry.newest.State)
	if neverArrived && onlyEndWaits {
		s.inFlight.setUnsentEnd(entry.newest)
	}
}

// dropIfCancelled adds a cancelled end to the next commit without a post, unless an operator has
// requested the alert. It reports whether the event was dropped.
func (s *sender) dropIfCancelled(e *alert.Event) bool {
	entry, _ := s.inFlight.get(e.ID)
	if entry.requested || entry.unsentEnd == nil || *entry.unsentEnd != e.Version {
		return false
	}
	s.uncommitted.recordOnly = append(s.uncommitted.recordOnly, s.delivered(e))
	s.pipeline.record.AddChange(alert.Change{
		Version: e.Version,
		Facts:   e.Facts,
		Outcome: alert.OutcomeNeverOpened,
		At:      alert.MillisOf(time.Now()),
	})
	return true
}

// dropIfNeededAgain reports whether a version that was to be committed without a post must be
// posted after all. That happens in two cases. Either the version ends an alert, and a merge of two
// nodes' states has since shown the alert to be open at the destination. Or the alert has since
// been marked to be sent again. In both cases the version is removed from inFlight, and a reconcile
// (the check of all open alerts) reads the alert again.
func (s *sender) dropIfNeededAgain(last ledger.Last) bool {
	entry, _ := s.inFlight.get(last.ID)
	opened := entry.unsentEnd != nil && *entry.unsentEnd == last.Version && s.pipeline.isOpen(last.ID)
	marked := entry.hasUnsentUpdate && s.pipeline.known(last.ID).Last.NeedsResend()
	if !opened && !marked {
		return false
	}
	s.inFlight.discard(last.ID)
	s.pipeline.hasNewMarks.Store(true)
	return true
}
