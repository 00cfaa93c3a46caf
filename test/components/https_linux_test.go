package components

import (
	"cmp"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/api/safety"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/setup/install"
	"scomconnector/poller/kit/certfile"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

// httpsSite is nodes from init --install, on one machine. It asks them only through commands without flags for addresses or tokens.
type httpsSite struct {
	*rig.Testbed
	t     *testing.T
	port  int
	files map[string]install.ExportedFile // by node or kind
}

func newHTTPSSite(t *testing.T, flags ...string) *httpsSite {
	rig.ParallelLong(t)
	p := &rig.Testbed{T: t, Dir: t.TempDir(), Group: scomtest.New(scomtest.Options{}), Receiver: publishertest.New(publishertest.Options{})}
	s := &httpsSite{p, t, freePorts(t, 6), map[string]install.ExportedFile{}}
	scom, lam := rig.Listen(t), rig.Listen(t)
	p.Console = p.Group.Console(scomtest.ConsoleOptions{})
	p.Console.Serve(scom)
	p.Receiver.Serve(lam)
	t.Cleanup(p.Console.Close)
	t.Cleanup(p.Receiver.Close)
	t.Cleanup(p.Close)
	p.WriteFile(p.Path("password"), "simulated")
	s.take(p.RunCommand(append([]string{"init", "--install", "--json", "--dir", p.Path("primary"), "--out", p.Path("setup"), "--port", fmt.Sprint(s.port),
		"--scom", "http://" + scom.Addr().String(), "--scom-user", scomtest.DefaultAccount.User, "--password-file", p.Path("password"),
		"--lam", "http://" + lam.Addr().String() + "/events/scom"}, flags...)...))
	s.start("primary")
	return s
}

// take notes the files in a command's JSON.
func (s *httpsSite) take(said string) {
	var result struct{ Files []install.ExportedFile }
	_, object, _ := strings.Cut(said, "{\n")
	if err := json.NewDecoder(strings.NewReader("{" + object)).Decode(&result); err != nil {
		s.t.Fatalf("%v:\n%s", err, said)
	}
	for _, f := range result.Files {
		s.files[cmp.Or(f.Node, f.Kind)] = f
		s.WriteFile(f.Path+".passphrase", f.Passphrase)
	}
}

func (s *httpsSite) start(id string) {
	pr := &rig.Process{Testbed: s.Testbed, ID: id, Dir: s.Path(id)}
	s.Procs = append(s.Procs, pr)
	pr.Start()
}

func (s *httpsSite) stop(pr *rig.Process) {
	must(s.t, pr.Stop())
}

func (s *httpsSite) joinOthers() {
	for _, id := range []string{"secondary", "witness"} {
		s.RunCommand("join", s.files[id].Path, "--passphrase-file", s.files[id].Path+".passphrase", "--dir", s.Path(id))
		s.start(id)
	}
}

func (s *httpsSite) on(pr *rig.Process, args ...string) string {
	s.t.Helper()
	return s.RunCommand(append(args, "--node", filepath.Join(pr.Dir, "node.json"))...)
}

// awaitWhole waits until each node knows a leader and, in a cluster, is safe to stop.
func (s *httpsSite) awaitWhole() {
	for _, pr := range s.Procs {
		rig.Await(s.t, pr.ID+" finds the cluster whole", time.Minute, func() bool {
			var status v1.Status
			_, said := rig.RunProgram(s.t, nil, "status", "--json", "--node", filepath.Join(pr.Dir, "node.json"))
			return json.Unmarshal([]byte(said), &status) == nil && status.Leader != "" &&
				(len(s.Procs) == 1 || !slices.ContainsFunc(status.Members, func(m v1.Member) bool { return safety.CheckStop(&status, m) != nil }))
		})
	}
}

func (s *httpsSite) clientTrusting(caFile string) *http.Client {
	pool, err := certfile.Pool(caFile)
	if err != nil {
		s.t.Fatal(err)
	}
	return &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: pool}}}
}

// deliver raises alerts in SCOM, and returns them as Moogsoft has them.
func (s *httpsSite) deliver(m *moogfarmd, count int) (all []*moogAlert) {
	var ids []string
	for i := range count {
		ids = append(ids, s.Group.Raise(rig.NewAlert(fmt.Sprint("alert ", len(m.alerts)+i))))
	}
	s.AwaitAllDelivered(time.Minute)
	for _, id := range ids {
		var event struct {
			Info json.RawMessage `json:"custom_info"`
		}
		e, _ := s.Receiver.Latest(id)
		m.must(json.Unmarshal(e.Body, &event))
		all = append(all, m.raise(id, string(event.Info)))
	}
	return all
}

