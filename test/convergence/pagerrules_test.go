package convergence

import (
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
)

// Somebody may have resolved the incident while the alert was a warning.
func TestEachRiseIsATrigger(t *testing.T) {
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
