package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"scomconnector/cmd/tools/agents"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk"
	"scomconnector/poller/scom/sdk/sdktest"
	"scomconnector/test/testmain"
)

// agentsGateway is a management group behind a real gateway.
type agentsGateway struct {
	t        testing.TB
	service  *sdktest.Service
	url      string
	password string // the file
}

func newAgentsGateway(t testing.TB, servers []sdktest.Server, all []sdktest.Agent) *agentsGateway {
	t.Helper()
	built := sdktest.Build(t)
	const secret = "s€cret: \"x\""
	service := sdktest.Serve(t, scomtest.New(scomtest.Options{Accounts: []scomtest.Account{{User: `CONTOSO\admin`, Password: secret, Role: "Administrator"}}}))
	service.SetAgents(servers, all)
	gateway := sdk.New(sdk.Config{Server: service.Host, Folder: built.Folder, BridgeCommand: built.BridgeCommand})
	t.Cleanup(func() { _ = gateway.Close() })
	server := httptest.NewServer(gateway)
	t.Cleanup(server.Close)
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte("\ufeff"+secret+"\r\n"), 0o600); err != nil { // as Notepad saves it
		t.Fatal(err)
	}
	return &agentsGateway{t, service, server.URL, file}
}

func (g *agentsGateway) run(want int, args ...string) (out, errs string) {
	g.t.Helper()
	out, errs, code := typed("", append(append([]string{"agents"}, args...), "--url", g.url, "--user", `CONTOSO\admin`, "--password-file", g.password)...)
	if code != want {
		g.t.Fatalf("agents %v: exit code %d\n%.2000s%s", args, code, out, errs)
	}
	return out, errs
}

// agentsOn are agents that take turns on two servers, each with the other one for fail-over.
func agentsOn(n int, servers ...string) []sdktest.Agent {
	all := make([]sdktest.Agent, n)
	for i := range all {
		all[i] = sdktest.Agent{ID: fmt.Sprintf("00000000-0000-0000-0000-%012x", i+1), Name: fmt.Sprintf("srv%04d.contoso.com", i), Health: "Success",
			Primary: servers[i%2], Failover: []string{servers[1-i%2]}}
	}
	return all
}

// listAgents returns what the command has shown of its progress.
func listAgents(t testing.TB, n int, latency time.Duration) string {
	t.Helper()
	g := newAgentsGateway(t, []sdktest.Server{{Name: "ms1"}, {Name: "ms2"}}, agentsOn(n, "ms1", "ms2"))
	g.service.SetLatency(latency)
	out, progress := g.run(exitOK, "list", "--json")
	var all []agents.Agent
	if err := json.Unmarshal([]byte(out), &all); err != nil || len(all) != n || len(all[n-1].Failover) != 1 {
		t.Fatalf("got %d agents, %v", len(all), err)
	}
	if all, lists := g.service.RequestCount("agents"), g.service.RequestCount("failover"); all != 1 || lists != n {
		t.Errorf("SCOM was asked %d times for all agents, and for %d lists; want 1 and %d", all, lists, n)
	}
	return progress
}

func TestAgentsListShowsItsProgress(t *testing.T) {
	t.Parallel()
	want := "read the failover servers of 1000 of 2500 agents\nread the failover servers of 2000 of 2500 agents\n"
	if got := listAgents(t, 2500, time.Millisecond); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The largest group that Microsoft supports. It takes longer than one request may.
func BenchmarkAgentsList(b *testing.B) {
	for b.Loop() {
		b.Log(listAgents(b, 15000, 20*time.Millisecond))
	}
}

// Agents behind a gateway begin without fail-over servers.
func TestUndoRestoresEmptyListsFromAFileInAnyEncoding(t *testing.T) {
	t.Parallel()
	all := agentsOn(6, "gw1", "gw1")
	for i := range all {
		all[i].Failover = nil
	}
	g := newAgentsGateway(t, []sdktest.Server{{Name: "ms1"}, {Name: "gw1", Gateway: true}, {Name: "gw2", Gateway: true}}, all)
	for name, encoding := range map[string]encoding.Encoding{"utf-8": unicode.UTF8BOM, "utf-16": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)} {
		file := filepath.Join(t.TempDir(), name+".json")
		g.run(exitOK, "balance", "--site", "gw1,gw2", "--apply", "--yes", "--settle", "1s", "--undo-file", file)
		text, err := os.ReadFile(file)
		if err == nil {
			text, err = encoding.NewEncoder().Bytes(text)
		}
		must(t, err)
		write(t, file, string(text))
		if out, _ := g.run(exitOK, "undo", file, "--apply", "--yes", "--settle", "1s"); !strings.Contains(out, "Changed the servers of 6 agents.") {
			t.Errorf("%s: got %s", name, out)
		}
		for _, a := range g.service.Agents() {
			if a.Primary != "gw1" || len(a.Failover) != 0 {
				t.Errorf("%s: got %+v, want gw1 alone", name, a)
			}
		}
	}
}

