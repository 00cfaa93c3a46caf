package convergence

import (
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	cause "scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

func (s *site) raiseOnWebServer() *alert {
	row := selectedByAll
	row.PrincipalName = web3
	return s.raise(row)
}

func (s *site) expectMissingGroup(group string) {
	s.t.Helper()
	_, status := s.leader()
	if v := status.Verdict; v.Level != v1.Degraded || !wordingtest.HasExplanation(v.Text, cause.CauseGroupsMissing) || !strings.Contains(v.Text, group) {
		s.t.Fatalf("the status is %s: %s", v.Level, v.Text)
	}
}

func TestAGroupDisappearsAndReturns(t *testing.T) {
	testmain.SkipUnlessReal(t)
	plainStory(t, 1, lam, []string{webServers, databases}, func(s *site, to destination) {
		closed, hidden := s.raiseOnWebServer(), s.raiseOnWebServer()
		s.pass(moment)
		s.scom.DeleteGroup(webServers)
		s.scom.SetScope(func(a *scomtest.Alert) bool { return !strings.EqualFold(a.ID, hidden.id) }) // the group was also in the account's role
		meanwhile := s.raiseOnWebServer()
		s.expect(to, s.delivered(), "open")
		s.do(setState(scomtest.Closed), closed)
		s.pass(15 * time.Minute)
		s.expectMissingGroup(webServers)
		s.expect(to, closed, "open close")

		s.kill(s.nodes[0])
		s.startAfter(time.Second, s.nodes[0], ownData)
		s.pass(2 * time.Minute)
		s.expect(to, s.delivered(), "open")
		s.expectMissingGroup(webServers)
		s.expect(to, meanwhile, "")

		s.scom.SetScope(nil)
		s.scom.SetMembers(webServers, members[webServers])
		s.pass(2 * time.Minute)
		s.expect(to, meanwhile, "open")
		s.expect(to, hidden, "open")
		s.awaitOK()
	})
}

func TestWithNoGroupLeftADestinationHasAnOutageAndCatchesUp(t *testing.T) {
	testmain.SkipUnlessReal(t)
	plainStory(t, 1, lam, []string{webServers, databases}, func(s *site, to destination) {
		s.raiseOnWebServer()
		s.delivered()
		s.scom.DeleteGroup(webServers)
		s.scom.DeleteGroup(databases)
		brief := s.raiseOnWebServer()
		s.do(setState(scomtest.Closed), brief)
		s.pass(30 * time.Minute) // further than a new term reads back
		if _, status := s.leader(); status.Verdict.Level != v1.Stopped {
			t.Fatalf("the status is %+v", status.Verdict)
		}
		s.moveOn() // these alerts would move the cursor past the brief one, if it did not wait a little for the second group
		s.moveOn()

		s.kill(s.nodes[0])
		s.scom.SetMembers(databases, members[databases])
		s.startAfter(time.Second, s.nodes[0], ownData)
		s.pass(25 * time.Second)
		s.expectMissingGroup(webServers)
		s.scom.SetMembers(webServers, members[webServers])
		s.pass(2 * time.Minute)
		s.expect(to, brief, "close")
		s.awaitOK()
	})
}

func TestTheEndOfMaintenanceShowsAChatNoCloseThatItHasHidden(t *testing.T) {
	plainStory(t, 1, slack, []string{databases}, func(s *site, to destination) {
		a := s.filteredAlert()
		s.pass(moment)
		s.do(setState(scomtest.Closed), a)
		s.pass(5 * time.Minute)
		s.do((*site).toggleMaintenance, a)
		s.pass(2 * time.Minute)
		s.expect(to, a, "")
	})
}
