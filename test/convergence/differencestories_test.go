package convergence

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// These stories are about differences that the order of LastModified does not show.

// plainStory runs nodes with the default of ReconcileMinutes and one destination. A pair has "availability".
func plainStory(t *testing.T, nodes int, kind *dialect, groups []string, tell func(s *site, to destination)) {
	adjustedStory(t, nodes, kind, func(d *destination) { d.groups = groups }, tell)
}

// adjustedStory is a plainStory whose destination differs from the defaults of its type.
func adjustedStory(t *testing.T, nodes int, kind *dialect, adjust func(*destination), tell func(s *site, to destination)) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 0)
		d := destination{receiver: s.newReceiver(kind.name, kind), name: kind.name, filter: notInMaintenance}
		if kind.vendor != nil {
			d.sending = *kind.vendor
		}
		adjust(&d)
		s.pairTakeover = "availability"
		s.install(nodes, config{repeats: true, reconcile: byDefault, destinations: []destination{d}})
		defer s.close()
		for _, n := range s.nodes {
			s.start(n)
		}
		s.pass(moment)
		tell(s, d)
	})
}

func (s *site) expectOpen(d destination, a *alert, want bool) {
	s.t.Helper()
	if got, _ := d.state(d.key(a)); got != want {
		s.fail(a.name, "%s is open at %s: got %t, want %t", a.name, d.host, got, want)
	}
}

// moveOn lets the first reconcile of a term pass, and moves the cursor so far that no poll shows the earlier alerts again.
func (s *site) moveOn() {
	s.pass(90 * time.Second)
	s.delivered()
	s.pass(time.Minute)
}

func TestAnAlertThatIsClosedInMoogsoftDuringARepeatStaysClosed(t *testing.T) {
	plainStory(t, 1, lam, nil, func(s *site, to destination) {
		a := s.delivered()
		s.setFault(to, unavailable)
		s.do((*site).repeat, a)
		s.closeAt(to, a)
		s.post(a, "Closed")
		s.pass(moment)
		s.setFault(to, healthy)
		s.pass(time.Minute)
		s.expectOpen(to, a, false)
	})
}

func TestAfterAStormAPagerGetsTheNewAlertFirst(t *testing.T) {
	// At 120, a request's turn comes at the instant of the poll. Its trigger may then be recorded and withdrawn, and only the close is sent.
	adjustedStory(t, 1, pagerDuty, func(d *destination) { d.perMinute = 113 }, func(s *site, to destination) {
		for range 200 {
			s.raise(selectedByAll)
		}
		storm := slices.Clone(s.alerts)
		s.pass(10 * time.Second)
		for _, a := range storm {
			setState(scomtest.Closed)(s, a)
		}
		a := s.raise(selectedByAll)
		<-time.After(prompt)
		s.expect(to, a, "open")
		s.pass(time.Minute)
		for _, a := range storm {
			if _, events := to.state(to.key(a)); len(events) > 0 {
				s.expect(to, a, "open close")
			}
		}
	})
}

func TestWhatNoPollShowsArrivesWithinTwoMinutes(t *testing.T) {
	testmain.SkipUnlessReal(t)
	onApp2 := selectedByAll
	onApp2.PrincipalName = app2
	for _, c := range []struct {
		name   string
		groups []string
		raise  func(*site) *alert
		change func(*site, *alert)
		want   string
	}{
		{"maintenance ends", nil, (*site).filteredAlert, (*site).toggleMaintenance, "open"},
		{"the object joins the group", []string{databases}, func(s *site) *alert { return s.raise(onApp2) },
			func(s *site, _ *alert) { s.toggleMember(databases, app2) }, "open"},
		{"it closes after the object has left", []string{backends}, func(s *site) *alert { return s.raise(onApp2) },
			func(s *site, a *alert) {
				s.toggleMember(backends, app2)
				setState(scomtest.Closed)(s, a)
			}, "open close"},
	} {
		for name, nodes := range map[string]int{"": 1, ", after a failover": 3} {
			t.Run(c.name+name, func(t *testing.T) {
				plainStory(t, nodes, pagerDuty, c.groups, func(s *site, to destination) {
					a := c.raise(s)
					if s.moveOn(); nodes > 1 {
						s.kill(s.nodes[0])
						s.pass(2 * time.Minute) // until after the new leader's first reconcile
					}
					c.change(s, a)
					s.pass(unpolled)
					s.expect(to, a, c.want)
				})
			})
		}
	}
}

func TestAnAlertThatEndsAfterTheClockWasSetBackPagesNobody(t *testing.T) {
	plainStory(t, 1, pagerDuty, nil, func(s *site, to destination) {
		s.setFault(to, unavailable)
		ended, open := s.delivered(), s.delivered()
		s.stepClock(-5 * time.Minute)
		s.do(setState(scomtest.Closed), ended)
		s.setFault(to, healthy)
		s.pass(secondLook + overdue)
		s.expect(to, ended, "close") // its first request was not confirmed
		s.expect(to, open, "open")
	})
}

