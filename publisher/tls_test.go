package publisher_test

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/moogsoft"
	"scomconnector/publisher/publishertest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func write(t *testing.T, path string, data []byte) {
	t.Helper()
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	// The next write may fall into the same tick of the file system's clock.
	clock++
	at := time.Unix(1_700_000_000+clock, 0)
	if err := os.Chtimes(path, at, at); err != nil {
		t.Fatal(err)
	}
}

var clock int64

func server(c *publishertest.Cert) *tls.Config {
	return &tls.Config{Certificates: []tls.Certificate{c.TLS}}
}

func TestWhoIsTrusted(t *testing.T) {
	ca, otherCA := must(publishertest.NewCA("CA")), must(publishertest.NewCA("other CA"))
	good := must(ca.Issue(publishertest.LeafOptions{}))
	expired := must(ca.Issue(publishertest.LeafOptions{NotBefore: time.Now().Add(-48 * time.Hour), NotAfter: time.Now().Add(-24 * time.Hour)}))
	elsewhere := must(ca.Issue(publishertest.LeafOptions{Hosts: []string{"elsewhere.contoso.com"}}))
	self := must(publishertest.SelfSigned(publishertest.LeafOptions{Hosts: []string{"moog.contoso.com"}}))
	selfExpired := must(publishertest.SelfSigned(publishertest.LeafOptions{NotBefore: time.Now().Add(-48 * time.Hour), NotAfter: time.Now().Add(-24 * time.Hour)}))
	for _, c := range []struct {
		what   string
		server *publishertest.Cert
		file   []byte // MoogPublicKey; nil: none
		want   string // in the error; "": accepted
	}{
		{"CA", good, ca.PEM(), ""},
		{"CA, wrong host", elsewhere, ca.PEM(), "is not for 127.0.0.1"},
		{"CA, expired", expired, ca.PEM(), "presents a certificate that is valid from"},
		{"another CA", good, otherCA.PEM(), "presents a certificate that is not trusted here"},
		{"two CAs", good, append(otherCA.PEM(), ca.PEM()...), ""},
		{"the system's roots", good, nil, alert.CauseEndpointUnknownAuthority.Remedy()},
		{"pinned leaf", good, good.CertPEM, ""},
		{"pinned leaf as DER", good, good.DER, ""},
		{"pinned self-signed, wrong name", self, self.CertPEM, ""},
		{"pinned, expired", selfExpired, selfExpired.CertPEM, ""},
		{"pinned, another certificate of the same CA", must(ca.Issue(publishertest.LeafOptions{})), good.CertPEM, "presents a different certificate"},
		{"a leaf is no CA", must(publishertest.SelfSigned(publishertest.LeafOptions{})), self.CertPEM, "presents a different certificate"},
		{"no certificate in the file", good, []byte("secret"), "holds no certificate"},
		{"broken PEM", good, []byte("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"), "broken certificate"},
		{"a key in the file", good, good.KeyPEM, "holds no certificate"},
	} {
		t.Run(c.what, func(t *testing.T) {
			l := lam(t, publishertest.Options{TLS: server(c.server)})
			cfg := to(l)
			if c.file != nil {
				cfg.Endpoints[0].PublicKeyFile = filepath.Join(t.TempDir(), "server.crt")
				write(t, cfg.Endpoints[0].PublicKeyFile, c.file)
			}
			got := destination(t, cfg).Publish(t.Context(), events(2), noOptions)
			if c.want == "" {
				check(t, got, 2, 0, 0)
				return
			}
			check(t, got, 0, 0, 2)
			if got.Err != nil && !strings.Contains(got.Err.Error(), c.want) {
				t.Errorf("got %q, want %q in it", got.Err, c.want)
			}
		})
	}
}

