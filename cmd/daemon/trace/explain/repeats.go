package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/human"
)

// This file explains why people were not sent a rule's repeat, or a monitor's reminder.

// unsentRepeat returns the newest entry that explains why the alert's last repeat was not sent. It
// returns nil if there is none, or if the destination has accepted an event with that repeat.
func (s *alertTrace) unsentRepeat() *record.Entry {
	var explained *record.Entry
	for i := range s.entries {
		switch e := &s.entries[i]; {
		case e.RepeatCount != s.lastDecision.RepeatCount:
		case e.IsReceipt():
			return nil
		case e.IsMinorUpdate() && e.RepeatCause != alert.NoRepeatCause:
			explained = e
		}
	}
	return explained
}

// repeatTime returns the time of the first recorded change with e's repeat count. Later changes
// with that count are edits.
func (s *alertTrace) repeatTime(e *record.Entry) alert.Millis {
	first := slices.IndexFunc(s.entries, func(other record.Entry) bool { return other.RepeatCount == e.RepeatCount })
	return s.entries[first].LastModified
}

// explainUnsentRepeat sets the cause and the remedy from an entry that unsentRepeat has returned.
func (s *alertTrace) explainUnsentRepeat(line *v1.TracedAlert, e *record.Entry) {
	line.Fate = v1.TracedQuiet
	line.Word = "Nothing new"
	repeated := s.repeatTime(e)
	line.Why = fmt.Sprintf("Its repeat of %s was not sent: %s.", s.formatTime(repeated), s.repeatCause(e))
	if e.RepeatCause.IsMute() {
		line.Why = joinSentences(line.Why, s.describeMute(e))
	}
	prediction, remedy := s.predictRepeat(e)
	line.Why = joinSentences(line.Why, prediction)
	if s.lastDecision.LastModified != repeated {
		line.Why = joinSentences(line.Why, s.describeUnselectedChange(s.lastDecision))
	}

	line.Do = "to send it now: " + code(s.sendCommand(line))
	if remedy != "" {
		line.Do = remedy + ". To send it now: " + code(s.sendCommand(line))
	}
}

// repeatCause returns e.RepeatCause as a clause.
func (s *alertTrace) repeatCause(e *record.Entry) string {
	switch e.RepeatCause {
	case alert.RepeatNoReminders:
		return "the destination had no reminders"
	case alert.RepeatWithinInterval:
		return "the rule kept failing, and its next reminder was not due"
	case alert.RepeatTooSoon:
		if s.stateStopsReminders(e.State) {
			return "the alert's state was " + stateName(e.State) + ", and the pause before it was too short"
		}
		return "the pause before it was too short"
	case alert.RepeatStoppedByState:
		return "the state " + stateName(e.State) + " stops reminders"
	case alert.RepeatInMaintenance:
		return "SCOM had the object in maintenance mode"
	case alert.RepeatFiltered:
		return "the alert no longer matched the destination's `Filter` or `Computers`, or the `GlobalFilter`"
	case alert.RepeatOutsideGroups:
		return "the alert had left the destination's `Groups`"
	case alert.RepeatPostponed:
		return muteName(e) + " postponed it"
	case alert.RepeatDroppedByOperator, alert.RepeatDroppedForPager:
		return muteName(e) + " dropped it"
	case alert.RepeatAwaitsSyncBack:
		return "`SyncBack` may have been about to close the alert, which a reminder would undo"
	case alert.RepeatWithNewState:
		return "it was read together with the alert's acknowledgement"
	case alert.RepeatOverQuota:
		return "too many reminders were due at once"
	}
	return "this release does not know the recorded cause"
}

