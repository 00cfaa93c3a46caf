package simulated

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

const (
	sqlArticle = "Shrink *it* <!channel> [now](http://x)"
	byPack     = `"Filter": "managementPack == 'SQL' and severity == 'Error'",` + quick
	withHelp   = `"Mapping": {"custom_info.help": "knowledge"},`
)

func (w *world) raiseInPack(pack string, n int) []string {
	rule := scomtest.Rule{Name: "Disk", Pack: pack, Articles: []scomtest.Article{{Sections: []scomtest.Section{{Title: "Resolution", Text: sqlArticle}}}}}
	w.group.SetRule(rule)
	return w.group.RaiseAll(slices.Repeat([]scomtest.Alert{rule.Alert(diskFull)}, n))
}

// raiseBoth raises an alert that byPack selects, and one of another team.
func (w *world) raiseBoth() (ours, other string) {
	return strings.ToLower(w.raiseInPack("SQL", 1)[0]), strings.ToLower(w.raiseInPack("Web", 1)[0])
}

func (w *world) failLookUps() {
	w.consoles[0].SetFaults(scomtest.Faults{Path: scomtest.LookUpsPath, Status: 503})
}

func (w *world) hasAfter(d time.Duration, l *publishertest.Receiver, ids ...string) {
	w.t.Helper()
	w.pass(d)
	if l.IDCount() != len(ids) || slices.ContainsFunc(ids, func(id string) bool { _, has := l.Latest(id); return !has }) {
		w.t.Fatalf("got %d alerts, want %d; the status: %s", l.IDCount(), len(ids), w.status(w.leader()).Verdict.Text)
	}
}

func (w *world) hasArticle(id string) bool {
	e, _ := w.lams[0].Latest(id)
	return strings.Contains(string(e.Body), "Shrink")
}

func (w *world) traceSays(id, want string) {
	w.t.Helper()
	if got := fmt.Sprint(w.trace(w.leader(), id).Alerts); !strings.Contains(got, want) {
		w.t.Errorf("trace: got %s, want %q", got, want)
	}
}

func TestNothingIsLookedUpUnlessItDecides(t *testing.T) {
	for name, settings := range map[string]string{
		"unused": "", "false": `"Filter": "rule == 'x' and severity == 'Warning'",` + withHelp, "true": `"Filter": "rule == 'x' or severity == 'Error'",`,
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{settings: settings + quick}, func(w *world) {
				ids := w.raiseInPack("SQL", 2)
				if name == "false" {
					ids = nil
				}
				if w.hasAfter(3*time.Minute, w.lams[0], ids...); w.consoles[0].Counters().LookUps > 0 {
					t.Error("rules were looked up")
				}
			})
		})
	}
}

func TestANewAlertWaitsAMinuteForItsLookUpAndDelaysNobodyElse(t *testing.T) {
	inWorld(t, site{settings: byPack + withHelp + strings.Replace(hook, `"Type"`, `"Filter": "", "Mapping": {}, "Type"`, 1)}, func(w *world) {
		all := w.openHook()
		defer all.Close()
		w.pass(20 * time.Second)
		w.consoles[0].SetFaults(scomtest.Faults{Path: scomtest.LookUpsPath, Hang: true})
		ours, other := w.raiseBoth()
		w.hasAfter(1100*time.Millisecond, all, ours, other)
		w.hasAfter(57*time.Second, w.lams[0])
		w.traceSays(ours, "waits for SCOM to return its rule")
		w.hasAfter(4*time.Second, w.lams[0], ours, other)
		w.traceSays(other, "rule or article could not be read")
		w.group.SetState(other, scomtest.Closed, onCall)
		w.await("the close", 2*time.Second, func() bool { e, _ := w.lams[0].Latest(other); return e.ResolutionState == scomtest.Closed })
	})
}

func TestOlderAlertsWaitForTheirLookUpsAcrossAFailover(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, settings: byPack + `"ReconcileMinutes": 1440,`}, func(w *world) {
		w.failLookUps()
		ours, other := w.raiseBoth()
		for _, id := range []string{ours, other} {
			w.group.Update(id, onCall, func(a *scomtest.Alert) { a.TimeAdded = time.Now().Add(-time.Hour) })
		}
		w.pass(5 * time.Minute)
		if v := w.status(w.leader()).Verdict; v.Level != v1.Degraded || !wordingtest.HasExplanation(v.Text, alert.CauseLookupsDelayed) {
			t.Errorf("the status is %+v", v)
		}
		w.stop(w.leader())
		w.group.Repeat(other)
		w.hasAfter(5*time.Minute, w.lams[0])
		w.consoles[0].Heal()
		w.hasAfter(35*time.Second, w.lams[0], ours)
		w.traceSays(other, "Web")
	})
}

