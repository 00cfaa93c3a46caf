package explain

import (
	"fmt"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
)

// explainMuted explains a last entry with OutcomeMuted.
func (s *alertTrace) explainMuted(line *v1.TracedAlert) {
	e := s.lastDecision
	line.Fate = v1.TracedMuted
	line.Word = "Muted"
	s.excluded = true
	if e.State >= alert.StateResolved {
		line.Word = "Ended while muted"
		s.reason = "it ended while it was muted"
		line.Why = s.describeEndedWhileMuted(e)
		return
	}

	send := code(s.sendCommand(line))
	end := s.muteEnd(e)
	if !end.Time().After(s.now) {
		line.Word = "Mute ended"
		s.reason = "it was muted"
		line.Why = joinSentences(
			fmt.Sprintf(
				"It was held back by %s until %s. It is sent with the next reconcile, if SCOM still shows it as open.",
				muteName(e), s.formatTime(end)),
			s.describeMute(e), s.blocker(s.dest))
		line.Do = "to send it now: " + send
		return
	}

	s.reason = "it is muted"
	line.Why = joinSentences(fmt.Sprintf("It is held back by %s until %s, and is sent if it is still open then.",
		muteName(e), s.formatTime(end)), s.describeMute(e))
	line.Do = endMuteAdvice(e) + ". To send only this alert now: " + send
}

// explainAwaitsFailure explains a last entry with OutcomeAwaitsFailure.
func (s *alertTrace) explainAwaitsFailure(line *v1.TracedAlert) {
	e := s.lastDecision
	line.Fate = v1.TracedMuted
	s.excluded = true
	line.Do = "to send it now: " + code(s.sendCommand(line))

	end := s.muteEnd(e)
	if end.Time().After(s.now) {
		line.Word = "Muted"
		s.reason = "it is muted"
		line.Why = fmt.Sprintf(
			"It is held back by %s until %s. At its end, that mute sends a pager only the alerts of monitors.",
			muteName(e), s.formatTime(end))
	} else {
		line.Word = "Dropped by mute"
		s.reason = "it was muted"
		line.Why = fmt.Sprintf(
			"It was held back by %s until %s. At its end, that mute sent a pager only the alerts of monitors.",
			muteName(e), s.formatTime(end))
	}

	prediction := "This alert is a rule's, so it pages when the rule fails again outside a mute."
	if e.RepeatCause == alert.RepeatStoppedByState {
		prediction = describeStoppingState(e)
	}
	line.Why = joinSentences(line.Why, s.describeMute(e), prediction)
}

// endMuteAdvice returns how to end the active mute that the entry names.
func endMuteAdvice(e *record.Entry) string {
	if isWindow(e) {
		return "to change the window, edit `MuteWindows` in the settings"
	}
	return "to end the mute: " + code("scomconnector mute remove "+e.Detail)
}

// isMuted reports whether the entry is about an alert that a mute has kept from the destination.
func isMuted(e *record.Entry) bool {
	return e.Outcome == alert.OutcomeMuted || e.Outcome == alert.OutcomeAwaitsFailure
}

// describeEndedWhileMuted describes an entry with OutcomeMuted whose alert is resolved or closed.
func (s *alertTrace) describeEndedWhileMuted(e *record.Entry) string {
	return joinSentences("It ended in SCOM during "+muteName(e)+".", s.describeMute(e))
}

func isWindow(e *record.Entry) bool { return strings.HasPrefix(e.Detail, mute.WindowPrefix) }

func muteName(e *record.Entry) string {
	if isWindow(e) {
		return "the weekly mute " + code(e.Detail)
	}
	return "mute " + code(e.Detail)
}

// muteEnd returns when the entry's mute ends. It prefers the mute's current end to the recorded
// end, since the mute may have been removed in the meantime.
func (s *alertTrace) muteEnd(e *record.Entry) alert.Millis {
	if m, known := s.MuteOf(e); known && !m.Until.IsZero() {
		return alert.MillisOf(m.Until)
	}
	return e.LastModified.Add(e.Delay)
}

// describeMute describes the selection, author and comment of the entry's mute. It returns "" if
// the node no longer has the mute.
func (s *alertTrace) describeMute(e *record.Entry) string {
	found, known := s.MuteOf(e)
	if !known {
		return ""
	}
	text := "That mute is for " + plainText(found.String())
	if found.Schedule != "" {
		text += ", each " + code(found.Schedule) // marked as code, so that a page does not convert its hours to another zone
	}
	if found.By != "" {
		text += ", and was set by " + plainText(found.By)
	}
	if found.Comment != "" {
		text += `: "` + plainText(found.Comment) + `"`
	}
	return text + "."
}

// wasSentAfterMute reports whether the delay of the first receipt counts from the end of a mute.
func (s *alertTrace) wasSentAfterMute() bool {
	wait := s.lastWait()
	return wait != nil && wait.Outcome == alert.OutcomeMuted
}

// muteBeforeReceipt returns the last muted entry before the first receipt, or nil.
func (s *alertTrace) muteBeforeReceipt() *record.Entry {
	for i := range slices.Backward(s.entries) {
		if e := &s.entries[i]; isMuted(e) && e.At <= s.firstReceipt.At {
			return e
		}
	}
	return nil
}

// describeEarlierMute describes the mute that held back an alert before its delivery, or returns
// "".
func (s *alertTrace) describeEarlierMute() string {
	e := s.muteBeforeReceipt()
	switch {
	case e == nil:
		return ""
	case s.firstReceipt.State >= alert.StateResolved:
		return joinSentences("While it was open, it was held back by "+muteName(e)+".", s.describeMute(e))
	case s.wasSentAfterMute():
		return joinSentences("It was held back by "+muteName(e)+", and sent when that ended.", s.describeMute(e))
	}
	return joinSentences("Before that, it was held back by "+muteName(e)+".", s.describeMute(e))
}

// mutedStep describes an entry with OutcomeMuted as a step of the timeline.
func mutedStep(e *record.Entry) string {
	if e.State >= alert.StateResolved {
		return "skipped: it ended during mute " + v1.OneLine(e.Detail)
	}
	return "held back by mute " + v1.OneLine(e.Detail)
}
