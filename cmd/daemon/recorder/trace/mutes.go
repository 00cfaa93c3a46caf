package trace

import (
	"fmt"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/daemon/recorder/record"
	"scomconnector/poller/alert"
)

// muted tells a last entry with FateMuted.
func (s *story) muted(out *v1.TracedAlert) {
	e := s.last
	out.Fate, out.Word = v1.TracedMuted, "Muted"
	s.excluded = true
	if e.State >= alert.StateResolved {
		out.Word = "Ended while muted"
		s.reason = "it ended while it was muted"
		out.Why = s.endedMuted(e)
		return
	}
	send := code(s.sendCommand(out))
	end := s.muteEnd(e)
	if !end.Time().After(s.now) {
		out.Word = "Mute ended"
		s.reason = "it was muted"
		out.Why = sentences(
			fmt.Sprintf("It was held back by %s until %s. It is sent with the next reconcile, if SCOM still shows it as open.", muteName(e), s.at(end)),
			s.aboutMute(e), s.obstacle(s.dest))
		out.Do = "to send it now: " + send
		return
	}
	s.reason = "it is muted"
	out.Why = sentences(fmt.Sprintf("It is held back by %s until %s, and is sent if it is still open then.", muteName(e), s.at(end)), s.aboutMute(e))
	out.Do = "to end the mute: " + code("scomconnector mute remove "+e.Said)
	if isWindow(e) {
		out.Do = "to change the window, edit `MuteWindows` in the settings"
	}
	out.Do += ". To send only this alert now: " + send
}

// endedMuted is about an entry with FateMuted of an alert that is resolved or closed.
func (s *story) endedMuted(e *record.Entry) string {
	return sentences("It ended in SCOM during "+muteName(e)+".", s.aboutMute(e))
}

func isWindow(e *record.Entry) bool { return strings.HasPrefix(e.Said, mute.WindowPrefix) }

func muteName(e *record.Entry) string {
	if isWindow(e) {
		return "the weekly mute " + code(e.Said)
	}
	return "mute " + code(e.Said)
}

// muteEnd prefers what the node knows now: the mute may have been removed since the entry.
func (s *story) muteEnd(e *record.Entry) alert.Millis {
	if m, known := s.Mute(e); known && !m.Until.IsZero() {
		return alert.MillisOf(m.Until)
	}
	return e.LastModified.Add(e.Delay)
}

// aboutMute says what the entry's mute selects, who set it and why; empty: the node has forgotten the mute.
func (s *story) aboutMute(e *record.Entry) string {
	m, known := s.Mute(e)
	if !known {
		return ""
	}
	text := "That mute is for " + plain(m.String())
	if m.Schedule != "" {
		text += ", each " + code(m.Schedule) // as code, so that no page moves its hours into another zone
	}
	if m.By != "" {
		text += ", and was set by " + plain(m.By)
	}
	if m.Comment != "" {
		text += `: "` + plain(m.Comment) + `"`
	}
	return text + "."
}

// afterMute reports whether the delay of the first receipt counts from the end of a mute.
func (s *story) afterMute() bool {
	wait := s.lastWait()
	return wait != nil && wait.Fate == alert.FateMuted
}

// muteBeforeReceipt is the last entry with FateMuted before the first receipt; nil: there is none.
func (s *story) muteBeforeReceipt() *record.Entry {
	for i := range slices.Backward(s.entries) {
		if e := &s.entries[i]; e.Fate == alert.FateMuted && e.At <= s.first.At {
			return e
		}
	}
	return nil
}

// earlierMute tells the mute that held a delivered alert back; empty: none did.
func (s *story) earlierMute() string {
	e := s.muteBeforeReceipt()
	switch {
	case e == nil:
		return ""
	case s.first.State >= alert.StateResolved:
		return sentences("While it was open, it was held back by "+muteName(e)+".", s.aboutMute(e))
	case s.afterMute():
		return sentences("It was held back by "+muteName(e)+", and sent when that ended.", s.aboutMute(e))
	}
	return sentences("Before that, it was held back by "+muteName(e)+".", s.aboutMute(e))
}

// mutedStep is an entry with FateMuted as a step.
func mutedStep(e *record.Entry) string {
	if e.State >= alert.StateResolved {
		return "skipped: it ended during mute " + v1.OneLine(e.Said)
	}
	return "held back by mute " + v1.OneLine(e.Said)
}
