package decide

import (
	"time"

	"scomconnector/poller/alert"
)

// SCOM leaves a rule's alert open when its fault ends, so only a repeat shows that the rule has
// failed again. This file classifies the repeats of an alert that the destination has. For alerts
// that were not sent, see baseline_repeats.go.

// minFailurePause is the pause after which a repeat counts as a separate failure, and is sent
// without waiting for the end of the reminder interval.
const minFailurePause = 5 * time.Minute

// RepeatCountModulus is the number of values of Repeat.Count.
const RepeatCountModulus = 64

// Repeat is the last repeat of an alert that a pipeline has fully processed, in the short form that
// is stored for the next pipeline. The zero value means that no repeat is known.
type Repeat struct {
	At    alert.Millis
	Count uint8 // the repeat count modulo RepeatCountModulus
}

// LastRepeat returns the last repeat in the form that is stored.
func (s LastSeen) LastRepeat() Repeat {
	return Repeat{At: s.RepeatedAt, Count: uint8(s.RepeatCount % RepeatCountModulus)}
}

// CorrectedBy replaces the estimates of InitialLastSeen with a stored repeat. It ignores a stored
// repeat whose count matches neither the alert's count nor the estimated count. Such a repeat may
// be out of date, because a leader that stores no repeats may have run since.
func (s LastSeen) CorrectedBy(stored Repeat, a *alert.Alert) LastSeen {
	if stored.At == 0 {
		return s
	}
	for _, count := range []int64{a.RepeatCount, s.RepeatCount} {
		if uint8(count%RepeatCountModulus) == stored.Count {
			s.RepeatCount = count
			s.RepeatedAt = stored.At
			break
		}
	}
	return s
}

// RuleFailure classifies the repeat in a row of a rule's alert.
type RuleFailure uint8

// The classes of repeats.
const (
	NoFailure    RuleFailure = iota // no repeat that needs a reminder
	FailsAgain                      // a repeat that is sent at once, normally the first or one after a pause
	KeepsFailing                    // any other repeat, once the reminder interval has ended
)

// FailureOf classifies an alert's latest repeat by comparing the alert with the last seen state.
// For a monitor it returns NoFailure, because a monitor's count rises without a new fault, as when
// it is initialised again.
func (p *Policy) FailureOf(a *alert.Alert, s LastSeen, now alert.Millis) RuleFailure {
	if s.IsMonitorAlert || a.RepeatCount <= s.RepeatCount {
		return NoFailure
	}
	if s.Unreported {
		return FailsAgain
	}
	if p.remindsOnlyOfNewFaults(a) {
		if p.followsQuietInterval(a, s.RepeatedAt) {
			return FailsAgain
		}
		return NoFailure
	}

	pause := alert.MillisOf(a.LastModified).Sub(s.RepeatedAt).Abs()
	switch {
	case pause >= min(minFailurePause, p.RemindInterval):
		return FailsAgain
	case p.IntervalEnded(s, now):
		return KeepsFailing
	}
	return NoFailure
}

// QuietInterval returns the pause after which a rule's repeat is a new fault. It is a tenth longer
// than RemindInterval. Otherwise, with hourly reminders, small variations in timing would decide
// whether each failure of an hourly job counts as new.
func (p *Policy) QuietInterval() time.Duration { return p.RemindInterval + p.RemindInterval/10 }

// followsQuietInterval reports whether a repeat at a.LastModified is a new fault. previous is the
// time of the repeat before it, or zero if there was none.
//
// SCOM keeps only the latest repeat, so a period in which no node has polled looks like a pause.
func (p *Policy) followsQuietInterval(a *alert.Alert, previous alert.Millis) bool {
	lastFailure := max(previous, alert.MillisOf(a.TimeAdded))
	return p.tracksFailures(a) && alert.MillisOf(a.LastModified).Sub(lastFailure) >= p.QuietInterval()
}

// tracksFailures reports whether a is a rule's alert at a destination with reminders.
func (p *Policy) tracksFailures(a *alert.Alert) bool {
	return p.RemindInterval > 0 && !a.IsMonitorAlert
}

// remindsOnlyOfNewFaults reports whether a repeat is sent only after a pause of QuietInterval. That
// holds at a chat, where people read each message, and in a state which says that a person knows
// of the fault.
func (p *Policy) remindsOnlyOfNewFaults(a *alert.Alert) bool {
	return p.IsChat() || !p.needsPerson(a)
}

// IsAcknowledgedByPerson reports whether, for a pager, the alert's state proves that somebody knows
// of the current fault.
func (p *Policy) IsAcknowledgedByPerson(a *alert.Alert) bool {
	return a.ResolutionState == alert.StateAcknowledged && !p.needsPerson(a)
}

// stateAllowsNewFault reports whether the alert's state allows a new fault to be sent. A state
// describes the failure that somebody has seen, and not the next one. Only Scheduled says that
// further failures are expected. For Resolved, see ReopenIfFailed.
func (p *Policy) stateAllowsNewFault(a *alert.Alert) bool {
	if a.ResolutionState == alert.StateScheduled {
		return p.needsPerson(a)
	}
	return a.ResolutionState < alert.StateResolved
}
