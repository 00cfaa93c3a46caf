package components

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
	"scomconnector/test/rig"
)

// The whole program against SCOM's SDK: the real scomsdk.exe under mono, and a stand-in for Microsoft's assemblies.

// arrives raises an alert and waits until the LAM has it.
func arrives(p *rig.Testbed) {
	p.T.Helper()
	id := p.Group.Raise(rig.NewAlert("arrives"))
	rig.Await(p.T, "a new alert is at the LAM", time.Minute, func() bool { _, there := p.Receiver.Latest(strings.ToLower(id)); return there })
}

// postTo asks a node to do something.
func postTo(pr *rig.Process, path, body string) (code int, answer string) {
	pr.Testbed.T.Helper()
	client := http.Client{Timeout: time.Minute}
	resp, err := client.Post(pr.URL+path, "application/json", strings.NewReader(body))
	if err != nil {
		pr.Testbed.T.Fatal(err)
	}
	defer resp.Body.Close()
	b, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(b)
}

// The plain replacement of Moogsoft's connector: one node, no web console. The program that speaks with the SDK is killed in the middle of
// an answer, and between two polls; alerts are closed; nothing is lost.
func TestANodeAsksSCOMThroughItsSDK(t *testing.T) {
	rig.Parallel(t)
	built := sdktest.Build(t)
	p := rig.NewTestbed(t,
		rig.TestbedOptions{ClusterSettings: `"MinPollCycleTime": 0.5, "LowerTimeoutBound": 0.1, "UpperTimeoutBound": 0.5, "SendOwnChanges": true,`})
	service := sdktest.Serve(t, p.Group)
	p.UseSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+rig.SCOMAccountSettings+`}`, 0)
	node := p.Procs[0]
	node.Start()
	arrives(p)

	service.SetFaults(sdktest.Faults{Request: "alerts", Count: 1, StopAtRow: 2000})
	service.QueueFaults(sdktest.Faults{Request: "stop", Kill: true, Count: 1})
	ids := p.Group.RaiseAll(make([]scomtest.Alert, 3000))
	rig.Await(t, "the program is killed in the middle of an answer", time.Minute, func() bool { return service.RequestCount("stop") > 0 })
	p.AwaitAllDelivered(time.Minute)
	if code, body := postTo(node, "/event_post/?wait=30s", `{"detail": "Closed", "id": "`+ids[0]+`"}`); code != http.StatusOK ||
		!strings.Contains(body, `"closed"`) {
		t.Errorf("the close request: %d %s", code, body)
	}
	if a, _ := p.Group.Get(ids[0]); a.ResolutionState != 255 {
		t.Errorf("the alert has the state %d", a.ResolutionState)
	}
	for _, pid := range service.ConnectedPIDs() {
		_ = syscall.Kill(pid, syscall.SIGKILL) // one may have ended by itself
	}
	p.Group.RaiseAll(make([]scomtest.Alert, 100))
	p.AwaitAllDelivered(time.Minute)
	if err := node.Stop(); err != nil {
		t.Error(err)
	}
	rig.Await(t, "no program is left that speaks with the SDK", 10*time.Second, func() bool { return len(service.ConnectedPIDs()) == 0 })
}

