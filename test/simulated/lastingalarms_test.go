package simulated

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// newPipelines are the ways in which the pipelines of a pair are replaced.
var newPipelines = map[string]func(w *world){
	"new settings": func(w *world) {
		w.change("primary", `"UpperTimeoutBound": 20`, `"UpperTimeoutBound": 21`)
	},
	"a failover": func(w *world) {
		w.stop("primary")
	},
	"a restart": func(w *world) {
		w.stop("secondary")
		w.stop("primary")
		w.start("primary")
		w.start("secondary")
	},
}

// severitiesAt lists the events of one kind of alarm that a receiver has got.
func severitiesAt(l *publishertest.Receiver, kind string) (all []int) {
	for _, e := range l.Received() {
		if strings.HasSuffix(e.ExternalID, "::"+kind) {
			all = append(all, e.Severity)
		}
	}
	return all
}

// A new pipeline of a destination with Groups first asks for SCOM's clock. The console's delay lets the sender look at the alarms between
// that answer and the next.
func TestAnAlarmAboutSCOMOutlastsItsPipeline_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const delay = 3 * time.Second
	deleteGroup := func(w *world) { w.group.DeleteGroup("Contoso.SQL") }
	faults := map[string]struct {
		groups, alarm string
		begin         func(w *world)
	}{
		"the only group is missing": {groups: `"Contoso.SQL"`, alarm: "scom-outage", begin: deleteGroup},
		"one group is missing":      {groups: `"Contoso.SQL", "Contoso.Web"`, alarm: "group-missing", begin: deleteGroup},
		"only queries by id work": {groups: `"Contoso.SQL"`, alarm: "scom-outage", begin: func(w *world) {
			w.consoles[0].SetFaults(scomtest.Faults{Latency: delay, FailsCriteria: "LastModified"})
		}},
	}
	for name, fault := range faults {
		for event, replace := range newPipelines {
			t.Run(name+"/"+event, func(t *testing.T) {
				s := site{
					nodes:    2,
					settings: quick + `"OutageAlertAfter": 30,` + strings.Replace(hook, `"Type"`, `"Groups": [`+fault.groups+`], "Type"`, 1),
					scom:     scomtest.Options{Groups: map[string][]string{"Contoso.SQL": nil, "Contoso.Web": nil}},
				}
				inWorld(t, s, func(w *world) {
					l := w.openHook()
					defer l.Close()
					expect := func(when string, want ...int) {
						w.t.Helper()
						if got := severitiesAt(l, fault.alarm); !slices.Equal(got, want) {
							w.t.Fatalf("%s: got alarms of the severities %v, want %v", when, got, want)
						}
					}
					w.formed()
					w.consoles[0].SetFaults(scomtest.Faults{Latency: delay})
					w.pass(time.Minute)
					fault.begin(w)
					w.pass(5 * time.Minute)
					expect("before "+event, 5)
					replace(w)
					w.pass(5 * time.Minute)
					expect("after "+event, 5)
					w.group.SetMembers("Contoso.SQL", nil)
					w.consoles[0].SetFaults(scomtest.Faults{})
					w.pass(3 * time.Minute)
					expect("after the repair", 5, 0)
				})
			})
		}
	}
}

// Once the waiting alert is acknowledged in SCOM, the next pipeline has nothing to post that would show the outage.
func TestAPagersOutageOutlastsItsPipeline_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	faults := map[string]struct {
		status       int
		acknowledged bool
	}{
		"the key is rejected":          {status: http.StatusUnauthorized, acknowledged: true},
		"only 429":                     {status: http.StatusTooManyRequests, acknowledged: true},
		"only 429, and an alert waits": {status: http.StatusTooManyRequests},
	}
	for name, fault := range faults {
		for event, replace := range newPipelines {
			t.Run(name+"/"+event, func(t *testing.T) {
				withRecipe(t, printedRecipe(t, "pagerduty"), site{nodes: 2, settings: `"OutageAlertAfter": 30,`}, func(v *vendorSite) {
					expect := func(when string, red bool, want ...int) {
						v.t.Helper()
						verdict := v.status(v.leader()).Verdict
						got := v.own("destination-outage-pagerduty")
						if (verdict.Level == v1.Stopped) != red || !slices.Equal(got, want) {
							v.t.Fatalf("%s: got alarms of the severities %v and %+v, want %v and red: %v", when, got, verdict, want, red)
						}
					}
					v.awaitVoters()
					v.server.SetFaults(publishertest.Faults{Status: fault.status})
					id := v.group.Raise(diskFull)
					v.pass(3 * time.Minute)
					if fault.acknowledged {
						v.group.SetState(id, int(alert.StateAcknowledged), onCall)
					}
					v.pass(time.Minute)
					expect("before "+event, true, 5)
					replace(v.world)
					v.pass(time.Minute)
					expect("a minute after "+event, true, 5)
					v.pass(5 * time.Minute)
					expect("long after "+event, true, 5)
					v.server.SetFaults(publishertest.Faults{})
					if fault.status == http.StatusUnauthorized {
						v.pass(keyPause)
					}
					v.pass(time.Minute)
					expect("after the repair", false, 5, 0)
				})
			})
		}
	}
}

// In a quiet hour only a heartbeat shows that a LAM is down, and the next pipeline sends none before it has read SCOM.
func TestAnIdleLAMsOutageOutlastsItsPipeline_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const alarm = "destination-outage-default"
	for event, replace := range newPipelines {
		t.Run(event, func(t *testing.T) {
			settings := `"UpperTimeoutBound": 20, "HeartbeatSeconds": 60, "OutageAlertAfter": 30,` + hook
			inWorld(t, site{nodes: 2, settings: settings}, func(w *world) {
				l := w.openHook()
				defer l.Close()
				w.formed()
				w.lams[0].SetFaults(publishertest.Faults{Status: http.StatusServiceUnavailable})
				w.pass(3 * time.Minute)
				replace(w)
				w.pass(3 * time.Minute)
				if got := severitiesAt(l, alarm); !slices.Equal(got, []int{5}) {
					w.t.Fatalf("got alarms of the severities %v, want one that is open", got)
				}
				w.lams[0].SetFaults(publishertest.Faults{})
				w.pass(time.Minute)
				if got := severitiesAt(l, alarm); !slices.Equal(got, []int{5, 0}) {
					w.t.Errorf("after the repair: got alarms of the severities %v, want one and its clear", got)
				}
			})
		})
	}
}
