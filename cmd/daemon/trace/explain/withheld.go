package explain

import (
	"fmt"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/ledger"
)

// describeOlderAlertRule states when people are sent an alert from before the destination's first start.
func (s *alertTrace) describeOlderAlertRule() string {
	const rule = "It is sent if it becomes more severe or is reopened, or if a rule repeats it while it is New."
	if s.facts.IsMonitorAlert || s.latest.State == alert.StateNew {
		return rule
	}
	if s.latest.State == alert.StateScheduled {
		return joinSentences(rule, "In the state Scheduled, repeats are normally not sent.")
	}
	return joinSentences(rule, s.describeNewFaultRule())
}

// explainWithheld explains a last entry whose change the rules for sending have delayed or left
// out.
func (s *alertTrace) explainWithheld(line *v1.TracedAlert) {
	e := s.lastDecision
	line.Fate = v1.TracedQuiet
	line.Word = "Nothing new"
	switch e.Outcome {
	case alert.OutcomeOnHold:
		line.Fate = v1.TracedWaiting
		line.Word = "On hold"
		s.reason = "it is on hold"
		line.Why = joinSentences(
			fmt.Sprintf("It is on hold until %s (`HoldSeconds`), and is sent if it is still open then.",
				s.formatTime(holdEnd(e))), s.blocker(s.dest))
		line.Do = "to send it now: " + code(s.sendCommand(line))
	case alert.OutcomeSummarised:
		s.explainSummarised(line)
	case alert.OutcomeClosedInHold:
		s.reason = "it was closed while on hold"
		line.Word = "Closed on hold"
		line.Why = "It was closed in SCOM while on hold, before `HoldSeconds` had passed."
	case alert.OutcomeClosedBeforeStart:
		s.reason = "it was closed before the destination was added"
		line.Word = "Closed earlier"
		line.Why = "It was closed before this destination's first start. `Changes` skips such closes."
	case alert.OutcomeNeverOpened:
		s.reason = "it had already ended"
		line.Why = "It has ended in SCOM, and was not open at the destination any more."
		if s.firstReceipt == nil {
			line.Word = "Already ended"
			line.Why = "It was resolved or closed in SCOM before it was sent, so it needed no request."
		}
	case alert.OutcomeCloseOmitted:
		s.reason = "it had already ended"
		line.Word = "Close not sent"
		line.Why = "It is closed in SCOM. This destination gets no closes, because its `CloseUrl` is `none`."
	case alert.OutcomeAcknowledged:
		if e.State == alert.StateScheduled {
			s.explainScheduled(line)
		} else {
			s.explainAcknowledged(line)
		}
	case alert.OutcomeNotNew:
		line.Why = "It was raised before this destination's first start. " + s.describeOlderAlertRule()
		if e.State == alert.StateResolved {
			s.reason = "it had already ended"
			line.Why = "It was already Resolved, and people are told of such an alert only if its rule fails again."
		} else if s.firstReceipt == nil {
			s.explainSkipped(line)
		}
		line.Do = "to send it now: " + code(s.sendCommand(line))
	default:
		line.Why = s.describeUnselectedChange(e)
	}
}

// explainSummarised explains an alert for which a summary, or a dead server's first alert, stands.
func (s *alertTrace) explainSummarised(line *v1.TracedAlert) {
	// Another summary may have taken the alert over since its entry was recorded.
	holder := v1.OneLine(s.lastDecision.Detail)
	if heldBy := s.Entry(s.dest.Pipeline, s.id).Baseline.HeldBy; heldBy > ledger.EndedWhileHeld && heldBy != ledger.HeldByMute {
		holder = heldBy.ID().String()
	}

	line.Fate = v1.TracedSummarised
	line.Word = "In a summary"
	s.reason = "a summary stands for it"
	line.Why = "It is part of a storm (`SummariseAfter`), or keeps returning. Within ten minutes, it is sent or a summary counts it. " +
		"For its summary, search for " + code(holder) + "."
	if isFirstAlert(holder) {
		line.Word = "Second alert"
		s.reason = "its server's first alert stands for it"
		line.Why = "SCOM has raised two alerts for this dead server, and the first stands for both. " +
			"This one is sent if it outlasts the first by five minutes."
	}
	line.Do = "to send it now: " + code(s.sendCommand(line))
}

// isFirstAlert reports whether the Detail of an entry with OutcomeSummarised names no summary, because a
// dead server's first alert stands for the alert.
func isFirstAlert(detail string) bool { return detail == ledger.HeldByFirstAlert.ID().String() }

