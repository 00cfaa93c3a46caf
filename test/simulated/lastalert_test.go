package simulated

import (
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/scom/scomtest"
)

func TestAnAlarmIsNotADestinationsLastAlert(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, site{nodes: 1, settings: quick + `"OutageAlertAfter": 30,`})
		defer w.close()
		w.start("primary")
		w.pass(5 * time.Second)
		w.raise(1)
		w.pass(10 * time.Second)
		delivered := w.status("primary").Pipelines[0].LastSent
		w.consoles[0].SetFaults(scomtest.Faults{Down: true})
		w.awaitOwn("scom-outage", 5)
		w.pass(time.Second)
		if p := w.status("primary").Pipelines[0]; !p.LastAlert.Equal(delivered) || !p.LastSent.After(delivered) {
			t.Errorf("got the last alert at %v and the last event at %v, want %v and later", p.LastAlert, p.LastSent, delivered)
		}
	})
}
