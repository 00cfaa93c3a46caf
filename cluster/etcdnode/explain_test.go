package etcdnode

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/test/etcdrig"
	"scomconnector/test/logbuf"
	"scomconnector/test/testmain"
)

// lone is the settings of a cluster of one.
func lone(t *testing.T, endpoints ...string) Config {
	return Config{NodeID: "primary", Role: cluster.Primary, Members: clustertest.One, DataDir: t.TempDir(), Version: "test", Endpoints: endpoints, TTL: 3 * time.Second}
}

func password(s string) func() (string, error) { return func() (string, error) { return s, nil } }

// action is the table's action for a cause that names the prefix.
func action(cause alert.Cause, prefix string) string {
	return cause.Wording().Action.Fill(wording.Facts{Prefix: prefix})
}

// checked is everything that check says.
func checked(t *testing.T, cfg Config) (text string, fatal bool) {
	t.Helper()
	findings, _ := Inspect(t.Context(), cfg).Findings()
	for _, f := range findings {
		text += f.Endpoint + ": " + f.Text + "\n"
		fatal = fatal || f.Fatal
	}
	return text, fatal
}

// started runs a node until cond holds of it and what it logs for operators.
func started(t *testing.T, cfg Config, what string, cond func(n *Node, log string) bool) {
	t.Helper()
	log := &logbuf.Buffer{}
	n, err := Open(cfg, hclog.New(&hclog.LoggerOptions{Level: hclog.Warn, Output: log}), prometheus.NewRegistry())
	requireNoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		n.Run(ctx, func(ctx context.Context, term cluster.Term) error { //nolint:errcheck // View says what is wrong
			select {
			case <-ctx.Done():
			case <-term.Finish:
			}
			return nil
		})
	}()
	defer func() {
		stop()
		<-done
		n.Close() //nolint:errcheck // the test is over
	}()
	for end := time.Now().Add(time.Minute); !cond(n, log.String()); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			v := n.View()
			t.Fatalf("not within a minute: %s\nwaiting: %s\nalarm: %s\n%s", what, v.WaitingFor, v.Alarm, log)
		}
	}
	t.Logf("log:\n%s", log)
}

// works checks that the node leads, and that check finds nothing that must be fixed first.
func works(t *testing.T, cfg Config) {
	t.Helper()
	if text, fatal := checked(t, cfg); fatal {
		t.Errorf("check says:\n%s", text)
	}
	started(t, cfg, "it leads", func(n *Node, _ string) bool { return n.View().Leading })
}

// refused checks that check reports it as something to be fixed, and that a running node reports it
// in its view and its log.
func refused(t *testing.T, cfg Config, words ...string) {
	t.Helper()
	all := func(s string) bool {
		return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(s, w) })
	}
	text, fatal := checked(t, cfg)
	t.Logf("check:\n%s", text)
	if !fatal || !all(text) {
		t.Errorf("check says, fatal %v:\n%s\nwant: %q", fatal, text, words)
	}
	started(t, cfg, fmt.Sprintf("it says %q", words), func(n *Node, log string) bool {
		if n.View().Leading {
			t.Fatal("it leads")
		}
		v := n.View()
		return all(v.WaitingFor+": "+v.Remedy) && all(strings.ReplaceAll(log, `\"`, `"`))
	})
}

func TestWordsForTLS(t *testing.T) { onEachEtcd(t, wordsForTLS) }