// awaitCloses waits until all that is closed in Moogsoft is closed in SCOM.
func (s *httpsSite) awaitCloses(m *moogfarmd) {
	rig.Await(s.t, "all closes reach SCOM", time.Minute, func() bool {
		m.must(m.scheduler.call(m.scheduler.job, nil))
		return !slices.ContainsFunc(m.alerts, func(a *moogAlert) bool {
			inSCOM, _ := s.Group.Get(a.fields["external_id"].(string))
			return a.fields["state"] == moogClosed && inSCOM.ResolutionState != scomtest.Closed
		})
	})
}

// printed is the block of docs/https.md that has the text, with this site's addresses and paths.
func (s *httpsSite) printed(text string) string {
	blocks := rig.ReadManualPage(s.t, "docs/https.md").Blocks
	i := slices.IndexFunc(blocks, func(block string) bool { return strings.Contains(block, text) })
	if i < 0 {
		s.t.Fatalf("the manual has no block with %s", text)
	}
	at := func(node int) string { return fmt.Sprint("127.0.0.1:", s.port+2*min(node, len(s.Procs)-1)) }
	return strings.NewReplacer("scomc1.contoso.com:8085", at(0), "scomc2.contoso.com:8085", at(1), "scomw.contoso.com:8085", at(2),
		"scomc1.contoso.com", "127.0.0.1", "/etc/scomconnector", s.Path("primary"), "--out ca", "--out "+s.Path("ca"), "--ca ca", "--ca "+s.Path("ca"),
	).Replace(strings.TrimSpace(blocks[i]))
}

func TestHTTPSIsTurnedOnAsTheManualSaysAndNoCloseIsLost_Slow(t *testing.T) {
	t.Parallel()
	three := func(t *testing.T) *httpsSite {
		s := newHTTPSSite(t, "--no-https", "--primary", "127.0.0.1", "--secondary", "127.0.0.1", "--witness", "127.0.0.1")
		s.joinOthers()
		return s
	}
	t.Run("three nodes", func(t *testing.T) { three(t).turnOnHTTPS(&moogfarmd{t: t, source: moobot(t)}) })
	t.Run("a single node", func(t *testing.T) {
		s, said := newHTTPSSite(t, "--no-https", "--primary", "127.0.0.1"), ""
		s.awaitWhole()
		for line := range strings.Lines(s.printed("cert issue")) {
			said = s.RunCommand(strings.Fields(line)[2:]...)
		}
		_, files, _ := strings.Cut(said, `"ClusterTls"`)
		s.EditFile(s.Path("primary", "node.json"), `"Auth": {`, `"ClusterTls"`+files+`"Auth": {`)
		s.turnOnHTTPS(&moogfarmd{t: t, source: moobot(t)})
	})
}

// turnOnHTTPS follows the manual, and closes alerts before, during and after each restart.
func (s *httpsSite) turnOnHTTPS(m *moogfarmd) {
	template := strings.Replace(m.source, `var TOKEN = "";`, regexp.MustCompile(`var TOKEN = .*`).FindString(string(s.ReadFile(s.files["moobot"].Path))), 1)
	restartMoogfarmd := func(connectors string) {
		m.source = strings.Replace(template, "var CONNECTORS = [];", connectors, 1)
		m.start("alert_manager.conf", "scheduler.conf")
	}
	s.awaitWhole()
	older := s.deliver(m, 3*len(s.Procs)+2)
	closeOlder := func() { m.close(older[0]); older = older[1:] }

	m.client = s.clientTrusting(s.Path("primary", "cluster-ca.crt"))
	restartMoogfarmd(s.printed("CONNECTORS"))
	for _, pr := range slices.Backward(s.Procs) {
		s.EditFile(filepath.Join(pr.Dir, "node.json"), "http://", "https://", `"Auth": {`, s.printed(`"Tls"`)+`"Auth": {`)
		s.on(pr, "check")
		closeOlder()
		s.stop(pr)
		closeOlder()
		pr.Start()
		closeOlder()
		s.awaitWhole()
	}
	closeOlder()
	newer := m.close(s.deliver(m, 1)[0])
	s.awaitCloses(m)
	if !strings.Contains(fmt.Sprint(newer.info["MoogConnector"]), "https://") {
		s.t.Errorf("a new alert has %v", newer.info)
	}

	restartMoogfarmd(regexp.MustCompile(`,\s*"http://[^"]*"`).ReplaceAllString(s.printed("CONNECTORS"), ""))
	m.posts = nil
	closeOlder()
	s.awaitCloses(m)
	s.AwaitAllDelivered(time.Minute)
	if slices.ContainsFunc(m.posts, func(r *http.Request) bool { return r.URL.Scheme == "http" && r.Header.Get("Authorization") != "" }) {
		s.t.Error("the moobot still sends its token unencrypted")
	}
}

