package mute

import "time"

// AlarmsMutedUntil implements pipeline.Mutes. It returns the latest end among the mutes of alarms
// that had begun by t. The Set may be nil.
func (s *Set) AlarmsMutedUntil(t time.Time) (end time.Time) {
	if s == nil {
		return end
	}
	for _, r := range s.ofAlarms {
		if r.lastEnd(t).After(end) {
			end = r.lastEnd(t)
		}
	}
	return end
}
