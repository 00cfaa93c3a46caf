package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"syscall"
	"time"

	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/kit/netfault"
	"scomconnector/publisher"
	"scomconnector/publisher/email"
)

// stepTimeout limits one network step, such as name resolution, connecting or the TLS handshake.
const stepTimeout = 5 * time.Second

// route describes how a server is reached, with the texts for findings about its connection.
type route struct {
	target           *url.URL
	proxy            *url.URL // nil for a direct connection
	tls              *tls.Config
	unverifiedReason string // the setting that turns certificate verification off, if any
	plainHTTPRisk    string // the consequence of using http:// for this target
	refusedAdvice    string // added to the remedy if the connection is refused; may be empty
}

// checkConnection checks name resolution, TCP and TLS, and stops at the first failure. It reports
// whether none failed.
func (p *reportPart) checkConnection(ctx context.Context, r route) bool {
	firstHop := r.target
	stepPrefix := ""
	if r.proxy != nil {
		firstHop = r.proxy
		stepPrefix = "proxy "
	}

	if !p.checkName(ctx, stepPrefix+"name", firstHop.Hostname()) {
		p.skip("the name does not resolve", stepPrefix+"tcp", "tls")
		return false
	}
	conn := p.checkDial(ctx, stepPrefix+"tcp", netfault.HostPort(firstHop), r.refusedAdvice)
	if conn == nil {
		p.skip("there is no connection", "tls")
		return false
	}
	defer conn.Close()

	if r.target.Scheme == "http" {
		p.add("tls", warned("the address begins with http://, so "+r.plainHTTPRisk,
			p.schemeRemedy(r.target, "https")))
		return true
	}
	if r.proxy != nil {
		if r.proxy.Scheme != "http" {
			p.add("tls", notTried("with a %s proxy, only the next step tests this", r.proxy.Scheme))
			return true
		}
		if err := p.openTunnel(ctx, conn, r); err != nil {
			p.add("proxy", p.evaluateProxyError(r, err))
			p.skip("the proxy does not connect", "tls")
			return false
		}
	}
	return p.checkHandshake(ctx, conn, r)
}

// schemeRemedy returns the instruction to change the scheme of the server's address.
func (p *reportPart) schemeRemedy(target *url.URL, scheme string) string {
	u := url.URL{Scheme: scheme, Host: target.Host, Path: target.Path}
	if port := target.Port(); port == "80" && scheme == "https" {
		u.Host = strings.TrimSuffix(u.Host, ":"+port)
	}
	if p.kind == "destination" { // its path may hold a key
		return "begin Url of that destination with " + publisher.Origin(u.String())
	}
	key := map[string]string{"scom": "Url of that SCOM server", "lam": "MoogUrl"}[p.kind]
	return fmt.Sprintf("set %s to %s", cmp.Or(key, "its address"), &u)
}

// checkName resolves a host name, and reports whether that succeeded. An IP address passes without
// a look-up.
func (p *reportPart) checkName(ctx context.Context, step, host string) bool {
	if _, err := netip.ParseAddr(host); err == nil {
		p.add(step, passed("%s is an IP address", host))
		return true
	}

	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	start := time.Now()
	addresses, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		f := evaluateLookupError(host, err)
		if key := map[string]string{
			"lam":         "IsProxyRequired",
			"destination": "ProxyUrl",
		}[p.kind]; key != "" && step == "name" {
			f.remedy += "; if it needs a proxy, set " + key + " (HTTPS_PROXY is ignored)"
		}
		p.add(step, f)
		return false
	}
	shown := addresses[:min(len(addresses), 4)]
	p.addTimed(step, passed("%s resolves to %s", host, strings.Join(shown, ", ")), start)
	return true
}

// checkDial opens a TCP connection, which the caller must close. It returns nil on failure.
func (p *reportPart) checkDial(ctx context.Context, step, address, refusedAdvice string) net.Conn {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	start := time.Now()
	conn, err := p.run.opt.Dial.DialContext(ctx, "tcp", address)
	if err != nil {
		f := evaluateDialError(address, err)
		if errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, wsaConnRefused) {
			f.remedy += refusedAdvice
		}
		p.add(step, f)
		return nil
	}
	p.addTimed(step, passed("%s is reachable", address), start)
	return conn
}

// guardedTransport wraps next so that doctor's own requests cannot lock the proxy's account.
func (p *reportPart) guardedTransport(r route, next http.RoundTripper) lockout.Transport {
	return lockout.Transport{Guard: p.run.lockout, Next: next, Owner: p.name, Proxy: r.proxy}
}

