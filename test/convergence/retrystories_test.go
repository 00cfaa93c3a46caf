package convergence

import (
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// crashBeforeResponse kills the only node once the slow destination has stored n events of a. It starts the node again after meanwhile.
func (s *site) crashBeforeResponse(to destination, a *alert, n int, meanwhile func()) {
	if _, events := to.state(to.key(a)); len(events) < n {
		s.after(time.Second, func() { s.crashBeforeResponse(to, a, n, meanwhile) })
		return
	}
	s.kill(s.nodes[0])
	meanwhile()
	s.startAfter(time.Second, s.nodes[0], ownData)
}

func TestAReopeningThatHasWaitedBehindItsCloseIsKnownAfterACrash(t *testing.T) {
	adjust := func(d *destination) { d.changes, d.groups = "all", []string{webServers, databases} }
	adjustedStory(t, 1, serviceNow, adjust, func(s *site, to destination) {
		a := s.raiseOnWebServer()
		s.pass(moment)
		s.setFault(to, noSuccess)
		s.delivered()
		s.do(setState(scomtest.Closed), a)
		s.do(setState(0), a)
		s.setFault(to, slow)
		s.crashBeforeResponse(to, a, 3, func() {
			s.scom.SetMembers(webServers, nil)
			setState(scomtest.Closed)(s, a)
		})
		s.pass(5 * time.Minute)
		s.expect(to, a, "open close open close")
	})
}

func TestAStateThatHasWaitedBehindItsOpeningIsKnownAfterACrash(t *testing.T) {
	adjustedStory(t, 1, serviceNow, func(d *destination) { d.changes = "state" }, func(s *site, to destination) {
		s.setFault(to, noSuccess)
		s.delivered()
		a := s.delivered()
		s.do(setState(acknowledged), a)
		s.setFault(to, slow)
		s.crashBeforeResponse(to, a, 2, func() { setState(0)(s, a) })
		s.pass(5 * time.Minute)
		s.expect(to, a, "open open open")
	})
}

func TestUpdatesFollowAnAttemptThatTheOtherLeaderHasCompleted(t *testing.T) {
	testmain.SkipUnlessReal(t)
	plainStory(t, 2, table, nil, func(s *site, to destination) {
		s.setFault(to, down)
		a := s.raise(selectedByAll)
		s.pass(moment)
		s.kill(s.nodes[1])
		s.setFault(to, healthy)
		s.pass(2 * time.Minute)
		s.expect(to, a, "open")
		s.kill(s.nodes[0])
		s.fade(a) // the Filter excludes it from now on
		s.startAfter(time.Second, s.nodes[1], ownData)
		s.startAfter(3*time.Minute, s.nodes[0], ownData)
		s.pass(5 * time.Minute)
		s.expect(to, a, "open open")
	})
}

func TestARiseFollowsTheSeverityThatAParkedRetryHasSent(t *testing.T) {
	testmain.SkipUnlessReal(t)
	severity := func(to int) func(*site, *alert) { return update(func(a *scomtest.Alert) { a.Severity = to }) }
	for _, kind := range []*dialect{pagerDuty, serviceNow, slack} {
		plainStory(t, 1, kind, nil, func(s *site, to destination) {
			a := s.parked()
			s.pass(2 * time.Minute) // a reconcile records the parked severity
			s.do(severity(scomtest.Warning), a)
			s.delivered()
			s.delivered() // the fall is parked, too
			to.change(func() { to.firewall = false })
			s.retryParked()
			s.commands.Wait()
			s.expect(to, a, "open")
			s.do(severity(scomtest.Error), a)
			s.expect(to, a, "open open")
		})
	}
}

func TestTheRetryOfAParkedEndOpensNoExcludedAlert(t *testing.T) {
	for _, end := range []int{resolved, scomtest.Closed} {
		adjustedStory(t, 1, serviceNow, func(d *destination) { d.filter = onlyErrors }, func(s *site, to destination) {
			a := s.delivered()
			to.change(func() { to.checksCloses = true })
			s.do(update(func(row *scomtest.Alert) { row.Description, row.ResolutionState = poison, end }), a)
			s.delivered()
			s.delivered()
			s.expectParked(1)
			s.do(update(func(row *scomtest.Alert) { row.Severity, row.ResolutionState = scomtest.Warning, 0 }), a)
			to.change(func() { to.firewall = false })
			s.retryParked()
			s.commands.Wait()
			s.pass(time.Minute)
			s.expect(to, a, "open close")
		})
	}
}

func TestEditsOfAClosedAlertKeepItsParkedClose(t *testing.T) {
	plainStory(t, 1, serviceNow, nil, func(s *site, to destination) {
		s.pass(10 * time.Minute) // the closes of alerts from about the first start are sent as a precaution
		a := s.delivered()
		to.change(func() { to.checksCloses = true })
		s.do(update(func(row *scomtest.Alert) { row.Description = poison }), a)
		s.do(setState(scomtest.Closed), a)
		for range 15 { // these move the cursor, so that the close is forgotten
			s.delivered()
		}
		for _, ticket := range []string{"1", "2"} {
			s.do(update(func(row *scomtest.Alert) { row.TicketID = ticket }), a)
			s.expectParked(1)
		}
		to.change(func() { to.firewall = false })
		s.retryParked()
		s.commands.Wait()
		s.expect(to, a, "open close")
		s.expectParked(0)
	})
}
