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

const (
	// ExpiryWarningPeriod is how long before a server's certificate expires its renewal is due.
	ExpiryWarningPeriod = 14 * 24 * time.Hour
	// LifetimeDivisor shortens that period to a tenth of a certificate's lifetime. A certificate
	// for 6 or 90 days is renewed automatically, when about a third of its lifetime is left.
	LifetimeDivisor = 10
	// renewalSettleTime is how long a certificate that is due must stay unseen to count as renewed.
	// Several machines may serve one name, and an alarm must not follow each handshake.
	renewalSettleTime = 15 * time.Minute
)

// Expiry is when a server's certificate stops being accepted. Its times are zero if that is
// unknown, or if dates are not checked, as for a pinned certificate.
type Expiry struct {
	ExpiresAt time.Time
	dueAt     time.Time // when the renewal is due
	// MayBeDue is set before the first handshake, and while a certificate that is due was seen
	// lately.
	MayBeDue bool
}

// ExpiresSoon reports whether a renewal is due.
func (e Expiry) ExpiresSoon(now time.Time) bool { return !e.dueAt.IsZero() && !now.Before(e.dueAt) }

// IsUrgent reports whether the last 3 of the 14 days for a renewal have begun, or the same part of
// a shorter period.
func (e Expiry) IsUrgent(now time.Time) bool {
	return e.ExpiresSoon(now) && e.ExpiresAt.Sub(now) < e.ExpiresAt.Sub(e.dueAt)*3/14
}

// ServerCertificate tracks when one server's certificate expires, as of the last TLS handshake. It
// is safe for concurrent use.
type ServerCertificate struct {
	mu        sync.Mutex // guards the fields below
	expiry    Expiry
	refreshAt time.Time // when the next handshake is due
	observed  bool      // there has been a handshake
	dueSeenAt time.Time // the last handshake with a certificate whose renewal was due
}

// Observe stores the expiry from the verified chains of a handshake. A chain expires with its
// earliest certificate, and the chain that lasts longest counts.
func (s *ServerCertificate) Observe(chains [][]*x509.Certificate) {
	var e Expiry
	for _, chain := range chains {
		c := slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
		if c.NotAfter.After(e.ExpiresAt) {
			e.ExpiresAt = c.NotAfter
			e.dueAt = c.NotAfter.Add(-min(ExpiryWarningPeriod, c.NotAfter.Sub(c.NotBefore)/LifetimeDivisor))
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expiry = e
	s.observed = true
	if e.ExpiresSoon(time.Now()) {
		s.dueSeenAt = time.Now()
	}
	s.scheduleRefresh()
}

// scheduleRefresh sets the next handshake to an hour from now, or to five minutes once the expiry
// warning is near. The caller holds s.mu.
func (s *ServerCertificate) scheduleRefresh() {
	s.refreshAt = time.Now().Add(time.Hour)
	if s.expiry.ExpiresSoon(s.refreshAt) {
		s.refreshAt = time.Now().Add(5 * time.Minute)
	}
}

// Expiry returns the expiry that the last handshake showed. isVerified reports whether the
// connections use TLS and verify the certificate, so that a handshake can be expected.
func (s *ServerCertificate) Expiry(isVerified bool) Expiry {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.expiry
	awaitsHandshake := isVerified && !s.observed
	e.MayBeDue = awaitsHandshake || time.Since(s.dueSeenAt) < renewalSettleTime
	return e
}

// Refresh performs a handshake if one is due, to notice a renewed certificate. Ordinary traffic may
// cause no handshake, because connections are reused or the server is idle. It sends no request.
// newTransport must return a transport without open connections, whose verification calls Observe.
func (s *ServerCertificate) Refresh(ctx context.Context, server *url.URL, newTransport func() http.RoundTripper) {
	s.mu.Lock()
	due := server.Scheme == "https" && !time.Now().Before(s.refreshAt)
	if due {
		s.scheduleRefresh()
	}
	s.mu.Unlock()
	if due {
		_ = ProbeConnection(ctx, server, newTransport()) // real requests report the faults
	}
}

// ProbeConnection opens a connection, also through a proxy, and closes it before a request is sent.
// So it always returns an error.
func ProbeConnection(ctx context.Context, server *url.URL, t http.RoundTripper) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // twice the usual time for a connection
	defer cancel()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { c.Conn.Close() }})
	req := &http.Request{Method: http.MethodHead, URL: &url.URL{Scheme: server.Scheme, Host: server.Host}, Header: http.Header{}}
	_, err := t.RoundTrip(req.WithContext(ctx)) //nolint:bodyclose // there is no response
	return err
}
