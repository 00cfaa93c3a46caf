package publisher

import "time"

// slowStartEvents is the number of events per request after a timeout. It suits a receiver that
// needs over a second for each event. Halving instead would resend the same events at each step, to
// a receiver that is still processing them.
const slowStartEvents = 16

// slowStart limits the events in a request after a timeout. The zero value sets no limit.
type slowStart struct {
	maxEvents int
	until     time.Time // when the limit expires
}

// isFull reports whether a request with this many events has reached the limit.
func (s *slowStart) isFull(events int, now time.Time) bool {
	return events >= s.maxEvents && now.Before(s.until)
}

// observe adapts the limit to the result of a request. The limit stays in force while requests
// reach it, and doubles if such a request is fast.
func (s *slowStart) observe(events int, out result, timeout time.Duration, now time.Time) {
	switch {
	case out.class == classLost && out.label == labelTimeout && events >= slowStartEvents:
		s.maxEvents = slowStartEvents
		s.until = now.Add(learnedLimitMaxAge)
	case out.class == classAccepted && s.isFull(events, now):
		s.until = now.Add(learnedLimitMaxAge)
		if out.latency < timeout/3 {
			s.maxEvents *= 2
		}
	}
}
