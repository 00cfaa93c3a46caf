package processes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

var threeNodes = []string{"primary", "secondary", "witness"}

// securedSite is three installed nodes, each in the folder of its name, and a sender of close requests.
type securedSite struct {
	*emptySite
	ca []string // the flags that open the first CA

	mu      sync.Mutex // guards what follows, and is held during a close request
	token   string
	trusted *x509.CertPool
}

func installThree(site *emptySite) *securedSite {
	s := &securedSite{emptySite: site, trusted: x509.NewCertPool()}
	run := func(input string, args ...string) ([]byte, error) {
		cmd := s.command(args...)
		cmd.Stdin = strings.NewReader(input)
		return cmd.Output()
	}
	args := s.initArgs("primary", slices.Concat(s.servers(), []string{"--secondary", s.host(1), "--witness", s.host(2)})...)
	_, _ = run(scomtest.DefaultAccount.Password, args...) // it stops at the console's certificate
	s.trustConsole("primary")
	s.EditFile(s.Path("primary", settings.ClusterFileName), "\n{", "\n{ // a private note\n")
	out, err := run("", args...)
	s.must(err)
	files := s.handouts(out)
	s.WriteFile(s.Path("ca-passphrase"), files["ca"].Passphrase)
	s.ca = []string{"--ca", files["ca"].Path, "--passphrase-file", "ca-passphrase"}
	for i, id := range threeNodes {
		if i > 0 {
			_, err := run(files[id].Passphrase, "join", files[id].Path, "--dir", id)
			s.must(err)
		}
		s.Procs = append(s.Procs, &rig.Process{Testbed: s.Testbed, ID: id, Dir: s.Path(id), URL: "https://" + s.host(i) + ":" + s.port})
	}
	for _, pr := range s.Procs {
		pr.Start()
	}
	s.awaitWhole()
	s.trust("primary/cluster-ca.crt")
	s.useToken()
	return s
}

func (s *securedSite) must(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}

// on runs a command on a node.
func (s *securedSite) on(id string, code int, input, args string, want ...string) string {
	s.T.Helper()
	return string(s.run(code, input, append(strings.Fields(args), "--node", id+"/node.json"), want...))
}

// status is empty if the node does not answer.
func (s *securedSite) status(id string) (status v1.Status) {
	out, _ := s.command("status", "--json", "--node", id+"/node.json").Output()
	_ = json.Unmarshal(out, &status)
	return status
}

// awaitWhole waits until all nodes have a vote, a leader and the same settings.
func (s *securedSite) awaitWhole() {
	s.T.Helper()
	rig.Await(s.T, "the cluster is whole", time.Minute, func() bool {
		version := s.status("primary").Config.Version
		return version > 0 && !slices.ContainsFunc(threeNodes, func(id string) bool {
			now := s.status(id)
			return now.Leader == "" || now.Config.Version != version ||
				slices.ContainsFunc(now.Members, func(m v1.Member) bool { return !m.Voter || time.Since(m.LastContact) > 2*time.Second })
		})
	})
}

func (s *securedSite) trust(file string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trusted.AppendCertsFromPEM(s.ReadFile(s.Path(file)))
}

func (s *securedSite) tokenIn(path ...string) string {
	token, err := settings.ReadToken(s.Path(path...))
	s.must(err)
	return token
}

func (s *securedSite) useToken() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.token = s.tokenIn("primary", "callback-token")
}

