package mute

import "time"

// AlarmsEnd implements poller.Mutes. The Set may be nil.
func (s *Set) AlarmsEnd(t time.Time) (end time.Time) {
	if s == nil {
		return end
	}
	for _, r := range s.all {
		if r.Alarms && r.lastEnd(t).After(end) {
			end = r.lastEnd(t)
		}
	}
	return end
}