func wordsForTLS(t *testing.T, v etcdrig.Version) {
	ca, other := etcdrig.NewAuthority(t, "The Company's CA"), etcdrig.NewAuthority(t, "Another CA")
	cert, key := ca.Issue("node")
	foreignCert, foreignKey := other.Issue("node")
	oldCert, oldKey := ca.IssueUntil("expired", time.Now().Add(-time.Minute))
	secure, plain := v.StartTLS(t, ca), v.Start(t, 1)
	at := secure.URLs()[0]
	for name, c := range map[string]struct {
		endpoint, ca, cert, key string
		words                   []string
	}{
		"works":                    {at, ca.CAFile, cert, key, nil},
		"authority of the machine": {at, "", cert, key, []string{alert.CauseEtcdUnknownAuthority.Remedy(), `"The Company's CA"`}},
		"wrong authority":          {at, other.CAFile, cert, key, []string{alert.CauseEtcdUnknownAuthority.Remedy(), `"The Company's CA"`}},
		"no certificate":           {at, ca.CAFile, "", "", []string{alert.CauseEtcdNeedsClientCert.Remedy()}},
		"certificate of another":   {at, ca.CAFile, foreignCert, foreignKey, []string{alert.CauseEtcdNeedsClientCert.Remedy()}},
		"expired certificate":      {at, ca.CAFile, oldCert, oldKey, []string{"Etcd.CertFile expired on", alert.CauseEtcdTLSFiles.Remedy()}},
		"another name": {strings.Replace(at, "127.0.0.1", "localhost", 1), ca.CAFile, cert, key,
			[]string{alert.CauseEtcdWrongHost.Remedy(), "localhost", "127.0.0.1"}},
		"TLS where there is none": {strings.Replace(plain.URLs()[0], "http:", "https:", 1), ca.CAFile, "", "",
			[]string{alert.CauseEtcdNoTLS.Remedy()}},
		"no TLS where it is wanted": {strings.Replace(at, "https:", "http:", 1), "", "", "", []string{alert.CauseEtcdTLSRequired.Remedy()}},
		"nobody there": {strings.Replace(plain.Members[0].URL, "127.0.0.1", "127.0.0.2", 1), "", "", "",
			[]string{"nothing listens", alert.CauseEtcdDown.Remedy()}},
		"file of the authority gone": {at, ca.CAFile + ".old", cert, key, []string{"read Etcd.CaFile", "no such file"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := lone(t, c.endpoint)
			cfg.TLS = FileTLS(c.ca, c.cert, c.key)
			if c.words == nil {
				works(t, cfg)
				return
			}
			refused(t, cfg, c.words...)
		})
	}
}

func TestWordsForUsers(t *testing.T) { onEachEtcd(t, wordsForUsers) }

func wordsForUsers(t *testing.T, v etcdrig.Version) {
	e := v.Start(t, 1)
	for _, args := range [][]string{
		{"user", "add", "root:root"}, {"user", "grant-role", "root", "root"},
		{"role", "add", "ours"}, {"role", "grant-permission", "ours", "--prefix=true", "readwrite", "/ours/"}, {"user", "add", "node:right"}, {"user", "grant-role", "node", "ours"},
		{"role", "add", "reader"}, {"role", "grant-permission", "reader", "--prefix=true", "read", "/ours/"}, {"user", "add", "looker:right"}, {"user", "grant-role", "looker", "reader"},
		{"auth", "enable"},
	} {
		e.Ctl(args...)
	}
	for name, c := range map[string]struct {
		user, password, prefix string
		words                  []string
	}{
		"no user":        {"", "", "/ours/", []string{action(alert.CauseEtcdUserRequired, "/ours/")}},
		"wrong password": {"node", "wrong", "/ours/", []string{`authentication failed for user "node"`, alert.CauseEtcdLogonRejected.Remedy()}},
		"another prefix": {"node", "right", "/theirs/", []string{`user "node"`, "/theirs/", action(alert.CauseEtcdPermission, "/theirs/")}},
		"may only read":  {"looker", "right", "/ours/", []string{`user "looker"`, action(alert.CauseEtcdPermission, "/ours/")}},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := lone(t, e.URLs()...)
			cfg.User, cfg.Password, cfg.Prefix = c.user, password(c.password), c.prefix
			refused(t, cfg, c.words...)
		})
	}
	t.Run("works", func(t *testing.T) {
		cfg := lone(t, e.URLs()...)
		cfg.User, cfg.Password, cfg.Prefix = "node", password("right"), "/ours/"
		works(t, cfg)
		killed, back := false, false
		started(t, cfg, "it leads again after etcd has forgotten its log-on", func(n *Node, _ string) bool {
			leading := n.View().Leading
			switch {
			case leading && !killed:
				killed = true
				e.Members[0].Kill()
			case !leading && killed && !back:
				back = true
				e.Members[0].Start()
			}
			return leading && back
		})
	})
	t.Run("changed password", func(t *testing.T) {
		var current atomic.Pointer[string]
		current.Store(new("right"))
		cfg := lone(t, e.URLs()...)
		cfg.User, cfg.Password, cfg.Prefix = "node", func() (string, error) { return *current.Load(), nil }, "/ours/changed/"
		changed := false
		started(t, cfg, "it uses the new password", func(n *Node, log string) bool {
			if n.View().Leading && !changed {
				changed = true
				e.Shell("echo changed | etcdctl --user root:root user passwd node --interactive=false")
			}
			_, since, rejected := strings.Cut(log, "an etcd endpoint is down")
			if rejected && strings.Contains(since, "authentication failed") {
				current.Store(new("changed"))
			}
			return *current.Load() == "changed" && n.View().Leading && n.kv.Endpoints()[0].Fault == ""
		})
	})
}

