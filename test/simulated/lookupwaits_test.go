package simulated

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
)

// raiseOfNewMonitors raises three alerts for each of n monitors that no node has seen.
func (w *world) raiseOfNewMonitors(pack string, n int) (ids []string) {
	var all []scomtest.Alert
	for i := range n {
		rule := scomtest.Rule{Name: fmt.Sprint(pack, i), Pack: pack, Monitor: true}
		rule.Articles = []scomtest.Article{{Sections: []scomtest.Section{{Title: "Resolution", Text: sqlArticle}}}}
		w.group.SetRule(rule)
		all = append(all, slices.Repeat([]scomtest.Alert{rule.Alert(diskFull)}, 3)...)
	}
	for _, id := range w.group.RaiseAll(all) {
		ids = append(ids, strings.ToLower(id))
	}
	return ids
}

func TestAlertsThatQueueBehindSlowLookUpsReachOnlyTheirTeam(t *testing.T) {
	// The alerts of 200 monitors are more than SCOM is asked for at once.
	for latency, monitors := range map[time.Duration]int{time.Second: 45, 2 * time.Second: 200, 3 * time.Second: 45} {
		t.Run(latency.String(), func(t *testing.T) {
			inWorld(t, site{settings: byPack + withHelp}, func(w *world) {
				w.pass(20 * time.Second)
				w.consoles[0].Set(scomtest.Faults{Latency: latency})
				w.raiseOfNewMonitors("Web", monitors)
				ours := w.raiseOfNewMonitors("SQL", 10)
				w.verdictAfter(70*time.Second, v1.Degraded, "are waiting")
				w.hasAfter(time.Duration(monitors)*5*latency, w.lams[0], ours...)
				if slices.ContainsFunc(ours, func(id string) bool { return !w.hasArticle(id) }) {
					t.Error("an alert lacks its article")
				}
				w.awaitLevel(v1.OK)
			})
		})
	}
}

func TestAlertsThatQueueBehindFailingLookUpsWaitAMinute(t *testing.T) {
	for name, fault := range map[string]scomtest.Faults{
		"all hang":             {Path: scomtest.LookUps, Hang: true},
		"all fail slowly":      {Path: scomtest.LookUps, Status: 503, Latency: 3 * time.Second},
		"monitors hang":        {Path: "monitorinformation", Hang: true},
		"monitors fail slowly": {Path: "monitorinformation", Status: 503, Latency: 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{settings: byPack}, func(w *world) {
				w.pass(20 * time.Second)
				w.consoles[0].Set(fault)
				all := w.raiseOfNewMonitors("Web", 45)
				w.hasAfter(58*time.Second, w.lams[0])
				w.hasAfter(5*time.Second, w.lams[0], all...)
			})
		})
	}
}

func TestAHangingLookUpEndsAfterAMinuteAlthoughOthersSucceed(t *testing.T) {
	inWorld(t, site{settings: byPack}, func(w *world) {
		w.pass(20 * time.Second)
		w.net.Delay(host("primary"), "scom1", time.Second)
		id := strings.ToLower(w.raiseInPack("SQL", 1)[0])
		w.consoles[0].Set(scomtest.Faults{Path: id, Hang: true})
		w.pass(5 * time.Second)
		w.raiseOfNewMonitors("Web", 90)
		w.hasAfter(50*time.Second, w.lams[0])
		w.hasAfter(15*time.Second, w.lams[0], id)
	})
}
