package convergence

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

var errorsOutsideMaintenance = filter{
	"severity == 'Error' and !inMaintenance", func(a scomtest.Alert) bool { return onlyErrors.passes(a) && notInMaintenance.passes(a) },
}

// peopleStory runs nodes with a LAM and a pager or chat for errors. before raises the older alerts. With later, the pager or chat is added
// to the running cluster.
type peopleStory struct {
	nodes  int
	kind   *dialect
	later  bool
	before func(s *site)
}

// beforeNodes is how long after before the nodes start.
const beforeNodes = 5 * time.Minute

func (p peopleStory) run(t *testing.T, tell func(s *site, to destination)) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 0)
		d := destination{receiver: s.newReceiver(p.kind.name, p.kind), name: p.kind.name, filter: errorsOutsideMaintenance, sending: *p.kind.vendor}
		d.removed = p.later
		moogsoft := destination{receiver: s.newReceiver("lam", lam), name: "lam", filter: filters[0]}
		s.install(max(p.nodes, 1), config{repeats: true, reconcile: byDefault, destinations: []destination{d, moogsoft}})
		defer s.close()
		if p.before != nil {
			p.before(s)
		}
		s.pass(beforeNodes)
		for _, n := range s.nodes {
			s.start(n)
		}
		if s.pass(moment); p.later {
			s.edit(func(d *destination) { d.removed = false })
		}
		tell(s, d)
	})
}

// edit changes the first destination's settings.
func (s *site) edit(change func(*destination)) {
	leader := s.awaitWhole()
	c, inUse := s.settingsAt(leader, 0)
	c.destinations = slices.Clone(c.destinations)
	change(&c.destinations[0])
	s.putSettings(leader, "apply", c, inUse)
	s.pass(moment)
}

// preview simulates such a change.
func (s *site) preview(change func(*destination)) v1.SimulatedDestination {
	c := s.versions[len(s.versions)-1]
	c.destinations = slices.Clone(c.destinations)
	change(&c.destinations[0])
	all, err := s.awaitWhole().api.Simulate(s.t.Context(), c.text(), v1.SimulateQuery{})
	s.must(err)
	return all.Destinations[slices.IndexFunc(all.Destinations, func(d v1.SimulatedDestination) bool { return d.Name == c.destinations[0].name })]
}

func (s *site) crashLeader() {
	leader, _ := s.leader()
	s.kill(leader)
	s.startAfter(moment, leader, ownData)
	s.pass(time.Minute)
}

func (s *site) raiseMany(n int, row scomtest.Alert) (all []*alert) {
	for range n {
		all = append(all, s.raise(row))
	}
	return all
}

// expectRequests checks what PagerDuty has accepted for an alert, such as "trigger acknowledge resolve".
func (s *site) expectRequests(d destination, a *alert, want string) {
	s.t.Helper()
	_, events := d.state(d.key(a))
	var got []string
	for _, e := range events {
		switch {
		case e.closes:
			got = append(got, "resolve")
		case e.needsOpen:
			got = append(got, "acknowledge")
		default:
			got = append(got, "trigger")
		}
	}
	if strings.Join(got, " ") != want {
		s.t.Fatalf("%s got %q for %s, want %q\n%s", d.host, got, a.name, want, s.journal.of(a.name))
	}
}

// openedAfter counts the alerts whose first event has arrived after that time.
func (d destination) openedAfter(at time.Time, alerts []*alert) (n int) {
	for _, a := range alerts {
		if _, events := d.state(d.key(a)); len(events) > 0 && events[0].at.After(at) {
			n++
		}
	}
	return n
}

var (
	aWarning  = scomtest.Alert{PrincipalName: db1, Severity: scomtest.Warning}
	toError   = update(func(a *scomtest.Alert) { a.Severity = scomtest.Error })
	toWarning = update(func(a *scomtest.Alert) { a.Severity = scomtest.Warning })
	assign    = update(func(a *scomtest.Alert) { a.Owner = person })
)

func inState(row scomtest.Alert, state int) scomtest.Alert {
	row.LastModifiedBy = person
	row.ResolutionState = state
	return row
}

