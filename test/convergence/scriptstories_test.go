package convergence

import (
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
)

// withTypesDefaults leaves Changes and RemindMinutes out of a destination's entry.
func withTypesDefaults(d *destination) {
	d.changes = "open-close"
	d.remind = time.Hour
}

func byScript(state int) func(*site, *alert) {
	return func(s *site, a *alert) { s.setByScript(a, state) }
}

func TestAScriptsAcknowledgementSilencesNoPager(t *testing.T) {
	adjustedStory(t, 1, pagerDuty, withTypesDefaults, func(s *site, to destination) {
		atOnce, later := s.raise(inState(selectedByAll, acknowledged)), s.delivered()
		s.do(byScript(acknowledged), later)
		s.rewind()
		s.pass(time.Minute)
		for _, a := range []*alert{atOnce, later} {
			open, received := to.state(to.key(a))
			for _, e := range received {
				open = open && !e.needsOpen
			}
			if !open {
				t.Errorf("%s has no incident, or it was acknowledged\n%s", a.name, s.journal.of(a.name))
			}
		}
	})
	adjustedStory(t, 1, jiraWebhook, func(d *destination) { d.changes = "open-close" }, func(s *site, to destination) {
		a := s.raise(inState(selectedByAll, acknowledged))
		s.pass(moment)
		s.expect(to, a, "open")
	})
}

func TestAFaultThatLastsOrReturnsPagesWithoutRemindMinutes(t *testing.T) {
	adjustedStory(t, 1, pagerDuty, withTypesDefaults, func(s *site, to destination) {
		monitor, returns, over := s.raiseMonitor(), s.delivered(), s.delivered()
		s.failOnce(over)
		for _, a := range []*alert{monitor, returns, over} {
			s.closeAt(to, a)
		}
		s.pass(61 * time.Minute)
		s.failOnce(returns)
		s.expectRequests(to, monitor, "trigger trigger")
		s.expectRequests(to, returns, "trigger trigger")
		s.expectRequests(to, over, "trigger")
	})
}

func TestResolvedEndsAnAlertUntilItsRuleFailsAgain(t *testing.T) {
	for _, kind := range []*dialect{pagerDuty, serviceNow, jiraWebhook, alertmanager} {
		t.Run(kind.name, func(t *testing.T) {
			adjustedStory(t, 1, kind, func(*destination) {}, func(s *site, to destination) {
				expectOpen := func(want bool, alerts ...*alert) {
					t.Helper()
					for _, a := range alerts {
						if open, _ := to.state(to.key(a)); open != want {
							t.Fatalf("%s: got open %t, want %t\n%s", a.name, open, want, s.journal.of(a.name))
						}
					}
				}
				fails, edited, monitor := s.delivered(), s.delivered(), s.raiseMonitor()
				neverSent := s.raise(inState(selectedByAll, resolved))
				s.pass(moment)
				s.do(byScript(resolved), fails, edited, monitor)
				expectOpen(false, fails, edited, monitor, neverSent)

				// The edit hides who has made the repeat, so only the stored count shows it.
				s.kill(s.nodes[0])
				s.do((*site).repeat, fails, neverSent, monitor)
				s.do(assign, fails, neverSent, edited)
				s.startAfter(moment, s.nodes[0], ownData)
				s.pass(time.Minute)
				expectOpen(true, fails, neverSent)
				expectOpen(false, edited, monitor)

				s.crashLeader()
				s.do(update(func(a *scomtest.Alert) { a.TicketID = "INC1" }), fails)
				s.pass(3 * time.Minute)
				expectOpen(true, fails, neverSent)

				s.do(setState(0), fails)
				s.do(setState(resolved), fails)
				s.do(setState(scomtest.Closed), neverSent, edited)
				expectOpen(false, fails, neverSent, edited)
				s.expectParked(0)
			})
		})
	}
}

func TestARuleThatIsResolvedAndFailsDuringAnOutageStaysOpen(t *testing.T) {
	adjustedStory(t, 1, pagerDuty, withTypesDefaults, func(s *site, to destination) {
		failsLast, resolvedLast := s.delivered(), s.delivered()
		s.kill(s.nodes[0])
		s.do((*site).repeat, resolvedLast)
		s.do(byScript(resolved), failsLast, resolvedLast)
		s.do((*site).repeat, failsLast)
		s.startAfter(moment, s.nodes[0], ownData)
		s.pass(time.Minute)
		s.expectRequests(to, failsLast, "trigger")
		s.expectRequests(to, resolvedLast, "trigger resolve")
	})
}

func TestANewFaultPagesInEveryStateButScheduled(t *testing.T) {
	const verified = 15 // a state of the site's own
	for _, kind := range []*dialect{pagerDuty, slack} {
		adjust := func(d *destination) {
			d.changes = "open-close"
			d.remind = storyRemind
		}
		adjustedStory(t, 1, kind, adjust, func(s *site, to destination) {
			byState := map[int]*alert{}
			for _, state := range []int{verified, awaitingEvidence, 248, acknowledged, scheduled, resolved} {
				byState[state] = s.delivered()
				s.do(byScript(state), byState[state])
			}
			movedOn := s.delivered()
			s.skipTime(quietTime)
			failed := time.Now()
			for _, a := range byState {
				s.repeat(a)
			}
			s.repeat(movedOn)
			s.setByScript(movedOn, verified) // before any poll shows the repeat
			s.pass(time.Minute)

			byState[0] = movedOn
			for state, a := range byState {
				_, received := to.state(to.key(a))
				last := received[len(received)-1]
				if told := !last.closes && !last.at.Before(failed); told != (state != scheduled) {
					t.Errorf("%s, state %d: got told %t\n%s", kind.name, state, told, s.journal.of(a.name))
				}
			}
		})
	}
}
