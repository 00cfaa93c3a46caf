package convergence

import (
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// gotAlarm reports whether an alarm was ever raised at the receiver whose kind begins with prefix.
func (r *receiver) gotAlarm(prefix string) bool {
	return slices.ContainsFunc(r.otherKeys(), func(key string) bool {
		_, events := r.state(key)
		return strings.Contains(key, "::"+prefix) && slices.ContainsFunc(events, func(e event) bool { return !e.closes })
	})
}

func TestAfterASharedOutageOnlyADestinationThatStaysDownIsReported(t *testing.T) {
	testmain.SkipUnlessReal(t)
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

// expectAlarm checks the events of an alarm, such as "open close".
func (s *site) expectAlarm(d destination, kind, want string) {
	s.t.Helper()
	var got []string
	for _, key := range d.otherKeys() {
		if _, events := d.state(key); strings.HasSuffix(key, "::"+kind) {
			for _, e := range events {
				got = append(got, map[bool]string{false: "open", true: "close"}[e.closes])
			}
		}
	}
	if strings.Join(got, " ") != want {
		s.t.Fatalf("%s got %q for %s, want %q", d.host, got, kind, want)
	}
}

func TestAfterANetworkCutSCOMIsReportedOnlyIfItStaysDown(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, f := range []fault{down, unavailable} {
		plainStory(t, 1, pagerDuty, nil, func(s *site, to destination) {
			cut := func(afterwards scomtest.Faults) {
				s.setFault(to, f)
				s.setConsole(scomtest.Faults{Status: 503})
				s.pass(3 * time.Minute)
				s.setFault(to, healthy)
				s.setConsole(afterwards)
				s.pass(time.Minute)
			}
			for range 8 { // chance decides which one is tried first
				cut(scomtest.Faults{})
			}
			if to.gotAlarm("scom-outage") {
				s.t.Fatal("got an alarm about an outage that was over")
			}
			if cut(scomtest.Faults{Status: 503}); !to.gotAlarm("scom-outage") {
				s.t.Error("got no alarm although SCOM stays down")
			}
		})
	}
}

func TestWithoutATestEventOneAlarmIsTriedDuringANetworkCut(t *testing.T) {
	testmain.SkipUnlessReal(t)
	peopleStory{kind: serviceNow}.run(t, func(s *site, to destination) {
		other := s.versions[0].destinations[1]
		cut := func(back ...destination) {
			s.setFault(to, down)
			s.setFault(other, down)
			s.setConsole(scomtest.Faults{Status: 503})
			s.pass(4 * time.Minute)
			s.setConsole(scomtest.Faults{})
			for _, d := range back {
				s.setFault(d, healthy)
			}
			s.pass(time.Minute)
		}
		for range 8 {
			cut(to, other)
		}
		s.expectAlarm(to, "destination-outage-lam", "")
		cut(to)
		s.expectAlarm(to, "destination-outage-lam", "open")
	})
}

func TestAMissingGroupPagesOnceAcrossARestart(t *testing.T) {
	testmain.SkipUnlessReal(t)
	plainStory(t, 1, pagerDuty, []string{webServers, databases}, func(s *site, to destination) {
		s.scom.DeleteGroup(webServers)
		s.pass(30 * time.Second)
		s.expectAlarm(to, "group-missing", "")
		s.pass(15 * time.Minute)
		s.expectAlarm(to, "group-missing", "open")
		s.crashLeader()
		s.pass(2 * time.Minute)
		s.expectAlarm(to, "group-missing", "open")
		s.edit(func(d *destination) { d.groups = []string{databases} })
		s.expectAlarm(to, "group-missing", "open close")
		s.expectAlarm(to, "scom-outage", "")
	})
}
