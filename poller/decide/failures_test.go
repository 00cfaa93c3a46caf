package decide

import (
	"time"

	"scomconnector/poller/alert"
)

// This file adds the failures of rules to the exhaustive test.

const (
	// longPause is longer than the quiet interval. All other steps of a history together are shorter.
	longPause = 2 * time.Hour
	// hourAndATenth is the quiet interval as the manual states it.
	hourAndATenth = 66 * time.Minute
)

// failures is what the checks remember of a rule's repeats, as queries have shown them.
type failures struct {
	failedAt   alert.Millis // the last failure, or the acknowledgement if that hides the time of it
	quietSince alert.Millis // failedAt, unless that was a new fault which has not paged yet
	isNewFault bool         // the last row has shown a repeat after a quiet interval
	faultBack  bool         // an Acknowledged alert has had a new fault that must page
	dropped    bool         // a mute has dropped the last failure
	droppedAt  alert.Severity
	unreported bool // a mute or the state has withheld a sent alert's repeat, and no reminder has followed
	postponed  bool // a new fault of a sent alert must page when the mute ends
}

func (s *site) tracksFaults() bool { return s.variant == failing || s.variant == oldAndFailing }

// isDropping reports whether a mute with AtEnd "monitors" has covered the alert's last change.
func (s *site) isDropping(w *world) bool { return s.dropsRules && w.changedMuted }

// noteFailure follows the rule's failures. It runs before noteRow updates what people know.
func (s *site) noteFailure(w *world) {
	repeated := w.repeats != w.knownRepeats
	if w.open {
		w.quietSince = w.failedAt
	}
	afterPause := w.modified.Sub(max(w.quietSince, raised)) >= hourAndATenth
	w.isNewFault = s.tracksFaults() && repeated && afterPause
	staysAcknowledged := w.acknowledged && w.state == alert.StateAcknowledged
	dropping := s.isDropping(w)

	wasSent := w.open || w.queued > 0
	isStoppedByState := w.isNewFault && w.state == alert.StateResolved
	isCovered := w.muted || dropping || isStoppedByState
	if s.tracksFaults() && repeated && wasSent && isCovered {
		w.unreported = true
	}

	pending := (w.faultBack || w.isNewFault) && s.selects(w)
	w.faultBack = staysAcknowledged && pending && !dropping
	becomesAcknowledged := !w.acknowledged && w.state == alert.StateAcknowledged && s.WithholdsAcknowledged()
	hidesLastFailure := becomesAcknowledged && w.repeats > 0 && !w.dropped && !s.IsOpen(w.entry.Last)
	if repeated || hidesLastFailure {
		w.failedAt = w.modified
		if !staysAcknowledged || !pending {
			w.quietSince = w.modified
		}
	}

	if dropping && w.state == alert.StateAcknowledged {
		w.knownAt = w.severity
	}
	switch {
	case w.state != alert.StateNew:
		w.dropped = false
	case dropping && s.selects(w):
		w.dropped = true
	case repeated, w.severity > w.droppedAt:
		w.dropped = false
	}
	w.droppedAt = w.severity
}

// checkFailure judges a row of an alert that the destination has in the same state.
func (s *site) checkFailure(w *world, d Decision) {
	reminded := d.Action == Send && d.Reminder.IsSent()
	mayRemind := w.isNewFault || w.unreported
	isNewFault := w.isNewFault && !s.isDropping(w)
	mustRemind := isNewFault || w.postponed
	w.unreported = w.unreported && !reminded
	w.postponed = false

	calm := !w.disturbed && !w.stepped && w.queued == 0
	sameState := w.open && w.entry.Last.State == w.state && w.entry.Last.Severity >= w.severity
	if !s.tracksFaults() || !calm || !sameState || w.state >= alert.StateResolved || !s.selects(w) {
		return
	}
	w.postponed = mustRemind && w.muted
	isSilenced := s.IsPager() && w.state == alert.StateAcknowledged
	onlyNewFaults := s.RemindInterval == 0 || isSilenced
	switch {
	case mustRemind && !w.muted && !reminded:
		w.fault = "a new fault reaches nobody"
	case w.muted && reminded:
		w.fault = "a repeat is sent during a mute"
	case !mayRemind && onlyNewFaults && reminded:
		w.fault = "a rule that keeps failing interrupts people who know of it"
	}
}