func TestAnEarlierEndFromALaggingConsoleLosesNoPage(t *testing.T) {
	plainStory(t, 1, pagerDuty, nil, func(s *site, to destination) {
		s.setFault(to, unavailable)
		a := s.delivered()
		s.do(setState(resolved), a)
		s.do(setState(0), a)
		s.stepClock(-time.Minute)
		s.lags.add(moment)
		s.console.SetFaults(scomtest.Faults{Lag: 2 * moment})
		s.pass(moment)
		s.console.SetFaults(scomtest.Faults{})
		s.setFault(to, healthy)
		s.pass(overdue)
		s.expectOpen(to, a, true)
	})
}

func TestChangesArriveThatAWrongClockDatedDuringAnOutage(t *testing.T) {
	plainStory(t, 1, lam, nil, func(s *site, to destination) {
		closed := s.delivered()
		s.pass(10 * time.Minute)
		s.moveOn()
		s.excused.add(time.Minute + recovery)
		s.setConsole(scomtest.Faults{Status: 503})
		s.stepClock(-5 * time.Minute)
		s.pass(lookEvery)
		opened := s.raise(selectedByAll)
		s.do(setState(scomtest.Closed), closed)
		s.stepClock(5 * time.Minute)
		s.pass(moment)
		s.setConsole(scomtest.Faults{})
		s.pass(2 * time.Minute)
		s.expect(to, opened, "open")
		s.expect(to, closed, "open close")
	})
}

func TestACloseArrivesAfterTheClockWasSetBack(t *testing.T) {
	for _, kind := range []*dialect{lam, pagerDuty} {
		plainStory(t, 1, kind, nil, func(s *site, to destination) {
			s.stepClock(3 * time.Minute)
			a := s.delivered()
			s.stepClock(-3 * time.Minute)
			s.do(setState(scomtest.Closed), a)
			s.pass(secondLook + moment)
			s.expect(to, a, "open close")
		})
	}
}

func TestAStopAfterTheClockWasSetBackLosesNoAlert(t *testing.T) {
	plainStory(t, 1, lam, nil, func(s *site, to destination) {
		s.stepClock(mostBehind)
		s.delivered()
		s.pass(time.Minute) // the cursor follows
		s.stepClock(-mostBehind)
		s.pass(time.Minute)
		s.kill(s.nodes[0])
		a := s.delivered()
		s.do(setState(scomtest.Closed), a)
		s.startAfter(3*time.Minute, s.nodes[0], ownData)
		s.pass(0)
		s.pass(moment)
		s.expect(to, a, "close")
	})
}

func TestALaggingConsoleUndoesNothing(t *testing.T) {
	plainStory(t, 1, lam, nil, func(s *site, to destination) {
		a := s.delivered()
		s.do(setState(scomtest.Closed), a)
		s.console.SetFaults(scomtest.Faults{Lag: 2*moment - time.Second})
		s.pass(secondLook + moment)
		s.expect(to, a, "open close")
	})
}

// The Primary cannot know of the close, and goes on repeating the alert.
func TestAfterTwoLeadersAnAlertmanagerHasTheCloses(t *testing.T) {
	testmain.SkipUnlessReal(t)
	plainStory(t, 2, alertmanager, nil, func(s *site, to destination) {
		const away = 10 * time.Minute // longer than an ended alert is repeated
		a := s.delivered()
		s.split.add(away + moment)
		s.cutFromSCOM(s.nodes[0], away)
		s.cutOff(s.nodes[0], away)
		s.after(time.Minute, func() { setState(scomtest.Closed)(s, a) })
		s.after(4*time.Minute, func() { s.raise(selectedByAll) }) // moves the cursor past the close
		s.pass(away + 2*time.Minute)
		s.expectOpen(to, a, false)
	})
}

func TestARiseInSeverityIsNews(t *testing.T) {
	severity := func(to int) func(*site, *alert) { return update(func(a *scomtest.Alert) { a.Severity = to }) }
	for _, kind := range []*dialect{pagerDuty, serviceNow, jira, ntfy, slack, teams, googleChat, mattermost, email} {
		plainStory(t, 1, kind, nil, func(s *site, to destination) {
			warning := selectedByAll
			warning.Severity = scomtest.Warning
			a := s.raise(warning)
			s.pass(moment)
			for _, next := range []int{scomtest.Error, scomtest.Warning, scomtest.Error} {
				s.do(severity(next), a)
			}
			want := "open open"
			if kind.isPager() { // only there does each rise count
				want += " open"
			}
			s.expect(to, a, want)
			if _, events := to.state(to.key(a)); kind.isChatType() && !events[1].escalated {
				s.t.Errorf("%s does not say Escalated", to.host)
			}
		})
	}
}

func TestARestartDoesNotMakeAWorkingFilterSuspect(t *testing.T) {
	plainStory(t, 1, lam, nil, func(s *site, _ destination) {
		s.raiseFilteredOut()
		s.delivered()
		s.checkStatusRecovers()
	})
}
