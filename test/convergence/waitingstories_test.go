package convergence

import (
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

func TestAnAlertThatEndsDuringAnOutageIsNotOpenedAfterwards(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for kind, want := range map[*dialect]string{serviceNow: "close", slack: "close", pager: "close", tickets: ""} {
		t.Run(kind.name, func(t *testing.T) {
			plainStory(t, 1, kind, nil, func(s *site, to destination) {
				earlier := s.delivered()
				s.setFault(to, unavailable)
				brief := s.raiseMany(5, selectedByAll)
				s.pass(2 * time.Minute)
				s.do((*site).repeat, brief...)
				s.do(setState(scomtest.Closed), brief...)
				s.setFault(to, healthy)
				s.pass(time.Minute)
				for _, a := range brief {
					s.expect(to, a, want)
				}
				if want == "" { // nothing was posted that could prove the recovery
					s.delivered()
				}
				if _, status := s.leader(); status.Verdict.Level != v1.OK {
					s.t.Errorf("the status is %+v", status.Verdict)
				}
				s.expect(to, earlier, "open")
			})
		})
	}
}

func TestAWrong404LosesNoCloseThatHasReplacedAnUnansweredOpening(t *testing.T) {
	plainStory(t, 1, tickets, nil, func(s *site, to destination) {
		s.setFault(to, unavailable)
		a := s.delivered()
		for _, f := range []fault{mute, notFound} {
			s.setFault(to, f)
			s.pass(time.Minute)
		}
		s.do(setState(scomtest.Closed), a)
		s.pass(time.Minute)
		s.setFault(to, healthy)
		s.delivered()
		s.pass(time.Minute)
		if open, events := to.state(to.key(a)); open || len(events) == 0 {
			s.fail(a.name, "got %+v, want it opened and closed", events)
		}
	})
}

func allChanges(d *destination) { d.changes = "all" }

// keepRepeating repeats the alerts every two seconds for a minute.
func (s *site) keepRepeating(alerts ...*alert) {
	for range 30 {
		for _, a := range alerts {
			s.repeat(a)
			s.observe(a)
		}
		s.pass(2 * time.Second)
	}
}

func TestWaitingRepeatsDelayNoPageAndDoNotOutliveAnAcknowledgement(t *testing.T) {
	adjustedStory(t, 1, pagerDuty, allChanges, func(s *site, to destination) {
		noisy := s.raiseMany(30, selectedByAll)
		s.keepRepeating(noisy...)
		urgent := s.raise(selectedByAll)
		s.pass(4 * time.Second)
		s.expectRequests(to, urgent, "trigger")

		read := time.Now().Add(3 * time.Second)
		s.do(setState(acknowledged), noisy...)
		s.pass(time.Minute)
		for _, a := range noisy {
			_, events := to.state(to.key(a))
			if n := len(events); !events[n-1].needsOpen || events[n-2].at.After(read) {
				s.fail(a.name, "want an acknowledge, and no trigger after %s", clock(read))
			}
		}
	})
}

func TestAPagersOutageKeepsARiseAndOnlyTheLastRepeat(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, f := range []fault{down, unavailable} {
		t.Run(string(f), func(t *testing.T) {
			adjustedStory(t, 1, pagerDuty, allChanges, func(s *site, to destination) {
				row := selectedByAll
				row.Severity = scomtest.Warning
				s.setFault(to, f)
				a := s.raise(row)
				s.keepRepeating(a)
				s.do(update(func(row *scomtest.Alert) { row.Severity = scomtest.Error }), a)
				s.keepRepeating(a)
				s.setFault(to, healthy)
				s.pass(2 * time.Minute)
				s.expectRequests(to, a, "trigger trigger trigger")
			})
		})
	}
}

func TestAWrongAddressStaysAnOutageWhenItsOnlyAlertCloses(t *testing.T) {
	plainStory(t, 1, tickets, nil, func(s *site, to destination) {
		s.setFault(to, notFound)
		a := s.delivered()
		s.pass(2 * time.Minute)
		s.do(setState(scomtest.Closed), a)
		s.pass(2 * time.Minute)
		if _, status := s.leader(); status.Verdict.Level == v1.OK {
			s.t.Errorf("the status is %+v", status.Verdict)
		}
		s.setFault(to, healthy)
		s.pass(time.Minute)
		s.expect(to, a, "open close")
	})
}
