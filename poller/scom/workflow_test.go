package scom

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// ruleWorld knows the rule of each of its alerts.
type ruleWorld struct {
	*world
	want map[alert.ID]alert.Workflow
}

func withRules(t *testing.T, name string, opt scomtest.Options, console scomtest.ConsoleOptions, test func(*testing.T, ruleWorld)) {
	runInBubble(t, name, func(t *testing.T) {
		w := newWorld(t, opt, []scomtest.ConsoleOptions{console, console}, nil)
		w.group.Raise(scomtest.Alert{Name: "first"})
		_, _, _ = w.poll(alert.Query{}) // logs on
		test(t, ruleWorld{w, map[alert.ID]alert.Workflow{}})
	})
}

func withUsualRules(t *testing.T, name string, test func(*testing.T, ruleWorld)) {
	withRules(t, name, scomtest.Options{}, scomtest.ConsoleOptions{}, test)
}

func numberedRule(n int) (scomtest.Rule, alert.Workflow) {
	w := alert.Workflow{Rule: fmt.Sprint(`Rule "ü" `, n), RuleName: fmt.Sprint("Rule.", n), ManagementPack: fmt.Sprint("Pack.", n), TargetClass: "Disk"}
	r := scomtest.Rule{Name: w.RuleName, DisplayName: w.Rule, Pack: w.ManagementPack, Target: w.TargetClass, Monitor: n%2 == 1, Unsealed: n%3 == 1}
	if n != 2 {
		r.Articles, w.Knowledge = []scomtest.Article{{Sections: []scomtest.Section{{Title: "Summary", Text: w.Rule}}}}, "Summary\n"+w.Rule
	}
	return r, w
}

func nameOfRule(int) string { return "" }
func oneName(int) string    { return "Script failed" }
func ownName(i int) string  { return fmt.Sprint("alert ", i) }

// raise has so many rules take turns.
func (w ruleWorld) raise(alerts, rules int, name func(int) string) (refs []alert.WorkflowRef) {
	for i := range alerts {
		rule, want := numberedRule(i % rules)
		w.group.SetRule(rule)
		a := rule.Alert(scomtest.Alert{Name: name(len(w.want))})
		id, _ := alert.ParseID(w.group.Raise(a))
		w.want[id] = want
		refs = append(refs, alert.WorkflowRef{ID: id, Name: a.Name, IsMonitorAlert: a.IsMonitorAlert})
	}
	return refs
}

func (w ruleWorld) lookUp(refs []alert.WorkflowRef) error {
	return w.client.LookUpWorkflows(w.t.Context(), refs, true)
}

func (w ruleWorld) mustLookUp(refs []alert.WorkflowRef) {
	w.t.Helper()
	if err := w.lookUp(refs); err != nil {
		w.t.Error(err)
	}
	w.mustKnow(refs)
}

func (w ruleWorld) mustKnow(refs []alert.WorkflowRef) {
	w.t.Helper()
	for i, a := range refs {
		if got := w.client.Workflow(a.ID, true); got == nil || *got != w.want[a.ID] {
			w.t.Errorf("alert %d: got %+v, want %+v", i, got, w.want[a.ID])
			return
		}
	}
}

func TestAStormOfTenRulesCostsAtMost100Requests(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for title, c := range map[string]struct {
		polls   int
		name    func(int) string
		latency time.Duration
	}{
		"at once":               {1, nameOfRule, 50 * time.Millisecond},
		"50 polls":              {50, nameOfRule, 50 * time.Millisecond},
		"own names":             {1, ownName, 50 * time.Millisecond},
		"own names in 10 polls": {10, ownName, 50 * time.Millisecond},
		"one name in 10 polls":  {10, oneName, 50 * time.Millisecond},
		"slow console":          {1, nameOfRule, 3 * time.Second},
	} {
		withUsualRules(t, title, func(t *testing.T, w ruleWorld) {
			w.consoles[0].SetFaults(scomtest.Faults{Latency: c.latency})
			for range c.polls {
				refs := w.raise(3000/c.polls, 10, c.name)
				var callers sync.WaitGroup
				for range 3 {
					callers.Go(func() { w.mustLookUp(refs) })
				}
				callers.Wait()
			}
			n := w.consoles[0].Counters().LookUps
			if t.Log(n, "requests"); n > 100 {
				t.Error("want at most 100")
			}
		})
	}
}