func TestAChangedPublicKeyFileIsUsedAtOnce(t *testing.T) {
	a, b := must(publishertest.SelfSigned(publishertest.LeafOptions{})),
		must(publishertest.SelfSigned(publishertest.LeafOptions{NotAfter: time.Now().Add(100 * 24 * time.Hour)}))
	var current atomic.Pointer[tls.Certificate] // the handshake of a connection that was not needed may outlast its post
	current.Store(&a.TLS)
	l := lam(t, publishertest.Options{TLS: &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return current.Load(), nil }}})
	cfg := to(l)
	file := filepath.Join(t.TempDir(), "server.crt")
	cfg.Endpoints[0].PublicKeyFile = file
	d := destination(t, cfg)
	away := func(want string) {
		t.Helper()
		got := d.Publish(t.Context(), events(1), noOptions)
		check(t, got, 0, 0, 1)
		if got.Err != nil && !strings.Contains(got.Err.Error(), want) {
			t.Errorf("got %q, want %q in it", got.Err, want)
		}
	}
	away("MoogPublicKey cannot be read")
	write(t, file, a.CertPEM)
	check(t, d.Publish(t.Context(), events(1), noOptions), 1, 0, 0)
	write(t, file, b.CertPEM) // also the kept connection must not be used any more
	away("presents a different certificate")
	current.Store(&b.TLS)
	check(t, d.Publish(t.Context(), events(1), noOptions), 1, 0, 0)
	if w := d.Status()[0].Warning; w != "" {
		t.Errorf("got warning %q, want none for a certificate of 100 days", w)
	}
	os.Remove(file)
	away("MoogPublicKey cannot be read")
}

func TestClientCertificates(t *testing.T) {
	ca := must(publishertest.NewCA("CA"))
	srv := must(ca.Issue(publishertest.LeafOptions{}))
	tlsConf := server(srv)
	tlsConf.ClientAuth, tlsConf.ClientCAs = tls.RequireAndVerifyClientCert, publishertest.ClientCAs(ca)
	l := lam(t, publishertest.Options{TLS: tlsConf})
	dir := t.TempDir()
	cfg := to(l)
	cfg.Endpoints[0].PublicKeyFile = filepath.Join(dir, "ca.crt")
	write(t, cfg.Endpoints[0].PublicKeyFile, ca.PEM())

	got := destination(t, cfg).Publish(t.Context(), events(1), noOptions)
	check(t, got, 0, 0, 1)
	if got.Err != nil && !strings.Contains(got.Err.Error(), alert.CauseEndpointNeedsClientCert.Remedy()) {
		t.Errorf("without a client certificate: got %q", got.Err)
	}

	cfg.Endpoints[0].ClientCertFile, cfg.Endpoints[0].ClientKeyFile = filepath.Join(dir, "c.crt"), filepath.Join(dir, "c.key")
	d := destination(t, cfg)
	stranger, friend := must(publishertest.SelfSigned(publishertest.LeafOptions{Client: true})), must(ca.Issue(publishertest.LeafOptions{Client: true}))
	for _, c := range []struct {
		what      string
		cert, key []byte
		want      string
	}{
		{"no file", nil, nil, "ClientCertFile cannot be read"},
		{"a stranger's", stranger.CertPEM, stranger.KeyPEM, alert.CauseEndpointNeedsClientCert.Remedy()},
		{"a key of another certificate", friend.CertPEM, stranger.KeyPEM, "cannot be used"},
		{"the right one", friend.CertPEM, friend.KeyPEM, ""},
	} {
		if c.cert != nil {
			write(t, cfg.Endpoints[0].ClientCertFile, c.cert)
			write(t, cfg.Endpoints[0].ClientKeyFile, c.key)
		}
		got := d.Publish(t.Context(), events(1), noOptions)
		if c.want == "" {
			check(t, got, 1, 0, 0)
		} else if got.Err == nil || !strings.Contains(got.Err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.what, got.Err, c.want)
		}
	}
}

