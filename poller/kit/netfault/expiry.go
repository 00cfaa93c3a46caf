package netfault

import (
	"context"
	"crypto/x509"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"sync"
	"time"
)

// ExpirySoon is how long before its end the status and doctor warn of a server's certificate.
const ExpirySoon = 14 * 24 * time.Hour

// Expiry is when a server's certificate stops being accepted. It is zero if that is unknown, or if dates do not count, as for a pinned one.
type Expiry struct{ End time.Time }

// Soon reports whether a renewal is due.
func (e Expiry) Soon(now time.Time) bool { return !e.End.IsZero() && e.End.Sub(now) <= ExpirySoon }

// ServerCertificate remembers what the last handshake with one server has shown. It is safe for concurrent use.
type ServerCertificate struct {
	mu     sync.Mutex // guards what follows
	expiry Expiry
	due    time.Time // of the next handshake
}

// Note takes the verified chains of a handshake. In a chain, the certificate that expires first counts. One valid chain is enough.
func (s *ServerCertificate) Note(chains [][]*x509.Certificate) {
	var e Expiry
	for _, chain := range chains {
		c := slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
		if c.NotAfter.After(e.End) {
			e.End = c.NotAfter
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expiry = e
	s.schedule()
}

// schedule has the certificate read again every hour, and often from shortly before its warning. s.mu is held.
func (s *ServerCertificate) schedule() {
	if s.due = time.Now().Add(time.Hour); s.expiry.Soon(s.due) {
		s.due = time.Now().Add(5 * time.Minute)
	}
}

// Expiry is that of the last handshake.
func (s *ServerCertificate) Expiry() Expiry {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.expiry
}

// Refresh causes a handshake if one is due, since neither a kept connection nor an unused server shows a renewal. It sends the server
// no request. fresh makes a transport without connections, whose verification calls Note.
func (s *ServerCertificate) Refresh(ctx context.Context, server *url.URL, fresh func() http.RoundTripper) {
	s.mu.Lock()
	due := server.Scheme == "https" && !time.Now().Before(s.due)
	if due {
		s.schedule()
	}
	s.mu.Unlock()
	if due {
		_ = Connect(ctx, server, fresh()) // real requests report the faults
	}
}

// Connect opens a connection, also through a proxy, and closes it before a request is sent. So it always returns an error.
func Connect(ctx context.Context, server *url.URL, t http.RoundTripper) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // twice the usual time for a connection
	defer cancel()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { c.Conn.Close() }})
	req := &http.Request{Method: http.MethodHead, URL: &url.URL{Scheme: server.Scheme, Host: server.Host}, Header: http.Header{}}
	_, err := t.RoundTrip(req.WithContext(ctx)) //nolint:bodyclose // there is no response
	return err
}
