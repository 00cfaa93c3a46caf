package components

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher"
	"scomconnector/test/freeport"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// realNtfy is a server with ntfy's default limits, on which each team has a user and a topic of its name.
type realNtfy struct {
	t                      *testing.T
	program, url, authFile string
}

func startNtfy(t *testing.T) *realNtfy {
	path, err := exec.Command("../../.ci/ntfy").Output()
	rig.Require(t, err == nil, "ntfy, which .ci/ntfy unpacks")
	address := freeport.Reserve(t)
	n := &realNtfy{t: t, program: strings.TrimSpace(string(path)), url: "http://" + address, authFile: filepath.Join(t.TempDir(), "users.db")}
	server := n.command("serve", "--listen-http", address)
	must(t, server.Start())
	t.Cleanup(func() { server.Wait() })
	rig.Await(t, "ntfy listens", 20*time.Second, func() bool { _, err := n.get("v1/health", ""); return err == nil })
	return n
}

func (n *realNtfy) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(n.t.Context(), n.program, args...)
	cmd.Env = append(os.Environ(), "NTFY_AUTH_FILE="+n.authFile, "NTFY_AUTH_DEFAULT_ACCESS=deny-all", "NTFY_PASSWORD=unused")
	return cmd
}

func (n *realNtfy) run(args ...string) string {
	out, err := n.command(args...).CombinedOutput()
	if err != nil {
		n.t.Fatalf("ntfy %q: %v: %s", args, err, out)
	}
	return string(out)
}

// addTeam returns the team's token.
func (n *realNtfy) addTeam(name string) string {
	n.run("user", "add", name)
	n.run("access", name, name, "read-write")
	return regexp.MustCompile(`tk_\w+`).FindString(n.run("token", "add", name))
}

// get returns a response whose body is closed at the end of the test.
func (n *realNtfy) get(path, token string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, n.url+"/"+path, nil)
	must(n.t, err)
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	res, err := http.DefaultClient.Do(req)
	if err == nil {
		n.t.Cleanup(func() { res.Body.Close() })
	}
	return res, err
}

// subscribe reads a topic as a phone does. expect checks the priority and the title's start of its next message.
func (n *realNtfy) subscribe(topic, token string) (expect func(want string)) {
	res, err := n.get(topic+"/json", token) //nolint:bodyclose // see get
	must(n.t, err)
	stream := json.NewDecoder(res.Body)
	return func(want string) {
		n.t.Helper()
		defer time.AfterFunc(rig.WaitLimit(20*time.Second), func() { res.Body.Close() }).Stop()
		var next struct {
			Event, Title string
			Priority     int
		}
		for next.Event != "message" {
			if err := stream.Decode(&next); err != nil {
				n.t.Fatalf("%s has not got %q: %v", topic, want, err)
			}
		}
		got := fmt.Sprint(next.Priority, " ", next.Title)
		n.t.Logf("%s: %s", topic, got)
		if !strings.HasPrefix(got, want) {
			n.t.Fatalf("%s: got %q, want %q", topic, got, want)
		}
	}
}

func TestTwoTeamsShareARealNtfy_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	rig.Parallel(t)
	server := startNtfy(t)
	dbaToken, erpToken := server.addTeam("dba"), server.addTeam("erp")
	erpGets := server.subscribe("erp", erpToken)
	entry := func(team, token string) string {
		return fmt.Sprintf(`{"Name": %q, "Type": "ntfy", "Url": %q, "Topic": %[1]q, "ApiKey": "plain:%[3]s",
			"Computers": ["%[1]s*"], "MaxRequestsPerMinute": 60},`, team, server.url, token)
	}
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: `"LowerTimeoutBound": 1, "UpperTimeoutBound": 1,
		"Destinations": [` + entry("dba", dbaToken) + entry("erp", erpToken) + "],"})
	node := p.Procs[0]
	raise := func(host string) string {
		return p.Group.Raise(scomtest.Alert{Name: "Database is offline", Severity: scomtest.Error, IsMonitorAlert: true, PrincipalName: host})
	}

	node.Start()
	rig.Await(t, "each pipeline has polled", 20*time.Second, func() bool {
		s, err := node.Status()
		return err == nil && len(s.Pipelines) == 3 && !slices.ContainsFunc(s.Pipelines, func(p v1.Pipeline) bool { return p.Cursor.IsZero() })
	})
	first := raise("erp1")
	erpGets("5 Database is offline on erp1")

	must(t, node.Stop())
	p.Group.SetState(first, scomtest.Closed, "System")
	raise("erp1")
	node.Start()
	erpGets("2 Closed: Database is offline on erp1")
	erpGets("5 Database is offline on erp1")

	if code, out := rig.RunProgram(t, nil, "destination", "test", "erp", "--node", filepath.Join(node.Dir, "node.json")); code != 0 {
		t.Fatalf("the test has failed: %s", out)
	}
	erpGets("5 Test: ")

	// To save time, most of the 30 failed logons that ntfy allows an address are used up here.
	server.run("token", "remove", "dba", dbaToken)
	for range 22 {
		_, err := server.get("dba/auth", dbaToken) //nolint:bodyclose // see get
		must(t, err)
	}
	raise("dba1")
	var retry v1.NextTry
	rig.Await(t, "the page for dba has failed often", time.Minute, func() bool {
		if s, err := node.Status(); err == nil && len(s.NextTries) > 0 {
			retry = s.NextTries[0]
		}
		return retry.Try > 12
	})
	t.Logf("the status: %s", retry.Why)
	if !strings.Contains(retry.Why, publisher.WrongAPIKey.Summary) || time.Until(retry.At) < 4*time.Minute {
		t.Errorf("got %+v, want the rejected token and the end of its pause", retry)
	}
	raise("erp2")
	erpGets("5 Database is offline on erp2")
}
