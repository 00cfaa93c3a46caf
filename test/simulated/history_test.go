package simulated

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// past is the history as a node has it.
func (w *world) past(node string) v1.History {
	w.t.Helper()
	var h v1.History
	if err := json.Unmarshal([]byte(w.get(node, "/api/v1/history")), &h); err != nil {
		w.t.Fatal(err)
	}
	return h
}

// A night with an outage and a lost leader: every node has it, without the disk of the leader that was lost.
func TestEveryNodeKnowsHowTheNightWent_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, node: fewHeartbeats(), settings: noLow}, func(w *world) {
		w.formed()
		w.lowly("sql01.contoso.com") // which the LAM never gets
		has := func(n int) {
			w.t.Helper()
			w.await("the LAM has what the Filter lets through", 10*time.Minute, func() bool { return w.lams[0].IDCount() >= n })
		}
		w.pass(30 * time.Minute)
		w.lams[0].SetFaults(publishertest.Faults{Status: 502})
		w.raise(4)
		w.pass(27 * time.Minute)
		w.lams[0].SetFaults(publishertest.Faults{})
		has(5 + 4)
		w.pass(5 * time.Minute)
		lost := w.leader()
		w.crash(lost)
		w.raise(3)
		has(5 + 4 + 3)
		w.pass(2 * time.Minute)
		for _, node := range w.members {
			if node == lost {
				continue
			}
			h := w.past(node)
			var outage *v1.HistoryFault
			for i := range h.Faults {
				if wordingtest.Has(h.Faults[i].Why, alert.CauseEndpointServerError.Wording().Headline) {
					outage = &h.Faults[i]
				}
			}
			if outage == nil || outage.Level != v1.Stopped || outage.Seconds < 26*60 || outage.Seconds > 33*60 || outage.Late != 4 || !outage.CaughtUp {
				t.Errorf("%s: the outage is %+v in %+v", node, outage, h.Faults)
			}
			if first, last := h.Spans[0], h.Spans[len(h.Spans)-1]; len(first.Leaders) != 1 || first.Leaders[0] != lost || len(last.Leaders) != 1 || last.Leaders[0] != w.leader() {
				t.Errorf("%s: %+v led first, and %+v at the end", node, first, last)
			}
			delivered, filtered := 0, 0
			for _, s := range h.Slots {
				delivered, filtered = delivered+s.Delivered, filtered+s.HeldBack
			}
			if delivered != 5+4+3 || filtered != 1 {
				t.Errorf("%s: %d delivered and %d filtered out, want 12 and 1", node, delivered, filtered)
			}
			page := w.get(node, "/history")
			for _, want := range []string{"Uptime ", "4 alerts late by up to ", "; caught up", "Moogsoft (HTTP 502)"} {
				if !strings.Contains(page, want) {
					t.Errorf("%s: the page does not say %q of %+v", node, want, h.Faults)
				}
			}
			if table := w.get(node, "/history?format=csv"); strings.Count(table, ",stopped,") < 27 || strings.Count(table, "\n") < 60 {
				t.Errorf("%s: the table is\n%s", node, table)
			}
		}
	})
}

// Without a record the history counts the same: what is filtered out once, also by the next leader.
func TestTheHistoryCountsWithoutARecord(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, settings: `"ReconcileMinutes": 2,` + noLow, node: `"RecordDays": 0,`}, func(w *world) {
		w.formed()
		low := disk("sql01.contoso.com")
		low.Priority = 0
		w.group.Raise(low)
		w.pass(5 * time.Minute) // with a reconcile
		w.stop(w.leader())
		w.await("another node leads", time.Minute, func() bool { return w.leader() != "" })
		w.pass(time.Second) // a leader counts only changes that are later than the start of its term
		w.group.Raise(low)
		w.pass(5 * time.Minute)
		delivered, filtered := 0, 0
		for _, s := range w.past(w.leader()).Slots {
			delivered, filtered = delivered+s.Delivered, filtered+s.HeldBack
		}
		if delivered != 5 || filtered != 2 {
			t.Errorf("%d delivered and %d filtered out, want 5 and 2", delivered, filtered)
		}
	})
}
