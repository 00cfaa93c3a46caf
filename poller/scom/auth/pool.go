package auth

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// connPool is a Transport that authenticates each connection separately, as the web server of
// SCOM's web console (IIS) requires with Windows authentication. It is safe for concurrent use.
//
// A handshake consists of several requests on one connection. No other request may come between
// them. Each response must be read to its end, or the next message goes out on another connection,
// or waits forever. So each connection has its own http.Transport, and belongs to one request until
// the end of that request's response. (In a measurement without these precautions, 97 of 100
// requests failed under load.)
//
// Each failed logon brings the account closer to a lockout. So a handshake that tests the password
// runs as an Attempt, which the Account must allow and whose outcome it records. A connection is
// normally authenticated with a probe request that has no side effects and needs no SCOM session.
// The response to that probe depends only on the logon, so it shows reliably whether the password
// was accepted.
type connPool struct {
	target        Target
	authenticator authenticator
	account       *Account
	// authPerRequest is set when the server turns out to forget a connection's authentication after
	// each request. Each request then needs its own handshake.
	authPerRequest atomic.Bool

	slots chan struct{} // a semaphore with one slot for each connection in use

	mu   sync.Mutex    // guards idle
	idle []*pooledConn // the most recently used connection is last
}

// maxConns limits the concurrent requests to one console. The poller needs only a few.
const maxConns = 16

// pooledConn is one connection, owned by the request that acquired it.
type pooledConn struct {
	transport         *http.Transport
	netConn           net.Conn // the connection of the last handshake, or nil
	passwordUnchecked bool     // the last handshake ended before the password was checked
}

func newConnPool(to Target, p authenticator, a *Account) *connPool {
	return &connPool{target: to, authenticator: p, account: a, slots: make(chan struct{}, maxConns)}
}

// acquire waits for a free slot, and returns an idle connection or a new one.
func (p *connPool) acquire(ctx context.Context) (*pooledConn, error) {
	select {
	case p.slots <- struct{}{}:
	case <-time.After(p.target.MaxWait):
		return nil, &rest.Failure{
			Class:  alert.FaultTimeout,
			Cause:  alert.CauseSlow,
			Down:   true,
			Unsent: true,
			Err:    &rest.Timeout{Text: "all connections to the console are busy: none came free", After: p.target.MaxWait},
		}
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.idle); n > 0 && !wantsNewConnection(ctx) {
		c := p.idle[n-1]
		p.idle = p.idle[:n-1]
		return c, nil
	}

	t := p.target.Transport.Clone()
	t.MaxConnsPerHost = 1
	t.MaxIdleConnsPerHost = 1
	return &pooledConn{transport: t}, nil
}

// release frees c's slot and returns c to the pool. A connection that was opened for
// WithNewConnection is closed instead.
func (p *connPool) release(ctx context.Context, c *pooledConn) {
	defer func() { <-p.slots }()
	if wantsNewConnection(ctx) {
		c.transport.CloseIdleConnections()
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, c)
}

type newConnectionKey struct{}

// WithNewConnection makes requests use a new connection, so that NTLM tests the password. The
// connections that are already authenticated stay in the pool.
func WithNewConnection(ctx context.Context) context.Context {
	return context.WithValue(ctx, newConnectionKey{}, true)
}

func wantsNewConnection(ctx context.Context) bool { return ctx.Value(newConnectionKey{}) != nil }

// CloseIdleConnections closes the connections that no request is using.
func (p *connPool) CloseIdleConnections() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.idle {
		c.transport.CloseIdleConnections()
	}
}

// RoundTrip sends a request over a connection from the pool. Closing the response's body releases
// the connection.
func (p *connPool) RoundTrip(req *http.Request) (*http.Response, error) {
	c, err := p.acquire(req.Context())
	if err != nil {
		return nil, err
	}
	resp, err := p.send(c, req)
	if err != nil {
		p.release(req.Context(), c)
		return nil, err
	}
	resp.Body = &pooledBody{ReadCloser: resp.Body, release: func() { p.release(req.Context(), c) }}
	return resp, nil
}

