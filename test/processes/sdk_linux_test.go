package test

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
	"scomconnector/test/freeport"
)

// The whole program against SCOM's SDK: the real scomsdk.exe under mono, and a stand-in for Microsoft's assemblies.

// throughSDK makes the settings of a plant name these servers, and tells the nodes with these indexes where the SDK is.
func (p *plant) throughSDK(built sdktest.Built, servers string, nodes ...int) {
	p.t.Helper()
	for _, i := range nodes {
		p.edit(filepath.Join(p.procs[i].dir, "node.json"), `"DataDir"`, fmt.Sprintf(`"Sdk": {"Folder": %q, "Bridge": %q}, "DataDir"`, built.Folder, strings.Join(built.Bridge, " ")))
	}
	for _, pr := range p.procs {
		path := filepath.Join(pr.dir, "SCOMConnectorConfig.json")
		p.put(path, ofServers.ReplaceAllLiteralString(string(p.read(path)), `"ScomServers": [`+servers+`]`))
	}
}

var ofServers = regexp.MustCompile(`"ScomServers": \[.*\]`)

// asAccount are the keys of the account in a server's settings.
const asAccount = `"Domain": "CONTOSO", "UserId": "svc-moogsoft", "Password": "plain:simulated"`

// gateway is a gateway as a process of its own, over HTTPS with a certificate that the program has made. Its log is shown if the test fails.
func (p *plant) gateway(built sdktest.Built, service *sdktest.Service) *process {
	p.t.Helper()
	address := freeport.Take(p.t)
	pr := &process{plant: p, id: "gateway", dir: p.path("gateway"), url: "https://" + address}
	p.tool("cert", "ca", "--out", p.path("gateway-ca"))
	p.tool("cert", "issue", "--ca", p.path("gateway-ca"), "--node", "gateway", "--host", "127.0.0.1", "--out", pr.dir)
	p.procs = append(p.procs, pr)
	pr.args = []string{
		"gateway", "--listen", address, "--scom", service.Host, "--cert", filepath.Join(pr.dir, "cluster.crt"), "--key", filepath.Join(pr.dir, "cluster.key"),
		"--sdk", built.Folder, "--bridge", strings.Join(built.Bridge, " "),
	}
	return pr
}

// server are the keys by which a node uses the gateway.
func (pr *process) server() string {
	return fmt.Sprintf(`"Url": "%s/OperationsManager", "CaFile": %q, `, pr.url, filepath.Join(pr.dir, "cluster-ca.crt")) + asAccount
}

// arrives raises an alert and waits until the LAM has it.
func (p *plant) arrives() {
	p.t.Helper()
	id := p.group.Raise(alertOf("arrives"))
	await(p.t, "a new alert is at the LAM", time.Minute, func() bool { _, there := p.lam.Latest(strings.ToLower(id)); return there })
}

// post asks a node to do something.
func (pr *process) post(path, body string) (code int, answer string) {
	pr.plant.t.Helper()
	client := http.Client{Timeout: time.Minute}
	resp, err := client.Post(pr.url+path, "application/json", strings.NewReader(body))
	if err != nil {
		pr.plant.t.Fatal(err)
	}
	defer resp.Body.Close()
	b, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(b)
}

// The plain replacement of Moogsoft's connector: one node, no web console. The program that speaks with the SDK is killed in the middle of
// an answer, and between two polls; alerts are closed; nothing is lost.
func TestANodeAsksSCOMThroughItsSDK(t *testing.T) {
	realTime.enter(t)
	built := sdktest.Build(t)
	p := newPlant(t, plantOptions{more: `"MinPollCycleTime": 0.5, "LowerTimeoutBound": 0.1, "UpperTimeoutBound": 0.5, "SendOwnChanges": true,`})
	service := sdktest.Serve(t, p.group)
	p.throughSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+asAccount+`}`, 0)
	node := p.procs[0]
	node.start()
	p.arrives()

	ids := p.group.RaiseAll(make([]scomtest.Alert, 3000)) // in each answer of the next minute
	service.Set(sdktest.Faults{Request: "alerts", Count: 1, StopAt: 2000})
	service.Then(sdktest.Faults{Request: "stop", Kill: true, Count: 1})
	p.group.RaiseAll(make([]scomtest.Alert, 3000))
	await(t, "the program is killed in the middle of an answer", time.Minute, func() bool { return service.Asked("stop") > 0 })
	p.awaitAll(time.Minute)
	if code, body := node.post("/event_post/?wait=30s", `{"id": "`+ids[0]+`"}`); code != http.StatusOK || !strings.Contains(body, `"closed"`) {
		t.Errorf("the close request: %d %s", code, body)
	}
	if a, _ := p.group.Get(ids[0]); a.ResolutionState != 255 {
		t.Errorf("the alert has the state %d", a.ResolutionState)
	}
	for _, pid := range service.Processes() {
		_ = syscall.Kill(pid, syscall.SIGKILL) // one may have ended by itself
	}
	p.group.RaiseAll(make([]scomtest.Alert, 100))
	p.awaitAll(time.Minute)
	if err := node.stop(); err != nil {
		t.Error(err)
	}
	await(t, "no program is left that speaks with the SDK", 10*time.Second, func() bool { return len(service.Processes()) == 0 })
}

