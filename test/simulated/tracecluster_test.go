package simulated

import (
	"context"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/scom/scomtest"
)

// While too few nodes run nobody leads; then the alert is late, and the answer says why.
func TestAnAlertIsLateSinceNobodyLed(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		w.crash("secondary")
		w.crash("witness")
		w.pass(10 * time.Second)
		id := w.group.Raise(disk("sql07.contoso.com"))
		w.pass(175 * time.Second)
		w.start("secondary")
		w.start("witness")
		w.awaitDelivered(time.Minute)
		w.pass(5 * time.Second)
		got := w.traced(id, id, "Delivered late")
		away := wording.NodesDown.Fill(wording.Facts{Node: "secondary (127.0.0.2) and witness (127.0.0.3)", Count: 2})
		if got != "Moogsoft accepted it at TT, 2 min after it was raised. "+
			"Node primary had no leader from TT to TT. Recorded at the time: "+away+"." {
			t.Errorf("got %s", got)
		}
	})
}

// A witness keeps no record: another node answers for it, and if none does it says whom to ask.
func TestAWitnessHasAnotherNodeAnswer(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		id := w.group.Raise(scomtest.Alert{Name: "x", Severity: scomtest.Error, PrincipalName: "sql07.contoso.com"})
		w.awaitDelivered(time.Minute)
		w.pass(3 * time.Second)
		if got := w.trace("witness", id); len(got.Alerts) != 1 || got.Alerts[0].Word != "Delivered" {
			t.Errorf("got %+v", got)
		}
		for _, node := range w.members {
			if page := w.get(node, "/alerts"); !strings.Contains(page, `class="fate delivered"`) {
				t.Errorf("%s does not list the alert as delivered:\n%s", node, page)
			}
		}
		w.stop("secondary")
		w.stop("primary")
		w.pass(10 * time.Second)
		if page := w.get("witness", "/alerts?q=sql07"); !strings.Contains(page, "Use primary or secondary") {
			t.Errorf("the witness does not say where to look:\n%s", page)
		}
		_, err := w.operator("witness").Trace(context.Background(), v1.TraceQuery{Text: id})
		w.refusedWith(err, 404, "this node keeps no record of alerts because it is a witness. Use primary or secondary")
	})
}
