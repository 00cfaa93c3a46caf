package convergence

import (
	"math/rand/v2"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// syncBackStory runs once for each kind, with one destination that has all of SyncBack.
func syncBackStory(t *testing.T, nodes int, kinds []*dialect, tell func(s *site, to destination)) {
	for _, kind := range kinds {
		storyWithAccounts(t, nodes, kind, []string{kind.name}, func(s *site, to []destination) { tell(s, to[0]) })
	}
}

// storyWithAccounts has such a destination for each name, with an account of its own.
func storyWithAccounts(t *testing.T, nodes int, kind *dialect, names []string, tell func(s *site, to []destination)) {
	t.Run(kind.name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t, 0)
			var all []destination
			for _, name := range names {
				d := destination{receiver: s.newReceiver(name, kind), name: name, filter: notInMaintenance, sending: *kind.vendor}
				d.openAccount(allVerbs)
				all = append(all, d)
			}
			s.install(nodes, config{repeats: true, destinations: all})
			defer s.close()
			for _, n := range s.nodes {
				s.start(n)
			}
			s.pass(moment)
			tell(s, all)
			s.checkAllFollowed()
		})
	})
}

var bothVendors = []*dialect{pagerDuty, serviceNow}

func (s *site) expectState(a *alert, want int) {
	if s.observe(a); a.now().ResolutionState != want {
		s.fail(a.name, "%s has the state %d, want %d", a.name, a.now().ResolutionState, want)
	}
}

func TestANewLeaderFollowsWhatWasMissedAndSparesWhatWasReopened(t *testing.T) {
	testmain.SkipUnlessReal(t)
	syncBackStory(t, 3, bothVendors, func(s *site, to destination) {
		followed, missed, taken, reopened := s.raise(selectedByAll), s.raise(selectedByAll), s.raise(selectedByAll), s.delivered()
		s.resolveThere(to, followed)
		s.pass(moment)
		s.expectState(followed, scomtest.Closed)
		s.do(setState(0), followed)

		s.kill(s.awaitWhole())
		s.resolveThere(to, missed)
		s.acknowledgeThere(to, taken)
		s.resolveThere(to, reopened)
		setState(scomtest.Closed)(s, reopened) // no poll shows this close
		setState(0)(s, reopened)
		s.pass(overdue)
		s.expectState(followed, 0)
		s.expectState(missed, scomtest.Closed)
		s.expectState(taken, acknowledged)
		s.expectState(reopened, 0)
		if _, status := s.leader(); !s.warnsOf(reopened.deeds[0], to.name, status) {
			s.fail(reopened.name, "nothing warns of %s: %q", reopened.name, status.Warnings)
		}
	})
}

func TestAnOldResolveClosesNothingWhileTheVendorProcessesTheReopening(t *testing.T) {
	syncBackStory(t, 1, bothVendors, func(s *site, to destination) {
		to.account.usual.ClockAhead = 10 * time.Minute // by its own time, the resolve is later than the reopening
		to.account.SetConditions(to.account.usual)
		a := s.delivered()
		to.account.usual.EventDelay = 2 * time.Minute
		s.breakReads(to, publishertest.VendorConditions{ReadStatus: http.StatusServiceUnavailable}, 3*moment)
		s.resolveThere(to, a)
		s.after(moment, func() { setState(scomtest.Closed)(s, a) })
		s.after(2*moment, func() { setState(0)(s, a) })
		s.pass(3 * time.Minute)
		s.expectState(a, 0)
		s.resolveThere(to, a)
		s.pass(moment)
		s.expectState(a, scomtest.Closed)
	})
}

func TestAResolveFromBeforeARulesNextFailureClosesNothing(t *testing.T) {
	syncBackStory(t, 1, bothVendors, func(s *site, to destination) {
		a := s.delivered()
		to.account.usual.EventDelay = 2 * time.Minute
		to.account.SetConditions(to.account.usual)
		s.do(byScript(resolved), a)
		s.resolveThere(to, a) // before the vendor has processed the connector's resolve
		s.pass(3 * time.Minute)
		s.do((*site).repeat, a)
		s.kill(s.nodes[0]) // the next start compares all alerts
		s.start(s.nodes[0])
		s.pass(4 * time.Minute)
		s.expectState(a, resolved)
		s.resolveThere(to, a)
		s.pass(moment)
		s.expectState(a, scomtest.Closed)
	})
}