func TestANewLeaderTakesOnlyUndecidedAlertsForNew_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, age := range []time.Duration{3 * time.Second, 20 * time.Second, 200 * time.Second} {
		t.Run(age.String(), func(t *testing.T) {
			inWorld(t, site{nodes: 3, settings: byPack}, func(w *world) {
				w.pass(20 * time.Second)
				filtered := w.raiseInPack("Web", 2)
				w.pass(age)
				w.failLookUps()
				w.stop(w.leader())
				ours, other := w.raiseBoth()
				w.group.Repeat(filtered[0])
				w.hasAfter(80*time.Second, w.lams[0], ours, other)
			})
		})
	}
}

func TestAWaitingAlertStaysNewAcrossARestart(t *testing.T) {
	inWorld(t, site{settings: byPack}, func(w *world) {
		w.pass(20 * time.Second)
		w.failLookUps()
		id := strings.ToLower(w.raiseInPack("SQL", 1)[0])
		w.pass(5 * time.Second)
		w.group.Repeat(id)
		w.pass(50 * time.Second)
		w.stop("primary")
		w.start("primary")
		w.hasAfter(80*time.Second, w.lams[0], id)
	})
}

func (w *world) verdictAfter(d time.Duration, level v1.Level, text string) {
	w.t.Helper()
	w.pass(d)
	if v := w.status(w.leader()).Verdict; v.Level != level || !strings.Contains(fmt.Sprint(v), text) {
		w.t.Errorf("got %+v, want %s with %q", v, level, text)
	}
}

func TestTheStatusIsDegradedUntilLookUpsWorkAgain_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, settings := range map[string]string{"Filter": byPack, "Mapping": withHelp + quick} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{settings: settings}, func(w *world) {
				w.pass(20 * time.Second)
				w.failLookUps()
				w.raiseBoth()
				w.verdictAfter(15*time.Minute, v1.Degraded, "2 alerts were sent without")
				w.consoles[0].Heal()
				w.verdictAfter(40*time.Second, v1.OK, "")
			})
		})
	}
}

func TestTheStatusNamesAWaitingAlertUntilItIsDeleted(t *testing.T) {
	inWorld(t, site{settings: byPack}, func(w *world) {
		w.failLookUps()
		id := w.raiseInPack("SQL", 1)[0]
		w.group.Update(id, onCall, func(a *scomtest.Alert) { a.TimeAdded = time.Now().Add(-time.Hour) })
		w.verdictAfter(time.Minute, v1.Degraded, strings.ToLower(id))
		w.group.Delete(id)
		w.verdictAfter(40*time.Second, v1.OK, "")
	})
}

func TestAMissingArticleDoesNotSendOtherTeamsAlerts(t *testing.T) {
	inWorld(t, site{settings: byPack + withHelp + `"SendRepeatCounts": false,`}, func(w *world) {
		w.pass(20 * time.Second)
		w.consoles[0].SetFaults(scomtest.Faults{Path: "knowledge", Status: 503})
		ours, _ := w.raiseBoth()
		w.hasAfter(3*time.Minute, w.lams[0], ours)
		w.consoles[0].Heal()
		w.pass(time.Minute)
		w.group.Repeat(ours)
		if w.pass(5 * time.Second); w.hasArticle(ours) {
			t.Error("a mere repeat was sent")
		}
		w.group.SetState(ours, scomtest.Closed, onCall)
		w.await("the close has the article", 2*time.Second, func() bool { return w.hasArticle(ours) })
	})
}

func TestAChatGetsTheArticleAsTextAndNoClosesOfOtherTeams_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEach(t, []string{"slack", "teams"}, site{settings: `"Filter": "managementPack == 'SQL'",` + withHelp}, func(v *vendorSite, _ string) {
		ours, other := v.raiseBoth()
		v.sees("the raise", "New")
		if m := v.messages()[0]; m.Markup || !strings.Contains(m.Text, sqlArticle) {
			v.t.Errorf("got %+v, want the article as text", m)
		}
		v.stop("primary")
		v.failLookUps()
		v.start("primary")
		for _, id := range append(v.raiseInPack("Web", 5), ours, other) {
			v.group.SetState(id, scomtest.Closed, onCall)
		}
		v.sees("the closes", "New Closed")
		v.pass(5 * time.Minute)
		v.consoles[0].Heal()
		v.pass(time.Minute)
		v.sees("the look-ups", "New Closed")
		v.awaitLevel(v1.OK)
	})
}

