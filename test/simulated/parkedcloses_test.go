package simulated

import (
	"fmt"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

func TestAParkedCloseEndsWhenSCOMClosesTheAlert(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, settings: quick, node: fewHeartbeats()}, func(w *world) {
		w.formed()
		id := w.group.Raise(scomtest.Alert{Name: "Disk", Severity: scomtest.Error, PrincipalName: "srv.contoso.com", IsMonitorAlert: true, Unhealthy: true})
		w.awaitDelivered(time.Minute)
		w.post("witness", "/event_post/?wait=10s", fmt.Sprintf(`{"detail": "Closed", "id": %q}`, id))
		if w.pass(3 * time.Minute); w.status("primary").Refused.Count != 1 {
			t.Fatal("the request is not parked while the alert is open")
		}
		w.crash("primary")
		w.group.SetState(id, scomtest.Closed, "System")
		w.await("the next leader removes it", 2*time.Minute, func() bool { return w.status("secondary").Refused.Count == 0 })
		w.start("primary")
		w.awaitLevel(v1.OK)
	})
}
