package convergence

import (
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
)

// The first request is still pending when the second arrives, because SCOM has not responded to it.
func TestACloseAfterAReopeningIsCarriedOutWhileTheFirstIsPending(t *testing.T) {
	plainStory(t, 1, lam, nil, func(s *site, to destination) {
		a := s.delivered()
		s.console.SetFaults(scomtest.Faults{Path: "alertResolutionStates", HangAfterChange: true, Count: 1})
		s.post(a, "Closed")
		<-time.After(4 * time.Second)
		if s.observe(a); a.now().ResolutionState != scomtest.Closed {
			s.t.Fatal("SCOM has not carried out the first request")
		}
		setState(0)(s, a)
		<-time.After(4 * time.Second)
		s.post(a, "Closed")
		s.pass(5 * time.Minute)

		s.observe(a)
		if open, _ := to.state(to.key(a)); open || a.now().ResolutionState != scomtest.Closed {
			s.t.Errorf("open at the receiver: %v, state in SCOM: %d; want both closed", open, a.now().ResolutionState)
		}
	})
}
