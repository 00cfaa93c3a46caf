package convergence

import (
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// Somebody may have resolved the incident while the alert was a warning.
func TestEachRiseIsATrigger(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, fallAndRise := range map[string]func(*site, destination, *alert){
		"across a crash": func(s *site, _ destination, a *alert) {
			s.do(toWarning, a)
			s.crashLeader()
			s.do(toError, a)
		},
		"in an outage": func(s *site, to destination, a *alert) {
			s.setFault(to, unavailable)
			s.raise(selectedByAll)
			s.pass(moment)
			s.do(toWarning, a)
			s.do(toError, a)
			s.pass(5 * time.Minute)
			s.setFault(to, healthy)
		},
		"with an ignored acknowledgement": func(s *site, _ destination, a *alert) {
			s.edit(func(d *destination) { d.changes = "open-close" })
			s.do(update(func(a *scomtest.Alert) { a.Severity, a.ResolutionState = scomtest.Warning, acknowledged }), a)
			s.do(toError, a)
		},
	} {
		t.Run(name, func(t *testing.T) {
			peopleStory{kind: pagerDuty}.run(t, func(s *site, to destination) {
				a := s.delivered()
				fallAndRise(s, to, a)
				s.pass(time.Minute)
				s.do(assign, a)
				s.expectRequests(to, a, "trigger trigger")
			})
		})
	}
}

func TestTheRepeatOfAnOlderMonitorAlertIsNoNews(t *testing.T) {
	row := selectedByAll
	row.IsMonitorAlert = true
	for _, kind := range []*dialect{pagerDuty, slack} {
		peopleStory{kind: kind, before: func(s *site) { s.raise(row) }}.run(t, func(s *site, to destination) {
			s.do((*site).repeat, s.alerts[0])
			s.expect(to, s.alerts[0], "")
		})
	}
}

func TestOnlyChangesThatAPagerNeedsAreABacklog(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, c := range map[string]struct {
		precautions, resolves, triggers int
		want                            v1.Level
	}{
		"a few among precautions":    {300, 5, 5, v1.OK},
		"precautions wait in SCOM":   {1300, 0, 5, v1.OK},
		"triggers wait":              {300, 0, 200, v1.Degraded},
		"resolves wait":              {300, 200, 0, v1.Degraded},
		"real resolves wait in SCOM": {1300, 40, 0, v1.Degraded},
	} {
		t.Run(name, func(t *testing.T) {
			var older []*alert
			before := func(s *site) { older = s.raiseMany(c.precautions, selectedByAll) }
			peopleStory{kind: pagerDuty, before: before}.run(t, func(s *site, _ destination) {
				sent := s.raiseMany(c.resolves, selectedByAll)
				s.pass(2 * time.Minute)
				s.do(setState(scomtest.Closed), older...)
				s.do(setState(scomtest.Closed), sent...)
				s.raiseMany(c.triggers, selectedByAll)
				s.pass(overdue + moment)
				if _, status := s.leader(); status.Verdict.Level != c.want {
					s.t.Errorf("got %+v, want %s", status.Verdict, c.want)
				}
			})
		})
	}
}