// pooledBody releases its connection when it is closed.
type pooledBody struct {
	io.ReadCloser
	release func()
	once    sync.Once
}

func (b *pooledBody) Close() error {
	err := b.ReadCloser.Close()
	b.once.Do(b.release)
	return err
}

type attemptKey struct{}

// WithAttempt returns a context for the requests of a logon that the caller has begun, and whose
// outcome the caller reports. The handshakes of these requests report a rejection, but never
// success, because SCOM itself may still reject the password afterwards. Reporting success would
// reset the count of failures, so the pauses between logons would never grow.
func WithAttempt(ctx context.Context, t *Attempt) context.Context {
	return context.WithValue(ctx, attemptKey{}, t)
}

// sendWithinAttempt sends a request that was marked by WithAttempt. The request may hold the
// password, so it must reach SCOM only once. A new connection is used, so that a new handshake
// tests the password.
func (p *connPool) sendWithinAttempt(c *pooledConn, req *http.Request, attempt *Attempt) (*http.Response, error) {
	c.transport.CloseIdleConnections()
	resp, scheme, err := p.sendWithoutHandshake(c, req)
	if err != nil || scheme == "" || isFromSCOM(resp) {
		return resp, err
	}
	if resp, err = p.handshakeWithRetries(c, req, scheme); err != nil {
		return nil, err
	}
	if err := rejectIfUnauthorized(attempt, resp); err != nil {
		return nil, err
	}
	return resp, nil
}

// send sends req, and authenticates the connection if the server requires it.
func (p *connPool) send(c *pooledConn, req *http.Request) (*http.Response, error) {
	if attempt, ok := req.Context().Value(attemptKey{}).(*Attempt); ok {
		return p.sendWithinAttempt(c, req, attempt)
	}
	resp, scheme, err := p.sendWithoutHandshake(c, req)
	if err == nil && resp.StatusCode == http.StatusOK { // the connection has stayed authenticated after all
		p.authPerRequest.Store(false)
	}
	if err != nil || scheme == "" {
		return resp, err
	}

	// An optional request is one that even a healthy console may reject (see WithOptional). Its
	// response must not count as a test of the password, because IIS may reject that one URL even
	// for a valid account.
	if p.authPerRequest.Load() && !IsOptional(req.Context()) {
		return p.sendWithHandshake(c, req, scheme, true)
	}
	if err := p.logOn(req.Context(), c, scheme); err != nil {
		return nil, err
	}
	if resp, scheme, err = p.sendWithoutHandshake(c, req); err != nil || scheme == "" {
		return resp, err
	}
	// The connection was just authenticated, but the server requires it again. Either this server
	// forgets the authentication after each request, or the 401 comes from SCOM itself and IIS has
	// added its WWW-Authenticate headers. In both cases the account is good, unless the console
	// responded to the probe without checking the password.
	if IsOptional(req.Context()) && !c.passwordUnchecked {
		// Run this handshake without Account.Begin, which would block other logons until the
		// response arrives, possibly for minutes. That is safe, since the password was just
		// accepted.
		resp, err = p.handshakeWithRetries(c, req, scheme)
	} else {
		resp, err = p.sendWithHandshake(c, req, scheme, c.passwordUnchecked)
	}
	if err == nil && resp.StatusCode != http.StatusUnauthorized {
		p.authPerRequest.Store(true)
	}
	return resp, err
}

