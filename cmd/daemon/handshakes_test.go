package daemon

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/test/pipenet"
)

// buffered takes a whole write of the server at once, as TCP does and a pipe does not.
type buffered struct {
	net.Conn
	in *bufio.Reader
}

func (b buffered) Read(p []byte) (int, error) { return b.in.Read(p) }

func TestFailedHandshakesAreCountedByCause(t *testing.T) {
	for name, c := range map[string]struct {
		client func(net.Conn, *tls.Config) // spoils a client that would succeed
		want   v1.HandshakeFault
	}{
		"success":          {func(net.Conn, *tls.Config) {}, ""},
		"TCP check":        {func(c net.Conn, _ *tls.Config) { c.Close() }, ""},
		"silence":          {func(c net.Conn, _ *tls.Config) { io.ReadAll(c) }, ""},
		"HTTP":             {func(c net.Conn, _ *tls.Config) { io.WriteString(c, "POST / HTTP/1.1\r\n\r\n") }, v1.HandshakePlainHTTP},
		"another protocol": {func(c net.Conn, _ *tls.Config) { io.WriteString(c, "SSH-2.0\r\n") }, v1.HandshakeOther},
		"unknown CA":       {func(_ net.Conn, cfg *tls.Config) { cfg.InsecureSkipVerify = false }, v1.HandshakeUntrusted},
		"no certificate":   {func(_ net.Conn, cfg *tls.Config) { cfg.Certificates = nil }, v1.HandshakeClientCertificate},
		"TLS 1.1":          {func(_ net.Conn, cfg *tls.Config) { cfg.MinVersion, cfg.MaxVersion = tls.VersionTLS11, tls.VersionTLS11 }, v1.HandshakeOther},
		"no alert": {func(c net.Conn, cfg *tls.Config) {
			cfg.VerifyConnection = func(tls.ConnectionState) error { return c.Close() }
		}, v1.HandshakeAborted},
	} {
		synctest.Test(t, func(t *testing.T) {
			ca, d := newIssuer(t, "ca"), &tlsDesk{t: t, dir: t.TempDir(), age: time.Now()}
			cert, key := ca.leaf("node")
			d.put("crt", cert)
			d.put("key", key)
			d.put("ca", ca.pem())
			n := nodeOf(newFakeCluster(t, 2, "primary", "primary").seeded(""), nil)
			n.opts.Node.Tls = settings.Tls{CertFile: d.path("crt"), KeyFile: d.path("key"), CaFile: d.path("ca"), RequireClientCert: true}
			server, err := n.newAPIServer()
			must(t, err)
			defer server.Close()
			defer n.forwarded.Close()
			network := pipenet.New()
			ln, _ := network.Listen("node:8085")
			go n.listenAndServe(server, ln)

			pair, _ := tls.X509KeyPair(ca.leaf("moogsoft"))
			for range 2 {
				conn, _ := network.Dialer("moogsoft")(t.Context(), "tcp", "node:8085")
				cfg := &tls.Config{ServerName: "node", InsecureSkipVerify: true, Certificates: []tls.Certificate{pair}}
				c.client(conn, cfg)
				io.ReadAll(tls.Client(buffered{conn, bufio.NewReaderSize(conn, 64<<10)}, cfg))
				conn.Close()
			}
			synctest.Wait()
			self, _ := n.coord.View().Member("primary")
			n.survey.queryMember(t.Context(), self)

			got := n.status().FailedHandshakes
			if c.want == "" && len(got) == 0 {
				return
			}
			if len(got) != 1 || got[0] != (v1.FailedHandshakes{Node: "primary", Cause: c.want, Count: 2, Address: "moogsoft", Last: time.Now().UTC()}) {
				t.Errorf("%s: got %+v, want %q twice", name, got, c.want)
			}
			for path, want := range map[string]string{"/metrics": `tls_handshake_failed_total{cause="` + string(c.want) + `"} 2`, "/cluster": c.want.Words()[:25]} {
				w := httptest.NewRecorder()
				r := httptest.NewRequest(http.MethodGet, "http://localhost"+path, nil)
				r.RemoteAddr = "127.0.0.1:50000"
				server.Handler.ServeHTTP(w, r)
				if !strings.Contains(w.Body.String(), want) {
					t.Errorf("%s: %s lacks %s", name, path, want)
				}
			}
		})
	}
}