func TestAStormThatNeedsNobodyStopsPaging(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, c := range map[string]struct {
		change func(*site, *alert)
		within time.Duration
	}{
		"acknowledged":   {setState(acknowledged), pollEvery + pageSlack},
		"less severe":    {toWarning, pollEvery + pageSlack},
		"in maintenance": {(*site).enterMaintenance, 15 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			peopleStory{kind: pagerDuty}.run(t, func(s *site, to destination) {
				storm := s.raiseMany(500, selectedByAll)
				for range 6 { // these move the cursor, so that polls no longer show the storm. There are then many incidents to acknowledge
					s.pass(30 * time.Second)
					s.raise(aWarning)
				}
				for _, a := range storm {
					c.change(s, a)
					s.observe(a)
				}
				over, urgent := time.Now().Add(c.within), s.raise(selectedByAll)
				s.pass(2 * time.Minute)
				s.expectRequests(to, urgent, "trigger")
				if late := to.openedAfter(over, storm); late > 0 || to.openedAfter(over.Add(time.Second), []*alert{urgent}) > 0 {
					s.t.Errorf("%d of the storm have paged after %s; the new error:\n%s", late, clock(over), s.journal.of(urgent.name))
				}
			})
		})
	}
}

func TestWhatHasWaitedInMaintenancePagesOnceAfterwards(t *testing.T) {
	peopleStory{kind: pagerDuty}.run(t, func(s *site, to destination) {
		s.setFault(to, unavailable)
		all := s.raiseMany(6, selectedByAll)
		s.pass(moment)
		s.do((*site).enterMaintenance, all...)
		s.setFault(to, healthy)
		s.pass(time.Minute)
		if n := to.openedAfter(s.began, all); n > 0 {
			s.t.Errorf("%d alerts have paged in maintenance", n)
		}
		s.do((*site).toggleMaintenance, all...)
		s.pass(unpolled)
		for _, a := range all {
			s.expectRequests(to, a, "trigger")
		}
	})
}

func TestAnAcknowledgedAlertPagesOnlyForARiseOrAReturnToNew(t *testing.T) {
	peopleStory{kind: pagerDuty}.run(t, func(s *site, to destination) {
		rises := s.raise(inState(aWarning, acknowledged))
		returns, ordered := s.raise(inState(selectedByAll, acknowledged)), s.raise(inState(selectedByAll, acknowledged))
		s.pass(moment)
		s.do(assign, rises, returns)
		s.do(setState(scheduled), returns)
		s.crashLeader()
		if _, status := s.leader(); status.Verdict.Level != v1.OK || !strings.Contains(status.Verdict.Text, "2 open alerts that a pager was not sent") {
			s.t.Errorf("the status is %+v, want it to count 2 alerts", status.Verdict)
		}
		trace, err := s.awaitWhole().api.Trace(s.t.Context(), v1.TraceQuery{Text: ordered.id})
		if s.must(err); !slices.ContainsFunc(trace.Alerts, func(a v1.TracedAlert) bool { return strings.Contains(a.Answer, "was Acknowledged in SCOM") }) {
			s.t.Errorf("trace says %+v, want it to name the acknowledgement", trace.Alerts)
		}
		s.expectRequests(to, returns, "")
		s.do(toError, rises)
		s.do(setState(0), returns)
		ordered.ordered[to.receiver] = true
		_, err = s.awaitWhole().api.Send(s.t.Context(), v1.SendOrder{Alert: ordered.id, Destination: to.name})
		s.must(err)
		s.do(assign, rises, ordered)
		for _, a := range []*alert{rises, returns, ordered} {
			s.expectRequests(to, a, "trigger")
		}
		if _, status := s.leader(); strings.Contains(status.Verdict.Text, "Acknowledged") {
			s.t.Errorf("the status is %+v, want no count", status.Verdict)
		}
	})
}

func TestAcknowledgementsAreIgnoredWithOpenClose(t *testing.T) {
	peopleStory{kind: pagerDuty}.run(t, func(s *site, to destination) {
		withheld := s.raise(inState(selectedByAll, acknowledged))
		s.pass(moment)
		s.expectRequests(to, withheld, "")
		change := func(d *destination) { d.changes = "open-close" }
		if e := s.preview(change).Effect; e.Opened != 1 {
			s.t.Errorf("the preview is %+v, want one page", e)
		}
		s.edit(change)
		later := s.raise(inState(selectedByAll, acknowledged))
		s.pass(moment)
		s.expectRequests(to, withheld, "trigger")
		s.expectRequests(to, later, "trigger")
	})
}

