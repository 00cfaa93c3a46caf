package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// lateThreshold is the delay after a change in SCOM beyond which its delivery counts as late.
const lateThreshold = time.Minute

const noWorkflowText = "It was sent although its rule or article could not be read in time. " +
	"A Filter lets such an alert pass, and the missing fields are empty in a Mapping."

// explainDelivered explains an alert whose last entry at the destination is a receipt.
func (s *alertTrace) explainDelivered(line *v1.TracedAlert) {
	line.Fate = v1.TracedDelivered
	line.Word = s.deliveredWord()
	switch e := s.firstReceipt; {
	// The close of a vanished alert has the time of the previous change.
	case e.Delay > lateThreshold && !e.Vanished && !e.InFirstRead:
		line.Fate = v1.TracedLate
		line.Word = "Delivered late"
		line.Why, line.Do = s.explainLateness(e)
	case s.dest.IsLAM:
		line.Why = fmt.Sprintf("It went to LAM %s (%s)%s.",
			v1.OneLine(e.Endpoint), destinationName(s.dest.Pipeline), severitySuffix(&e.Facts))
		line.Do = "if nobody was notified, search Moogsoft for the " + s.destinationKey()
	default:
		line.Do = "if it is missing at the destination, search there for the " + s.destinationKey()
	}
	line.Why = joinSentences(line.Why, describeResponse(s.newestReceipt.Detail), s.describeEarlierMute(),
		s.describeResend(), s.describeResolved(), s.describeClose())
}

// describeResponse returns a sentence with the start of a destination's response, or "" if there is
// no text.
func describeResponse(text string) string {
	if text == "" {
		return ""
	}
	return "The destination responded " + code(human.Clip(text, 200)) + "."
}

// deliveredWord returns the label for an alert that the destination has.
func (s *alertTrace) deliveredWord() string {
	if s.newestReceipt.Reminder {
		return v1.WordReminded
	}
	return v1.WordDelivered
}

// describeLastReminder returns a sentence about the last reminder, or "" if there was none.
func (s *alertTrace) describeLastReminder() string {
	for _, e := range slices.Backward(s.entries) {
		if e.Reminder {
			return "The last reminder was accepted at " + s.formatTime(e.At) + "."
		}
	}
	return ""
}

const wordResolveOnly = "Resolve only"

// pagerGotOnlyResolves reports whether the destination is a pager that has accepted the end of the
// alert, but no recorded trigger. A pager is sent the resolve even after a failed trigger.
func (s *alertTrace) pagerGotOnlyResolves() bool {
	triggered := slices.ContainsFunc(s.entries, func(e record.Entry) bool {
		return e.IsReceipt() && e.State < alert.StateResolved
	})
	return s.dest.IsPager && s.firstReceipt != nil && !triggered && s.latest.State >= alert.StateResolved
}

// explainResolveOnly amends the line of an alert for which pagerGotOnlyResolves is true. It
// suggests an outage only if no other cause is known.
func (s *alertTrace) explainResolveOnly(line *v1.TracedAlert) {
	line.Word = wordResolveOnly
	line.Why = joinSentences("A resolve pages nobody.", line.Why)

	raisedBeforeDestination := s.raisedAt != 0 && s.raisedAt < s.dest.AddedAt && !s.existedEarlier()
	switch {
	case s.muteBeforeReceipt() != nil: // line.Why already names the mute
		line.Do = ""
	case raisedBeforeDestination:
		cause := "The alert was raised before this destination was added at " + s.formatTime(s.dest.AddedAt) + "."
		line.Why = joinSentences(line.Why, cause)
		line.Do = ""
	default:
		line.Do = "look on the History page for an outage while the alert was open."
	}
}

// destinationKey returns the ID or signature under which the alert can be found at the destination.
func (s *alertTrace) destinationKey() string {
	if !s.dest.IsLAM || s.dest.MapsSignature || s.ManagementGroup == "" || s.stream == streamEvents {
		return "ID " + code(s.id.String())
	}
	return "signature " + code(s.ManagementGroup+"::"+s.id.String())
}

// explainLateness explains a late receipt from the entries between the change and that receipt.
func (s *alertTrace) explainLateness(e *record.Entry) (why, advice string) {
	why = joinSentences(s.describeBeforeReceipt(e), s.describeOutage(e))
	if e.InFirstRead {
		why = joinSentences("It was part of this destination's initial sync with SCOM.", why)
	} else if due := s.dueSince(e); due.Sub(e.At.Add(-e.Delay)) > lateThreshold {
		why = joinSentences("This destination was only added at "+s.formatTime(due)+".", why)
	}

	// A full queue also delays the read, so the wait after the read may be only a part of its effect.
	queuedFor := min(e.At.Sub(e.ReadAt), e.Delay)
	switch began := s.found.Coverage.Since; {
	case why != "", e.NoWorkflow:
		return why, ""
	case e.ReadAt != 0 && queuedFor >= max(e.Delay/4, e.Lateness):
		return fmt.Sprintf("It was read at %s, and waited %s in this destination's queue.",
				s.formatTime(e.ReadAt), human.Duration(queuedFor)),
			"compare the number of alerts at that time with `MaxRequestsPerMinute`, and check how fast the destination responds."
	case e.LastModified.Time().Before(began):
		return "It changed before the record begins, at " + s.formatTime(alert.MillisOf(began)) + ".", ""
	case e.Lateness >= e.Delay/2:
		return fmt.Sprintf("It first appeared in a poll at %s, at least %s after its time in SCOM.",
				s.formatTime(e.ReadAt), human.Duration(e.Lateness)),
			"compare the clocks of the management servers and of SCOM's database, and check the database's load."
	case e.ReadAt != 0:
		return "It was read at " + s.formatTime(e.ReadAt) + ". No cause of the delay is recorded.", ""
	}
	return "No cause of the delay is recorded.", ""
}

