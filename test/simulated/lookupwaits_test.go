package simulated

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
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

func TestAlertsThatQueueBehindSlowLookUpsReachOnlyTheirTeam_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	// The alerts of 200 monitors are more than SCOM is asked for at once.
	for latency, monitors := range map[time.Duration]int{time.Second: 45, 2 * time.Second: 200, 3 * time.Second: 45} {
		t.Run(latency.String(), func(t *testing.T) {
			inWorld(t, site{settings: byPack + withHelp}, func(w *world) {
				w.pass(20 * time.Second)
				w.consoles[0].SetFaults(scomtest.Faults{Latency: latency})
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
		"all hang":             {Path: scomtest.LookUpsPath, Hang: true},
		"all fail slowly":      {Path: scomtest.LookUpsPath, Status: 503, Latency: 3 * time.Second},
		"monitors hang":        {Path: "monitorinformation", Hang: true},
		"monitors fail slowly": {Path: "monitorinformation", Status: 503, Latency: 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{settings: byPack}, func(w *world) {
				w.pass(20 * time.Second)
				w.consoles[0].SetFaults(fault)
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
		w.net.SetRoundTrip(host("primary"), "scom1", time.Second)
		id := strings.ToLower(w.raiseInPack("SQL", 1)[0])
		w.consoles[0].SetFaults(scomtest.Faults{Path: id, Hang: true})
		w.pass(5 * time.Second)
		w.raiseOfNewMonitors("Web", 90)
		w.hasAfter(50*time.Second, w.lams[0])
		w.hasAfter(15*time.Second, w.lams[0], id)
	})
}

// raiseOld raises an alert that is too old to be sent while its Filter is undecided.
func (w *world) raiseOld(pack string) string {
	id := strings.ToLower(w.raiseInPack(pack, 1)[0])
	w.group.Update(id, onCall, func(a *scomtest.Alert) { a.TimeAdded = time.Now().Add(-time.Hour) })
	return id
}

func TestAnOlderAlertWaitsOnlyAMinuteForItsMapping(t *testing.T) {
	for name, c := range map[string]struct{ settings, fails string }{
		"no Filter":                   {quick, "knowledge"},
		"the pack is known":           {byPack, "knowledge"},
		"the rest of the Filter says": {`"Filter": "severity == 'Error' or managementPack == 'Web'",` + quick, scomtest.LookUpsPath},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{settings: c.settings + withHelp}, func(w *world) {
				w.pass(20 * time.Second)
				w.consoles[0].SetFaults(scomtest.Faults{Path: c.fails, Status: 500})
				var ids []string
				for range 150 { // so many are read again only every two minutes
					ids = append(ids, w.raiseOld("SQL"))
				}
				w.hasAfter(58*time.Second, w.lams[0])
				w.hasAfter(6*time.Second, w.lams[0], ids...)
				w.verdictAfter(time.Minute, v1.Degraded, "150 alerts were sent without")
			})
		})
	}
}

func TestAnOlderAlertGetsItsArticleAfterALongWaitForItsFilter(t *testing.T) {
	inWorld(t, site{settings: byPack + withHelp}, func(w *world) {
		w.pass(20 * time.Second)
		w.failLookUps()
		id := w.raiseOld("SQL")
		w.hasAfter(5*time.Minute, w.lams[0])
		w.consoles[0].Heal()
		if w.hasAfter(35*time.Second, w.lams[0], id); !w.hasArticle(id) {
			t.Error("the alert lacks its article")
		}
	})
}

func TestAReconcileAsksAgainForARuleThatSCOMDidNotFind(t *testing.T) {
	for name, mapping := range map[string]string{"Filter": "", "Filter and Mapping": withHelp} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{settings: byPack + mapping + `"ReconcileMinutes": 5,`}, func(w *world) {
				w.pass(2 * time.Minute) // the first reconcile is over
				id := strings.ToLower(w.raiseInPack("SQL", 1)[0])
				rule := scomtest.Rule{Name: "Disk", Pack: "SQL"}
				rule, _ = w.group.Rule(rule.ID())
				w.group.DeleteRule(rule.ID())
				w.hasAfter(10*time.Second, w.lams[0])
				w.group.SetRule(rule)
				if w.hasAfter(5*time.Minute, w.lams[0], id); w.hasArticle(id) != (mapping != "") {
					t.Errorf("with the article: got %t", w.hasArticle(id))
				}
			})
		})
	}
}

func TestARuleThatStaysDeletedCostsEachReconcileTwoRequests(t *testing.T) {
	inWorld(t, site{settings: byPack + `"ReconcileMinutes": 5,`}, func(w *world) {
		w.pass(2 * time.Minute)
		w.raiseInPack("SQL", 5)
		w.group.DeleteRule(scomtest.Rule{Name: "Disk", Pack: "SQL"}.ID())
		w.pass(10 * time.Second)
		before := w.consoles[0].Counters().LookUps
		for range 60 {
			w.verdictAfter(5*time.Second, v1.OK, "")
		}
		if got := w.consoles[0].Counters().LookUps - before; got != 2 || w.lams[0].IDCount() != 0 {
			t.Errorf("got %d requests and %d alerts, want 2 and none", got, w.lams[0].IDCount())
		}
	})
}
