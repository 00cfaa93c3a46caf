package convergence

import (
	"net/http"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

func TestAReopeningWithTheDateOfTheAlertsBeginningIsNotClosed(t *testing.T) {
	syncBackStory(t, 1, []*dialect{pagerDuty}, func(s *site, to destination) {
		a := s.delivered()
		s.pass(moment) // for its ticket
		s.kill(s.nodes[0])
		s.stepClock(a.now().TimeAdded.Sub(s.scom.Now()) - moment)
		s.resolveThere(to, a)
		s.after(moment+100*time.Millisecond, func() {
			setState(scomtest.Closed)(s, a)
			setState(0)(s, a)
		})
		s.pass(2 * moment)
		s.excused.add(moment)
		s.start(s.nodes[0])
		s.pass(5 * overdue)
		s.expectState(a, 0)
	})
}

func TestAResolveAndAReopeningWithTheDateOfTheAlertsBeginningCloseNothing(t *testing.T) {
	syncBackStory(t, 1, []*dialect{pagerDuty}, func(s *site, to destination) {
		a := s.delivered()
		s.pass(3 * overdue)
		s.do((*site).repeat, a)
		s.kill(s.nodes[0])
		s.stepClock(a.now().TimeAdded.Sub(s.scom.Now()) + 100*time.Millisecond)
		s.resolveThere(to, a)
		setState(scomtest.Closed)(s, a)
		setState(0)(s, a)
		s.excused.add(moment)
		s.start(s.nodes[0])
		s.pass(5 * overdue)
		s.expectState(a, 0)
	})
}

func TestACloseThatLooksOlderAndIsUndoneLeavesAResolvedIncidentAmber(t *testing.T) {
	syncBackStory(t, 1, []*dialect{pagerDuty}, func(s *site, to destination) {
		a := s.delivered()
		s.pass(moment) // for its ticket
		s.stepClock(-10 * time.Minute)
		s.pass(moment)
		s.resolveThere(to, a)
		s.do(setState(scomtest.Closed), a)
		s.do(setState(0), a)
		s.pass(secondLook + 3*overdue)
		s.expectState(a, 0)
		if _, status := s.leader(); s.endedAlert(status) != a {
			s.fail(a.name, "the status is %s: %s", status.Verdict.Level, status.Verdict.Text)
		}
	})
}

func TestATicketOutlastsASecondLookThatNewSettingsBeginAgain(t *testing.T) {
	syncBackStory(t, 1, []*dialect{serviceNow}, func(s *site, to destination) {
		a := s.delivered()
		s.stepClock(-10 * time.Minute)
		s.pass(moment)
		setState(acknowledged)(s, a)
		s.giveTicket(to, a)
		s.pass(secondLook - moment)
		s.edit(func(d *destination) { d.filter = onlyErrors })
		s.pass(secondLook + overdue)
		if s.observe(a); a.now().TicketID == "" {
			s.fail(a.name, "%s has no ticket number", a.name)
		}
	})
}

// withWaitingTicket returns an alert whose ticket number waits, because its row looks older than its delivered event.
func (s *site) withWaitingTicket(to destination) *alert {
	a := s.delivered()
	s.stepClock(-10 * time.Minute)
	s.do(setState(acknowledged), a)
	s.giveTicket(to, a)
	s.pass(moment)
	return a
}

func TestTheRequestsOfAnAlertThatLooksOlderShareOneWait(t *testing.T) {
	syncBackStory(t, 1, []*dialect{serviceNow}, func(s *site, to destination) {
		a := s.withWaitingTicket(to)
		to.account.instance.CloseAlert(to.key(a), responder)
		for _, want := range []int{2, 0} {
			for _, f := range []filter{onlyErrors, notInMaintenance} { // each begins the second look again
				s.edit(func(d *destination) { d.filter = f })
				s.pass(time.Minute)
			}
			if _, status := s.leader(); status.Outbox.Pending != want {
				s.fail(a.name, "%d requests wait, want %d", status.Outbox.Pending, want)
			}
		}
		s.do(setState(scomtest.Closed), a)
	})
}

func TestACloseWaitsFiveMinutesAlthoughItsDestinationIsAskedAgain(t *testing.T) {
	testmain.SkipUnlessReal(t)
	syncBackStory(t, 1, []*dialect{serviceNow}, func(s *site, to destination) {
		a := s.delivered()
		s.raiseMany(500, selectedByAll) // so that a poll seldom looks it up unasked
		s.pass(overdue)
		s.stepClock(-10 * time.Minute)
		s.do(setState(acknowledged), a)
		to.account.instance.CloseAlert(to.key(a), responder)
		for i := range 4 { // each begins the second look again
			s.edit(func(d *destination) { d.filter = []filter{onlyErrors, notInMaintenance}[i%2] })
			s.pass(time.Minute)
		}
		s.pass(moment)
		if _, status := s.leader(); status.Outbox.Pending != 0 {
			s.fail(a.name, "the close still waits")
		}
	})
}

func TestAnOutageOfSCOMDoesNotUseUpTheWaitOfATicket(t *testing.T) {
	testmain.SkipUnlessReal(t)
	syncBackStory(t, 1, []*dialect{serviceNow}, func(s *site, to destination) {
		a := s.withWaitingTicket(to)
		s.setConsole(scomtest.Faults{ServiceDown: true})
		s.pass(6 * time.Minute)
		s.edit(func(d *destination) { d.filter = onlyErrors }) // so that the writeback reads the row before the second look
		s.setConsole(scomtest.Faults{})
		s.pass(secondLook + overdue)
		if s.observe(a); a.now().TicketID == "" {
			s.fail(a.name, "%s has no ticket number", a.name)
		}
	})
}

func TestAnUnconfirmedEventFromBeforeTheClockWasSetBackBlocksNoTicket(t *testing.T) {
	syncBackStory(t, 1, []*dialect{serviceNow}, func(s *site, to destination) {
		s.setFault(to, slow)
		a := s.raise(selectedByAll)
		<-time.After(slow.latency() - time.Second) // its request is under way
		s.kill(s.nodes[0])
		s.setFault(to, healthy)
		s.stepClock(-10 * time.Minute)
		s.fade(a)
		s.startAfter(moment, s.nodes[0], ownData)
		s.pass(2 * moment)
		s.giveTicket(to, a)
		s.pass(overdue)
		if s.observe(a); a.now().TicketID == "" {
			s.fail(a.name, "%s has no ticket number", a.name)
		}
	})
}

func TestAWriteThatFailsOnceWithHTTP500LosesNoClose(t *testing.T) {
	for what, fault := range map[string]scomtest.Faults{
		"close":  {Path: "data/alertResolutionStates"},
		"ticket": {Path: "data/alertDetails", Every: 2}, // the details are read first
	} {
		fault.Status, fault.Count = http.StatusInternalServerError, 1
		t.Run(what, func(t *testing.T) {
			syncBackStory(t, 1, []*dialect{pagerDuty}, func(s *site, to destination) {
				s.setConsole(fault)
				a := s.delivered()
				s.pass(moment)
				s.resolveThere(to, a)
				s.pass(overdue)
				s.expectState(a, scomtest.Closed)
				if s.console.Faults().Count > 0 {
					s.fail(a.name, "no write has failed")
				}
			})
		})
	}
}