// The management server's limits on the length of criteria are unknown.
func TestRulesAreFoundAlthoughASearchFails(t *testing.T) {
	withUsualRules(t, "once", func(t *testing.T, w ruleWorld) {
		w.mustLookUp(w.raise(10, 10, nameOfRule))
		refs := w.raise(100, 10, nameOfRule)
		w.consoles[0].SetFaults(scomtest.Faults{Status: 500, Count: 1})
		w.mustLookUp(refs)
	})
}

func TestAServerErrorMeansADeletedRuleOnlyIfItSaysSo(t *testing.T) {
	rule, _ := numberedRule(0)
	for says, deleted := range map[string]bool{
		"An object of class ManagementPackRule with ID " + rule.ID() + " was not found.":                     true,
		`Ein Objekt der Klasse "ManagementPackMonitor" mit der ID "` + rule.ID() + `" wurde nicht gefunden.`: true,
		"An object of class ManagementPackClass with ID " + testID + " was not found.":                       false,
		"Timeout while reading ManagementPackRule " + rule.ID():                                              false,
		"Reading " + rule.ID() + " failed. The server was not found.":                                        false,
	} {
		withUsualRules(t, says, func(t *testing.T, w ruleWorld) {
			refs := w.raise(1, 1, nameOfRule)
			w.consoles[0].SetFaults(scomtest.Faults{Status: 500, Message: says, Path: rule.ID()})
			err := w.lookUp(refs)
			if got := w.client.Workflow(refs[0].ID, true); (got == noWorkflow) != deleted || (err == nil) != deleted {
				t.Errorf("got %+v, %v", got, err)
			}
		})
	}
}

func TestRulesAreRightUnderEachAssumption(t *testing.T) {
	testmain.SkipUnlessReal(t)
	all := []scomtest.Alternative{{Name: "1801", Apply: func(o *scomtest.Options, _ *scomtest.ConsoleOptions) { o.Version = "1801" }}}
	for _, a := range scomtest.Assumptions() {
		all = append(all, a.Alternatives...)
	}
	for _, a := range all {
		var opt scomtest.Options
		var console scomtest.ConsoleOptions
		a.Apply(&opt, &console)
		withRules(t, a.Name, opt, console, func(_ *testing.T, w ruleWorld) {
			if _, _, err := w.poll(alert.Query{}); err != nil {
				return // such a console gets no look-ups
			}
			w.mustLookUp(w.raise(12, 3, oneName))
			refs := w.raise(24, 6, oneName)
			deleted, _ := numberedRule(4)
			w.group.DeleteRule(deleted.ID())
			w.group.Delete(refs[0].ID.String())
			for _, i := range []int{0, 4, 10, 16, 22} {
				w.want[refs[i].ID] = alert.Workflow{}
			}
			refs[5].IsMonitorAlert = false
			w.mustLookUp(refs)
		})
	}
}

