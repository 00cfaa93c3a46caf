package convergence

import (
	"fmt"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

const storyRemind = 10 * time.Minute

// failureStory runs a story at a destination with reminders, once for each value of crash. The story
// calls maybeCrash where the leader's memory must not matter.
func failureStory(t *testing.T, kind *dialect, tell func(s *site, to destination, maybeCrash func())) {
	for _, crash := range []bool{false, true} {
		t.Run(fmt.Sprint("crash=", crash), func(t *testing.T) {
			adjust := func(d *destination) { d.remind = storyRemind }
			adjustedStory(t, 1, kind, adjust, func(s *site, to destination) {
				tell(s, to, func() {
					if crash {
						s.crashLeader()
					}
				})
			})
		})
	}
}

func (s *site) failOnce(alerts ...*alert) { s.do((*site).repeat, alerts...) }

// keepFailing lets the rules fail without a quiet interval, for longer than one.
func (s *site) keepFailing(alerts ...*alert) {
	s.failOnce(alerts...)
	for range 2 {
		s.skipTime(40 * time.Minute)
		s.failOnce(alerts...)
	}
}

// beginWindow applies a window for db1, and returns when it has begun.
func (s *site) beginWindow(lasts time.Duration, dropsRules bool) (end time.Time) {
	leader := s.awaitWhole()
	c, inUse := s.settingsAt(leader, 0)
	from := time.Now().Add(2 * time.Minute).Truncate(time.Minute)
	c.window = weeklyWindow{server: db1, dropsRules: dropsRules, span: span{from, from.Add(lasts)}}
	s.putSettings(leader, "apply", c, inUse)
	s.mutings = append(s.mutings, c.window.muting())
	s.pass(time.Until(from) + moment)
	return c.window.to
}

func (s *site) raiseMonitor() *alert {
	row := selectedByAll
	row.IsMonitorAlert = true
	return s.raise(row)
}

func TestAnAcknowledgedRulePagesOnlyAfterAPause(t *testing.T) {
	testmain.SkipUnlessReal(t)
	failureStory(t, pagerDuty, func(s *site, to destination, maybeCrash func()) {
		paged := s.delivered()
		unpaged := s.raise(inState(selectedByAll, acknowledged))
		s.do(setState(acknowledged), paged)
		s.keepFailing(paged, unpaged)
		maybeCrash()
		s.keepFailing(paged, unpaged)
		s.expectRequests(to, paged, "trigger acknowledge")
		s.expectRequests(to, unpaged, "")

		s.skipTime(quietTime)
		maybeCrash()
		s.keepFailing(paged, unpaged)
		s.expectRequests(to, paged, "trigger acknowledge trigger")
		s.expectRequests(to, unpaged, "trigger")
	})
}

func TestOnlyARepeatCountsAcrossARestart(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for kind, opened := range map[*dialect]string{pagerDuty: "open open", slack: "open"} { // a pager's acknowledge reads as "open"
		adjustedStory(t, 1, kind, func(d *destination) { d.remind = storyRemind }, func(s *site, to destination) {
			edited, fails := s.delivered(), s.delivered()
			s.do(setState(acknowledged), edited)
			s.skipTime(quietTime)
			s.do(setState(acknowledged), fails)
			s.kill(s.nodes[0])
			assign(s, edited)
			s.repeat(fails)
			s.startAfter(moment, s.nodes[0], ownData)
			s.pass(time.Minute)
			s.expect(to, edited, opened)
			s.expect(to, fails, opened+" open")
		})
	}
}

func TestAWiderFilterPagesForNoOldFailureOfAnAcknowledgedAlert(t *testing.T) {
	adjust := func(d *destination) {
		d.remind = storyRemind
		d.filter = onlyErrors
	}
	adjustedStory(t, 1, pagerDuty, adjust, func(s *site, to destination) {
		a := s.raise(inState(aWarning, acknowledged))
		s.skipTime(quietTime)
		s.failOnce(a)
		s.edit(func(d *destination) { d.filter = notInMaintenance })
		s.pass(time.Minute)
		s.expectRequests(to, a, "")
	})
}

func TestThePreviewOfARemovedWindowCountsItsPostponedRepeats(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for dropsRules, want := range map[bool]int{false: 1, true: 0} {
		adjustedStory(t, 1, pagerDuty, func(d *destination) { d.remind = storyRemind }, func(s *site, _ destination) {
			fails, edited := s.delivered(), s.delivered()
			s.skipTime(quietTime)
			s.beginWindow(time.Hour, dropsRules)
			s.failOnce(fails)
			s.do(assign, edited)
			all, err := s.awaitWhole().api.Simulate(s.t.Context(), s.versions[0].text(), v1.SimulateQuery{})
			s.must(err)
			if got := all.Destinations[0].Effect.Opened; got != want {
				t.Errorf("with dropsRules %t, the preview counts %d pages, want %d", dropsRules, got, want)
			}
		})
	}
}

func TestAChatHearsOfANewFaultAndGetsNoTimedReminder(t *testing.T) {
	testmain.SkipUnlessReal(t)
	failureStory(t, slack, func(s *site, to destination, maybeCrash func()) {
		monitor := s.raiseMonitor()
		rule, planned := s.delivered(), s.delivered()
		s.do(setState(scheduled), planned)
		s.keepFailing(rule)
		s.skipTime(quietTime)
		maybeCrash()
		s.keepFailing(rule, planned, monitor)
		s.expect(to, rule, "open open")
		s.expect(to, planned, "open")
		s.expect(to, monitor, "open")
		if _, events := to.state(to.key(rule)); !events[1].again {
			s.fail(rule.name, `the second message does not begin with "Again"`)
		}
	})
}

func TestAWindowForMonitorsLeavesRulesToTheirNextFailure(t *testing.T) {
	testmain.SkipUnlessReal(t)
	failureStory(t, pagerDuty, func(s *site, to destination, maybeCrash func()) {
		paged, pagedAndAcknowledged := s.delivered(), s.delivered()
		s.do(setState(acknowledged), pagedAndAcknowledged)
		unpagedAndAcknowledged := s.raise(inState(selectedByAll, acknowledged))
		s.skipTime(quietTime)
		end := s.beginWindow(5*time.Minute, true)
		monitor := s.raiseMonitor()
		unpaged := s.delivered()
		rules := []*alert{paged, pagedAndAcknowledged, unpaged, unpagedAndAcknowledged}

		s.failOnce(rules...)
		s.expectHeldBack(1)
		s.pass(time.Until(end) + moment)
		s.expectRequests(to, monitor, "trigger")
		maybeCrash()
		s.do(assign, unpaged, unpagedAndAcknowledged)
		s.expectRequests(to, paged, "trigger")
		s.expectRequests(to, pagedAndAcknowledged, "trigger acknowledge")
		s.expectRequests(to, unpaged, "")
		s.expectRequests(to, unpagedAndAcknowledged, "")

		s.failOnce(rules...)
		s.expectRequests(to, paged, "trigger trigger")
		s.expectRequests(to, pagedAndAcknowledged, "trigger acknowledge trigger")
		s.expectRequests(to, unpaged, "trigger")
		s.expectRequests(to, unpagedAndAcknowledged, "trigger")
	})
}

func TestOneMuteForMonitorsDropsTheFailuresOfItsTimeAtAPager(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for kind, want := range map[*dialect]string{pagerDuty: "", slack: "open", lam: "open"} {
		adjustedStory(t, 1, kind, func(*destination) {}, func(s *site, to destination) {
			s.muteFor(5*time.Minute, onDB1)
			failsOnce := selectedByAll
			failsOnce.RepeatCount = 0
			before := s.raise(failsOnce)
			s.pass(moment)
			s.muteThrough(s.awaitWhole(), v1.MuteOrder{MuteSelection: onDB1, AtEnd: v1.AtEndMonitors}, time.Minute)
			during := s.raise(failsOnce)
			s.do(assign, before)
			s.pass(6 * time.Minute)
			s.expect(to, before, "open")
			s.expect(to, during, want)
		})
	}
}

// No leader sees the failure before the mute has ended.
func TestAFailureIsJudgedByItsOwnTime(t *testing.T) {
	adjustedStory(t, 1, pagerDuty, func(d *destination) { d.remind = storyRemind }, func(s *site, to destination) {
		paged := s.delivered()
		s.muteThrough(s.awaitWhole(), v1.MuteOrder{MuteSelection: onDB1, AtEnd: v1.AtEndMonitors}, time.Minute)
		s.kill(s.nodes[0])
		during := s.raise(selectedByAll)
		s.repeat(paged)
		<-time.After(time.Minute + time.Second)
		after := s.raise(selectedByAll)
		s.startAfter(moment, s.nodes[0], ownData)
		s.pass(2 * time.Minute)
		s.expectRequests(to, paged, "trigger")
		s.expectRequests(to, during, "")
		s.expectRequests(to, after, "trigger")
	})
}

func TestASlowQueryDropsNoFailureFromAfterTheMute(t *testing.T) {
	adjustedStory(t, 1, pagerDuty, func(*destination) {}, func(s *site, to destination) {
		s.muteThrough(s.awaitWhole(), v1.MuteOrder{MuteSelection: onDB1, AtEnd: v1.AtEndMonitors}, time.Minute)
		end := s.mutings[0].certain.to
		<-time.After(time.Until(end) - 5*time.Second)
		s.setConsole(scomtest.Faults{Latency: 9 * time.Second})
		<-time.After(time.Until(end) + time.Second)
		a := s.raise(selectedByAll)
		s.pass(3 * time.Minute)
		s.expectRequests(to, a, "trigger")
	})
}

func TestAnOperatorsMutePostponesANewFault(t *testing.T) {
	testmain.SkipUnlessReal(t)
	failureStory(t, pagerDuty, func(s *site, to destination, maybeCrash func()) {
		a := s.delivered()
		s.do(setState(acknowledged), a)
		s.skipTime(quietTime)
		s.muteFor(3*time.Minute, onDB1)
		s.failOnce(a)
		maybeCrash()
		s.expectHeldBack(1)
		s.expectRequests(to, a, "trigger acknowledge")
		s.pass(3 * time.Minute)
		s.failOnce(a)
		s.expectRequests(to, a, "trigger acknowledge trigger")
	})
}

func TestTheEndOfAMuteSkipsAScheduledAlert(t *testing.T) {
	adjustedStory(t, 1, pagerDuty, withTypesDefaults, func(s *site, to destination) {
		s.muteFor(2*time.Minute, onDB1)
		planned, rises, assigned := s.raise(selectedByAll), s.raise(aWarning), s.raise(inState(selectedByAll, 248))
		s.pass(moment)
		s.do(setState(scheduled), planned, rises)
		s.expectHeldBack(1)
		s.pass(2 * time.Minute)
		s.crashLeader()
		s.expectRequests(to, assigned, "trigger")
		s.expectRequests(to, planned, "")
		s.expectRequests(to, rises, "")
		trace, err := s.awaitWhole().api.Trace(s.t.Context(), v1.TraceQuery{Text: planned.id})
		if s.must(err); len(trace.Alerts) != 1 || !strings.Contains(trace.Alerts[0].Why, "the end of a mute skips such an alert") {
			t.Errorf("trace says %+v, want it to name the mute's rule", trace.Alerts)
		}

		s.do(toError, rises)
		s.do(setState(0), planned)
		s.expectRequests(to, planned, "trigger")
		s.expectRequests(to, rises, "trigger")
	})
}

func TestAWindowCountsAndSendsOnlyTheRepeatsThatNobodyHasAcknowledged(t *testing.T) {
	testmain.SkipUnlessReal(t)
	failureStory(t, pagerDuty, func(s *site, to destination, maybeCrash func()) {
		fails, edited, dealtWith, planned := s.delivered(), s.delivered(), s.delivered(), s.delivered()
		s.raiseMonitor()
		s.pass(moment)
		end := s.beginWindow(15*time.Minute, false)
		s.pass(storyRemind + time.Minute)
		s.failOnce(fails, dealtWith, planned)
		s.do(assign, edited)
		s.expectHeldBack(4)
		s.do(setState(acknowledged), dealtWith)
		s.do(setState(scheduled), planned)
		maybeCrash()
		s.expectHeldBack(2)

		s.pass(time.Until(end) + time.Minute)
		s.expectRequests(to, fails, "trigger trigger")
		s.expectRequests(to, edited, "trigger")
		s.expectRequests(to, dealtWith, "trigger acknowledge")
		s.expectRequests(to, planned, "trigger")
	})
}

func TestARepeatThatIsSentAsAnUpdateIsNotSentAgainAfterTheWindow(t *testing.T) {
	failureStory(t, apex, func(s *site, to destination, maybeCrash func()) {
		a := s.delivered()
		end := s.beginWindow(5*time.Minute, false)
		s.failOnce(a)
		maybeCrash()
		s.pass(time.Until(end) + time.Minute)
		s.expect(to, a, "open open")
	})
}

func TestAMuteOfAnObjectLeavesItsNeighboursAlone(t *testing.T) {
	adjustedStory(t, 1, pagerDuty, func(*destination) {}, func(s *site, to destination) {
		s.muteFor(2*time.Minute, v1.MuteSelection{Host: db1, Object: instanceObject})
		database := s.raiseAs(ofInstance, selectedByAll)
		server := s.delivered()
		s.expectRequests(to, server, "trigger")
		s.expectRequests(to, database, "")
		s.pass(2 * time.Minute)
		s.expectRequests(to, database, "trigger")
	})
}