// sendWithoutHandshake sends req without an Authorization header. scheme is the scheme to use if
// the server requires authentication, and otherwise "". The body of a 401 is buffered.
func (p *connPool) sendWithoutHandshake(c *pooledConn, req *http.Request) (resp *http.Response, scheme string, err error) {
	resp, conn, err := c.send(req, "", nil)
	if err != nil {
		return nil, "", err
	}
	headers := parseAuthHeaders(resp)
	if headers == nil {
		return resp, "", nil
	}
	scheme = headers.firstOffered(p.authenticator.schemes())
	if scheme == "" && !isFromSCOM(resp) {
		return nil, "", logOnFailure(alert.CauseNoWindowsAuth,
			"the console offers neither NTLM nor Negotiate but %s: set Auth to network, or Windows authentication in IIS",
			p.target.Redact(rest.Clip(fmt.Sprint([]string(headers)))))
	}
	if conn == c.netConn && isFromSCOM(resp) {
		return resp, "", nil
	}
	return resp, scheme, nil
}

// logOn authenticates the connection with a probe request. The error is a *rest.Failure if the
// account was rejected.
func (p *connPool) logOn(ctx context.Context, c *pooledConn, scheme string) error {
	probe, err := p.target.NewProbeRequest(ctx)
	if err != nil {
		return err
	}
	resp, err := p.sendWithHandshake(c, probe, scheme, true)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return bufferBody(resp)
}

// errConnectionDropped means that the connection was lost during a handshake, before the message
// that proves the password.
var errConnectionDropped = errors.New("the console dropped the connection during the logon")

// sendWithHandshake sends req with each message of a handshake, and returns the last response. The
// handshake is a logon, so it waits for other logons of the account, and fails while logons are
// paused. If testsAccount is set, the last response is recorded as accepting or rejecting the
// password. Otherwise that response counts as neither.
func (p *connPool) sendWithHandshake(c *pooledConn, req *http.Request, scheme string, testsAccount bool) (*http.Response, error) {
	ctx := req.Context()
	p.target.PauseTimeout(ctx) // Begin may wait for other logons
	attempt, err := p.account.Begin(ctx)
	if err != nil {
		return nil, err
	}
	if IsOptional(ctx) {
		// Shorten the timeout. An optional request (see WithOptional) may be allowed minutes, but
		// the logons that polls need are blocked until this one finishes.
		var cancel context.CancelCauseFunc
		ctx, cancel = context.WithCancelCause(ctx) // not cancelled on return: the body is still to be read
		timeout := &rest.Timeout{Text: "no response", After: p.target.MaxWait}
		timer := time.AfterFunc(timeout.After, func() { cancel(timeout) })
		defer timer.Stop()
		req = req.WithContext(ctx)
	}
	defer attempt.Finish(ctx)

	resp, err := p.handshakeWithRetries(c, req, scheme)
	isUnchecked := err == nil && (c.passwordUnchecked || !testsAccount)
	if isUnchecked || rest.NeverReachedSCOM(err) || errors.Is(err, errConnectionDropped) {
		attempt.Unchecked()
		return resp, err
	}
	if err != nil {
		return nil, err
	}
	if err := rejectIfUnauthorized(attempt, resp); err != nil {
		return nil, err
	}
	attempt.Accept()
	return resp, nil
}

// rejectIfUnauthorized records and returns a rejection if resp, the last response of a handshake,
// is a 401 from the web server.
func rejectIfUnauthorized(attempt *Attempt, resp *http.Response) error {
	if resp.StatusCode != http.StatusUnauthorized || isFromSCOM(resp) {
		return nil
	}
	return attempt.Reject(alert.CauseLogonRejected, rest.StatusText(resp.StatusCode, "")+handshakeReasonSuffix)
}

// handshakeWithRetries runs a handshake, and repeats it if the connection is dropped.
func (p *connPool) handshakeWithRetries(c *pooledConn, req *http.Request, scheme string) (*http.Response, error) {
	const tries = 3 // each try uses a new connection; a dropped connection has not tested the password
	for try := 1; ; try++ {
		resp, err := p.handshakeOnce(c, req, scheme)
		if !errors.Is(err, errConnectionDropped) {
			return resp, err
		}
		if try == tries || req.Context().Err() != nil {
			return nil, rest.Failf(alert.CauseUnreachable, "%w, %d times", err, try)
		}
	}
}

