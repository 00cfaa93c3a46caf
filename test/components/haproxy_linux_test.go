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

// HAProxy with the shipped configuration, names and port apart.
func haproxy(t *testing.T, p *rig.Testbed, log io.Writer) (url string) {
	t.Helper()
	path, err := exec.LookPath("haproxy")
	rig.Require(t, err == nil, "haproxy")
	if out, err := exec.Command(path, "-c", "-f", "../../deploy/haproxy.cfg").CombinedOutput(); err != nil {
		t.Errorf("haproxy -c: %v\n%s", err, out)
	}
	text, err := os.ReadFile("../../deploy/haproxy.cfg")
	if err != nil {
		t.Fatal(err)
	}
	front := freeport.Reserve(t)
	cfg := string(text)
	if regexp.MustCompile(`(?m)^[^#]*\bresolvers\b`).MatchString(cfg) {
		t.Error("names are asked of the name servers alone: where these are silent for half a minute, or only /etc/hosts knows the nodes, all are taken out")
	}
	for was, is := range map[string]string{
		"bind :8085": "bind " + front, "scomc1.contoso.com:8085": strings.TrimPrefix(p.Procs[0].URL, "http://"),
		"scomc2.contoso.com:8085": strings.TrimPrefix(p.Procs[1].URL, "http://"), "scom1.contoso.com:8085": strings.TrimPrefix(p.Procs[2].URL, "http://"),
	} {
		if !strings.Contains(cfg, was) {
			t.Fatalf("haproxy.cfg has no %q", was)
		}
		cfg = strings.ReplaceAll(cfg, was, is)
	}
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	p.WriteFile(file, cfg)
	cmd := exec.Command(path, "-db", "-f", file)
	cmd.Stdout = log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	return "http://" + front
}

// The page's events pass through a proxy at once, one by one.
func followed(p *rig.Testbed, url string) {
	t := p.T
	t.Helper()
	client := http.Client{Timeout: 20 * time.Second}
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
func TestHAProxyFollowsTheLeader(t *testing.T) {
	rig.Parallel(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{Nodes: 3, NodeSettings: `"Timing": "relaxed",`, ClusterSettings: rig.FastSettings})
	var log logbuf.Buffer
	url := haproxy(t, p, &log)
	for _, pr := range p.Procs {
		pr.Start()
	}
	p.AwaitAssembled()
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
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
		resp, err := client.Post(url+"//event_post", "", strings.NewReader(`{"detail": "Closed", "id": "5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01"}`))
		if err != nil {
			t.Errorf("close request %s: %v", when, err)
			return
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			t.Errorf("close request %s: %s", when, resp.Status)
		}
	}
	rig.Await(t, "HAProxy shows the Primary's page", 30*time.Second, func() bool { return answers() == "n1" })
	followed(p, url)
	closes("to the first leader")
	if code, out := rig.RunProgram(t, nil, "transfer", "--to", "n2", "--url", p.Procs[0].URL); code != 0 {
		t.Fatalf("transfer: exit code %d\n%s", code, out)
	}
	rig.Await(t, "HAProxy shows the Secondary's page", 30*time.Second, func() bool { return answers() == "n2" })
	closes("after the transfer")
	p.Procs[1].Kill()
	closes("after the leader was killed")
	rig.Await(t, "HAProxy shows the Primary's page again", 30*time.Second, func() bool { return answers() == "n1" })
	// Who comes by way of the proxy is not at the machine, whatever the address says.
	resp, err := client.Post(url+"/api/v1/transfer", "application/json", strings.NewReader(`{}`))
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusForbidden {
		t.Errorf("a write by way of the proxy, without a token: %s, want 403", resp.Status)
	}
	// Only this line has the client's address. Reading makes no line.
	rig.Await(t, "HAProxy tells of the write", 10*time.Second, func() bool { return strings.Contains(log.String(), `"POST /api/v1/transfer HTTP`) })
	if text := log.String(); !strings.Contains(text, "127.0.0.1:") || !strings.Contains(text, "POST //event_post") || strings.Contains(text, "GET /") {
		t.Errorf("HAProxy's log:\n%s", text)
	}
}
