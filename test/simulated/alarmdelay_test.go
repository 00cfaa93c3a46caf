package simulated

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// alarmedOutages are faults with the alarm that the webhook gets about each.
var alarmedOutages = map[string]struct {
	alarm      string
	begin, end func(w *world)
}{
	"SCOM": {
		alarm: "scom-outage",
		begin: func(w *world) { w.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable}) },
		end:   func(w *world) { w.consoles[0].Heal() },
	},
	"Moogsoft": {
		alarm: "destination-outage-default",
		begin: func(w *world) { w.lams[0].SetFaults(publishertest.Faults{Status: http.StatusServiceUnavailable}) },
		end:   func(w *world) { w.lams[0].SetFaults(publishertest.Faults{}) },
	},
}

// withHook runs a site with the default OutageAlertAfter of five minutes, and a webhook that gets the alarms.
func withHook(t *testing.T, nodes int, play func(w *world, l *publishertest.Receiver)) {
	inWorld(t, site{nodes: nodes, node: fewHeartbeats(), settings: `"UpperTimeoutBound": 20,` + hook}, func(w *world) {
		l := w.openHook()
		defer l.Close()
		w.formed()
		w.pass(time.Minute)
		play(w, l)
	})
}

func (w *world) expectAlarms(l *publishertest.Receiver, kind, when string, want ...int) {
	w.t.Helper()
	if got := severitiesAt(l, kind); !slices.Equal(got, want) {
		w.t.Fatalf("%s: got %s with the severities %v, want %v", when, kind, got, want)
	}
}

func TestANewPipelineContinuesTheWaitForAnAlarm_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, outage := range alarmedOutages {
		for event, replace := range newPipelines {
			t.Run(name+"/"+event, func(t *testing.T) {
				withHook(t, 3, func(w *world, l *publishertest.Receiver) {
					outage.begin(w)
					w.raise(1)
					w.pass(4 * time.Minute)
					replace(w)
					w.pass(50 * time.Second)
					w.expectAlarms(l, outage.alarm, "before OutageAlertAfter")
					w.pass(time.Minute)
					w.expectAlarms(l, outage.alarm, "after OutageAlertAfter", 5)
					outage.end(w)
					w.pass(time.Minute)
					w.expectAlarms(l, outage.alarm, "after the repair", 5, 0)

					outage.begin(w)
					w.raise(1)
					w.pass(4 * time.Minute)
					w.expectAlarms(l, outage.alarm, "in the next outage", 5, 0)
				})
			})
		}
	}
}

// The server may have been back in between, and be starting again now.
func TestTimeWithoutARunningNodeDoesNotCountForAnAlarm_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, outage := range alarmedOutages {
		t.Run(name, func(t *testing.T) {
			withHook(t, 1, func(w *world, l *publishertest.Receiver) {
				outage.begin(w)
				w.raise(1)
				w.pass(time.Minute)
				w.stop("primary")
				w.pass(time.Hour)
				w.start("primary")
				w.pass(3 * time.Minute)
				w.expectAlarms(l, outage.alarm, "after four minutes with a node")
				w.pass(90 * time.Second)
				w.expectAlarms(l, outage.alarm, "after more than five", 5)
			})
		})
	}
}

func TestADestinationThatAskedForALongPauseIsTriedBeforeItsAlarm_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{settings: hook}, func(w *world) {
		l := w.openHook()
		defer l.Close()
		w.pass(time.Minute)
		w.lams[0].SetFaults(publishertest.Faults{Status: http.StatusServiceUnavailable, RetryAfter: "330"})
		w.raise(1)
		w.pass(30 * time.Second)
		w.lams[0].SetFaults(publishertest.Faults{})
		w.pass(6 * time.Minute)
		w.expectAlarms(l, "destination-outage-default", "after an outage of 30 s")
	})
}