// A site whose SCOM is slow to log on to, whose names are German, and one of whose agents does not carry out a reset.
func TestASlowSCOMBehindAGateway_Slow(t *testing.T) {
	rig.ParallelLong(t)
	built := sdktest.Build(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{
		ClusterSettings: `"MinPollCycleTime": 0.5, "SdkLanguage": "deu", "CloseUnhealthyMonitor": "reset", "Filter": "name == 'Datenträger ist voll'",`,
	})
	service := sdktest.Serve(t, p.Group)
	service.SetVersion("10.22.10118.0")
	service.Translate("DEU", "Disk is full", "Datenträger ist voll")
	service.SetFaults(sdktest.Faults{Request: "connect", Count: 1, Delay: 12 * time.Second})
	service.QueueFaults(sdktest.Faults{Request: "task", Count: 1, Delay: time.Hour})
	behindGateway(p, built, service, "")
	node := p.Procs[0]
	rule := p.Group.Raise(scomtest.Alert{Name: "Disk is full"})
	monitor := p.Group.Raise(scomtest.Alert{Name: "Disk is full", IsMonitorAlert: true, Unhealthy: true,
		ObjectID: "11111111-0000-0000-0000-000000000001", RuleID: "22222222-0000-0000-0000-000000000002"})
	node.Start()
	p.AwaitAllDelivered(2 * time.Minute)
	if log := string(p.ReadFile(node.Log.Name())); strings.Contains(log, "no response within") {
		t.Errorf("the node did not wait for the log-on:\n%s", log)
	}

	closed := func(id string) func() bool {
		return func() bool { a, _ := p.Group.Get(id); return a.ResolutionState == 255 }
	}
	postTo(node, "/event_post/", `{"detail": "Closed", "id": "`+monitor+`"}`)
	rig.Await(t, "the agent has the reset", time.Minute, func() bool { return service.RequestCount("task") == 1 })
	postTo(node, "/event_post/", `{"detail": "Closed", "id": "`+rule+`"}`)
	rig.Await(t, "another alert is closed meanwhile", time.Minute, closed(rule))
	service.SetFaults(sdktest.Faults{})
	rig.Await(t, "the monitor's alert is closed", 2*time.Minute, closed(monitor))
	if resets, logOns := service.RequestCount("reset"), service.RequestCount("connect"); resets != 1 || logOns != 3 {
		t.Errorf("SCOM got %d resets and %d log-ons, want 1 and 3", resets, logOns)
	}
}

// Two nodes without an SDK, and a web console that fails: the gateway takes its place, and gives it back. The gateway is killed with all
// that it has open, and started again; the leader is killed. Nothing is lost.
func TestAPairGoesOnThroughAGateway_Slow(t *testing.T) {
	rig.ParallelLong(t)
	built := sdktest.Build(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{
		Nodes: 3, ClusterSettings: `"MinPollCycleTime": 0.5, "LowerTimeoutBound": 0.1, "UpperTimeoutBound": 0.5,`,
	})
	service := sdktest.Serve(t, p.Group)
	console := regexp.MustCompile(`"Url": "[^"]*"`).FindString(string(p.ReadFile(filepath.Join(p.Procs[0].Dir, "SCOMConnectorConfig.json"))))
	gateway := p.NewGateway(built, service)
	nodes := p.Procs[:3]
	p.Procs = nodes
	p.UseSDK(built, `{`+console+`, "Priority": 1, `+rig.SCOMAccountSettings+`}, {`+gateway.ServerSettings()+`, "Priority": 2}`)
	p.Procs = append(p.Procs, gateway)
	gateway.Start()
	for _, n := range nodes {
		n.Start()
	}
	p.Group.RaiseAll(make([]scomtest.Alert, 100))
	p.AwaitAllDelivered(time.Minute)

	p.Console.SetFaults(scomtest.Faults{Down: true})
	p.Group.RaiseAll(make([]scomtest.Alert, 3000))
	p.AwaitAllDelivered(time.Minute)
	if service.RequestCount("alerts") == 0 {
		t.Error("the gateway was not asked")
	}

	stopFlow := rig.StartFlow(p.Group)
	defer stopFlow()
	gateway.Kill()
	gateway.Start()
	arrives(p)
	for _, n := range nodes {
		if n.IsLeader() {
			n.Kill()
		}
	}
	arrives(p)
	stopFlow()
	p.AwaitAllDelivered(time.Minute)
}

// The Primary has no SDK: it says what is missing, and the node that has one leads.
func TestANodeWithoutTheSDKHandsOver_Slow(t *testing.T) {
	rig.ParallelLong(t)
	built := sdktest.Build(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{
		Nodes:           3,
		ClusterSettings: `"MinPollCycleTime": 0.5, "LowerTimeoutBound": 0.1, "UpperTimeoutBound": 0.5, "Failback": "manual",`,
	})
	service := sdktest.Serve(t, p.Group)
	p.UseSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+rig.SCOMAccountSettings+`}`, 1)
	for _, n := range p.Procs {
		n.Start()
	}
	p.Group.RaiseAll(make([]scomtest.Alert, 10))
	rig.Await(t, "the node that has the SDK leads", 2*time.Minute, p.Procs[1].IsLeader)
	p.AwaitAllDelivered(time.Minute)
	rig.Await(t, "the other node says on its page what it lacks", time.Minute, func() bool {
		s, err := p.Procs[0].Status()
		return err == nil && strings.Contains(fmt.Sprint(s), "SCOM's SDK exists only for Windows")
	})
}