// predictRepeat returns when the rule's alert will be sent again, and what the operator can change.
// Either may be empty.
func (s *alertTrace) predictRepeat(e *record.Entry) (prediction, remedy string) {
	switch e.RepeatCause {
	case alert.RepeatNoReminders:
		if s.dest.TracksRepeats {
			return s.describeNewFaultRule(), ""
		}
		return "", "to send a rule's later failures, set the destination's `RemindMinutes`"
	case alert.RepeatWithinInterval:
		return "Such a rule is sent once in each interval of `RemindMinutes`.", "for more reminders, lower `RemindMinutes`"
	case alert.RepeatTooSoon:
		if s.stateStopsReminders(e.State) {
			remedy = "to page while it keeps failing, set the alert to New in SCOM"
		} else if s.dest.IsPager && s.dest.RemindInterval == 0 {
			remedy = "to page while it keeps failing, set the destination's `RemindMinutes`"
		}
		return s.describeNewFaultRule(), remedy
	case alert.RepeatStoppedByState:
		return "", "to send its next failure, set the alert to New in SCOM"
	case alert.RepeatInMaintenance:
		return "", "to send its next failure, stop maintenance mode in SCOM"
	case alert.RepeatFiltered, alert.RepeatOutsideGroups:
		return "", "to send such repeats, change that setting"
	case alert.RepeatPostponed, alert.RepeatDroppedByOperator, alert.RepeatDroppedForPager:
		return s.predictMutedRepeat(e)
	case alert.RepeatOverQuota:
		return "One of the rule's next repeats is sent instead.", ""
	}
	return "", ""
}

func (s *alertTrace) predictMutedRepeat(e *record.Entry) (prediction, remedy string) {
	end := s.muteEnd(e)
	isActive := end.Time().After(s.now)
	if isActive {
		remedy = endMuteAdvice(e)
	}
	switch {
	case e.RepeatCause == alert.RepeatPostponed && isActive:
		return "The repeat is sent when the mute ends, at " + s.formatTime(end) + ".", remedy
	case e.RepeatCause == alert.RepeatPostponed:
		return joinSentences("The mute ended at "+s.formatTime(end)+", and no reminder is recorded since.",
			s.blocker(s.dest)), ""
	case isActive:
		return "The mute ends at " + s.formatTime(end) + ". Only a failure after that is sent.", remedy
	}
	return "The mute ended at " + s.formatTime(end) + ". The rule's next failure outside a mute is sent.", ""
}

// describeNewFaultRule states after which pause a rule's failure is sent again. It returns "" for a
// destination that is not sent new faults.
func (s *alertTrace) describeNewFaultRule() string {
	if !s.dest.TracksRepeats {
		return ""
	}
	return "A rule that fails again after a pause of " + human.Duration(decide.QuietInterval) + " is sent again."
}

// stateStopsReminders reports whether the destination is a pager that would get reminders of a
// lasting fault, but for this state.
func (s *alertTrace) stateStopsReminders(state uint8) bool {
	isInProgress := state == alert.StateAcknowledged || statesWithoutReminders[state] != ""
	return s.dest.IsPager && s.dest.RemindInterval > 0 && isInProgress
}

// stateName names the states of SCOM that stop reminders, and gives the number of any other.
func stateName(state uint8) string {
	if state == alert.StateAcknowledged {
		return "Acknowledged"
	}
	return cmp.Or(statesWithoutReminders[state], fmt.Sprint(state))
}

var statesWithoutReminders = map[uint8]string{
	247:                  "Awaiting Evidence",
	248:                  "Assigned to Engineering",
	alert.StateScheduled: "Scheduled",
}

// reminderSlack is how long a reminder may wait for its turn before it counts as missing.
const reminderSlack = 2 * time.Minute

// explainMissingReminder explains why a pager gets no reminders of a monitor's open alert. It
// returns "" unless a reminder is overdue, or none can be due. A skipped reminder leaves no entry,
// so only the settings and the alert's state give a certain cause.
func (s *alertTrace) explainMissingReminder() string {
	if !s.dest.IsPager || s.newestReceipt == nil || !s.newestReceipt.IsMonitorAlert || s.isNotOpen() {
		return ""
	}
	if s.dest.RemindInterval == 0 {
		return "It gets no reminders, because the destination's `RemindMinutes` is 0."
	}
	if s.now.Sub(s.newestReceipt.At.Time()) <= s.dest.RemindInterval+reminderSlack {
		return ""
	}

	if s.latest.State == alert.StateAcknowledged && s.dest.AcknowledgedStopsReminders {
		return "It gets no reminders while it is Acknowledged."
	}
	if name, stops := statesWithoutReminders[s.latest.State]; stops {
		return "The state " + name + " normally stops its reminders."
	}
	if blocker := s.blocker(s.dest); blocker != "" {
		return "A reminder is overdue. " + blocker
	}
	return "No recent reminder is recorded. A mute or maintenance mode stops reminders, and a restart can skip one. " +
		"A filter stops them too, unless the alert has moved to a pager that does not have it yet."
}