func (s *alertTrace) describeUnselectedChange(e *record.Entry) string {
	if s.id.IsSummary() && e.State == alert.StateClosed {
		return "The summary has ended without a message, because its alerts were sent by name, or a newer summary has them."
	}
	return "Its change of " + s.formatTime(e.LastModified) + " is not one that this destination's `Changes` selects."
}

// explainAcknowledged explains an alert that was Acknowledged before it paged.
func (s *alertTrace) explainAcknowledged(line *v1.TracedAlert) {
	e := s.lastDecision
	line.Word = "Acknowledged"
	s.reason = "it was Acknowledged in SCOM"
	s.excluded = true
	line.Why = "An Acknowledged alert pages only when it becomes more severe or returns to New."
	if !e.IsMonitorAlert {
		line.Why = "An Acknowledged alert pages when it becomes more severe, returns to New, or its rule fails again after a pause of " +
			human.Duration(decide.QuietInterval) + "."
	}
	if e.State != alert.StateAcknowledged {
		s.reason = "it was Acknowledged or Scheduled in SCOM"
		line.Why = joinSentences("It was Acknowledged earlier, or Scheduled during a mute, which counts the same here.", line.Why)
	}
	if e.RepeatCause == alert.RepeatDroppedForPager {
		dropped := fmt.Sprintf("Until %s, %s keeps the failures of rules from this pager.",
			s.formatTime(s.muteEnd(e)), muteName(e))
		line.Why = joinSentences(line.Why, dropped, s.describeMute(e))
	}
	line.Do = "to page for such alerts, set the destination's `Changes` to `open-close`. To send this one now: " +
		code(s.sendCommand(line))
}

// explainScheduled explains an alert that has not paged, and is Scheduled. It was set to that state
// during a mute, or after an acknowledgement.
func (s *alertTrace) explainScheduled(line *v1.TracedAlert) {
	line.Word = "Scheduled"
	s.reason = "it was Scheduled in SCOM"
	s.excluded = true
	line.Why = "It was Scheduled in SCOM before it paged, and the end of a mute skips such an alert. " +
		"It pages when it becomes more severe or returns to New."
	if !s.lastDecision.IsMonitorAlert {
		line.Why = joinSentences(line.Why, describeStoppingState(s.lastDecision))
	}
	line.Do = "to send it now: " + code(s.sendCommand(line))
}

// describeStoppingState describes an entry with RepeatStoppedByState whose alert has not paged.
func describeStoppingState(e *record.Entry) string {
	return "While its state is " + stateName(e.State) + ", the rule's failures do not page."
}

// explainSkipped explains an alert that FirstStart leaves out.
func (s *alertTrace) explainSkipped(line *v1.TracedAlert) {
	line.Word = "Skipped"
	s.reason = "it was raised before the destination was added"
	s.excluded = true
	if s.existedEarlier() {
		s.reason = "it was raised before the connector was restored"
	}
	if s.stream == streamAlerts && s.latest.State != alert.StateClosed {
		line.Do = "to send it now: " + code(s.sendCommand(line))
	}
}

// holdEnd returns until when an entry with OutcomeOnHold is delayed.
func holdEnd(e *record.Entry) alert.Millis { return e.LastModified.Add(e.Delay) }

// lastWait returns the last entry that put the first delivered version on hold, into a summary or
// under a mute. It returns nil if there is none, or if a send request preceded the first receipt.
func (s *alertTrace) lastWait() (wait *record.Entry) {
	for i := 0; &s.entries[i] != s.firstReceipt; i++ {
		e := &s.entries[i]
		if e.Outcome == alert.OutcomeSendRequested {
			return nil
		}
		waits := e.Outcome == alert.OutcomeOnHold || e.Outcome == alert.OutcomeMuted || e.Outcome == alert.OutcomeSummarised
		if waits && e.Version == s.firstReceipt.Version {
			wait = e
		}
	}
	return wait
}

// sendCommand returns the command that sends the alert to this destination.
func (s *alertTrace) sendCommand(line *v1.TracedAlert) string {
	if lists.Count(s.Destinations, func(d Destination) bool { return streamOf(d.Pipeline) == streamAlerts }) > 1 {
		return "scomconnector send " + line.Alert + " --destination " + destinationName(s.dest.Pipeline)
	}
	return "scomconnector send " + line.Alert
}