func TestAlertmanagerKeepsTheArticleAfterARestart(t *testing.T) {
	withAlertmanager(t, site{settings: withHelp + quick}, func(w *world, am *alertmanager) {
		w.raiseInPack("SQL", 1)
		w.pass(5 * time.Minute)
		w.stop("primary")
		w.consoles[0].SetFaults(scomtest.Faults{Path: scomtest.LookUpsPath, Latency: 5 * time.Second})
		w.start("primary")
		if w.pass(2 * time.Minute); !strings.Contains(fmt.Sprint(am.Firing()), sqlArticle) {
			t.Errorf("got %v, want the article", am.Firing())
		}
	})
}

func TestSendLooksUpTheArticleButDoesNotDependOnIt(t *testing.T) {
	inWorld(t, site{settings: `"Filter": "severity == 'Warning'",` + withHelp + quick}, func(w *world) {
		first, second := w.raiseBoth()
		w.pass(20 * time.Second)
		for _, id := range []string{first, second} {
			sent, err := w.operator("primary").Send(w.t.Context(), v1.SendOrder{Alert: id})
			if err != nil || sent.Status != v1.SentDelivered || w.hasArticle(id) != (id == first) {
				t.Errorf("got %+v, %v; with the article: %t", sent, err, w.hasArticle(id))
			}
			w.failLookUps()
		}
	})
}

func TestAPreviewLooksUpRulesOrSaysThatItCouldNot(t *testing.T) {
	inWorld(t, site{settings: quick}, func(w *world) {
		w.group.SetState(w.raiseInPack("SQL", 10)[0], scomtest.Closed, onCall)
		w.raiseInPack("Web", 20)
		w.awaitDelivered(time.Minute)
		text := strings.Replace(w.settingsOf("primary").Text, "{", `{"Filter": "managementPack == 'SQL' and !closed",`, 1)
		w.failLookUps()
		for _, want := range []int{30, 10} {
			s, err := w.operator("primary").Simulate(w.t.Context(), []byte(text), v1.SimulateQuery{})
			if err != nil {
				t.Fatal(err)
			}
			if d := s.Destinations[0]; s.Tried != 30 || d.SentThen != want || strings.Contains(fmt.Sprint(d.Warnings), "looked up") != (want == 30) {
				t.Errorf("got %+v, want %d sent", s, want)
			}
			w.consoles[0].Heal()
		}
	})
}

func TestADeletedAlertStopsWaitingForItsLookUp(t *testing.T) {
	inWorld(t, site{settings: byPack}, func(w *world) {
		w.pass(20 * time.Second)
		w.failLookUps()
		id := w.raiseInPack("SQL", 1)[0]
		w.pass(5 * time.Second)
		w.group.Delete(id)
		w.hasAfter(5*time.Minute, w.lams[0])
		w.awaitLevel(v1.OK)
	})
}

func TestAChangeOfAnOlderAlertPassesTheLookUpsAfterARestart_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	// With the first Filter, the alert needs no look-up before its rise. With the second, it is already in the long call.
	for name, filter := range map[string]string{"errors": "severity == 'Error'", "all": "(severity == 'Error' or rule == 'x')"} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{settings: `"Filter": "managementPack == 'SQL' and ` + filter + `",` + quick}, func(w *world) {
				for i := range 100 {
					w.raiseInPack(fmt.Sprint("Web", i), 1)
				}
				id := strings.ToLower(w.raiseInPack("SQL", 1)[0])
				w.group.Update(id, onCall, func(a *scomtest.Alert) { a.Severity = scomtest.Warning })
				w.pass(15 * time.Minute)
				w.raiseInPack("Web", 1) // moves the cursor
				w.pass(3 * time.Minute)
				w.stop("primary")
				w.consoles[0].SetFaults(scomtest.Faults{Path: scomtest.LookUpsPath, Latency: 400 * time.Millisecond})
				w.start("primary")
				w.hasAfter(40*time.Second, w.lams[0])
				w.group.Update(id, onCall, func(a *scomtest.Alert) { a.Severity = scomtest.Error })
				w.hasAfter(15*time.Second, w.lams[0], id)
			})
		})
	}
}