// A site whose SCOM is slow to log on to, whose names are German, and one of whose agents does not carry out a reset.
func TestASlowSCOMBehindAGateway(t *testing.T) {
	realTime.enter(t)
	built := sdktest.Build(t)
	p := newPlant(t, plantOptions{more: `"MinPollCycleTime": 0.5, "SdkLanguage": "deu", "CloseUnhealthyMonitor": "reset", "Filter": "name == 'Datenträger ist voll'",`})
	service := sdktest.Serve(t, p.group)
	service.Translate("DEU", "Disk is full", "Datenträger ist voll")
	service.Set(sdktest.Faults{Request: "connect", Count: 1, Wait: 12 * time.Second})
	service.Then(sdktest.Faults{Request: "task", Count: 1, Wait: time.Hour})
	node, gateway := p.procs[0], p.gateway(built, service)
	p.procs = p.procs[:1]
	p.throughSDK(built, `{`+gateway.server()+`}`)
	p.procs = append(p.procs, gateway)
	gateway.start()
	await(t, "the gateway listens", time.Minute, func() bool { return strings.Contains(string(p.read(gateway.log.Name())), "gateway started") })
	rule := p.group.Raise(scomtest.Alert{Name: "Disk is full"})
	monitor := p.group.Raise(scomtest.Alert{Name: "Disk is full", IsMonitorAlert: true, Unhealthy: true,
		ObjectID: "11111111-0000-0000-0000-000000000001", RuleID: "22222222-0000-0000-0000-000000000002"})
	node.start()
	p.awaitAll(2 * time.Minute)
	if log := string(p.read(node.log.Name())); strings.Contains(log, "no answer within") {
		t.Errorf("the node did not wait for the log-on:\n%s", log)
	}

	closed := func(id string) func() bool {
		return func() bool { a, _ := p.group.Get(id); return a.ResolutionState == 255 }
	}
	node.post("/event_post/", `{"id": "`+monitor+`"}`)
	await(t, "the agent has the reset", time.Minute, func() bool { return service.Asked("task") == 1 })
	node.post("/event_post/", `{"id": "`+rule+`"}`)
	await(t, "another alert is closed meanwhile", time.Minute, closed(rule))
	service.Set(sdktest.Faults{})
	await(t, "the monitor's alert is closed", 2*time.Minute, closed(monitor))
	if resets, logOns := service.Asked("reset"), service.Asked("connect"); resets != 1 || logOns != 2 {
		t.Errorf("SCOM got %d resets and %d log-ons, want 1 and 2", resets, logOns)
	}
}

// Two nodes without an SDK, and a web console that fails: the gateway takes its place, and gives it back. The gateway is killed with all
// that it has open, and started again; the leader is killed. Nothing is lost.
func TestAPairGoesOnThroughAGateway(t *testing.T) {
	realTime.enter(t)
	built := sdktest.Build(t)
	p := newPlant(t, plantOptions{
		nodes: 3, more: `"MinPollCycleTime": 0.5, "LowerTimeoutBound": 0.1, "UpperTimeoutBound": 0.5,`,
	})
	service := sdktest.Serve(t, p.group)
	console := regexp.MustCompile(`"Url": "[^"]*"`).FindString(string(p.read(filepath.Join(p.procs[0].dir, "SCOMConnectorConfig.json"))))
	gateway := p.gateway(built, service)
	nodes := p.procs[:3]
	p.procs = nodes
	p.throughSDK(built, `{`+console+`, "Priority": 1, `+asAccount+`}, {`+gateway.server()+`, "Priority": 2}`)
	p.procs = append(p.procs, gateway)
	gateway.start()
	for _, n := range nodes {
		n.start()
	}
	p.group.RaiseAll(make([]scomtest.Alert, 100))
	p.awaitAll(time.Minute)

	p.console.Set(scomtest.Faults{Down: true})
	p.group.RaiseAll(make([]scomtest.Alert, 3000))
	p.awaitAll(time.Minute)
	if service.Asked("alerts") == 0 {
		t.Error("the gateway was not asked")
	}

	stopFlow := flow(p.group)
	defer stopFlow()
	gateway.kill()
	gateway.start()
	p.arrives()
	for _, n := range nodes {
		if n.leads() {
			n.kill()
		}
	}
	p.arrives()
	stopFlow()
	p.awaitAll(time.Minute)
}

// The Primary has no SDK: it says what is missing, and the node that has one leads.
func TestANodeWithoutTheSDKHandsOver(t *testing.T) {
	realTime.enter(t)
	built := sdktest.Build(t)
	p := newPlant(t, plantOptions{nodes: 3, more: `"MinPollCycleTime": 0.5, "LowerTimeoutBound": 0.1, "UpperTimeoutBound": 0.5, "Failback": "manual",`})
	service := sdktest.Serve(t, p.group)
	p.throughSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+asAccount+`}`, 1)
	for _, n := range p.procs {
		n.start()
	}
	p.group.RaiseAll(make([]scomtest.Alert, 10))
	await(t, "the node that has the SDK leads", 2*time.Minute, p.procs[1].leads)
	p.awaitAll(time.Minute)
	await(t, "the other node says on its page what it lacks", time.Minute, func() bool {
		s, err := p.procs[0].status()
		return err == nil && strings.Contains(fmt.Sprint(s), "SCOM's SDK exists for Windows alone")
	})
}