func TestAnAcknowledgementAtAnotherPagerHidesNoReopening(t *testing.T) {
	storyWithAccounts(t, 1, pagerDuty, []string{"ops", "dba"}, func(s *site, to []destination) {
		reopen := func(a *alert) { // no poll shows this close
			setState(scomtest.Closed)(s, a)
			setState(0)(s, a)
		}
		earlier, later := s.delivered(), s.delivered()
		s.pass(overdue)
		s.breakReads(to[0], publishertest.VendorConditions{ReadStatus: http.StatusServiceUnavailable}, time.Minute)
		reopen(earlier)
		s.after(10*time.Second, func() {
			s.resolveThere(to[0], earlier)
			s.resolveThere(to[0], later)
			reopen(later)
		})
		s.after(20*time.Second, func() {
			s.acknowledgeThere(to[1], earlier)
			s.acknowledgeThere(to[1], later)
		})
		s.after(45*time.Second, func() { // other consoles replace the writeback
			c, inUse := s.settingsAt(s.nodes[0], 0)
			c.foreignPriority = 3
			s.putSettings(s.nodes[0], "apply", c, inUse)
		})
		s.pass(2 * overdue)
		s.expectState(earlier, scomtest.Closed)
		s.expectState(later, acknowledged)
	})
}

// SCOM's rows have milliseconds, and its queries whole seconds.
func TestAnAcknowledgementHidesNoReopeningFromJustBefore(t *testing.T) {
	storyWithAccounts(t, 1, pagerDuty, []string{"ops", "dba"}, func(s *site, to []destination) {
		alerts := s.raiseMany(25, selectedByAll)
		s.pass(overdue)
		s.breakReads(to[0], publishertest.VendorConditions{ReadStatus: http.StatusServiceUnavailable}, time.Minute)
		for i, a := range alerts {
			s.resolveThere(to[0], a)
			s.after(moment-time.Duration(i)*200*time.Millisecond, func() { // no poll shows this close
				setState(scomtest.Closed)(s, a)
				setState(0)(s, a)
			})
			s.after(moment, func() { s.acknowledgeThere(to[1], a) })
		}
		s.pass(2 * overdue)
		s.expectState(alerts[len(alerts)-1], acknowledged)
		s.checkCloses()
	})
}

func TestASlowLogOnDoesNotMakeAResolveLookLaterThanAReopening(t *testing.T) {
	syncBackStory(t, 1, bothVendors, func(s *site, to destination) {
		a := s.delivered()
		s.pass(overdue)
		s.resolveThere(to, a)
		setState(scomtest.Closed)(s, a) // no poll shows this close
		setState(0)(s, a)
		s.console.SetFaults(scomtest.Faults{Latency: 2 * moment, Path: "authenticate"})
		s.console.DropSessions()
		s.excused.add(2 * overdue)
		s.pass(2 * overdue)
		s.expectState(a, 0)
	})
}

func TestAResolveClosesAnAlertThatIsTwiceInItsIncident(t *testing.T) {
	syncBackStory(t, 1, []*dialect{pagerDuty}, func(s *site, to destination) {
		to.account.pager.Configure(publishertest.PagerSetup{APIKey: readKey, Group: true})
		first, twice := s.delivered(), s.delivered()
		s.do(setState(scomtest.Closed), twice)
		s.do(setState(0), twice)
		s.resolveThere(to, first)
		s.pass(overdue)
		s.expectState(twice, scomtest.Closed)
	})
}

func TestAnEarlierResolveEndsNoWarningAfterARestart(t *testing.T) {
	syncBackStory(t, 1, []*dialect{pagerDuty}, func(s *site, to destination) {
		a := s.delivered()
		s.resolveThere(to, a)
		s.pass(moment)
		s.do(setState(0), a)
		s.timeOut(to, a)
		s.restart(s.nodes[0])
		s.pass(overdue)
		s.expectState(a, 0)
	})
}

func TestTheLogNamesEachAlertThatATimerHasEnded(t *testing.T) {
	syncBackStory(t, 1, []*dialect{serviceNow}, func(s *site, to destination) {
		for range 10 {
			s.rand = rand.New(rand.NewPCG(0, 0)) // ids that differ only in digits make the lines look repeated
			s.raise(selectedByAll)
		}
		s.pass(historyTime)
		s.timeOut(to, s.alerts[0])
		s.pass(overdue)
		_, status := s.leader()
		for _, a := range s.alerts {
			if !s.warnsOf(a.deeds[0], to.name, status) {
				s.fail(a.name, "nothing warns of %s: %q", a.name, status.Warnings)
			}
		}
	})
}

// Both accounts give their log entries or rows the same IDs, as a clone of a ServiceNow instance does.
func TestATimerInOneAccountHidesNoResolveInAnother(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, kind := range bothVendors {
		storyWithAccounts(t, 1, kind, []string{kind.name, "other"}, func(s *site, to []destination) {
			a := s.delivered()
			s.pass(historyTime)
			s.timeOut(to[0], a)
			s.pass(overdue)
			s.expectState(a, 0)
			s.resolveThere(to[1], a)
			s.pass(overdue)
			s.expectState(a, scomtest.Closed)
		})
	}
}

