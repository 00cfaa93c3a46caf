package pipeline

// reportDeadlines copies the deadlines of the last delivered poll to Status.BehindAt and
// Status.OverdueAt. It does nothing while an event or row waits to be retried or parked.
func (s *sender) reportDeadlines() {
	deadlines := s.deadlines
	// Some destinations forget open alerts unless they are sent again regularly. If a round of
	// these refreshes is slow, alerts may be forgotten, so the last full round also limits the
	// deadline.
	if firing := s.pipeline.firing; firing != nil {
		if firing.lastFullRound.IsZero() {
			return
		}
		if limit := firing.lastFullRound.Add(2 * refreshInterval); limit.Before(deadlines.overdue) {
			deadlines.overdue = limit
		}
	}
	if !deadlines.overdue.IsZero() && s.retryQueueLen() == 0 {
		s.pipeline.live.set(func(st *Status) {
			st.Starting = s.outage.untested
			st.BehindAt = deadlines.behind
			st.OverdueAt = deadlines.overdue
		})
	}
}
