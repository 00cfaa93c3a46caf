package convergence

import (
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
)

// gotAlarm reports whether an alarm was ever raised at the receiver whose kind begins with prefix.
func (r *receiver) gotAlarm(prefix string) bool {
	return slices.ContainsFunc(r.otherKeys(), func(key string) bool {
		_, events := r.state(key)
		return strings.Contains(key, "::"+prefix) && slices.ContainsFunc(events, func(e event) bool { return !e.closes })
	})
}

func TestAfterASharedOutageOnlyADestinationThatStaysDownIsReported(t *testing.T) {
	warning := selectedByAll
	warning.Severity = scomtest.Warning
	for name, row := range map[string]scomtest.Alert{"an alert waits for both": selectedByAll, "the pager is idle": warning} {
		t.Run(name, func(t *testing.T) {
			peopleStory{kind: pagerDuty}.run(t, func(s *site, to destination) {
				other := s.versions[0].destinations[1]
				outage := func(back ...destination) {
					s.setFault(to, unavailable)
					s.setFault(other, unavailable)
					s.raise(row)
					s.pass(2 * time.Minute)
					for _, d := range back {
						s.setFault(d, healthy)
					}
					s.pass(time.Minute)
				}
				for range 8 { // chance decides which one is tried first
					outage(to, other)
				}
				if to.gotAlarm("destination-outage") || other.gotAlarm("destination-outage") {
					s.t.Fatal("got an alarm about an outage that was over")
				}
				if outage(to); !to.gotAlarm("destination-outage") {
					s.t.Error("got no alarm about the destination that stays down")
				}
			})
		})
	}
}

func TestTheWarningAboutOneAlertmanagerEndsAtTheOtherAfterARestart(t *testing.T) {
	story(t, []*dialect{alertmanager, alertmanager}, func(s *site, to []destination) {
		expect := func(want ...string) {
			s.t.Helper()
			var got []string
			for _, a := range to[0].labelSets.Firing() {
				if strings.Contains(keyOfLabels(a), "destination-outage") {
					got = append(got, a.Labels["severity"])
				}
			}
			if !slices.Equal(got, want) {
				s.t.Fatalf("got alarms of the severities %q, want %q", got, want)
			}
		}
		s.setFault(to[1], unavailable)
		s.raise(selectedByAll)
		s.pass(2 * time.Minute)
		expect("warning")
		s.kill(s.nodes[0])
		s.setFault(to[1], healthy)
		s.start(s.nodes[0])
		s.pass(time.Minute)
		expect()
	})
}