// Random histories have so many faults that they excuse most delays. Here only the vendor has some.
func TestSCOMFollowsPeopleWithinAMinute(t *testing.T) {
	testmain.SkipUnlessReal(t)
	syncBackStory(t, 1, bothVendors, func(s *site, _ destination) {
		for range 60 {
			s.after(s.between(0, historyTime), func() { s.raise(selectedByAll) })
			s.after(s.between(0, historyTime), func() { onOpen((*site).repeat)(s) })
		}
		s.planPeople(60)
		s.pass(historyTime)
		s.pass(max(time.Until(s.keysResume), 0) + 2*overdue)
	})
}

func TestACloseWhoseWriteWasLostIsWrittenAgain(t *testing.T) {
	syncBackStory(t, 1, []*dialect{pagerDuty}, func(s *site, to destination) {
		a := s.delivered()
		s.pass(moment) // for its ticket
		s.setConsole(scomtest.Faults{Hang: true, Path: "data/alertResolutionStates", Count: 1})
		s.excused.add(overdue)
		s.resolveThere(to, a)
		s.pass(2 * overdue)
		s.expectState(a, scomtest.Closed)
	})
}

func TestAnEditWithAnEarlierDateHidesNoReopening(t *testing.T) {
	syncBackStory(t, 1, []*dialect{pagerDuty}, func(s *site, to destination) {
		a := s.delivered()
		s.pass(moment) // for its ticket
		s.kill(s.nodes[0])
		s.resolveThere(to, a)
		s.pass(moment)
		s.do(setState(scomtest.Closed), a)
		s.do(setState(0), a)
		s.stepClock(-10 * time.Minute)
		s.do((*site).repeat, a)
		s.stepClock(10 * time.Minute)
		s.excused.add(moment)
		s.start(s.nodes[0])
		s.pass(2 * overdue)
		s.expectState(a, 0)
	})
}

func TestAnEarlierLifeInAnOpenIncidentHidesNoResolve(t *testing.T) {
	syncBackStory(t, 1, []*dialect{pagerDuty}, func(s *site, to destination) {
		a, other := s.raise(selectedByAll), s.delivered()
		to.account.pager.Merge(to.key(a), to.key(other), responder)
		s.do(setState(scomtest.Closed), a)
		s.do(setState(0), a)
		s.resolveThere(to, a)
		s.pass(overdue)
		s.expectState(a, scomtest.Closed)
		s.expectState(other, 0)
	})
}

// The instance keeps the fields of the last open event, so after the note nothing shows that our own event has closed the row.
func TestANoteClosesNothingWhileTheVendorProcessesTheReopening(t *testing.T) {
	for _, closedFor := range []time.Duration{3 * time.Second, 5 * time.Minute} {
		syncBackStory(t, 1, []*dialect{serviceNow}, func(s *site, to destination) {
			to.account.instance.Configure(publishertest.ServiceNowSetup{ClearKeepsFields: true})
			a := s.delivered()
			s.pass(overdue)
			setState(scomtest.Closed)(s, a)
			s.pass(closedFor)
			to.account.usual.EventDelay = 25 * time.Second
			to.account.SetConditions(to.account.usual)
			setState(0)(s, a)
			s.pass(6 * time.Second)
			s.annotate(to, a)
			s.pass(2 * overdue)
			s.expectState(a, 0)
		})
	}
}

func TestANewLeaderTakesNoNoteForACloseWhileTheVendorProcessesTheReopening(t *testing.T) {
	testmain.SkipUnlessReal(t)
	syncBackStory(t, 3, []*dialect{serviceNow}, func(s *site, to destination) {
		to.account.instance.Configure(publishertest.ServiceNowSetup{ClearKeepsFields: true})
		a := s.delivered()
		s.do(setState(scomtest.Closed), a)
		s.do(update(func(row *scomtest.Alert) { row.ResolutionState, row.InMaintenance = 0, true }), a)
		s.annotate(to, a)
		s.pass(overdue)
		to.account.usual.EventDelay = 25 * time.Second
		to.account.SetConditions(to.account.usual)
		update(func(row *scomtest.Alert) { row.InMaintenance = false })(s, a)
		s.after(5*time.Second, func() { s.kill(s.nodes[0]) })
		s.pass(2 * overdue)
		s.expectState(a, 0)
	})
}

