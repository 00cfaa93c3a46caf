package convergence

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// keyedStory runs nodes with one destination that has these keys.
func keyedStory(t *testing.T, nodes int, kind *dialect, keys sending, tell func(s *site, to destination)) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 0)
		d := destination{receiver: s.newReceiver(kind.name, kind), name: kind.name, filter: notInMaintenance, sending: keys}
		s.install(nodes, config{repeats: true, destinations: []destination{d}})
		defer s.close()
		for _, n := range s.nodes {
			s.start(n)
		}
		s.pass(moment)
		tell(s, d)
	})
}

func (s *site) traced(a *alert) v1.TracedAlert {
	trace, err := s.awaitWhole().api.Trace(s.t.Context(), v1.TraceQuery{Text: a.id})
	s.must(err)
	return trace.Alerts[0]
}

func TestAHoldSurvivesAFailoverAndIsShown(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const hold = 3 * time.Minute
	keyedStory(t, 3, pager, sending{changes: "open-close", hold: hold}, func(s *site, to destination) {
		lasting, brief, ordered := s.delivered(), s.delivered(), s.delivered()
		due := lasting.now().TimeAdded.Add(hold).UTC().Format("15:04:05")
		if line := s.traced(lasting); line.Fate != v1.TracedWaiting || !strings.Contains(line.Why, due) {
			s.t.Errorf("trace says %+v, want it to wait until %s", line, due)
		}
		s.send(ordered)
		s.pass(moment)
		s.expect(to, ordered, "open")
		leader, _ := s.leader()
		s.kill(leader)
		s.startAfter(moment, leader, ownData)
		s.do(setState(scomtest.Closed), brief)
		s.expect(to, lasting, "")
		s.pass(hold)
		s.do((*site).repeat, lasting, ordered)
		s.expect(to, lasting, "open")
		s.expect(to, ordered, "open")
		s.expect(to, brief, "")
		if line := s.traced(brief); line.Fate != v1.TracedQuiet || !strings.Contains(line.Why, "HoldSeconds") {
			s.t.Errorf("trace says %+v, want it to name the hold", line)
		}
		tried, err := s.awaitWhole().api.Simulate(s.t.Context(), s.versions[0].text(), v1.SimulateQuery{})
		if s.must(err); tried.Destinations[0].Spared != 1 {
			s.t.Errorf("simulate says %+v, want 1 spared", tried.Destinations[0])
		}
	})
}

func TestAReopeningFollowsACloseThatWasNeverCommitted(t *testing.T) {
	keyedStory(t, 1, pager, sending{changes: "open-close"}, func(s *site, to destination) {
		a := s.delivered()
		s.setFault(to, mute)
		s.do(setState(scomtest.Closed), a)
		s.kill(s.nodes[0])
		s.setFault(to, healthy)
		s.do(setState(0), a)
		s.startAfter(0, s.nodes[0], ownData)
		s.pass(moment)
		if open, _ := to.state(to.key(a)); !open {
			s.fail(a.name, "%s is open in SCOM and not at %s", a.name, to.host)
		}
	})
}

func TestACloseFollowsAReopeningThatRestoredDataLacks(t *testing.T) {
	keyedStory(t, 1, pager, sending{changes: "open-close"}, func(s *site, to destination) {
		a := s.delivered()
		s.do(setState(scomtest.Closed), a)
		s.backUp(nil)
		s.do(setState(0), a)
		s.kill(s.nodes[0])
		s.do(setState(scomtest.Closed), a)
		s.startAfter(0, s.nodes[0], oldData)
		s.do(update(func(row *scomtest.Alert) { row.TicketID = "INC1" }), a)
		s.do(update(func(row *scomtest.Alert) { row.TicketID = "INC2" }), a)
		s.expect(to, a, "open close open close")
	})
}

func TestAfterALossOfDataWhatWasSkippedIsCountedAndCanBeSent(t *testing.T) {
	keyedStory(t, 1, pager, sending{changes: "state", startNow: true}, func(s *site, to destination) {
		counted := func() bool {
			_, status := s.leader()
			return status.Pipelines[0].Skipped == 2
		}
		s.kill(s.nodes[0])
		missed := []*alert{s.delivered(), s.delivered()}
		s.filteredAlert()
		s.startAfter(moment, s.nodes[0], emptyData)
		s.dataLost = time.Now().Add(moment)
		s.emptied = s.dataLost
		if s.pass(2 * moment); !counted() {
			s.t.Error("the status does not count the skipped alerts")
		}
		s.expect(to, missed[0], "")
		text := strings.Replace(string(s.versions[0].text()), `"now"`, `"open"`, 1)
		_, err := s.nodes[0].api.ApplySettings(s.t.Context(), []byte(text), 1, 0)
		s.must(err)
		if s.pass(moment); counted() {
			s.t.Error("the count stays")
		}
		for _, a := range missed {
			s.expect(to, a, "open")
		}
	})
}

func TestAPacedDestinationIsRateLimitedAndNotDown(t *testing.T) {
	keyedStory(t, 1, pager, sending{perMinute: 20}, func(s *site, to destination) {
		for range 40 {
			s.raise(selectedByAll)
		}
		for _, level := range []v1.Level{v1.OK, v1.Degraded} {
			s.pass(40 * time.Second)
			_, status := s.leader()
			p := status.Pipelines[0]
			if status.Verdict.Level != level || p.Phase != "rate-limited" || !strings.Contains(status.Verdict.Text, fmt.Sprint(p.Flow.Waiting)) {
				s.t.Errorf("got %+v and %+v, want %s and rate-limited with the backlog", status.Verdict, p, level)
			}
		}
		s.pass(time.Minute)
		for _, a := range s.alerts {
			s.expect(to, a, "open")
		}
	})
}

func TestTheParkedCloseOfAnUnhealthyMonitorEndsWithARecoveryOrASend(t *testing.T) {
	testmain.SkipUnlessReal(t)
	story(t, []*dialect{lam}, func(s *site, to []destination) {
		wantParked := func(after time.Duration, want int) {
			s.t.Helper()
			s.pass(after)
			if _, status := s.leader(); status.Refused.Count != want {
				s.t.Errorf("got %d parked closes, want %d", status.Refused.Count, want)
			}
		}
		row := selectedByAll
		row.IsMonitorAlert, row.Unhealthy = true, true
		recovers, sentAgain := s.raise(row), s.raise(row)
		s.pass(moment)
		s.post(recovers, "Closed")
		s.post(sentAgain, "Closed")
		wantParked(20*time.Minute, 2)
		s.send(sentAgain)
		wantParked(moment, 1)
		for _, a := range []*alert{recovers, sentAgain} {
			s.scom.Update(a.id, "System", func(row *scomtest.Alert) { row.Unhealthy = false })
		}
		wantParked(17*time.Minute, 0)
		s.expect(to[0], recovers, "open open close")
		s.expect(to[0], sentAgain, "open open open")
	})
}
