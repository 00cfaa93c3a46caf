package components

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"scomconnector/test/freeport"
	"scomconnector/test/logbuf"
	"scomconnector/test/rig"
)

// HAProxy with the shipped configuration, names, port and folder apart.
func haproxy(t *testing.T, p *rig.Testbed, log io.Writer) (address string) {
	t.Helper()
	path, err := exec.LookPath("haproxy")
	rig.Require(t, err == nil, "haproxy")
	text, err := os.ReadFile("../../deploy/haproxy.cfg")
	if err != nil {
		t.Fatal(err)
	}
	front := freeport.Reserve(t)
	cfg := string(text)
	folder := p.Procs[0].Dir // the proxy has the Primary's host, so it can use that certificate
	p.WriteFile(folder+"/scomconnector.pem", string(p.ReadFile(folder+"/cluster.crt"))+string(p.ReadFile(folder+"/cluster.key")))
	if regexp.MustCompile(`(?m)^[^#]*\bresolvers\b`).MatchString(cfg) {
		t.Error("names are asked of the name servers alone: where these are silent for half a minute, or only /etc/hosts knows the nodes, all are taken out")
	}
	for was, is := range map[string]string{
		"bind :8085": "bind " + front, "scomc1.contoso.com:8085": strings.TrimPrefix(p.Procs[0].URL, "https://"),
		"scomc2.contoso.com:8085": strings.TrimPrefix(p.Procs[1].URL, "https://"), "scom1.contoso.com:8085": strings.TrimPrefix(p.Procs[2].URL, "https://"),
		"/etc/haproxy": folder,
	} {
		if !strings.Contains(cfg, was) {
			t.Fatalf("haproxy.cfg has no %q", was)
		}
		cfg = strings.ReplaceAll(cfg, was, is)
	}
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	p.WriteFile(file, cfg)
	if out, err := exec.Command(path, "-c", "-f", file).CombinedOutput(); err != nil {
		t.Fatalf("haproxy -c: %v\n%s", err, out)
	}
	cmd := exec.Command(path, "-db", "-f", file)
	cmd.Stdout = log
	must(t, cmd.Start())
	t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	return front
}

// The page's events pass through a proxy at once, one by one.
func followed(p *rig.Testbed, url string) {
	t := p.T
	t.Helper()
	client := p.Procs[0].Client(20 * time.Second)
	// A machine at its limits may change leaders. That ends the stream, and the proxy has no server until the election is over.
	rig.Await(t, "a stream brings three events through the proxy", 15*time.Second, func() bool {
		resp, err := client.Get(url + "/api/v1/events?as=page")
		if err != nil {
			return false
		}
		began, events := time.Now(), 0
		for lines := bufio.NewScanner(resp.Body); events < 3 && lines.Scan(); {
			if lines.Text() == "event: page" {
				events++
			}
		}
		resp.Body.Close()
		return events == 3 && time.Since(began) < 15*time.Second
	})
}

// Behind HAProxy people meet the leader, also after it has changed; a close request is taken at any moment.
func TestHAProxyFollowsTheLeader_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbedFromInit(t)
	var log logbuf.Buffer
	front := haproxy(t, p, &log)
	with := func(tokenFile string) string { return "https://user:" + p.Procs[0].Token(tokenFile) + "@" + front }
	url := with("read-token")
	for _, pr := range p.Procs {
		pr.Start()
	}
	p.AwaitAssembled()
	client := p.Procs[0].Client(10 * time.Second)
	answers := func() string {
		resp, err := client.Get(url + "/api/v1/status")
		if err != nil {
			return ""
		}
		defer resp.Body.Close()
		var s struct{ Node string }
		if json.NewDecoder(resp.Body).Decode(&s) != nil {
			return ""
		}
		return s.Node
	}
	closes := func(when string) {
		t.Helper()
		resp, err := client.Post(with("callback-token")+"//event_post", "", strings.NewReader(`{"detail": "Closed", "id": "5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01"}`))
		if err != nil {
			t.Errorf("close request %s: %v", when, err)
			return
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			t.Errorf("close request %s: %s", when, resp.Status)
		}
	}
	rig.Await(t, "HAProxy shows the Primary's page", 30*time.Second, func() bool { return answers() == "primary" })
	followed(p, url)
	closes("to the first leader")
	if code, out := rig.RunProgram(t, nil, "transfer", "--to", "secondary", "--node", p.Path("nodes", "primary", "node.json")); code != 0 {
		t.Fatalf("transfer: exit code %d\n%s", code, out)
	}
	rig.Await(t, "HAProxy shows the Secondary's page", 30*time.Second, func() bool { return answers() == "secondary" })
	closes("after the transfer")
	p.Procs[1].Kill()
	closes("after the leader was killed")
	rig.Await(t, "HAProxy shows the Primary's page again", 30*time.Second, func() bool { return answers() == "primary" })
	resp, err := client.Post(url+"/api/v1/transfer", "application/json", strings.NewReader(`{}`))
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusUnauthorized {
		t.Errorf("a write by way of the proxy, without the operator token: %s, want 401", resp.Status)
	}
	// Only this line has the client's address. Reading makes no line.
	rig.Await(t, "HAProxy tells of the write", 10*time.Second, func() bool { return strings.Contains(log.String(), `"POST /api/v1/transfer HTTP`) })
	if text := log.String(); !strings.Contains(text, "127.0.0.1:") || !strings.Contains(text, "POST //event_post") || strings.Contains(text, "GET /") {
		t.Errorf("HAProxy's log:\n%s", text)
	}
}
