package simulated

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// checkLine returns a node's line about an alert at a destination, which must have this delivery and mention these texts.
func (w *world) checkLine(node, id, destination, delivery string, mentions ...string) v1.TracedAlert {
	w.t.Helper()
	found := w.trace(node, id)
	for _, a := range found.Alerts {
		if a.Pipeline != "alerts/"+destination {
			continue
		}
		if a.Delivery != delivery {
			w.t.Errorf("got %s, want %s: %+v", a.Delivery, delivery, a)
		}
		for _, text := range mentions {
			if !strings.Contains(a.Answer+" "+a.Why, text) {
				w.t.Errorf("%q is missing in: %s %s", text, a.Answer, a.Why)
			}
		}
		return a
	}
	w.t.Fatalf("no line for %s: %+v", destination, found)
	return v1.TracedAlert{}
}

func TestTraceTellsARequestAsAStep(t *testing.T) {
	inWorld(t, site{settings: quick + strings.Replace(hook, `"Type"`, `"Computers": ["web*"], "Type"`, 1)}, func(w *world) {
		defer w.openHook().Close()
		w.pass(10 * time.Second)
		id := w.group.Raise(disk("sql07.contoso.com"))
		w.pass(10 * time.Second)
		w.ask("primary", id, "Acknowledged")
		w.pass(10 * time.Second)
		w.checkLine("primary", id, "default", v1.DeliveryConfirmed, "to acknowledge it; SCOM confirmed it")
		w.group.SetState(id, scomtest.Closed, "System")
		w.pass(time.Minute)
		w.ask("primary", id, "")
		w.pass(10 * time.Second)
		w.checkLine("primary", id, "default", v1.DeliveryConfirmed, "accepted it at", "to close it; nothing was written")
		if a := w.checkLine("primary", id, "hook", v1.DeliveryNone, "Computers"); a.Fate != v1.TracedHeld || strings.Contains(a.Why+a.Do, "Filter") {
			t.Errorf("got %+v", a)
		}
		if got := w.trace("primary", id).Summary; !strings.Contains(got, "delivered to each destination that selects it") {
			t.Errorf("got %s", got)
		}
	})
}

func TestTraceFindsAllThatWaitsForASlowDestination(t *testing.T) {
	inWorld(t, site{settings: `"MaxBatchEvents": 5,` + quick + hook}, func(w *world) {
		l := w.openHook()
		defer l.Close()
		w.pass(10 * time.Second)
		l.SetFaults(publishertest.Faults{Delay: 20 * time.Second})
		ids := w.raise(40)
		w.pass(10 * time.Second)
		got, err := w.operator("primary").Trace(context.Background(), v1.TraceQuery{What: v1.TracedWaiting})
		if err != nil || len(got.Alerts)+got.More != len(ids) || !strings.Contains(got.Now, "hook has a backlog") {
			t.Errorf("got %q, %q, %v", got.Summary, got.Now, err)
		}
		l.SetFaults(publishertest.Faults{})
		w.pass(time.Minute)
	})
}

// The follower is asked, whose copy of the record trails the leader's.
func TestTraceDeniesOnlyWhatWasClearlyRefused_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		w.lams[0].SetFaults(publishertest.Faults{Status: 401})
		id := w.group.Raise(disk("sql07.contoso.com"))
		w.pass(10 * time.Second)
		if a := w.checkLine("secondary", "sql07", "default", v1.DeliveryNone); a.Fate != v1.TracedWaiting {
			t.Errorf("got %+v", a)
		}
		for _, f := range []publishertest.Faults{{AcceptThenCut: true}, {Status: 401}} {
			w.lams[0].SetFaults(f)
			w.pass(time.Minute)
			w.checkLine("secondary", id, "default", v1.DeliveryUnconfirmed, "no clear response")
		}
		w.lams[0].SetFaults(publishertest.Faults{})
		before := w.status("primary").Pipelines[0].Sent
		w.await("it is accepted", 2*time.Minute, func() bool { return w.status("primary").Pipelines[0].Sent > before })
		w.checkLine("secondary", id, "default", v1.DeliveryConfirmed)
	})
}

func TestTraceDeniesNothingAcrossAGap(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: noLow}, func(w *world) {
		w.formed()
		id := w.lowly("sql07.contoso.com")
		w.checkLine("primary", id, "default", v1.DeliveryNone)
		w.crash("secondary")
		w.checkLine("primary", id, "default", v1.DeliveryUnconfirmed, "It did not match the Filter", "secondary is not available")
		if err := os.RemoveAll(filepath.Join(w.records, "secondary")); err != nil {
			t.Fatal(err)
		}
		w.start("secondary")
		w.pass(time.Minute)
		w.checkLine("primary", id, "default", v1.DeliveryUnconfirmed, "began with an empty data folder")
		w.checkLine("primary", w.lowly("sql08.contoso.com"), "default", v1.DeliveryNone)
	})
}

func TestTraceFollowsARenameAndItsRollback(t *testing.T) {
	inWorld(t, site{settings: quick + hook}, func(w *world) {
		defer w.openHook().Close()
		const old, renamed = `"Name": "hook"`, `"Name": "pager", "PreviousName": "hook"`
		first := w.group.Raise(disk("sql07.contoso.com"))
		w.pass(20 * time.Second)
		w.change("primary", old, renamed)
		w.pass(20 * time.Second)
		second := w.group.Raise(disk("sql08.contoso.com"))
		w.pass(20 * time.Second)
		w.checkLine("primary", first, "pager", v1.DeliveryConfirmed)
		w.change("primary", renamed, old)
		for _, id := range []string{first, second} {
			w.checkLine("primary", id, "hook", v1.DeliveryConfirmed)
			if got := w.trace("primary", id).Alerts; len(got) != 2 {
				t.Errorf("got %+v, want a line for each of two destinations", got)
			}
		}
	})
}

func TestTraceOfAnIDShowsTheRuleAndTheWholeName(t *testing.T) {
	const name = "The transaction log of the database cannot grow any more on drive "
	inWorld(t, site{settings: quick + `"Filter": "name == '` + name + `C'",`}, func(w *world) {
		rule := scomtest.Rule{Name: "Log.Full", DisplayName: "Log full", Pack: "Contoso.SQL"}
		w.group.SetRule(rule)
		row := rule.Alert(disk("sql07.contoso.com"))
		row.Name = name + "D"
		id := w.group.Raise(row)
		w.pass(10 * time.Second)
		line := w.checkLine("primary", id, "default", v1.DeliveryNone, row.Name)
		if want := `managementPack "Contoso.SQL", ruleName "Log.Full", rule "Log full"`; !strings.HasSuffix(line.About, want) {
			t.Errorf("got %q, want %s", line.About, want)
		}
	})
}
