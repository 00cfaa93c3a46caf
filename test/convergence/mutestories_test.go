package convergence

import (
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

func (s *site) muteFor(lasts time.Duration, selection v1.MuteSelection) (id string) {
	s.t.Helper()
	if id = s.muteThrough(s.awaitWhole(), v1.MuteOrder{MuteSelection: selection}, lasts); id == "" {
		s.fail("", "the mute was refused")
	}
	return id
}

func (s *site) expectHeldBack(want int) {
	s.t.Helper()
	_, status := s.leader()
	if len(status.Mutes) != 1 || *status.Mutes[0].HeldBack != want || status.Verdict.Level != v1.OK {
		s.t.Fatalf("got %v with %s under %+v, want one mute that holds back %d alerts", status.Mutes, v1.HeldBackText(status.Mutes...), status.Verdict, want)
	}
}

var onDB1 = v1.MuteSelection{Host: db1}

func TestAMuteDelaysNewAlertsAndLeavesSentOnesAlone(t *testing.T) {
	story(t, []*dialect{lam, pager}, func(s *site, to []destination) {
		sent := s.delivered()
		s.muteFor(2*time.Minute, onDB1)
		stays, passes := s.delivered(), s.delivered()
		elsewhere := s.raise(scomtest.Alert{PrincipalName: web3, Severity: scomtest.Error})
		s.expectHeldBack(2)
		s.do(assign, sent, stays)
		s.do(setState(scomtest.Closed), sent, passes)
		s.expectHeldBack(1)
		for _, d := range to {
			s.expect(d, stays, "")
		}
		s.pass(10 * time.Minute)
		for _, d := range to {
			s.expect(d, sent, "open open close")
			s.expect(d, stays, "open")
			s.expect(d, passes, "")
			s.expect(d, elsewhere, "open")
		}
	})
}

func TestAChatNeverHearsOfAnAlertThatClosedJustBeforeTheEndOfItsMute(t *testing.T) {
	testmain.SkipUnlessReal(t)
	peopleStory{nodes: 3, kind: slack}.run(t, func(s *site, to destination) {
		s.stepClock(7 * time.Minute)
		s.pass(time.Minute)
		s.muteFor(time.Minute, onDB1)
		end := s.mutings[0].certain.to
		passes, stays := s.delivered(), s.delivered()
		s.after(time.Until(end)-100*time.Millisecond, func() {
			setState(scomtest.Closed)(s, passes)
			s.crashLeader()
		})
		s.pass(5 * time.Minute)
		s.expect(to, passes, "")
		s.expect(to, stays, "open")
	})
}

func TestAChatNeverHearsOfAnAlertThatWasResolvedDuringItsMute(t *testing.T) {
	peopleStory{kind: slack}.run(t, func(s *site, to destination) {
		s.muteFor(time.Minute, onDB1)
		a := s.delivered()
		s.do(setState(resolved), a)
		s.pass(2 * time.Minute)
		s.do(setState(scomtest.Closed), a)
		s.expect(to, a, "")
	})
}

func TestAMuteWithdrawsAPagersQueueAndItsRemovalResumesIt(t *testing.T) {
	peopleStory{kind: pagerDuty}.run(t, func(s *site, to destination) {
		storm := s.raiseMany(100, selectedByAll)
		s.pass(time.Second)
		id := s.muteFor(time.Hour, v1.MuteSelection{Destination: to.name})
		muted := time.Now()
		s.pass(2 * time.Minute)
		paged := to.openedAfter(s.began, storm)
		if late := to.openedAfter(muted.Add(pollEvery+pageSlack), storm); late > 0 || paged == len(storm) {
			t.Fatalf("%d of %d pages came after the mute", late, paged)
		}
		s.expectHeldBack(len(storm) - paged)
		s.endMute(s.nodes[0], id, s.mutings[0])
		s.pass(5 * time.Minute)
		for _, a := range storm {
			s.expectRequests(to, a, "trigger")
		}
	})
}

func TestAMuteFollowsARenameAndThePreviewLeavesOutItsAlerts(t *testing.T) {
	peopleStory{kind: pagerDuty}.run(t, func(s *site, to destination) {
		s.muteFor(10*time.Minute, v1.MuteSelection{Host: db1, Destination: to.name})
		a := s.delivered()
		warning := s.raise(aWarning)
		s.edit(s.rename)
		widen := func(d *destination) { d.filter = notInMaintenance }
		if got, want := *s.preview(widen).Effect, (v1.SimulatedEffect{Pager: true, Muted: 2}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
		s.edit(widen)
		s.expectHeldBack(2)
		s.expectRequests(to, a, "")
		s.pass(10 * time.Minute)
		s.expectRequests(to, a, "trigger")
		s.expectRequests(to, warning, "trigger")
	})
}

func TestAMutePostponesReminders(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, crash := range []bool{false, true} {
		adjust := func(d *destination) { d.remind = 10 * time.Minute }
		adjustedStory(t, 1, pagerDuty, adjust, func(s *site, to destination) {
			unhealthy := selectedByAll
			unhealthy.IsMonitorAlert = true
			monitor, rule, warning := s.raise(unhealthy), s.raise(selectedByAll), s.raise(aWarning)
			s.pass(moment)
			s.muteFor(13*time.Minute, onDB1)
			s.pass(11 * time.Minute)
			s.do((*site).repeat, rule)
			s.do(toError, warning)
			s.expectRequests(to, warning, "trigger trigger")
			if crash {
				s.crashLeader()
			}
			s.expectRequests(to, monitor, "trigger")
			s.pass(time.Until(s.mutings[0].certain.to) + moment)
			s.expectRequests(to, monitor, "trigger trigger")
			s.pass(3 * time.Minute)
			s.expectRequests(to, monitor, "trigger trigger")
			s.expectRequests(to, rule, "trigger trigger")
		})
	}
}

func TestAMuteOfAlarmsHoldsBackOnlyTheirBeginning(t *testing.T) {
	alarms := v1.MuteSelection{Alarms: true}
	plainStory(t, 1, pagerDuty, nil, func(s *site, to destination) {
		s.muteFor(5*time.Minute, alarms)
		s.expectRequests(to, s.delivered(), "trigger")
		s.setConsole(scomtest.Faults{Status: 503})
		s.pass(4 * time.Minute)
		if _, status := s.leader(); status.Verdict.Level != v1.Stopped {
			t.Errorf("got %+v, want a red status", status.Verdict)
		}
		s.expectAlarm(to, "scom-outage", "")
		s.pass(time.Minute)
		s.expectAlarm(to, "scom-outage", "open")
		s.muteFor(5*time.Minute, alarms)
		s.setConsole(scomtest.Faults{})
		s.pass(time.Minute)
		s.expectAlarm(to, "scom-outage", "open close")
	})
	// SCOM returns during the pause after the last failed poll.
	plainStory(t, 1, pagerDuty, nil, func(s *site, to destination) {
		s.muteFor(5*time.Minute, alarms)
		s.setConsole(scomtest.Faults{Status: 503})
		s.after(5*time.Minute-1500*time.Millisecond, func() { s.setConsole(scomtest.Faults{}) })
		s.pass(7 * time.Minute)
		s.expectAlarm(to, "scom-outage", "")
	})
}

func TestAMuteOfAlarmsHoldsBackThatThereIsNoLeader(t *testing.T) {
	plainStory(t, 3, pagerDuty, nil, func(s *site, to destination) {
		s.muteFor(5*time.Minute, v1.MuteSelection{Alarms: true})
		s.pass(moment)
		s.kill(s.nodes[0])
		s.kill(s.nodes[2])
		<-time.After(4 * time.Minute) // without an operator, who would take over
		s.expectAlarm(to, "noleader", "")
		<-time.After(time.Minute)
		s.expectAlarm(to, "noleader", "open")
	})
}

// A job that fails each day within the window would otherwise never page again.
func TestAWindowPostponesARulesFailure(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, crash := range []bool{false, true} {
		adjust := func(d *destination) { d.remind = time.Hour }
		adjustedStory(t, 1, pagerDuty, adjust, func(s *site, to destination) {
			fails, quiet := s.delivered(), s.delivered()
			leader := s.awaitWhole()
			c, inUse := s.settingsAt(leader, 0)
			from := time.Now().Add(2 * time.Minute).Truncate(time.Minute)
			c.window = weeklyWindow{server: db1, span: span{from, from.Add(10 * time.Minute)}}
			s.putSettings(leader, "apply", c, inUse)
			s.pass(time.Until(from) + 5*time.Minute)
			s.do((*site).repeat, fails)
			if crash {
				s.crashLeader()
			}
			s.expectRequests(to, fails, "trigger")
			s.pass(time.Until(c.window.to) + moment)
			s.expectRequests(to, fails, "trigger trigger")
			s.pass(10 * time.Minute)
			s.expectRequests(to, fails, "trigger trigger")
			s.expectRequests(to, quiet, "trigger")
		})
	}
}
