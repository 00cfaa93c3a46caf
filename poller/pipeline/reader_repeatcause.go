package pipeline

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// This file records why a repeat of a SCOM rule's alert was not sent to a pager or chat. The trace
// command, which explains an alert's history, cannot work that out later: the stored history has
// neither the fields that the Filter uses nor the state of the reminders.

// recordDecision records a row that is not sent. The caller has called evaluateReminder for the row.
func (r *reader) recordDecision(a *alert.Alert, known decide.Known, decision decide.Decision) {
	change := r.newChange(a, decision.Outcome)
	change.Provisional = decision.Action == decide.CoveredByInFlight
	if r.pipeline.policy.InterruptsPeople && !a.IsMonitorAlert && a.ResolutionState < alert.StateResolved {
		change.RepeatCause = r.repeatCause(a, known, decision.Outcome)
	}
	if change.RepeatCause.IsMute() || decision.Outcome == alert.OutcomeAwaitsFailure {
		id, end := r.responsibleMute(a, change.RepeatCause)
		change.Detail = id
		change.Delay = r.clock.at(end).Sub(change.LastModified)
	}
	r.pipeline.record.AddChange(change)
}

// repeatCause returns why a rule's repeat was not sent, given the row's outcome.
func (r *reader) repeatCause(a *alert.Alert, known decide.Known, outcome alert.Outcome) alert.RepeatCause {
	switch outcome {
	case alert.OutcomeUnchanged, alert.OutcomeRepeat:
		return r.repeatCauseOfSentAlert(a, known)
	case alert.OutcomeAcknowledged, alert.OutcomeAwaitsFailure:
		if r.pipeline.policy.RepeatBlocker(a, false) == alert.RepeatStoppedByState {
			return alert.RepeatStoppedByState
		}
		if known.DroppedByMute {
			return alert.RepeatDroppedForPager
		}
	}
	return alert.NoRepeatCause
}

// repeatCauseOfSentAlert returns why the repeat of an already sent alert caused no reminder. It
// follows the checks of evaluateReminder. If several causes apply, it prefers a lasting cause,
// because that one also stops the next repeat.
func (r *reader) repeatCauseOfSentAlert(a *alert.Alert, known decide.Known) alert.RepeatCause {
	policy := &r.pipeline.policy
	if a.RepeatCount == 0 || !policy.IsOpen(known) {
		return alert.NoRepeatCause
	}
	if policy.RemindInterval == 0 {
		// Without reminders no repeat count is kept, so the row may also be an edit after a repeat.
		return alert.RepeatNoReminders
	}

	now := r.scomNow()
	state := r.reminderOf(a, known, now)
	isRepeat := a.RepeatCount > state.RepeatCount
	if !isRepeat && !state.Unreported {
		return alert.NoRepeatCause
	}
	if blocker := policy.RepeatBlocker(a, r.query.ignoresGroups); blocker != alert.NoRepeatCause {
		return blocker
	}
	if state.Unreported {
		if cause := r.mutedRepeatCause(a, state); cause != alert.NoRepeatCause || !isRepeat {
			return cause
		}
	}

	failure := policy.FailureOf(a, state.LastSeen, now)
	switch {
	case failure == decide.NoFailure:
		return policy.EarlyRepeatCause(a)
	case policy.SendsAcknowledge(a, known):
		return alert.RepeatWithNewState
	case r.pipeline.mayCloseBack(a.ID):
		return alert.RepeatAwaitsSyncBack
	case failure == decide.KeepsFailing:
		return alert.RepeatOverQuota
	}
	return alert.NoRepeatCause
}

// mutedRepeatCause returns how a mute has affected the alert's repeat. It returns NoRepeatCause for
// an edit after the mute, because the cause is already recorded with the repeat itself.
func (r *reader) mutedRepeatCause(a *alert.Alert, state reminder) alert.RepeatCause {
	_, isResumed := r.reminders.pendingSince[a.ID]
	switch {
	case isResumed && r.pipeline.mayCloseBack(a.ID):
		return alert.RepeatAwaitsSyncBack
	case isResumed, state.postponed:
		return alert.RepeatPostponed
	case r.isDroppedByMute(a):
		return alert.RepeatDroppedForPager
	case r.dropsRepeat(a):
		return alert.RepeatDroppedByOperator
	}
	return alert.NoRepeatCause
}

// responsibleMute returns the mute that has postponed or dropped the alert's repeat, and the mute's
// end.
func (r *reader) responsibleMute(a *alert.Alert, cause alert.RepeatCause) (id string, end time.Time) {
	latest := r.lastMutePeriod(a, r.query.start)
	switch cause {
	case alert.RepeatPostponed:
		return latest.ID, latest.End
	case alert.RepeatDroppedByOperator:
		changed := r.changeTime(a)
		if then := r.lastMutePeriod(a, changed); then.End.After(changed) {
			return then.ID, then.End
		}
		return latest.ID, latest.End
	}
	return latest.RulesDroppedBy, latest.RulesDroppedUntil
}
