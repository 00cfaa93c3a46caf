package simulated

import (
	"slices"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/test/testmain"
)

func TestTheAlarmAboutAChatThatWasAddedLaterIsAWarning(t *testing.T) {
	inWorld(t, site{settings: quick + `"OutageAlertAfter": 30,`}, func(w *world) {
		w.pass(time.Minute)
		w.more += `"Destinations": [{"Name": "chat", "Type": "teams", "Url": "http://localhost:81", "UrlSecret": "plain:/workflows/1?sig=abc"}],`
		if _, err := w.operator("primary").ApplySettings(w.t.Context(), []byte(w.clusterText()), 1, 0); err != nil {
			w.t.Fatal(err)
		}
		w.pass(10 * time.Second)
		w.raise(1)
		w.pass(2 * time.Minute)
		if got := w.own("destination-outage-chat"); !slices.Equal(got, []int{2}) {
			w.t.Errorf("got the severities %v, want one warning", got)
		}
	})
}

func TestTheRowAndTheVerdictAgreeOnAnIdleDestination_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 2, lams: 2, settings: quick + `"OutageAlertAfter": 30,`}, func(w *world) {
		w.formed()
		want := func(when string, after time.Duration, level v1.Level, row v1.Condition) {
			w.pass(after)
			for _, node := range w.members {
				if s := w.status(node); s.Verdict.Level != level || s.Destinations[0].Condition != row || s.Leader != "primary" {
					w.t.Errorf("%s, on %s: got %+v and %+v under %s, want %s and %s", when, node, s.Verdict, s.Destinations[0], s.Leader, level, row)
				}
			}
		}
		w.net.Cut(host("primary"), "lam1")
		want("a short fault", time.Minute, v1.OK, v1.ConditionOK)
		want("one LAM is left", 2*time.Minute, v1.Degraded, v1.ConditionCaution)
		w.net.Cut(host("primary"), "lam2")
		want("no LAM is left", 3*time.Minute, v1.Stopped, v1.ConditionFailing)
		w.net.Heal(host("primary"), "lam1")
		w.net.Heal(host("primary"), "lam2")
		want("afterwards", 30*time.Second, v1.OK, v1.ConditionOK)
		if got := w.own("lam-outage"); len(got) > 0 {
			w.t.Errorf("got the alarms %v, want none", got)
		}
	})
}
