package convergence

import (
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

func (s *site) rewindAMinute(d destination) {
	_, err := s.nodes[0].api.Rewind(s.t.Context(), v1.RewindOrder{Pipeline: d.pipeline(), To: time.Now().Add(-time.Minute)})
	s.must(err)
}

func TestAfterARewindTheFilterStillJudgesAReopeningAfterResolved(t *testing.T) {
	plainStory(t, 1, serviceNow, nil, func(s *site, to destination) {
		a := s.delivered()
		s.do(setState(resolved), a)
		s.do((*site).fade, a)
		s.rewindAMinute(to)
		s.pass(moment)
		s.expect(to, a, "open close")
	})
}

// For a LAM the rewind voids the commit. For ServiceNow it voids the record of the severity, which comes first.
func TestAnAlertThatWasOpenedDuringARewindIsUpdatedWhateverTheFilter(t *testing.T) {
	for _, kind := range []*dialect{lam, serviceNow} {
		plainStory(t, 1, kind, nil, func(s *site, to destination) {
			s.setFault(to, slow)
			a := s.raise(selectedByAll)
			<-time.After(slow.latency() - time.Second) // its request is under way
			s.fade(a)
			s.rewindAMinute(to)
			s.pass(moment)
			s.expect(to, a, "open open")
		})
	}
}
