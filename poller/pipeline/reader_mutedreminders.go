package pipeline

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// A reminder sends an open alert again while its fault lasts, and a mute stops reminders. If a SCOM
// monitor raised the alert, the reminder is postponed until the mute ends and all open alerts are
// read again. If a SCOM rule raised it, the rule's repeat is either postponed or dropped: see
// dropsRepeat.

// lostReminderWindow is how long before a pipeline's start a mute may have ended, and still cause
// reminders. The previous pipeline may have stopped before it sent the reminders that such a mute
// had postponed.
const lostReminderWindow = 5 * time.Minute

// withholdReminder remembers that a mute has kept a due reminder from being sent.
func (r *reader) withholdReminder(a *alert.Alert, state reminder) {
	state.Unreported = !state.IsMonitorAlert
	if state.IsMonitorAlert || !r.dropsRepeat(a) {
		state.postponed = true
	}
	r.reminders.byAlert[a.ID] = state
}

// resumePostponedReminder makes a postponed reminder due once no mute covers its alert.
func (r *reader) resumePostponedReminder(a *alert.Alert, state reminder) reminder {
	if !state.postponed {
		return state
	}
	state.postponed = r.isMuted(a)
	switch {
	case state.postponed:
	case state.IsMonitorAlert:
		state.ReminderDueAt = r.scomNow() // the reminder is subject to the quota, like any other
	default:
		// As for any new failure, first wait for SyncBack, which copies closes from the destination
		// to SCOM. Otherwise the reminder could reopen an incident that a person has resolved.
		r.reminders.pendingSince[a.ID] = time.Now()
	}
	r.reminders.byAlert[a.ID] = state
	return state
}

// countPostponedAsMuted counts an alert with a postponed reminder as muted, because the reminder will be
// sent when the mute ends.
func (r *reader) countPostponedAsMuted(a *alert.Alert, known decide.Known) {
	if !r.reminders.byAlert[a.ID].postponed {
		return
	}
	mute, muted := r.coveringMute(a)
	if muted && r.mayRemindUnmuted(a, known) {
		r.muted.add(a.ID, mute.ID, r.query.start)
	}
}

// keepMutedRepeatUncommitted keeps a muted repeat from being lost in a restart or failover. If a
// mute has withheld a rule's repeat, it changes the decision so that the row is not committed. The
// alert then differs from its stored version, which shows the repeat to the next pipeline.
//
// The row is committed after all in three cases, and a failover can then lose the postponed repeat:
//
//   - The alert's resolution state has changed.
//   - The alert has changed after the mute ended.
//   - The mute ended more than Policy.QuietInterval ago. After so long a pause, the rule's next
//     repeat is sent in any case.
func (r *reader) keepMutedRepeatUncommitted(a *alert.Alert, known decide.Known, decision decide.Decision) decide.Decision {
	if decision.Action != decide.RecordOnly || !r.reminders.byAlert[a.ID].Unreported ||
		a.ResolutionState != known.Last.State {
		return decision
	}
	muteEnd := r.lastMutePeriod(a, r.query.start).End
	changedAfterMute := !r.changeTime(a).Before(muteEnd.Add(timeConversionError))
	if changedAfterMute || r.query.start.Sub(muteEnd) > r.pipeline.policy.QuietInterval() {
		return decision
	}
	return decide.Decision{Action: decide.CoveredByInFlight, Outcome: decision.Outcome}
}

// mayHavePostponedReminder reports whether a mute may have postponed a monitor's reminder under the
// previous pipeline. This must be inferred, because postponed reminders are not stored.
func (r *reader) mayHavePostponedReminder(a *alert.Alert, seen decide.LastSeen) bool {
	due := seen.ReminderDueAt.Add(-r.pipeline.policy.RemindInterval)
	if !seen.IsMonitorAlert || due <= seen.RaisedAt {
		return false
	}
	at := r.localTime(due)
	mute := r.lastMutePeriod(a, at)
	return mute.End.After(at) && mute.End.After(r.start.startedAt.Add(-lostReminderWindow))
}