// dueSince returns when the wait for a receipt began: at the change, or when the destination was
// added if that is later.
func (s *alertTrace) dueSince(receipt *record.Entry) alert.Millis {
	changed := receipt.At.Add(-receipt.Delay)
	if s.existedEarlier() {
		return changed
	}
	return max(changed, s.dest.AddedAt)
}

// describeBeforeReceipt describes the last decision about the same version before its receipt, and
// any request to send the alert.
func (s *alertTrace) describeBeforeReceipt(receipt *record.Entry) string {
	var decision, request string
	for i := 0; &s.entries[i] != receipt; i++ {
		switch e := &s.entries[i]; {
		case e.Outcome == alert.OutcomeSendRequested:
			request = fmt.Sprintf("It was sent at the request of %s at %s.",
				cmp.Or(v1.OneLine(e.ChangedBy), "somebody"), s.formatTime(e.LastModified))
		case e.Outcome == alert.OutcomeMuted: // the delay counts from the mute's end
		case e.Version == receipt.Version:
			decision = human.Sentence(fmt.Sprintf("At %s it was %s", s.formatTime(e.At), s.describeStep(e)))
		}
	}
	return joinSentences(decision, request)
}

// describeOutage describes the recorded outage that overlaps longest with a receipt's delay, or
// returns "".
func (s *alertTrace) describeOutage(receipt *record.Entry) string {
	var longest record.Entry
	var longestOverlap alert.Millis
	for _, outage := range s.found.Outages {
		overlap := min(outage.At, receipt.At) - max(outage.LastModified, s.dueSince(receipt))
		affectsDestination := outage.Pipeline == "" ||
			s.currentName(outage.Pipeline, outage.SettingsVersion) == s.dest.Pipeline
		if overlap > longestOverlap && affectsDestination {
			longest = outage
			longestOverlap = overlap
		}
	}

	var clause string
	switch longest.Outcome {
	case alert.OutcomeDestinationDown:
		clause = s.sentenceSubject(s.dest.Pipeline) + " was down"
	case alert.OutcomeSCOMDown:
		clause = "SCOM could not be polled"
	case alert.OutcomeNoLeader:
		clause = "Node " + longest.Node + " had no leader"
	default:
		return ""
	}

	text := fmt.Sprintf("%s from %s to %s.", clause, s.formatTime(longest.LastModified), s.formatTime(longest.At))
	if longest.Detail == "" {
		return text
	}
	// The detail is in the present tense.
	return joinSentences(text, human.Sentence(withReason("Recorded at the time", longest.Detail)))
}

// describeResend describes the last time that a version was accepted again, or returns "". It names
// the cause only for a manual request, since no other cause is recorded.
func (s *alertTrace) describeResend() (text string) {
	var request *record.Entry // the last send request since the previous receipt
	seen := map[alert.Version]bool{}
	for i := range s.entries {
		e := &s.entries[i]
		if e.Outcome == alert.OutcomeSendRequested {
			request = e
		}
		switch {
		case !e.IsReceipt():
			continue
		case e.Reminder:
		case seen[e.Version] && request != nil:
			text = fmt.Sprintf("It was resent by %s at %s.",
				cmp.Or(v1.OneLine(request.ChangedBy), "somebody"), s.formatTime(request.LastModified))
		case seen[e.Version]:
			text = fmt.Sprintf("Its change of %s was accepted again at %s.", s.formatTime(e.LastModified), s.formatTime(e.At))
		}
		seen[e.Version] = true
		request = nil
	}
	return text
}

// describeResolved says when the state Resolved has ended the alert at the destination, or when a
// later failure has opened it again. It returns "" if the last receipt is neither.
func (s *alertTrace) describeResolved() string {
	switch e := s.newestReceipt; {
	case e == s.firstReceipt, !s.dest.EndsAtResolved:
	case e.State == alert.StateResolved:
		return "It ended there at " + s.formatTime(e.At) + ", because it was Resolved."
	case s.failedSinceResolved(e):
		return "Its rule failed again after Resolved, so it was opened again at " + s.formatTime(e.At) +
			". To end it, close it in SCOM."
	}
	return ""
}

// describeClose describes the close, if that is the newest version with a receipt.
func (s *alertTrace) describeClose() string {
	e := s.newestReceipt
	if s.stream == streamEvents || e.State != alert.StateClosed {
		return ""
	}
	ending := fmt.Sprintf("; %s accepted the close at %s.", s.sentenceObject(s.dest.Pipeline), s.formatTime(e.At))
	if e == s.firstReceipt { // the line's first sentence already reports the acceptance
		ending = "."
	}
	switch {
	case s.id.IsSummary():
		return "The summary has ended" + ending
	case e.Vanished:
		return "It was no longer in SCOM" + ending
	case e.ChangedBy == "":
		return "It was closed in SCOM" + ending
	}
	return "It was closed in SCOM, last modified by " + v1.OneLine(e.ChangedBy) + ending
}