func TestARiseIsNotSilencedOrLostByAnOutageAndAFailover(t *testing.T) {
	testmain.SkipUnlessReal(t)
	peopleStory{nodes: 3, kind: pagerDuty}.run(t, func(s *site, to destination) {
		s.setFault(to, unavailable)
		tried := s.raise(inState(aWarning, acknowledged))
		s.pass(moment)
		s.do(toError, tried)
		waiting := s.raise(inState(aWarning, acknowledged))
		s.pass(moment)
		s.do(toError, waiting)
		s.crashLeader()
		s.setFault(to, healthy)
		s.pass(time.Minute)
		s.expectRequests(to, tried, "trigger")
		s.expectRequests(to, waiting, "trigger")
	})
}

func TestAnAlertThatIsAcknowledgedAndThenForwardedByItsStatePages(t *testing.T) {
	peopleStory{kind: pagerDuty}.run(t, func(s *site, to destination) {
		s.edit(func(d *destination) {
			d.filter = filter{"resolutionState == 250", func(a scomtest.Alert) bool { return a.ResolutionState == scheduled }}
		})
		a := s.delivered()
		s.do(setState(acknowledged), a)
		s.do(setState(scheduled), a)
		s.expectRequests(to, a, "trigger")
	})
}

// In such an outage each waiting alert is tried in turn, and later versions wait behind it.
func TestChangesDuringALongOutageOfThePager(t *testing.T) {
	peopleStory{kind: pagerDuty}.run(t, func(s *site, to destination) {
		s.edit(func(d *destination) { d.filter = notInMaintenance })
		open := s.raise(aWarning)
		s.pass(moment)
		s.setFault(to, unavailable)
		storm, rises := s.raiseMany(5, aWarning), s.raise(aWarning)
		s.do(toError, open)
		s.pass(5 * time.Minute)
		s.do(setState(acknowledged), s.alerts...)
		s.do(toError, rises)
		s.pass(2 * time.Minute)
		s.setFault(to, healthy)
		s.pass(time.Minute)
		s.expectRequests(to, open, "trigger trigger acknowledge")
		s.expectRequests(to, rises, "trigger")
		for _, a := range storm {
			s.expectRequests(to, a, "")
		}
	})
}

func TestAPagerWithNothingWaitingIsDownUntilItAcceptsAResolve(t *testing.T) {
	peopleStory{kind: pagerDuty}.run(t, func(s *site, to destination) {
		s.setFault(to, unavailable)
		a := s.raise(selectedByAll)
		s.pass(time.Minute)
		s.do(setState(acknowledged), a)
		for _, want := range []v1.Level{v1.Stopped, v1.OK} {
			s.pass(2 * time.Minute)
			if _, status := s.leader(); status.Verdict.Level != want {
				s.t.Errorf("got %+v, want %s", status.Verdict, want)
			}
			s.setFault(to, healthy)
		}
		s.expectRequests(to, a, "")
	})
}

func TestAKnownAlertThatImprovesAndWorsensPages(t *testing.T) {
	before := func(s *site) {
		s.raise(selectedByAll)
		s.raise(inState(selectedByAll, acknowledged))
	}
	peopleStory{kind: pagerDuty, before: before}.run(t, func(s *site, to destination) {
		s.do(toWarning, s.alerts...)
		s.do(toError, s.alerts...)
		for _, a := range s.alerts {
			s.expectRequests(to, a, "trigger")
		}
	})
}

func TestAPagerThatIsAddedWhileSCOMIsDownGetsTheAlertsSince(t *testing.T) {
	var older, newer *alert
	before := func(s *site) {
		older = s.raise(selectedByAll)
		s.setConsole(scomtest.Faults{Status: http.StatusServiceUnavailable})
	}
	peopleStory{kind: pagerDuty, later: true, before: before}.run(t, func(s *site, to destination) {
		newer = s.raise(selectedByAll)
		s.pass(time.Minute)
		s.setConsole(scomtest.Faults{})
		s.pass(time.Minute)
		s.expectRequests(to, older, "")
		s.expectRequests(to, newer, "trigger")
	})
}