// postClose returns the HTTP status; 0: there was no response.
func (s *securedSite) postClose(node *rig.Process, token, id string) int {
	req, _ := http.NewRequest(http.MethodPost, node.URL+"/event_post/", strings.NewReader(`{"detail": "Closed", "id": "`+id+`"}`))
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := (&http.Transport{TLSClientConfig: &tls.Config{RootCAs: s.trusted}, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return 0
	}
	resp.Body.Close()
	return resp.StatusCode
}

// keepClosing raises alerts and asks the nodes in turn to close them. Like a moobot without retries, it tries each node once.
func (s *securedSite) keepClosing() (stop func() (ids []string)) {
	ctx, cancel := context.WithCancel(s.T.Context())
	var ids []string
	var wg sync.WaitGroup
	s.T.Cleanup(wg.Wait)
	wg.Go(func() {
		for retry.Sleep(ctx, 20*time.Millisecond) {
			id, code := s.Group.Raise(rig.NewAlert("closed at the destination")), 0
			ids = append(ids, id)
			s.mu.Lock()
			for i := 0; i < 3 && (code == 0 || code >= http.StatusInternalServerError); i++ {
				code = s.postClose(s.Procs[(len(ids)+i)%3], s.token, id)
			}
			s.mu.Unlock()
			if code/100 != 2 {
				s.T.Errorf("close request %d got the status %d", len(ids), code)
			}
		}
	})
	return func() []string { cancel(); wg.Wait(); return ids }
}

// typeIn runs the manual's command that has this part in a folder.
func (s *securedSite) typeIn(dir, part string, replace ...string) {
	s.T.Helper()
	blocks := rig.ReadManualPage(s.T, "docs/lost-disk.md").Blocks
	i := slices.IndexFunc(blocks, func(b string) bool { return strings.Contains(b, part) })
	if i < 0 {
		s.T.Fatalf("the manual has no command with %q", part)
	}
	line := blocks[i]
	cmd := exec.Command("sh", "-ec", strings.NewReplacer(append(replace, "scomconnector", s.command().Path)...).Replace(line))
	cmd.Dir = s.Path(dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		s.T.Fatalf("%s in %s: %v\n%s", line, dir, err, out)
	}
}

func (s *securedSite) replaceCA() {
	s.typeIn(".", "cert ca")
	for i, id := range threeNodes {
		s.typeIn(".", "cert issue", "NODE", id, "HOST", s.host(i))
	}
	for _, part := range []string{">> cluster-ca.crt", "new-cert/cluster.key", "rm -r new-cert"} {
		for _, id := range threeNodes {
			s.typeIn(id, part)
		}
		if part == ">> cluster-ca.crt" {
			rig.Await(s.T, "the status warns of the old CA", time.Minute, func() bool { return s.warns("witness trusts more than one CA") })
		}
		s.trust("new-ca/cluster-ca.crt")
		s.awaitWhole()
	}
}

func (s *securedSite) replaceToken(file string) {
	s.typeIn(".", "/dev/urandom")
	for _, id := range threeNodes {
		if id == "witness" && file == "operator-token" {
			s.typeIn(".", "/dev/urandom")
		}
		s.WriteFile(s.Path(id, "new-token"), string(s.ReadFile(s.Path("new-token"))))
		s.typeIn(id, "tail -n 1", "FILE", file)
	}
	rig.Await(s.T, "the status warns of the old token", time.Minute, func() bool { return s.warns(file) })
	s.useToken()
	for _, id := range threeNodes {
		s.typeIn(id, "sed", "FILE", file)
	}
}

func (s *securedSite) warns(of string) bool {
	return strings.Contains(strings.Join(s.status("primary").Warnings, "\n"), of)
}

func TestALostDiskIsLockedOut_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	installThree(newEmptySite(t)).lockOutTheSecondary("operator-token", "callback-token", "read-token")
}

