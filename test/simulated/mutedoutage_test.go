package simulated

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

const (
	moogsoftOutage = "destination-outage-default"
	pagerOutage    = "destination-outage-pagerduty"
	outageReport   = "lam-outage"
)

// moogsoftPatchMutes are the mutes that an operator may choose before Moogsoft is patched.
var moogsoftPatchMutes = map[string]v1.MuteSelection{
	"alarms":             {Alarms: true},
	"all and alarms":     {All: true, Alarms: true},
	"alarms at Moogsoft": {Destination: "default", Alarms: true},
}

// withMoogsoftAndPager runs f in a pair whose outages raise an alarm after a minute.
func withMoogsoftAndPager(t *testing.T, f func(v *vendorSite)) {
	pager := printedRecipe(t, "pagerduty")
	pager["RemindMinutes"] = 10
	withRecipe(t, pager, site{nodes: 2, node: fewHeartbeats(), settings: `"OutageAlertAfter": 60,`}, func(v *vendorSite) {
		v.awaitVoters()
		f(v)
	})
}

// stopMoogsoft closes an alert that Moogsoft has, so that a change waits whatever is muted.
func (v *vendorSite) stopMoogsoft(sentAlert string) {
	v.lams[0].SetFaults(publishertest.Faults{Down: true})
	v.group.SetState(sentAlert, int(alert.StateClosed), onCall)
}

func (v *vendorSite) raiseAndDeliver() string {
	id := v.raise(1)[0]
	v.awaitDelivered(time.Minute)
	return id
}

// expectPagerAlarms checks the triggers and resolves that the pager got for an alarm.
func (v *vendorSite) expectPagerAlarms(when, kind string, want ...string) {
	v.t.Helper()
	var got []string
	for _, e := range v.pager.Received() {
		var event struct {
			Action string `json:"event_action"`
			Key    string `json:"dedup_key"`
		}
		if json.Unmarshal(e.Body, &event); strings.HasSuffix(event.Key, kind) {
			got = append(got, event.Action)
		}
	}
	if !slices.Equal(got, want) {
		v.t.Fatalf("%s: the pager got %q for %s, want %q", when, got, kind, want)
	}
}

// expectMoogsoftAlarms checks the severities of the events that Moogsoft got for an alarm.
func (w *world) expectMoogsoftAlarms(when, kind string, want ...int) {
	w.t.Helper()
	if got := w.own(kind); !slices.Equal(got, want) {
		w.t.Fatalf("%s: Moogsoft got the severities %v for %s, want %v", when, got, kind, want)
	}
}

func TestAnOutageWithinAMuteOfAlarmsPagesNobody_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, selection := range moogsoftPatchMutes {
		t.Run(name, func(t *testing.T) {
			withMoogsoftAndPager(t, func(v *vendorSite) {
				id := v.raiseAndDeliver()
				mute := v.orderedMute("primary", selection)
				v.stopMoogsoft(id)
				v.pass(5 * time.Minute)
				v.stop("primary")
				v.pass(5 * time.Minute)
				if verdict := v.status("secondary").Verdict; verdict.Level != v1.Stopped {
					v.t.Errorf("got %+v, want a red status despite the mute", verdict)
				}

				// The mute ends before the connector has noticed that Moogsoft is back.
				v.lams[0].SetFaults(publishertest.Faults{})
				if _, err := v.operator("secondary").EndMute(v.t.Context(), mute.ID); err != nil {
					v.t.Fatal(err)
				}
				v.pass(5 * time.Minute)
				v.expectPagerAlarms("afterwards", moogsoftOutage)
				v.expectMoogsoftAlarms("afterwards", outageReport)
			})
		})
	}
}

func TestAnOutageThatOutlastsAMuteOfAlarmsPagesAtItsEnd_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	mutes := maps.Clone(moogsoftPatchMutes)
	mutes["alarms at the pager"] = v1.MuteSelection{Destination: "pagerduty", Alarms: true}
	for name, selection := range mutes {
		t.Run(name, func(t *testing.T) {
			withMoogsoftAndPager(t, func(v *vendorSite) {
				id := v.raiseAndDeliver()
				mute := v.muteForMinutes(5, selection)
				v.stopMoogsoft(id)
				v.pass(time.Until(mute.Until) - time.Second)
				v.expectPagerAlarms("during the mute", moogsoftOutage)

				v.pass(30 * time.Second)
				v.expectPagerAlarms("after the mute", moogsoftOutage, "trigger")

				v.lams[0].SetFaults(publishertest.Faults{})
				v.pass(2 * time.Minute)
				v.expectPagerAlarms("after the repair", moogsoftOutage, "trigger", "resolve")
				v.expectMoogsoftAlarms("after the repair", outageReport, 5, 0)
			})
		})
	}
}

func (w *world) muteForMinutes(minutes int64, selection v1.MuteSelection) v1.Mute {
	w.t.Helper()
	mute, err := w.operator(w.leader()).Mute(w.t.Context(), v1.MuteOrder{MuteSelection: selection, Seconds: 60 * minutes, Comment: "patching"})
	if err != nil {
		w.t.Fatal(err)
	}
	return mute
}

func TestAMuteStopsTheRemindersOfAnOutageButNotItsClear_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withMoogsoftAndPager(t, func(v *vendorSite) {
		v.stopMoogsoft(v.raiseAndDeliver())
		v.pass(3 * time.Minute)
		v.orderedMute("primary", v1.MuteSelection{Destination: "default", Alarms: true})
		v.pass(12 * time.Minute)
		v.expectPagerAlarms("during the mute", moogsoftOutage, "trigger")

		v.lams[0].SetFaults(publishertest.Faults{})
		v.pass(time.Minute)
		v.expectPagerAlarms("after the repair", moogsoftOutage, "trigger", "resolve")
	})
}

func TestNoMuteHoldsBackAPagersOutage(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withMoogsoftAndPager(t, func(v *vendorSite) {
		v.orderedMute("primary", v1.MuteSelection{Alarms: true})
		v.orderedMute("primary", v1.MuteSelection{Destination: "pagerduty", Alarms: true})
		v.server.SetFaults(publishertest.Faults{Status: http.StatusServiceUnavailable})
		v.group.Raise(diskFull)
		v.pass(4 * time.Minute)
		v.expectMoogsoftAlarms("during the mutes", pagerOutage, 5)
	})
}