func TestFailingLookUpsLeaveThePollsAlone(t *testing.T) {
	for i, f := range []scomtest.Faults{
		{Down: true}, {Hang: true}, {HangBody: true}, {HTML: true}, {BadJSON: true}, {ServiceDown: true}, {Status: 404}, {Status: 403, Message: "No."},
		{Status: 200, Message: "No."}, {Status: 500, Message: "The server was not found."}, {CutAfterBytes: 20, CutCleanly: true},
	} {
		for _, f.Path = range []string{scomtest.LookUpsPath, "ruleinformation", "knowledge"} {
			withUsualRules(t, fmt.Sprint(f.Path, i), func(t *testing.T, w ruleWorld) {
				refs := w.raise(100, 1, nameOfRule)
				w.consoles[0].SetFaults(f)
				err := w.lookUp(refs)
				if _, is := alert.FaultOf(err); !is || w.client.Workflow(refs[0].ID, true) != nil {
					t.Errorf("got %v, want a fault and no workflow", err)
				}
				w.mustPoll()
				if n := w.consoles[0].Counters(); n.Logons != 1 || n.LookUps > 10 || w.inUse() != "c1" {
					t.Errorf("%s is in use after %+v", w.inUse(), n)
				}
				w.consoles[0].Heal()
				w.mustLookUp(refs)
			})
		}
	}
}

func TestOneHangingLookUpDoesNotHoldUpTheOthers(t *testing.T) {
	for _, what := range []string{"alert", "rule"} {
		withUsualRules(t, what, func(t *testing.T, w ruleWorld) {
			refs := w.raise(5, 5, nameOfRule)
			rule, _ := numberedRule(0)
			w.consoles[0].SetFaults(scomtest.Faults{Hang: true, Path: map[string]string{"alert": refs[0].ID.String(), "rule": rule.ID()}[what]})
			result := make(chan error)
			go func() { result <- w.lookUp(refs) }()
			synctest.Sleep(time.Second)
			w.mustKnow(refs[1:])
			if <-result == nil {
				t.Error("got no error")
			}
		})
	}
}

func TestManyFailingRulesDoNotStarveTheOthers(t *testing.T) {
	withUsualRules(t, "monitors fail", func(_ *testing.T, w ruleWorld) {
		refs := w.raise(21, 21, nameOfRule)
		w.consoles[0].SetFaults(scomtest.Faults{Status: 500, Path: "monitorinformation"})
		_ = w.lookUp(refs)
		w.mustKnow(refs[20:])
	})
}

func TestAnExpiredRuleServesUntilItIsRenewed(t *testing.T) {
	withUsualRules(t, "hanging", func(t *testing.T, w ruleWorld) {
		refs := w.raise(1, 1, nameOfRule)
		w.mustLookUp(refs)
		rule, want := numberedRule(0)
		rule.Target, rule.Articles = "Volume", nil
		want.TargetClass, want.Knowledge = "Volume", ""
		w.group.SetRule(rule)
		synctest.Sleep(2 * ruleMaxAge)
		w.consoles[0].SetFaults(scomtest.Faults{Hang: true, Path: scomtest.LookUpsPath})
		start := time.Now()
		if w.mustLookUp(refs); time.Since(start) >= time.Second {
			t.Error("the look-up waited for the renewal")
		}
		synctest.Sleep(2 * ruleRetryDelay)
		w.mustKnow(refs)
		w.consoles[0].Heal()
		w.want[refs[0].ID] = want
		w.mustLookUp(refs)
	})
}

func TestKnowledgeIsReadOnlyOnDemand(t *testing.T) {
	withUsualRules(t, "first alert deleted", func(t *testing.T, w ruleWorld) {
		refs := w.raise(2, 1, nameOfRule)
		err := w.client.LookUpWorkflows(t.Context(), refs, false)
		if n := w.consoles[0].Counters().LookUps; err != nil || n != 3 || w.client.Workflow(refs[0].ID, true) != nil {
			t.Errorf("got %v after %d requests, want 3 and no knowledge", err, n)
		}
		w.group.Delete(refs[0].ID.String())
		_ = w.lookUp(refs)
		w.mustLookUp(refs[1:])
	})
}

func TestTheCacheIsBoundedAndKeepsWhatIsUsed(t *testing.T) {
	c := cache[int, int]{size: 10}
	for i := range 100 {
		c.put(i, i)
		if _, known := c.get(0); !known || len(c.young)+len(c.old) > 20 {
			t.Fatalf("after %d entries: %v and %v", i, c.young, c.old)
		}
	}
}