// openTunnel requests a connection to the target from the proxy on conn.
func (p *reportPart) openTunnel(ctx context.Context, conn net.Conn, r route) error {
	return p.guardedTransport(r, nil).Tunnel(ctx, r.target.Host, func() error {
		defer setDeadline(ctx, conn)()
		return netfault.Tunnel(conn, r.proxy, netfault.HostPort(r.target))
	})
}

// evaluateProxyError explains a failure at the proxy itself.
func (p *reportPart) evaluateProxyError(r route, err error) finding {
	proxyErr, isRejected := errors.AsType[*netfault.ProxyError](err)
	switch _, paused := errors.AsType[*lockout.PausedError](err); {
	case isRejected && proxyErr.Kind != netfault.ProxyLogin:
		return failed("for "+netfault.HostPort(r.target)+", "+err.Error(),
			causeAt(p.kind, proxyErr.Kind).Remedy())
	case isRejected, paused:
		return failed(err.Error(), "check the proxy's user and password in the settings")
	}
	return failed("the server does not respond like a proxy: "+err.Error(), "check the proxy's address")
}

// checkHandshake performs the TLS handshake on conn, and reports whether the check did not fail.
// The finding describes the server's certificate even if it is rejected.
func (p *reportPart) checkHandshake(ctx context.Context, conn net.Conn, r route) bool {
	conf := r.tls.Clone()
	conf.ServerName = r.target.Hostname()
	var chain []*x509.Certificate
	verify := conf.VerifyConnection
	conf.VerifyConnection = func(s tls.ConnectionState) error {
		chain = s.PeerCertificates
		if verify != nil {
			return verify(s)
		}
		return nil
	}

	start := time.Now()
	err := handshake(ctx, conn, r.target, conf)
	if errors.Is(err, email.ErrNoTLS) {
		p.add("tls", passed("%v, so mails are sent unencrypted, and no password is sent", err))
		return true
	}
	if refusal, is := errors.AsType[*publisher.Refusal](err); is {
		p.add("tls", failed("it "+refusal.Summary+": "+human.Clip(refusal.Reply, 200), refusal.Cause.Remedy()))
		return false
	}
	if verifyErr, is := errors.AsType[*tls.CertificateVerificationError](err); is {
		chain = verifyErr.UnverifiedCertificates
	}

	f := evaluateChain(p.kind, chain, err, r.unverifiedReason, time.Now())
	if err != nil && p.kind != "peer" && !publisher.IsMailAddress(r.target) {
		f = p.refineHandshakeFinding(ctx, r, f, err)
	}
	p.addTimed("tls", f, start)
	return f.result != ResultFail
}

// greetingTimeout replaces stepTimeout for a mail server, which may delay its greeting to deter spam.
const greetingTimeout = 30 * time.Second

func handshake(ctx context.Context, conn net.Conn, target *url.URL, conf *tls.Config) error {
	if !publisher.IsMailAddress(target) {
		defer setDeadline(ctx, conn)()
		return netfault.Handshake(ctx, conn, conf)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, greetingTimeout,
		errors.New("the mail server sends no greeting: if the port begins with TLS, use smtps://"))
	defer cancel()
	return email.Handshake(ctx, conn, target, conf)
}

// refineHandshakeFinding improves the finding about a failed handshake. It may connect to the
// server again.
func (p *reportPart) refineHandshakeFinding(ctx context.Context, r route, f finding, err error) finding {
	switch kind, _ := netfault.Classify(err); kind {
	case netfault.NoTLS:
		f.remedy = "check the port; if http is right there, " + p.schemeRemedy(r.target, "http")
	case netfault.HandshakeCut, netfault.NoCipher:
		return cmp.Or(p.probeLegacyTLS(ctx, r), f)
	}
	return f
}

// setDeadline limits I/O on conn to stepTimeout, and aborts it if ctx ends. The caller must call
// release.
func setDeadline(ctx context.Context, conn net.Conn) (release func()) {
	stop := context.AfterFunc(ctx, func() { conn.SetDeadline(time.Unix(1, 0)) }) //nolint:errcheck // the connection ends anyway
	if ctx.Err() == nil {
		conn.SetDeadline(time.Now().Add(stepTimeout)) //nolint:errcheck // the connection ends anyway
	}
	return func() { stop() }
}