// A large management group behind a real gateway; the third server has no agents.
func TestManyAgentsAreSpread(t *testing.T) {
	t.Parallel()
	n := testmain.Size(600, 3000)
	servers := []sdktest.Server{{Name: "ms1.contoso.com"}, {Name: "ms2.contoso.com"}, {Name: "ms3.contoso.com"}}
	all := agentsOn(n, servers[0].Name, servers[1].Name)
	g := newAgentsGateway(t, servers, slices.Clone(all))
	service, dir := g.service, t.TempDir()
	service.SetLatency(0) // all are read ten times
	run := func(want int, args ...string) string {
		t.Helper()
		out, _ := g.run(want, args...)
		return out
	}

	begun := time.Now()
	text := run(exitOK, "balance", "--json")
	t.Logf("the plan took %v", time.Since(begun))
	var p agents.Plan
	if err := json.Unmarshal([]byte(text), &p); err != nil || len(p.Moves) != n/3 || p.Loads[2].After != n/3 {
		t.Errorf("%v: %d moves, %+v", err, len(p.Moves), p.Loads)
	}
	if text := run(exitOK, "balance"); !strings.Contains(text, fmt.Sprint(n/3, " agents get other servers.")) || !strings.Contains(text, "Nothing was changed") {
		t.Errorf("got %s", text)
	}
	metrics := filepath.Join(dir, "agents.prom")
	if text := run(exitOK, "list", "--metrics", metrics); !strings.Contains(text, fmt.Sprintf("srv%04d.contoso.com", n-1)) {
		t.Errorf("got %.2000s", text)
	}
	if text, err := os.ReadFile(metrics); err != nil || !strings.Contains(string(text), fmt.Sprint(`scomconnector_agents{server="ms1.contoso.com"} `, n/2)) ||
		!strings.Contains(string(text), `scomconnector_agents{server="ms3.contoso.com"} 0`) {
		t.Errorf("%v: %s", err, text)
	}

	// The third server gets its agents, 50 at a time, and each of them reports there when the command ends. Then they go back.
	const settle = time.Second
	service.SetHeartbeatInterval(settle / 5)
	undo := filepath.Join(dir, "undo.json")
	begun = time.Now()
	run(exitOK, "balance", "--apply", "--yes", "--settle", settle.String(), "--undo-file", undo)
	t.Logf("%d agents have moved after %v", n/3, time.Since(begun))
	on := map[string]int{}
	for _, a := range service.Agents() {
		on[cmp.Or(a.ReportsTo, a.Primary)]++
	}
	if want := map[string]int{"ms1.contoso.com": n / 3, "ms2.contoso.com": n / 3, "ms3.contoso.com": n / 3}; !maps.Equal(on, want) {
		t.Errorf("the agents report to %v", on)
	}
	if text := run(exitOK, "balance", "--json", "--apply", "--yes"); json.Unmarshal([]byte(text), &p) != nil {
		t.Errorf("with nothing to do, --json prints %q", text)
	}
	run(exitOK, "undo", undo, "--apply", "--yes", "--settle", settle.String())
	for i, a := range service.Agents() {
		if a.Primary != all[i].Primary || !slices.Equal(a.Failover, all[i].Failover) || cmp.Or(a.ReportsTo, a.Primary) != all[i].Primary {
			t.Fatalf("got %+v, want %+v", a, all[i])
		}
	}

	// A server that is only in the lists of fail-over servers is removed there; nobody has to wait for that.
	for i := range all {
		all[i].Primary, all[i].Failover = servers[i%2].Name, []string{servers[1-i%2].Name}
	}
	all[7].Failover = []string{servers[2].Name}
	service.SetAgents(servers, slices.Clone(all))
	undo = filepath.Join(dir, "undo-list.json")
	run(exitOK, "balance", "--exclude", "ms3.contoso.com", "--apply", "--yes", "--undo-file", undo)
	if now := service.Agents()[7]; !slices.Equal(now.Failover, []string{"ms1.contoso.com"}) {
		t.Errorf("got %+v", now)
	}
	if text, err := os.ReadFile(undo); err != nil || !strings.Contains(string(text), "srv0007") {
		t.Errorf("%v: %s", err, text)
	}
	run(exitOK, "undo", undo, "--apply", "--yes")
	if now := service.Agents()[7]; !slices.Equal(now.Failover, all[7].Failover) {
		t.Errorf("got %+v, want %+v", now, all[7])
	}
}
