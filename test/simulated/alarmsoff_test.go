package simulated

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// alarmsOff has Moogsoft do without alarms, beside a webhook that gets them. keys are further keys of Moogsoft's entry.
func alarmsOff(keys string) string {
	const timing = `"LowerTimeoutBound": 2, "UpperTimeoutBound": 20, "OutageAlertAfter": 30, "HeartbeatSeconds": 60,`
	return timing + strings.Replace(hook, `[`, `[{`+keys+`"Name": "default", "Alarms": false}, `, 1)
}

// awaitAlarm waits until the receiver's events of this kind have these severities.
func (w *world) awaitAlarm(at *publishertest.Receiver, kind string, severities ...int) {
	w.t.Helper()
	w.await("the alarm "+kind, 10*time.Minute, func() bool { return slices.Equal(ownAt(at, kind), severities) })
}

func TestAlarmsThatOthersGetAreWithheld_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for kind, c := range map[string]struct {
		nodes int
		fault func(w *world)
	}{
		"scom-outage": {nodes: 1, fault: func(w *world) { w.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable}) }},
		"scom-logon": {nodes: 1, fault: func(w *world) {
			w.changePassword("changed")
		}},
		"stopped-primary": {nodes: 1, fault: func(w *world) { w.breakDisk("primary") }},
		"noleader": {nodes: 3, fault: func(w *world) {
			w.stop("witness")
			w.stop("primary")
		}},
	} {
		t.Run(kind, func(t *testing.T) {
			inWorld(t, site{nodes: c.nodes, settings: alarmsOff("")}, func(w *world) {
				other := w.openHook()
				defer other.Close()
				w.raise(1)
				w.awaitDelivered(time.Minute)
				w.await("a heartbeat", 2*time.Minute, func() bool { return len(w.own("heartbeat")) > 0 })
				c.fault(w)
				w.awaitAlarm(other, kind, 5)
				w.pass(5 * time.Minute)
				for _, e := range w.lams[0].Received() {
					if strings.HasPrefix(e.ExternalID, "scomconnector::") && !strings.HasSuffix(e.ExternalID, "::heartbeat") {
						t.Errorf("got %s with the severity %d, want only heartbeats", e.ExternalID, e.Severity)
					}
				}
			})
		})
	}
}

func TestADestinationWithoutAlarmsHearsOnlyOfItsOwnOutage(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{settings: alarmsOff("")}, func(w *world) {
		other := w.openHook()
		defer other.Close()
		for _, down := range []*publishertest.Receiver{other, w.lams[0]} {
			w.pass(time.Minute)
			down.SetFaults(publishertest.Faults{Status: http.StatusServiceUnavailable})
			w.raise(1)
			w.pass(3 * time.Minute)
			down.SetFaults(publishertest.Faults{})
			w.pass(3 * time.Minute)
		}
		w.awaitAlarm(other, "destination-outage-default", 5, 0)
		w.awaitOwn("lam-outage", 5, 0)
		if got := w.own("destination-outage-hook"); len(got) > 0 {
			t.Errorf("got the severities %v about the other destination, want none", got)
		}
	})
}

// The loss of its only group has the kind of SCOM's outage, but no other destination is told.
func TestADestinationWithoutAlarmsHearsOfItsMissingGroup_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for kind, groups := range map[string]string{"group-missing": `"Contoso.SQL", "Contoso.Web"`, "scom-outage": `"Contoso.SQL"`} {
		t.Run(kind, func(t *testing.T) {
			scom := scomtest.Options{Groups: map[string][]string{"Contoso.SQL": nil, "Contoso.Web": nil}}
			inWorld(t, site{settings: alarmsOff(`"Groups": [` + groups + `], `), scom: scom}, func(w *world) {
				other := w.openHook()
				defer other.Close()
				w.pass(time.Minute)
				w.group.DeleteGroup("Contoso.SQL")
				w.pass(15 * time.Minute)
				if got, others := w.own(kind), ownAt(other, kind); !slices.Equal(got, []int{5}) || len(others) > 0 {
					t.Errorf("got the severities %v, and %v at the other destination; want one alarm, and none", got, others)
				}
			})
		})
	}
}

func TestAnAlarmFromBeforeTheKeyGetsItsClearAndNoReminder_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withRecipe(t, reminding(t, "pagerduty", 1), site{settings: `"OutageAlertAfter": 30,`}, func(v *vendorSite) {
		v.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
		v.await("the page", 5*time.Minute, func() bool { return v.seen() == "triggered" })
		v.change("primary", `"RemindMinutes":1`, `"RemindMinutes":1, "Alarms": false`)
		v.pass(10 * time.Second)
		before := len(v.server.Received())
		v.pass(5 * time.Minute)
		if more := len(v.server.Received()) - before; before == 0 || more > 0 || v.seen() != "triggered" {
			t.Fatalf("got %d events after the first %d, and the incidents %q; want none, and one that is open", more, before, v.seen())
		}
		v.consoles[0].SetFaults(scomtest.Faults{})
		v.await("the resolve", 10*time.Minute, func() bool { return v.seen() == "resolved" })
	})
}

func TestADestinationWithoutAlarmsHearsThatItsRejectedAlertsBlockIt(t *testing.T) {
	inWorld(t, site{settings: alarmsOff("")}, func(w *world) {
		defer w.openHook().Close()
		w.lams[0].SetFaults(publishertest.Faults{RejectRules: []publishertest.RejectRule{publishertest.MappingFailsOn("poison", http.StatusBadRequest)}})
		w.group.RaiseAll(slices.Repeat([]scomtest.Alert{{Name: "poison", Severity: scomtest.Error}}, 1500))
		w.await("the alarm", 10*time.Minute, func() bool { return slices.Contains(w.own("full"), 5) })
	})
}
