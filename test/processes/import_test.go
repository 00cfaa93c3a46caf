package processes

import (
	"bytes"
	"crypto/tls"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/freeport"
	"scomconnector/test/rig"
)

// secure serves on loopback with a certificate of its own, without a name anybody knows, as Moogsoft's
// installer makes them; it returns the address and the certificate's file.
func secure(t *testing.T, dir, name string) (net.Listener, string) {
	t.Helper()
	cert, err := publishertest.SelfSigned(publishertest.LeafOptions{Hosts: []string{"127.0.0.1"}})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, name)
	must(t, os.WriteFile(path, cert.CertPEM, 0o600))
	return tls.NewListener(rig.Listen(t), &tls.Config{Certificates: []tls.Certificate{cert.TLS}}), path
}

// The sample of Moogsoft's format, with what the import asks for answered, becomes a node that delivers: the console
// and the LAM over TLS, the LAM known by its pinned certificate alone.
func TestTheImportedSampleRuns(t *testing.T) {
	rig.ParallelLong(t)
	p := &rig.Testbed{T: t, Dir: t.TempDir(), Receiver: publishertest.New(publishertest.Options{}),
		Group: scomtest.New(scomtest.Options{Accounts: []scomtest.Account{{User: "svc-alerts", Password: "from the environment", Role: "Operator"}}})}
	p.Console = p.Group.Console(scomtest.ConsoleOptions{})
	scom, scomCert := secure(t, p.Dir, "console.pem")
	lam, lamCert := secure(t, p.Dir, "lam.pem")
	p.Console.Serve(scom)
	p.Receiver.Serve(lam)
	t.Cleanup(p.Console.Close)
	t.Cleanup(p.Receiver.Close)
	t.Cleanup(p.Close)
	env := []string{"TEST_SCOM_PASSWORD=from the environment", "TEST_PROXY_PASSWORD=unused"}

	code, out := rig.RunProgram(t, env, "init", "--primary", "127.0.0.1", "--import", rig.SampleSettings, "--out", p.Dir,
		"--answer", "ScomServers[0].Password=env:TEST_SCOM_PASSWORD",
		"--answer", "ScomServers[0].Url=https://"+scom.Addr().String()+"/OperationsManager",
		"--answer", "ScomServers[0].CaFile="+scomCert,
		"--answer", "MoogServers[0].MoogUrl=https://"+lam.Addr().String()+"/events/scom_lam_contoso",
		"--answer", "MoogServers[0].MoogPublicKey="+lamCert,
		"--answer", "MoogServers[1].ProxyPassword=env:TEST_PROXY_PASSWORD")
	if code != 0 {
		t.Fatalf("init exits %d:\n%s", code, out)
	}
	for _, named := range []string{"MoogServers[1]: has no address", "PollCriteriaDateFormat: is not used"} {
		if !strings.Contains(out, named) {
			t.Errorf("init does not name %q:\n%s", named, out)
		}
	}
	node := useFreePorts(p, filepath.Join(p.Dir, "primary"))
	node.Env = env
	if code, out := rig.RunProgram(t, env, "check", "--node", filepath.Join(node.Dir, "node.json")); code != 0 {
		t.Errorf("check exits %d:\n%s", code, out)
	}

	p.Group.Populate(50, time.Hour)
	node.Start()
	rig.Await(t, "the node leads", 30*time.Second, node.IsLeader)
	p.AwaitAllDelivered(60 * time.Second)
	p.Group.Raise(rig.NewAlert("after the start"))
	p.AwaitAllDelivered(60 * time.Second)
	s, err := node.Status()
	if err != nil {
		t.Fatal(err)
	}
	if s.Cluster != "ContosoAlerts" || len(s.LAMs) != 1 || s.LAMs[0].State != "ok" || s.SCOM[0].State != "ok" || s.Parked.Count != 0 {
		t.Errorf("the node says %+v", s)
	}
	if err := node.Stop(); err != nil {
		t.Errorf("stop: %v", err)
	}
}

// useFreePorts gives a node made by init free ports instead of 8085 and 8086, as an operator edits them.
func useFreePorts(p *rig.Testbed, dir string) *rig.Process {
	p.T.Helper()
	path := filepath.Join(dir, "node.json")
	text, err := os.ReadFile(path)
	if err != nil {
		p.T.Fatal(err)
	}
	api, port := freeport.Reserve(p.T), freeport.Reserve(p.T)
	text = bytes.ReplaceAll(text, []byte("127.0.0.1:8085"), []byte(api))
	text = bytes.ReplaceAll(text, []byte("127.0.0.1:8086"), []byte(port))
	p.WriteFile(path, string(text))
	node := &rig.Process{Testbed: p, ID: filepath.Base(dir), Dir: dir, URL: "https://" + api}
	p.Procs = append(p.Procs, node)
	return node
}

// A LAM that shows another certificate than the pinned one gets nothing, and the page says why.
func TestAPinnedLAMOfAnotherKeyGetsNothing_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := &rig.Testbed{T: t, Dir: t.TempDir(), Group: scomtest.New(scomtest.Options{}), Receiver: publishertest.New(publishertest.Options{})}
	p.Console = p.Group.Console(scomtest.ConsoleOptions{})
	scom := rig.Listen(t)
	lam, _ := secure(t, p.Dir, "lam.pem")
	_, other := secure(t, p.Dir, "other.pem")
	p.Console.Serve(scom)
	p.Receiver.Serve(lam)
	t.Cleanup(p.Console.Close)
	t.Cleanup(p.Receiver.Close)
	t.Cleanup(p.Close)
	p.WriteNodeFolders(rig.LoopbackAddresses(t, 1), scom.Addr().String(), lam.Addr().String())
	node := p.Procs[0]
	path := filepath.Join(node.Dir, "SCOMConnectorConfig.json")
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	https := strings.Replace(string(text), `"MoogUrl": "http://`, `"MoogPublicKey": "`+other+`", "MoogUrl": "https://`, 1)
	p.WriteFile(path, https)
	p.Group.Raise(rig.NewAlert("not for strangers"))
	node.Start()
	rig.Await(t, "the page says that the certificate is another", 30*time.Second, func() bool {
		s, err := node.Status()
		return err == nil && s.Verdict.Level == "stopped" && wordingtest.HasAction(s.Verdict.Do, alert.CauseEndpointCertChanged)
	})
	if n := p.Receiver.Counts().Events; n != 0 {
		t.Errorf("the stranger got %d events", n)
	}
}