func TestHTTPSAndTheReadTokenOutlastGrowthARestoreAndANewCA_Slow(t *testing.T) {
	s := newHTTPSSite(t, "--primary", "localhost")
	caFile := s.files[install.KindCACert].Path
	m := load(t, string(s.ReadFile(s.files[install.KindMoobot].Path)))
	m.client = s.clientTrusting(caFile)
	if want := fmt.Sprintf(`var CONNECTORS = ["https://localhost:%d"];`, s.port); !strings.Contains(m.source, want) {
		t.Errorf("the moobot lacks %s", want)
	}
	m.close(s.deliver(m, 1)[0])
	s.awaitCloses(m)

	primary, ca := s.Procs[0], s.files["ca"].Path
	s.take(s.on(primary, "members", "add", "127.0.0.1", "--witness", "127.0.0.1", "--own-host", "127.0.0.1", "--json", "--out", s.Path("add"),
		"--ca", ca, "--passphrase-file", ca+".passphrase"))
	s.stop(primary)
	primary.Start()
	s.joinOthers()
	s.expectProtected(caFile)

	witness := s.Procs[2]
	s.on(witness, "backup", s.Path("backup"), "--passphrase-file", ca+".passphrase")
	s.stop(witness)
	witness.Dir = s.Path("restored")
	s.RunCommand("join", s.Path("backup"), "--passphrase-file", ca+".passphrase", "--dir", witness.Dir)
	witness.Start()
	s.on(primary, "cert", "renew", "--ca", ca, "--passphrase-file", ca+".passphrase")
	s.expectProtected(caFile)
	s.expectCommandsWork()

	s.RunCommand("cert", "ca", "--out", s.Path("ca"))
	next := s.Path("ca", "cluster-ca.crt")
	for _, pr := range s.Procs {
		s.WriteFile(filepath.Join(pr.Dir, "cluster-ca.crt"), string(s.ReadFile(caFile))+string(s.ReadFile(next)))
	}
	for _, pr := range s.Procs {
		s.on(pr, "cert", "renew", "--ca", s.Path("ca"))
	}
	s.expectProtected(next)
}

// expectProtected checks that each node has a certificate from the CA for its host, and which tokens may read there.
func (s *httpsSite) expectProtected(caFile string) {
	s.t.Helper()
	s.awaitWhole()
	for i, pr := range s.Procs {
		for token, want := range map[string]bool{
			"": false, s.Path("primary", "read-token"): true,
			s.Path("primary", "operator-token"): pr.ID != "witness", s.Path("witness", "operator-token"): pr.ID == "witness",
		} {
			code, said := rig.RunProgram(s.t, nil, "log-level", "--url", fmt.Sprint("https://127.0.0.1:", s.port+2*i), "--ca", caFile, "--token-file", token)
			if (code == 0) != want {
				s.t.Errorf("%s with the token %q: want success %v, got:\n%s", pr.ID, token, want, said)
			}
		}
	}
}

// expectCommandsWork runs a change, and the commands that visit all nodes, on each node.
func (s *httpsSite) expectCommandsWork() {
	for _, pr := range s.Procs {
		s.on(pr, "log-level", "INFO")
		node := filepath.Join(pr.Dir, "node.json")
		rig.Await(s.t, "upgrade-check passes on "+pr.ID, time.Minute, func() bool {
			code, _ := rig.RunProgram(s.t, nil, "upgrade-check", "--node", node)
			return code == 0
		})
		bundle := s.Path(pr.ID + ".zip")
		// An election would change the exit code.
		_, said := rig.RunProgram(s.t, nil, "doctor", "--node", node, "--bundle", bundle, "--token-file", filepath.Join(pr.Dir, "operator-token"))
		if len(regexp.MustCompile(`(?m)^ok +peer \w+ page: https://`).FindAllString(said, -1)) != 2 || strings.Contains(said, " Tls.CertFile") {
			s.t.Errorf("doctor on %s must trust both other pages, and list its certificate only as ClusterTls:\n%s", pr.ID, said)
		}
		if status := s.on(pr, "status", "--json"); strings.Contains(status, `"Tls.CertFile`) {
			s.t.Errorf("the status lists the certificate twice:\n%s", status)
		}
		for _, other := range s.Procs {
			if !strings.Contains(string(s.ReadFile(bundle)), "status/"+other.ID+".json") { // a zip's names are not compressed
				s.t.Errorf("the bundle of %s lacks the status of %s:\n%s", pr.ID, other.ID, said)
			}
		}
	}
}