func TestACloseThatWasUndoneAtOnceStaysAmberAfterARestart(t *testing.T) {
	syncBackStory(t, 1, []*dialect{serviceNow}, func(s *site, to destination) {
		a := s.delivered()
		s.pass(overdue)
		to.account.instance.CloseAlert(to.key(a), responder)
		s.noteDeed(deed{to: to, verb: toClose}, to.key(a))
		for began := time.Now(); !a.closed() && time.Since(began) < overdue; s.observe(a) {
			<-time.After(10 * time.Millisecond)
		}
		setState(0)(s, a) // no poll shows the close
		<-time.After(2 * overdue)
		s.kill(s.nodes[0])
		s.start(s.nodes[0])
		<-time.After(moment)
		if _, status := s.leader(); s.endedAlert(status) != a {
			s.fail(a.name, "the status is %s: %s", status.Verdict.Level, status.Verdict.Text)
		}
	})
}

func TestAnAlertThatJoinsAnAcknowledgedIncidentStaysNew(t *testing.T) {
	syncBackStory(t, 1, []*dialect{pagerDuty}, func(s *site, to destination) {
		to.account.pager.Configure(publishertest.PagerSetup{APIKey: readKey, Group: true})
		first := s.delivered()
		s.acknowledgeThere(to, first)
		s.pass(moment)
		joined := s.delivered()
		s.pass(overdue)
		s.expectState(first, acknowledged)
		s.expectState(joined, 0)
	})
}

// The Filter no longer selects the alert, so its event is never repeated.
func TestAResolveClosesAnAlertWhoseEventIsUnconfirmed(t *testing.T) {
	syncBackStory(t, 1, bothVendors, func(s *site, to destination) {
		s.setFault(to, mute)
		a := s.delivered()
		s.kill(s.nodes[0])
		s.enterMaintenance(a)
		s.setFault(to, healthy)
		s.start(s.nodes[0])
		s.pass(overdue)
		s.resolveThere(to, a)
		s.pass(overdue)
		s.expectState(a, scomtest.Closed)
	})
}

func TestASecondAcknowledgementBetweenTwoPollsIsFollowed(t *testing.T) {
	syncBackStory(t, 1, []*dialect{pagerDuty}, func(s *site, to destination) {
		a := s.delivered()
		s.acknowledgeThere(to, a)
		s.pass(moment)
		s.do(setState(0), a)
		s.pass(overdue)
		s.expectState(a, 0)
		s.handOn(to, a)
		s.acknowledgeThere(to, a)
		s.pass(overdue)
		s.expectState(a, acknowledged)
	})
}

func TestAPersonsCloseIsFollowedAfterTenDaysWithoutAnEvent(t *testing.T) {
	syncBackStory(t, 1, []*dialect{serviceNow}, func(s *site, to destination) {
		a := s.delivered()
		s.pass(overdue)
		to.account.usual.ClockAhead = 245 * time.Hour
		to.account.SetConditions(to.account.usual)
		to.account.instance.CloseAlert(to.key(a), responder)
		s.noteDeed(deed{to: to, verb: toClose}, to.key(a))
		s.pass(overdue)
		s.expectState(a, scomtest.Closed)
	})
}

// One incident is resolved in each second of the job's period, so the job closes one alert at once.
func TestAResolvedIncidentIsFollowedAfterTenDaysWithoutAnEvent(t *testing.T) {
	syncBackStory(t, 1, []*dialect{serviceNow}, func(s *site, to destination) {
		for range 11 {
			to.account.instance.OpenIncident(to.key(s.delivered()), "")
		}
		s.pass(overdue)
		to.account.usual.ClockAhead = 240 * time.Hour
		to.account.SetConditions(to.account.usual)
		for _, a := range s.alerts {
			to.account.instance.ResolveIncident(to.key(a), responder)
			s.noteDeed(deed{to: to, verb: toClose, byJob: true}, to.key(a))
			s.pass(time.Second)
		}
		s.pass(overdue)
		for _, a := range s.alerts {
			s.expectState(a, scomtest.Closed)
		}
	})
}

func TestAnAcknowledgedStormDelaysNoOtherResolve(t *testing.T) {
	syncBackStory(t, 1, []*dialect{pagerDuty}, func(s *site, to destination) {
		other := s.delivered()
		for range 100 {
			s.raise(selectedByAll)
		}
		s.pass(2 * overdue)
		s.console.SetFaults(scomtest.Faults{Latency: time.Second})
		for _, a := range s.alerts[1:] {
			s.acknowledgeThere(to, a)
		}
		s.pass(moment)
		s.resolveThere(to, other)
		s.pass(time.Minute)
		s.expectState(other, scomtest.Closed)
		for _, a := range s.alerts[1:] {
			s.expectState(a, acknowledged)
		}
	})
}