// handshakeOnce sends req with each message of one handshake, and returns the first response that
// has no further challenge.
func (p *connPool) handshakeOnce(c *pooledConn, req *http.Request, scheme string) (*http.Response, error) {
	h, err := p.authenticator.begin()
	if err != nil {
		return nil, logOnFailure(alert.CauseNoWindowsAuth, "%w", err)
	}
	defer h.release()

	var challenge []byte
	var conn net.Conn     // the connection on which the handshake runs
	const maxMessages = 6 // NTLM needs two, and Negotiate rarely three
	for range maxMessages {
		message, err := h.next(challenge)
		if err != nil {
			return nil, logOnFailure(alert.CauseNoWindowsAuth, "%w", err)
		}
		resp, usedConn, err := c.send(req, scheme+" "+base64.StdEncoding.EncodeToString(message), conn)
		if err != nil {
			return nil, p.wrapIfDropped(req.Context(), err, conn == nil)
		}

		_, needsChallenge := h.(*ntlm)
		c.netConn = usedConn
		c.passwordUnchecked = needsChallenge && challenge == nil
		next, _ := parseAuthHeaders(resp).token(scheme)
		if next == nil && resp.StatusCode == http.StatusUnauthorized && !isFromSCOM(resp) {
			// Some servers accept no further handshake on a connection where one has failed. The
			// response has already been read.
			usedConn.Close()
			if c.passwordUnchecked {
				return nil, noChallengeFailure()
			}
		}
		if next == nil {
			return resp, nil
		}
		challenge = next
		conn = usedConn
	}
	return nil, rest.Failf(alert.CauseNoWindowsAuth, "logon: the console still asks for a logon after %d messages",
		maxMessages)
}

// noChallengeFailure returns the failure for a console that does not accept NTLM at all, and says
// so before any proof of the password was sent.
func noChallengeFailure() *rest.Failure {
	f := logOnFailure(alert.CauseNoNTLM,
		`the console sends no NTLM challenge, so the password was not checked: set "Auth" of this server to kerberos`)
	f.Brief = "does not accept NTLM"
	return f
}

// wrapIfDropped wraps err in errConnectionDropped if the handshake may be retried. A retry is safe
// if an established connection was lost at the first message, because that message holds no proof
// of the password.
func (p *connPool) wrapIfDropped(ctx context.Context, err error, isFirstMessage bool) error {
	if _, timedOut := errors.AsType[*rest.Timeout](errors.Join(context.Cause(ctx), err)); timedOut ||
		ctx.Err() != nil || !isFirstMessage {
		return err
	}
	var opErr *net.OpError
	if errors.As(err, &opErr) && opErr.Op == "dial" {
		return err
	}
	return fmt.Errorf("%w: %w", errConnectionDropped, err)
}

// send sends a copy of req, and also returns the network connection that it used. If expectedConn
// is not nil and the transport picks another connection, nothing is sent, and the error is
// errConnectionDropped. The body of a 401 is buffered.
func (c *pooledConn) send(req *http.Request, authorization string, expectedConn net.Conn) (*http.Response, net.Conn, error) {
	var used net.Conn // only touched by RoundTrip's goroutine
	connChanged := false
	ctx := httptrace.WithClientTrace(req.Context(), &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		used = info.Conn
		if expectedConn != nil && info.Conn != expectedConn {
			connChanged = true
			info.Conn.Close() // before a byte is written
		}
	}})

	r, err := cloneRequest(ctx, req)
	if err != nil {
		return nil, nil, err
	}
	if authorization != "" {
		r.Header.Set("Authorization", authorization)
	}

	resp, err := c.transport.RoundTrip(r)
	if connChanged {
		if err == nil {
			resp.Body.Close()
		}
		return nil, nil, errConnectionDropped
	}
	if err != nil {
		return nil, nil, err
	}
	if resp.StatusCode == http.StatusUnauthorized {
		if err := bufferBody(resp); err != nil {
			return nil, nil, err
		}
	}
	return resp, used, nil
}