func TestPlainHTTPOnATLSAddressAndTheOtherWayRound(t *testing.T) {
	plain := lam(t, publishertest.Options{})
	cfg := to(plain)
	cfg.Endpoints[0].URL = strings.Replace(plain.URL(), "http:", "https:", 1)
	got := destination(t, cfg).Publish(t.Context(), events(1), noOptions)
	check(t, got, 0, 0, 1)
	if !strings.Contains(got.Err.Error(), "does not use TLS") {
		t.Errorf("got %q", got.Err)
	}

	secure := lam(t, publishertest.Options{TLS: server(must(publishertest.SelfSigned(publishertest.LeafOptions{})))})
	cfg = to(secure)
	cfg.Endpoints[0].URL = strings.Replace(secure.URL(), "https:", "http:", 1)
	got = destination(t, cfg).Publish(t.Context(), events(1), noOptions)
	_, refused, _ := count(got)
	if refused > 1 || len(secure.Received()) > 0 {
		t.Errorf("got %+v", got)
	}
}

func TestBasicCredentials(t *testing.T) {
	l := lam(t, publishertest.Options{User: "graze", Password: "hunter2"})
	for _, c := range []struct {
		what, user, password, inURL string
		ok                          bool
	}{
		{"right", "graze", "hunter2", "", true},
		{"wrong", "graze", "hunter3", "", false},
		{"none", "", "", "", false},
		{"in the address", "", "", "graze:hunter2@", true},
		{"the keys come before the address", "graze", "hunter2", "a:b@", true},
	} {
		cfg := to(l)
		cfg.Endpoints[0].Username, cfg.Endpoints[0].Password = c.user, c.password
		cfg.Endpoints[0].URL = strings.Replace(cfg.Endpoints[0].URL, "http://", "http://"+c.inURL, 1) + "?key=hunter2"
		cfg.Endpoints[0].Name = ""
		d := destination(t, cfg)
		got := d.Publish(t.Context(), events(1), noOptions)
		if (got.Err == nil) != c.ok {
			t.Errorf("%s: got %v", c.what, got.Err)
		}
		for _, s := range d.Status() {
			if strings.Contains(s.URL+s.Name+s.LastError, "hunter") {
				t.Errorf("%s: the status shows a secret: %+v", c.what, s)
			}
		}
	}
}

func TestProxies(t *testing.T) {
	ca := must(publishertest.NewCA("CA"))
	plain := lam(t, publishertest.Options{})
	secure := lam(t, publishertest.Options{TLS: server(must(ca.Issue(publishertest.LeafOptions{})))})
	file := filepath.Join(t.TempDir(), "ca.crt")
	write(t, file, ca.PEM())
	t.Setenv("HTTP_PROXY", "http://127.0.0.1:1")
	t.Setenv("HTTPS_PROXY", "http://127.0.0.1:1")
	for _, l := range []*publishertest.Receiver{plain, secure} {
		proxy := must(publishertest.ListenProxy("127.0.0.1:0", "scott", "ti:ger hunter2"))
		cfg := to(l)
		cfg.Endpoints[0].PublicKeyFile = file
		check(t, destination(t, cfg).Publish(t.Context(), events(1), noOptions), 1, 0, 0) // the environment does not count

		cfg.Endpoints[0].ProxyURL = proxy.Addr()
		cfg.Endpoints[0].ProxyUsername, cfg.Endpoints[0].ProxyPassword = "scott", "ti:ger hunter2"
		check(t, destination(t, cfg).Publish(t.Context(), events(1), noOptions), 1, 0, 0)
		if r := proxy.Requests(); len(r) != 1 || !strings.Contains(r[0], strings.TrimPrefix(strings.TrimPrefix(l.URL(), "http://"), "https://")[:14]) {
			t.Errorf("%s: the proxy saw %q", l.URL(), r)
		}

		cfg.Endpoints[0].ProxyPassword = "wrong"
		got := destination(t, cfg).Publish(t.Context(), events(1), noOptions)
		check(t, got, 0, 0, 1)
		if got.Err == nil || !strings.Contains(got.Err.Error(), alert.CauseEndpointProxy.Remedy()) || strings.Contains(got.Err.Error(), "hunter") {
			t.Errorf("%s: got %v", l.URL(), got.Err)
		}
		proxy.Close()
		got = destination(t, cfg).Publish(t.Context(), events(1), noOptions)
		check(t, got, 0, 0, 1)
	}
}

