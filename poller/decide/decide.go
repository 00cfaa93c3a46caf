package decide

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// Action says how the pipeline handles a row, which is one alert in a response from SCOM. Only Send
// and RecordOnly commit the row's version to the delivered map, the replicated list of sent alerts
// with their last versions.
type Action uint8

// The actions for a row.
const (
	Send       Action = iota // send the row as an event
	RecordOnly               // commit the version as if it had been sent
	Hold                     // delay the new alert in case it closes soon; read it again at HoldEnd
	// VerifyOlder: the row is older than a version seen before. The alert is read again later,
	// because the row may come from a SCOM web console whose data lags behind.
	VerifyOlder
	Duplicate // this version was already sent
	// CoveredByInFlight: a version that is already on its way to the destination makes the row
	// redundant. The row is not committed as sent, because the destination may still reject that
	// version, and the row must then be sent after all.
	CoveredByInFlight
	Filtered // the Filter excludes the alert
	// WatchMaintenance: the Filter excludes the alert only while it is in maintenance mode. The
	// caller must check the alert again, because no poll shows the end of that mode.
	WatchMaintenance
	// Skipped: the alert is open and selected, but dates from before the destination's first start,
	// or was Acknowledged, or Scheduled during a mute, before a pager had it.
	Skipped
	FilteredOld        // the Filter excludes the alert, which last changed before the first start
	Ignore             // do nothing; Decision.Outcome may give the reason
	AwaitLookupBriefly // wait for the lookup of the alert's rule or monitor, for at most LookupTimeout
	AwaitLookup        // wait for that lookup for as long as the Filter needs its result
)

// Decision is the result of the rules for one row. The zero value means Send.
type Decision struct {
	Action  Action
	Outcome alert.Outcome // why the row is not sent; zero if the reason is not worth recording
	// Reminder says whether the alert is sent again although the row alone would not be.
	Reminder Reminder
	// RepeatCause tells operators why a rule's repeat was not sent to people. Operators cannot
	// work that out later, because the history has neither the alert's fields nor its entry.
	RepeatCause alert.RepeatCause
	// WaitsForMute is set if the alert or its reminder is sent when a mute ends.
	WaitsForMute bool
	// HidesClose is set if the Filter excludes a close from a chat during maintenance mode. A quiet
	// SCOM returns that close long after the maintenance, so the caller must remember it. It is not
	// committed, because the alert would then bypass the Filter after a rewind.
	HidesClose bool
}

// Reminder says whether and when a row leads to a reminder.
type Reminder uint8

// The values of Decision.Reminder.
const (
	NoReminder            Reminder = iota
	RemindNow                      // the row is sent as a reminder
	RemindOnQuota                  // like RemindNow, for a rule that keeps failing; it uses up quota
	RemindAfterSyncBack            // grant a reminder as soon as Known.MayCloseBack is false
	RemindWhenQuotaAllows          // a mute has ended, so the monitor's reminder is overdue
)

// IsSent reports whether the row itself is the reminder.
func (r Reminder) IsSent() bool { return r == RemindNow || r == RemindOnQuota }

// Decide returns what to do with a row from SCOM, and the alert's entry once that is done. a must be
// the result of ReopenIfFailed.
func (p *Policy) Decide(a *alert.Alert, known Known, times *Times) (Decision, ledger.Entry) {
	d := p.decideChange(a, known, times)
	if d.Action == VerifyOlder {
		return d, known.Entry
	}

	var reminder reminderPlan
	if p.TracksRepeats() {
		reminder = p.planReminder(a, known, times)
	}
	if reminder.when.IsSent() {
		d = Decision{Action: Send}
	}
	if known.FilterNeedsLookup || known.MappingNeedsLookup {
		d = p.decideWithoutWorkflow(a, known, times, d)
	}
	d.Reminder = reminder.when
	if p.InterruptsPeople() {
		d.RepeatCause = p.repeatCause(a, known, d.Outcome, reminder.whyNot)
	}
	isMuted := d.Outcome == alert.OutcomeMuted && !p.IsEndState(a.ResolutionState)
	d.WaitsForMute = isMuted || reminder.waitsForMute

	next := known.Entry
	if p.KeepsBaselines() && p.mayChangeBaseline(a, known.Last) {
		next.Baseline = p.nextBaseline(a, known, times)
		next.Baseline.ExpiresAt = known.Baseline.ExpiresAt
		next.Baseline.HeldBy = known.Baseline.HeldBy
	}
	if d.Action.IsHandled() {
		next.Last = p.nextLast(a, known, d.Action)
		next.Last.Repeat = reminder.repeat
	}
	return d, next
}

// IsHandled reports whether the row needs no further decision, because it or an earlier row brings
// the destination up to date.
func (a Action) IsHandled() bool {
	return a == Send || a == RecordOnly || a == Duplicate || a == CoveredByInFlight
}

// Opened returns the last version of an alert that is sent regardless of the rules.
func (p *Policy) Opened(a *alert.Alert) ledger.Last {
	last := p.nextLast(a, Known{}, Send)
	last.Repeat = p.repeatOf(a)
	return last
}

// mayChangeBaseline reports whether the row is news for the alert's baseline. A Resolved alert is
// news even while it is unchanged, because its baseline may be missing.
func (p *Policy) mayChangeBaseline(a *alert.Alert, last ledger.Last) bool {
	return !last.Is(a.Version()) || a.FailedSinceResolved || p.WatchesResolved(a)
}

// nextLast returns the version and the severity after a row that IsHandled.
func (p *Policy) nextLast(a *alert.Alert, known Known, action Action) ledger.Last {
	last := known.Last
	isUpdate := p.IsOpen(last) && !isUnconfirmed(known)
	if action == Send || action == RecordOnly {
		last = last.With(a.Version(), ledger.Sent)
	}
	// An entry has no severity if it was made under settings that need none.
	if action == Send || last.Severity == alert.SeverityUnknown {
		last.Severity = p.nextSeverity(last, a.Severity, isUpdate)
	}
	return last
}