// The library keeps its TLS settings, and makes a new connection for each question about an endpoint's status.
func TestARenewedClientCertificateIsUsedByAnOpenClient(t *testing.T) {
	ca := etcdrig.NewAuthority(t, "The Company's CA")
	cert, key := ca.IssueUntil("node", time.Now().Add(-time.Minute))
	cfg, err := FileTLS(ca.CAFile, cert, key)()
	requireNoError(t, err)
	own, err := tls.LoadX509KeyPair(ca.Issue("etcd"))
	requireNoError(t, err)
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.TLS = &tls.Config{Certificates: []tls.Certificate{own}, ClientCAs: cfg.RootCAs, ClientAuth: tls.RequireAndVerifyClientCert}
	server.StartTLS()
	defer server.Close()
	ca.Issue("node")
	req := httptest.NewRequestWithContext(t.Context(), http.MethodGet, server.URL, nil)
	res, err := (&http.Transport{TLSClientConfig: cfg}).RoundTrip(req)
	requireNoError(t, err)
	res.Body.Close()
}

func TestWordsForAPrefixOfAnotherCluster(t *testing.T) {
	onEachEtcd(t, wordsForAPrefixOfAnotherCluster)
}

func wordsForAPrefixOfAnotherCluster(t *testing.T, v etcdrig.Version) {
	e := v.Start(t, 1)
	works(t, lone(t, e.URLs()...))
	cfg := lone(t, e.URLs()...)
	cfg.Members = []cluster.Member{{NodeID: "primary", Role: cluster.Primary, ClusterAddress: "another:8086"}}
	refused(t, cfg, "/scomconnector/ belong to another cluster", "primary primary:8086", alert.CauseEtcdPrefixInUse.Remedy())
	left := lone(t, e.URLs()...)
	if err := os.WriteFile(identityPath(left.DataDir), encodeJSON(identity{NodeID: "primary", Incarnation: "1", ClusterID: "of another time"}), 0o600); err != nil {
		t.Fatal(err)
	}
	refused(t, left, "belong to another cluster", identityPath(left.DataDir))
}

func TestWordsForAWebServer(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	web := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(web.Close)
	refused(t, lone(t, web.URL), "a web server responds there, not etcd: "+alert.CauseEtcdOtherService.Remedy())
}

func TestWordsForNoMajority(t *testing.T) { onEachEtcd(t, wordsForNoMajority) }

func wordsForNoMajority(t *testing.T, v etcdrig.Version) {
	e := v.Start(t, 3)
	e.Members[0].Kill()
	e.Members[1].Kill()
	refused(t, lone(t, e.URLs()...), e.Members[0].URL+": nothing listens", e.Members[2].URL+": ", "no majority", alert.CauseEtcdNoQuorum.Remedy())
}

func TestWordsForAnOldEtcd(t *testing.T) {
	t.Parallel()
	refused(t, lone(t, serve(t, newFake(), "3.3.27").url), "it runs etcd 3.3.27, but 3.4 or later is required: "+alert.CauseEtcdOld.Remedy())
}

// Windows numbers the failures of sockets in its own way.
func TestWhatWindowsSaysOfASocketIsKnown(t *testing.T) {
	if got := (Config{}).explainTCP(os.NewSyscallError("connectex", syscall.Errno(10061)), "etcd1:2379").String(); !strings.Contains(got, "nothing listens at etcd1:2379") {
		t.Errorf("refused: got %q", got)
	}
	if got := (Config{}).explainTLS(os.NewSyscallError("wsarecv", syscall.Errno(10054))).String(); !strings.Contains(got, "as etcd without TLS does") {
		t.Errorf("reset: got %q", got)
	}
}

func TestWordsForACertificateWithNothingButACommonName(t *testing.T) {
	err := x509.HostnameError{Certificate: &x509.Certificate{Subject: pkix.Name{CommonName: "etcd1"}}, Host: "etcd1"}
	if got := (Config{}).explainTLS(err).String(); !strings.Contains(got, "no subject alternative name") || !strings.Contains(got, "is not for etcd1") {
		t.Errorf("got %q", got)
	}
}

func TestWordsForAnAddressWithoutAPort(t *testing.T) {
	_, err := new(net.Dialer).DialContext(t.Context(), "tcp", "etcd1") // it dials nothing
	if got := (Config{}).explainTCP(err, "etcd1").String(); !strings.Contains(got, "names no port for it: "+alert.CauseEtcdNoPort.Remedy()) {
		t.Errorf("got %q", got)
	}
}