func (s *securedSite) lockOutTheSecondary(tokens ...string) {
	s.on("primary", 0, "the first token", "secret set AuthTokenCode --yes") // two secrets
	s.StopFlow = rig.StartFlow(s.Group)
	s.T.Cleanup(s.StopFlow)
	stopClosing := s.keepClosing()
	s.Procs[1].Kill()
	s.must(os.Rename(s.Path("secondary"), s.Path("lost")))
	out := s.on("primary", 0, "", "members add "+s.host(1)+" --role secondary --json "+strings.Join(s.ca, " "), "lost-disk")
	file := s.handouts([]byte(out))["secondary"]
	s.run(0, file.Passphrase, []string{"join", file.Path, "--dir", "secondary"})
	s.Procs[1].Start()
	s.awaitWhole()
	if n := s.opened("lost"); n != 2 {
		s.T.Fatalf("before the procedure, the copy opens %d secrets, want 2", n)
	}

	s.replaceCA()
	for _, file := range tokens {
		s.replaceToken(file)
	}
	for _, id := range threeNodes[:2] {
		s.awaitWhole()
		s.typeIn(id, "secret rotate", "rotate", "rotate --yes --node node.json")
	}
	s.awaitWhole()
	s.Group.SetPassword(scomtest.DefaultAccount.User, "the next password")
	s.on("primary", 0, "the next password", "secret set ScomServers[0].Password --yes")
	s.on("primary", 0, "the next token", "secret set AuthTokenCode --yes")
	rig.Await(s.T, "no warning names a credential", time.Minute, func() bool { return !s.warns("Auth.") && !s.warns("one CA") && !s.warns("secret.key") })
	s.on("primary", 0, "", "backup new.backup")

	ids := stopClosing()
	rig.Await(s.T, "all closes are done", time.Minute, func() bool {
		return !slices.ContainsFunc(ids, func(id string) bool { a, _ := s.Group.Get(id); return a.ResolutionState != scomtest.Closed })
	})
	s.T.Logf("%d closes", len(ids))
	s.StopFlowAndVerify(len(s.status("primary").Changes) * rig.BatchSize)
	s.tryTheCopy(tokens)
	s.Procs[1].Kill()
	s.run(1, file.Passphrase, []string{"join", file.Path, "--dir", "outdated"}, "get a new file from members add")
	for _, command := range []string{"members add", "secret rotate", "backup"} {
		rig.Await(s.T, command+" is audited", time.Minute, func() bool { return strings.Contains(string(s.ReadFile(s.Path("primary", "log"))), `what="`+command) })
	}
}

// opened counts the sealed secrets in use that the folder's keys open.
func (s *securedSite) opened(dir string) (n int) {
	c, faults := settings.ParseCluster("", []byte(s.on("primary", 0, "", "config show")), settings.Options{Dir: s.Path(dir)})
	s.must(faults.Err())
	for _, r := range c.SealedSecrets() {
		if _, err := r.Secret.Resolve(); err == nil {
			n++
		}
	}
	return n
}

func (s *securedSite) tryTheCopy(tokens []string) {
	if lost, kept := s.opened("lost"), s.opened("primary")+s.opened("secondary"); lost != 0 || kept != 4 {
		s.T.Errorf("the copy opens %d secrets, and the two nodes %d; want 0 and 4", lost, kept)
	}
	for _, pr := range s.Procs {
		for _, token := range tokens {
			at := []string{"--url", pr.URL, "--ca", "new-ca/cluster-ca.crt", "--token-file", "lost/" + token}
			s.run(1, "", append([]string{"log-level", "DEBUG"}, at...), "token")
			out, err := s.command(append([]string{"config", "show"}, at...)...).Output()
			if strings.Contains(string(out), "sealed:") || strings.Contains(string(out), "private note") || (err != nil) != slices.Contains(tokens, "read-token") {
				s.T.Errorf("with the lost %s, %s shows (%v)\n%s", token, pr.ID, err, out)
			}
		}
		if code := s.postClose(pr, s.tokenIn("lost", "callback-token"), s.Group.Raise(rig.NewAlert("stays open"))); code != http.StatusUnauthorized {
			s.T.Errorf("with the lost token, %s answers a close request with %d", pr.ID, code)
		}
	}

	// The copy takes the Secondary's place, and even knows the new CA's certificate.
	s.must(s.Procs[1].Stop())
	s.WriteFile(s.Path("lost", "cluster-ca.crt"), string(s.ReadFile(s.Path("lost", "cluster-ca.crt")))+string(s.ReadFile(s.Path("new-ca", "cluster-ca.crt"))))
	s.Procs[1].Dir = s.Path("lost")
	s.Procs[1].Start()
	rig.Await(s.T, "the copy's certificate is refused", time.Minute, func() bool {
		members, _ := json.Marshal(s.status("lost").Members)
		return strings.Contains(string(members), "certificate")
	})
	if now := s.status("lost"); now.Leader != "" || now.Config.Version > 2 {
		s.T.Errorf("the copy has the leader %q and version %d of the settings", now.Leader, now.Config.Version)
	}
}