// TestConnectionTestsDoNotLogOnToAProxy: trying a wrong password every ten seconds locks accounts.
func TestConnectionTestsDoNotLogOnToAProxy(t *testing.T) {
	l := lam(t, publishertest.Options{TLS: server(must(publishertest.SelfSigned(publishertest.LeafOptions{})))})
	proxy := must(publishertest.ListenProxy("127.0.0.1:0", "scott", "tiger"))
	defer proxy.Close()
	cfg := to(l)
	cfg.Endpoints[0].ProxyURL = proxy.Addr()
	cfg.Endpoints[0].ProxyUsername, cfg.Endpoints[0].ProxyPassword = "scott", "wrong"
	d := destination(t, cfg)
	for d.Status()[0].State == "unknown" {
		select {
		case <-time.After(time.Millisecond):
		case <-t.Context().Done():
			t.Fatal("no connection test")
		}
	}
	if n := proxy.RejectedCount() + len(proxy.Requests()); n != 0 {
		t.Errorf("the test sent %d requests to the proxy", n)
	}
	if s := d.Status()[0]; s.State != "ok" {
		t.Errorf("got %+v", s)
	}
}

func TestTwoLAMsOfOneNameAreToldApart(t *testing.T) {
	a, b := lam(t, publishertest.Options{}), lam(t, publishertest.Options{})
	cfg := publisher.Config{Kind: moogsoft.Kind{}, Endpoints: []publisher.EndpointConfig{{Name: "moog", URL: a.URL()}, {Name: "moog", URL: b.URL()}}}
	s := destination(t, cfg).Status()
	if s[0].Name != "moog" || s[1].Name != "moog (2)" {
		t.Errorf("got %q and %q", s[0].Name, s[1].Name)
	}
}

// nginx completes the handshake with an expired client certificate, and refuses each request with a page.
func TestAnExpiredClientCertificateIsNamedIfTheServerAsksForOne(t *testing.T) {
	own := must(publishertest.SelfSigned(publishertest.LeafOptions{}))
	expired := must(publishertest.SelfSigned(publishertest.LeafOptions{Client: true, NotAfter: time.Now().Add(-time.Minute)}))
	caFile, certFile := filepath.Join(t.TempDir(), "ca.crt"), filepath.Join(t.TempDir(), "client.pem")
	write(t, caFile, own.CertPEM)
	write(t, certFile, append(expired.CertPEM, expired.KeyPEM...))
	for auth, want := range map[tls.ClientAuthType]bool{tls.RequestClientCert: true, tls.NoClientCert: false} {
		nginx := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusBadRequest)
			w.Write([]byte("<html><body>Bad request</body></html>"))
		}))
		nginx.TLS = server(own)
		nginx.TLS.ClientAuth = auth
		nginx.StartTLS()
		t.Cleanup(nginx.Close)
		cfg := to(lam(t, publishertest.Options{}))
		cfg.Endpoints[0] = publisher.EndpointConfig{Name: "lam", URL: nginx.URL, PublicKeyFile: caFile, ClientCertFile: certFile, ClientKeyFile: certFile}
		if err := publisher.CheckReachable(t.Context(), cfg); (err != nil) != want {
			t.Errorf("%v: a standby got %v, want an error: %v", auth, err, want)
		}
		got := destination(t, cfg).Publish(t.Context(), events(1), noOptions)
		if got.Err == nil || strings.Contains(got.Err.Error(), "expired on") != want {
			t.Errorf("%v: got %v, want the expiry named: %v", auth, got.Err, want)
		}
		cfg.Kind = publisher.Webhook{}
		got = destination(t, cfg).Publish(t.Context(), events(1), noOptions)
		if len(got.Rejections) != 1 || strings.Contains(got.Rejections[0].Summary, "expired on") != want {
			t.Errorf("%v: a webhook got %+v, want the expiry named: %v", auth, got, want)
		}
	}
}