func TestAnAcknowledgeGoesBeforePrecautionaryResolves(t *testing.T) {
	var older []*alert
	peopleStory{kind: pagerDuty, before: func(s *site) { older = s.raiseMany(200, selectedByAll) }}.run(t, func(s *site, to destination) {
		a := s.delivered()
		s.do(setState(scomtest.Closed), older...)
		s.do(setState(acknowledged), a)
		s.expectRequests(to, a, "trigger acknowledge")
	})
}

func TestAnOlderAlertIsSentOnlyWhenItIsNews(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, kind := range []*dialect{pagerDuty, slack} {
		var edited, repeated, worse, reopened, maintained, widened *alert
		peopleStory{kind: kind, later: true, before: func(s *site) {
			edited, repeated, reopened, maintained = s.raise(selectedByAll), s.raise(selectedByAll), s.raise(selectedByAll), s.filteredAlert()
			worse, widened = s.raise(aWarning), s.raise(aWarning)
		}}.run(t, func(s *site, to destination) {
			s.do(assign, s.alerts...)
			s.do(setState(resolved), reopened)
			s.crashLeader()
			if n := to.openedAfter(s.began, []*alert{edited, repeated, worse, maintained, widened}); n > 0 {
				s.t.Fatalf("%d older alerts were sent to %s without news", n, to.host)
			}
			s.do((*site).repeat, repeated)
			s.do(toError, worse)
			s.do(setState(0), reopened)
			s.do((*site).toggleMaintenance, maintained)
			s.pass(unpolled)
			s.expect(to, widened, "")
			s.edit(func(d *destination) { d.filter = notInMaintenance })
			for _, a := range []*alert{repeated, worse, reopened, maintained, widened} {
				if open, _ := to.state(to.key(a)); !open {
					s.t.Errorf("%s lacks %s:\n%s", to.host, a.name, s.journal.of(a.name))
				}
			}
			s.expect(to, edited, "")
		})
	}
}

func TestARewindSendsOnlyTheOlderAlertsThatChangedInItsTime(t *testing.T) {
	var unchanged, edited *alert
	before := func(s *site) { // within the overlap of the polls that follow the rewind
		s.after(beforeNodes-lookEvery, func() { unchanged, edited = s.raise(selectedByAll), s.raise(selectedByAll) })
	}
	peopleStory{kind: pagerDuty, before: before}.run(t, func(s *site, to destination) {
		since := s.scom.Now()
		s.do(assign, edited)
		s.pass(time.Minute)
		_, err := s.awaitWhole().api.Rewind(s.t.Context(), v1.RewindOrder{Pipeline: to.pipeline(), To: since})
		s.must(err)
		s.pass(time.Minute)
		s.expectRequests(to, unchanged, "")
		s.expectRequests(to, edited, "trigger")
	})
}

func TestThePreviewOfAWiderFilterSaysWhatPages(t *testing.T) {
	peopleStory{kind: pagerDuty}.run(t, func(s *site, to destination) {
		all := slices.Concat(s.raiseMany(2, aWarning), s.raiseMany(3, inState(aWarning, acknowledged)))
		s.pass(moment)
		widen := func(d *destination) { d.filter = notInMaintenance }
		d := s.preview(widen)
		s.edit(widen)
		if paged := to.openedAfter(s.began, all); paged != 2 || d.Freed-d.FreedAcknowledged != paged || d.Effect.Opened != paged {
			s.t.Errorf("%d have paged, want 2; the preview was %+v", paged, d)
		}
	})
}

func TestOnlyAPagerInTheFirstSettingsGetsEarlierCloses(t *testing.T) {
	for later, want := range map[bool]string{false: "resolve", true: ""} {
		var closed *alert
		before := func(s *site) { closed = s.raise(inState(selectedByAll, scomtest.Closed)) }
		peopleStory{kind: pagerDuty, later: later, before: before}.run(t, func(s *site, to destination) {
			s.pass(time.Minute)
			s.expectRequests(to, closed, want)
		})
	}
}

func TestOnlyAChatGetsNoPrecautionaryClose(t *testing.T) {
	for kind, want := range map[*dialect]string{pagerDuty: "close", slack: ""} {
		peopleStory{kind: kind}.run(t, func(s *site, to destination) {
			a := s.filteredAlert()
			s.pass(2 * time.Minute)
			s.crashLeader()
			s.do(setState(scomtest.Closed), a)
			s.expect(to, a, want)
		})
	}
}
