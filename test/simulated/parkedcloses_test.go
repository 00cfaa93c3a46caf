package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
)

// The web consoles of 1807 and of 2019 before UR1 look alike, although only 1807 would close the alert.
func TestACloseSilencesNoMonitorOfAnOldOrUnknownVersion(t *testing.T) {
	for _, c := range []struct{ version, setting, says string }{
		{"1807", "report", "CloseUnhealthyMonitor"},
		{"1807", "reset", "cannot reset a monitor"},
		{"2019", "report", "CloseUnhealthyMonitor"},
		{"2019UR1", "report", "cannot be closed"},
	} {
		t.Run(c.version+" "+c.setting, func(t *testing.T) {
			s := site{scom: scomtest.Options{Version: c.version}, settings: quick + `"CloseUnhealthyMonitor": "` + c.setting + `",`}
			inWorld(t, s, func(w *world) {
				monitor := w.group.Raise(scomtest.Alert{Name: "Disk", Severity: scomtest.Error, IsMonitorAlert: true, Unhealthy: true})
				rule := w.group.Raise(scomtest.Alert{Name: "Backup", Severity: scomtest.Error})
				w.awaitDelivered(time.Minute)
				closeAlert := func(id string) posted {
					return w.post("primary", "/event_post/?wait=10s", fmt.Sprintf(`{"id": %q, "detail": "Closed"}`, id))
				}
				p := closeAlert(monitor)
				if a, _ := w.group.Get(monitor); p.Status != "refused" || !strings.Contains(p.Reason, c.says) || a.ResolutionState != 0 {
					t.Errorf("got %v and the state %d; want an open alert, and a refusal with %q", p, a.ResolutionState, c.says)
				}
				if p := closeAlert(rule); p.Status != "closed" {
					t.Errorf("the rule's alert: got %v, want it closed", p)
				}
				w.awaitLevel(v1.Degraded)
			})
		})
	}
}
