package components

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
	"scomconnector/test/rig"
)

// behindGateway makes the plant's only node use a gateway, and starts that. An empty program is the one that is tested.
func behindGateway(p *rig.Testbed, built sdktest.Installation, service *sdktest.Service, program string) *rig.Process {
	gateway := p.NewGateway(built, service)
	gateway.Executable = program
	p.Procs = p.Procs[:1]
	p.UseSDK(built, `{`+gateway.ServerSettings()+`}`)
	p.Procs = append(p.Procs, gateway)
	gateway.Start()
	rig.Await(p.T, "the gateway listens", time.Minute, func() bool { return strings.Contains(string(p.ReadFile(gateway.Log.Name())), "gateway started") })
	return gateway
}

// SCOM 2016 closes the alert of an unhealthy monitor, so nothing but its version asks for the reset.
func TestAMonitorOfSCOM2016IsResetBeforeItsAlertIsClosed_Slow(t *testing.T) {
	for _, way := range []string{"own SDK", "gateway", "gateway of the last release"} {
		t.Run(way, func(t *testing.T) {
			rig.ParallelLong(t)
			built := sdktest.Build(t)
			p := rig.NewTestbed(t, rig.TestbedOptions{
				SCOM: scomtest.Options{Version: "1801"}, ClusterSettings: `"MinPollCycleTime": 0.5, "CloseUnhealthyMonitor": "reset",`,
			})
			service := sdktest.Serve(t, p.Group)
			switch way {
			case "own SDK":
				p.UseSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+rig.SCOMAccountSettings+`}`, 0)
			case "gateway":
				behindGateway(p, built, service, "")
			default:
				behindGateway(p, built, service, rig.ReleasedProgram(t, rig.LastRelease))
			}
			const here, away = "11111111-0000-0000-0000-000000000001", "11111111-0000-0000-0000-000000000002"
			service.SetUnavailable(away)
			raise := func(object string) string {
				return p.Group.Raise(scomtest.Alert{Name: "Disk is full", IsMonitorAlert: true, Unhealthy: true, ObjectID: object,
					RuleID: "22222222-0000-0000-0000-000000000002"})
			}
			reset, unreset := raise(here), raise(away)
			node := p.Procs[0]
			node.Start()
			p.AwaitAllDelivered(2 * time.Minute)

			for id, fails := range map[string]bool{reset: false, unreset: true} {
				code, body := postTo(node, "/event_post/?wait=30s", `{"detail": "Closed", "id": "`+id+`"}`)
				if (code == http.StatusConflict) != fails || strings.Contains(body, `"closed"`) == fails ||
					strings.Contains(body, "the agent does not answer") != fails {
					t.Errorf("the reset fails: %v; the close request: %d %s", fails, code, body)
				}
				if a, _ := p.Group.Get(id); (a.ResolutionState == scomtest.Closed) == fails || a.Unhealthy != fails {
					t.Errorf("the reset fails: %v; got the state %d, unhealthy %v", fails, a.ResolutionState, a.Unhealthy)
				}
			}
		})
	}
}
