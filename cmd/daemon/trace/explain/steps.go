package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// maxSteps limits the entries in an alert's timeline. The oldest and the newest entries are kept.
const maxSteps = 50

// timeline lists the destination's entries and the alert's close requests in the order of time.
func (s *alertTrace) timeline() []v1.TracedStep {
	steps := []v1.TracedStep{}
	add := func(at alert.Millis, text string) {
		steps = append(steps, v1.TracedStep{At: at.Time(), Clock: s.formatShortTime(at), Text: text})
	}
	if s.id.IsSummary() && s.raisedAt != 0 {
		add(s.raisedAt, "the first alert was held back")
	} else if s.raisedAt != 0 {
		add(s.raisedAt, "raised in SCOM")
	}

	var entries []*record.Entry
	for _, list := range [][]record.Entry{s.closeRequests, s.entries} {
		for i := range list {
			entries = append(entries, &list[i])
		}
	}
	slices.SortStableFunc(entries, func(a, b *record.Entry) int { return cmp.Compare(a.At, b.At) })

	lastReadAt := alert.Millis(0)
	omitted := len(entries) - maxSteps
	for i, e := range entries {
		switch {
		case omitted > 0 && i == maxSteps/2:
			add(e.At, fmt.Sprintf("entries not listed: %d", omitted))
		case i > maxSteps/2 && i < maxSteps/2+omitted:
		case e.Pipeline == "":
			add(e.At, s.describeCloseRequest(e))
		default:
			if e.ReadAt != 0 && e.ReadAt != lastReadAt && !s.id.IsSummary() {
				lastReadAt = e.ReadAt
				add(lastReadAt, "read from SCOM")
			}
			add(e.At, s.describeStep(e))
		}
	}
	return steps
}

// describeStep describes one of the destination's entries for the timeline.
func (s *alertTrace) describeStep(e *record.Entry) string {
	if e.IsMinorUpdate() && e.RepeatCause != alert.NoRepeatCause && s.repeatTime(e) == e.LastModified {
		return fmt.Sprintf("skipped as repeat %d: %s", e.RepeatCount, strings.ReplaceAll(s.repeatCause(e), "`", ""))
	}
	switch e.Outcome {
	case alert.OutcomeDelivered:
		if e.IsNotFound() {
			return "sent as a close: the destination did not have the alert (HTTP 404)"
		}
		acceptance := "accepted"
		switch {
		case e.Reminder:
			acceptance = "a reminder was accepted"
		case e.State == alert.StateClosed && s.stream != streamEvents:
			acceptance = "its close was accepted"
		case e.State == alert.StateResolved && s.dest.EndsAtResolved:
			acceptance = "it was Resolved, and its end was accepted"
		case s.failedSinceResolved(e):
			acceptance = "its rule failed again after Resolved, and its reopening was accepted"
		}
		if !s.dest.IsLAM {
			return human.Join(", which responded ", acceptance+" by "+destinationName(e.Pipeline), plainText(e.Detail))
		}
		return fmt.Sprintf("%s by %s (%s)%s", acceptance, v1.OneLine(e.Endpoint), destinationName(e.Pipeline),
			severitySuffix(&e.Facts))
	case alert.OutcomeFiltered:
		return fmt.Sprintf("filtered out by %s (settings version %d)", s.filterNames(e), e.SettingsVersion)
	case alert.OutcomeRepeat:
		return fmt.Sprintf("skipped: only the repeat count had changed, to %d", e.RepeatCount)
	case alert.OutcomeEcho:
		return "skipped: the change was the connector's own write to SCOM"
	case alert.OutcomeRejected:
		return "rejected: " + s.rejectionText(e)
	case alert.OutcomeUnanswered:
		return "posted without a clear response"
	case alert.OutcomeParked:
		return "parked: " + s.rejectionText(e)
	case alert.OutcomeSendRequested:
		return cmp.Or(v1.OneLine(e.ChangedBy), "somebody") + " asked to send it, bypassing the Filter"
	case alert.OutcomeUnchanged:
		return "skipped: Changes does not select this change"
	case alert.OutcomeCloseOmitted:
		return "skipped: it is a close, and CloseUrl is none"
	case alert.OutcomeClosedBeforeStart:
		return "skipped: it was closed before the destination's first start"
	case alert.OutcomeOnHold:
		return "on hold until " + s.formatTime(holdEnd(e))
	case alert.OutcomeSummarised:
		if isFirstAlert(e.Detail) {
			return "held back: a dead server's first alert stands for its second"
		}
		return "held back: the summary " + v1.OneLine(e.Detail) + " stands for it"
	case alert.OutcomeMuted:
		return mutedStep(e)
	case alert.OutcomeAwaitsFailure:
		return "held back by mute " + v1.OneLine(e.Detail) + ", until the rule fails again"
	case alert.OutcomeClosedInHold:
		return "skipped: it was closed while on hold"
	case alert.OutcomeNeverOpened:
		return "skipped: it has ended, and was not open at the destination"
	case alert.OutcomeNotNew:
		return "skipped: it is resolved, or from before the destination's first start"
	case alert.OutcomeAcknowledged:
		if e.State != alert.StateAcknowledged {
			return "skipped: it was Acknowledged or Scheduled before it paged"
		}
		return "skipped: it was Acknowledged before it paged"
	case alert.OutcomeOverCapacity:
		return "postponed: the limit of open alerts was reached"
	}
	return "recorded in a way that this release does not know"
}

// failedSinceResolved reports whether the entry is the first repeat of a Resolved alert.
func (s *alertTrace) failedSinceResolved(e *record.Entry) bool {
	for _, earlier := range slices.Backward(s.entries) {
		if earlier.LastModified < e.LastModified {
			return earlier.State == alert.StateResolved && e.State < alert.StateResolved && e.RepeatCount > earlier.RepeatCount
		}
	}
	return false
}

// describeCloseRequest describes a close request: its sender, its action and its result.
func (s *alertTrace) describeCloseRequest(e *record.Entry) string {
	action := fmt.Sprintf("set its resolution state to %d", e.State)
	switch {
	case e.FieldsOnly:
		action = "change its fields"
	case e.State == alert.StateClosed:
		action = "close it"
	case e.State == alert.StateAcknowledged:
		action = "acknowledge it"
	case e.State == alert.StateNew && !e.Written && !e.WriteUnneeded: // older releases record a change of fields like this
		action = "change it"
	}

	result := "the request was completed; whether SCOM had to change anything is not recorded"
	switch {
	case e.Outcome == 0:
		result = "the request is pending"
	case e.Outcome == alert.OutcomeCloseRejected:
		result = withReason("the request was parked", e.Detail)
	case e.Written:
		result = withReason("SCOM confirmed it at "+s.formatTime(e.At), e.Detail)
	case e.Detail != "":
		result = withReason("nothing was written", e.Detail)
	case e.WriteUnneeded:
		result = "nothing was written, since SCOM needed no change"
	}
	return fmt.Sprintf("%s asked at %s to %s; %s",
		cmp.Or(v1.OneLine(e.ChangedBy), "somebody"), s.formatTime(e.ReadAt), action, result)
}
