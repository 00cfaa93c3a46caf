package doctor

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/freeport"
)

// withPeer makes the ward's node one of a pair, whose other one listens with a certificate for the given name.
func (w *ward) withPeer(named string, takes bool) {
	w.t.Helper()
	authority, err := pki.NewAuthority(time.Now())
	if err != nil {
		w.t.Fatal(err)
	}
	issue := func(name string) string {
		node, err := authority.Issue(name, "127.0.0.1", time.Now())
		if err != nil {
			w.t.Fatal(err)
		}
		dir := filepath.Join(w.dir, name)
		if err := pki.Write(dir, node.Files); err != nil {
			w.t.Fatal(err)
		}
		return dir
	}
	own := issue("primary")
	address := freeport.Reserve(w.t)
	page := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	w.t.Cleanup(page.Close)
	if takes {
		other := issue(named)
		conf, err := peer.FileTLS(filepath.Join(other, "cluster.crt"), filepath.Join(other, "cluster.key"), filepath.Join(other, "cluster-ca.crt")).Server()
		if err != nil {
			w.t.Fatal(err)
		}
		conf.ClientAuth = tls.RequireAndVerifyClientCert
		ln := tls.NewListener(w.listen(), conf)
		address = ln.Addr().String()
		done := make(chan struct{})
		go func() {
			defer close(done)
			for {
				conn, err := ln.Accept()
				if err != nil {
					return
				}
				conn.(*tls.Conn).Handshake() //nolint:errcheck // the other side says what came of it
				conn.Close()
			}
		}()
		w.t.Cleanup(func() { ln.Close(); <-done })
	}
	w.node = fmt.Sprintf(`{ "NodeID": "primary", "Role": "Primary", "ListenAddress": %q, "AdvertiseUrl": "http://127.0.0.1:1", "ClusterAddress": %q, "DataDir": "data",
		"ClusterTls": {"CertFile": "%[5]s/cluster.crt", "KeyFile": "%[5]s/cluster.key", "CaFile": "%[5]s/cluster-ca.crt"},
		"Members": [{"NodeID": "primary", "Role": "Primary", "ClusterAddress": %[2]q, "Url": "http://127.0.0.1:1"},
			{"NodeID": "secondary", "Role": "Secondary", "ClusterAddress": %[3]q, "Url": %[4]q}] }`, freeport.Reserve(w.t),
		freeport.Reserve(w.t), address, page.URL, filepath.ToSlash(own))
}

func TestAnotherNode(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, named string
		takes       bool
		where       string
		want        Result
		says        string
	}{
		{"as it should be", "secondary", true, "peer secondary tls", ResultOK, "days left"},
		{"another node's certificate", "witness", true, "peer secondary tls", ResultFail, `not valid for "secondary"`},
		{"nothing listens", "", false, "peer secondary tcp", ResultWarning, "refuses"},
		{"its page", "secondary", true, "peer secondary page", ResultOK, "is reachable"},
		{"what only the cluster knows", "secondary", true, "peer secondary cluster", ResultNotTried, "needs a running node"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWard(t, scomtest.Options{}, publishertest.Options{})
			w.withPeer(c.named, c.takes)
			r := w.examine()
			w.must(r, c.where, c.want, c.says)
			if !r.OK { // a node that is alone does its work
				t.Errorf("it says %s", r.Text)
				for _, h := range r.Checks {
					t.Logf("%s %s: %s", h.Result, h.label(), h.Observed)
				}
			}
		})
	}
}

// What the running node says of the others is taken over, and a member that it does not know is named.
func TestWhatTheClusterSaysOfAMember(t *testing.T) {
	now := time.Now()
	r := &runningNode{v1.Status{Time: now, Members: []v1.Member{
		{Node: "well", Voter: true, LastContact: now.Add(-2 * time.Second), Version: "v2"},
		{Node: "new", LastContact: now},
		{Node: "gone", Voter: true, Fault: "dial tcp: no route to host"},
	}}}
	for _, c := range []struct {
		r    *runningNode
		id   string
		want Result
		says string
	}{
		{r, "well", ResultOK, "last contact 2s ago, version v2"},
		{r, "new", ResultWarning, "no vote yet"},
		{r, "gone", ResultFail, "no route to host"},
		{r, "other", ResultWarning, "does not know this member"},
		{nil, "well", ResultNotTried, "needs a running node"},
	} {
		if f := c.r.evaluateMember(c.id); f.result != c.want || !strings.Contains(f.observed, c.says) {
			t.Errorf("%s: got %q %q, want %q that says %q", c.id, f.result, f.observed, c.want, c.says)
		}
	}
}

// The address of this machine's own node, as node.json has it.
func TestOwnAddress(t *testing.T) {
	for listen, want := range map[string]string{"0.0.0.0:8085": "http://127.0.0.1:8085", "[::]:8085": "http://127.0.0.1:8085", "10.0.0.5:8085": "http://10.0.0.5:8085", ":9": "http://127.0.0.1:9"} {
		if got := (&settings.Node{ListenAddress: listen}).LocalURL(); got != want {
			t.Errorf("%s: got %s, want %s", listen, got, want)
		}
	}
}

// A cluster is set up one machine after the other: while no node runs here, an absent peer is nobody's failure, and the way is shown.
func TestTheFirstMachineOfAPairPasses(t *testing.T) {
	t.Parallel()
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	w.withPeer("", false)
	w.node = pageURL.ReplaceAllString(w.node, `"Secondary",$1"http://`+freeport.Reserve(t)+`"`)
	r := w.examine()
	w.must(r, "peer secondary tcp", ResultWarning, "refuses")
	w.must(r, "peer secondary page", ResultWarning, "refuses")
	for _, h := range r.Checks {
		switch {
		case h.Part != "peer":
		case h.Result == ResultFail:
			t.Errorf("%s fails with %q", h.label(), h.Observed)
		case h.Result == ResultWarning && !strings.Contains(h.Remedy, "is not running yet, or port "):
			t.Errorf("%s: it says %q to do", h.label(), h.Remedy)
		}
	}
	if !r.OK || strings.Contains(r.Text, "failure") {
		t.Errorf("it concludes %v, %s", r.OK, r.Text)
	}
}

// While the node runs here, a peer that does not answer is a failure like any other.
func TestAnAbsentPeerOfARunningNodeFails(t *testing.T) {
	p := &reportPart{run: &checkRun{localNode: &runningNode{}}}
	p.add("tcp", evaluateDialError("127.0.0.1:8086", syscall.ECONNREFUSED))
	p.downgradeIfNotStarted("127.0.0.1:8086")
	if h := p.checks[0]; h.Result != ResultFail || strings.Contains(h.Remedy, "not running yet") {
		t.Errorf("got %q, %q", h.Result, h.Remedy)
	}
}

var pageURL = regexp.MustCompile(`"Secondary",([^}]*"Url": )"[^"]*"`)
