package scom

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/scom/auth"
	"scomconnector/poller/scom/capture"
	"scomconnector/poller/scom/rest"
)

// maxResponseBytes is the default size limit for a response that is read into memory, such as an
// error, the list of columns, or a log-on.
const maxResponseBytes = 256 << 10

// streamedResponse is a response whose body has yet to be read. The caller must close it.
type streamedResponse struct {
	*http.Response
	ctx          context.Context // the request's context, whose cause says which timeout has expired
	watchdog     *watchdog
	stallTimeout *rest.Timeout
	bytesRead    int64
	maxBytes     int64         // size limit for readResponse
	latency      time.Duration // time until the header arrived
	lag          time.Duration // accumulated delay of the body, compared with the minimum rate that Read demands

	afterClose func() // called by close, unless nil
}

// Read reads the body under the stall timeout. It also abandons a body that arrives too slowly ever
// to finish.
func (r *streamedResponse) Read(p []byte) (int, error) {
	const minBytesPerSecond = 100
	if r.lag > time.Minute {
		r.watchdog.cancel(&rest.Timeout{Text: "timed out: almost no data", After: time.Minute})
	}
	began := time.Now()
	r.watchdog.arm(r.stallTimeout)
	n, err := r.Body.Read(p)
	r.watchdog.pause()
	r.bytesRead += int64(n)
	r.lag = max(0, r.lag+time.Since(began)-time.Duration(n)*time.Second/minBytesPerSecond)
	return n, err
}

func (r *streamedResponse) close() {
	r.Body.Close()
	r.watchdog.stop()
	if r.afterClose != nil {
		r.afterClose()
	}
}

// request is one HTTP request to a console.
type request struct {
	method, path   string
	body           []byte
	session        *session // nil before log-on
	isLogOn        bool     // the request logs on, which gets a longer timeout at a gateway to SCOM's SDK
	repeatable     bool     // has no side effect, so net/http may resend it if an idle connection has died
	anonymous      bool     // never authenticates, not even the connection
	purposeHeaders []string // tell an SDK gateway what a separate session is for
	maxBytes       int64    // size limit for a response that is read whole; zero means maxResponseBytes

	firstByteTimeout time.Duration // zero means Config.FirstByteTimeout
}

// authModeRequest fetches the console's authentication mode. It needs no log-on.
var authModeRequest = request{method: "GET", path: rest.PathAuthMode, repeatable: true, anonymous: true}

// do sends a request, and waits for the response header. An error is a *rest.Failure, or the error
// of ctx. No part of the request appears in errors or logs, because it may hold a password.
func (c *console) do(ctx context.Context, r request) (*streamedResponse, error) {
	reqCtx, dog := newWatchdog(ctx)
	cfg := &c.client.cfg
	connectTimeout := &rest.Timeout{Text: stageNoConnection, After: cfg.ConnectTimeout}
	responseTimeout := &rest.Timeout{Text: stageNoResponse, After: cmp.Or(r.firstByteTimeout, cfg.FirstByteTimeout)}
	if r.isLogOn && c.isGateway.Load() {
		// Let the gateway time out first, since it reports the reason.
		responseTimeout.After = rest.SDKLogOnTimeout + cfg.HedgeDelay
	}
	// Only RoundTrip's goroutine accesses these two variables.
	connected := false
	moved := false
	traced := httptrace.WithClientTrace(reqCtx, &httptrace.ClientTrace{
		GetConn: func(string) { connected = false; dog.arm(connectTimeout) },
		GotConn: func(conn httptrace.GotConnInfo) {
			connected = true
			moved = c.addresses.recordConn(conn)
			dog.arm(responseTimeout)
		},
	})
	req, err := http.NewRequestWithContext(traced, r.method, c.conf.requestURL(r.path), strings.NewReader(string(r.body)))
	if err != nil {
		dog.stop()
		return nil, rest.Failf(alert.CauseWrongPath, "%s: %w", r.path, err)
	}
	c.setHeaders(req, r)
	start := time.Now()
	stopChecks := c.watchReachability(reqCtx, dog)
	resp, err := netfault.RoundTrip(c.withProxyLockout(c.transportFor(r)), req) //nolint:bodyclose // streamedResponse.close closes it
	stopChecks()
	dog.pause()
	if isLogOnRejection(err) && r.session != nil && !auth.IsOptional(ctx) {
		r.session.markSuspect() // IIS may respond to an expired session as it does to a wrong password
	}
	if err != nil {
		defer dog.stop()
		return nil, c.classifyIOError(ctx, reqCtx, err, !connected)
	}
	out := &streamedResponse{
		Response:     resp,
		ctx:          reqCtx,
		watchdog:     dog,
		stallTimeout: &rest.Timeout{Text: stageNoData, After: cfg.StallTimeout},
		latency:      time.Since(start),
	}
	out.maxBytes = cmp.Or(r.maxBytes, maxResponseBytes)
	if moved {
		out.afterClose = c.closeIdleConnections
	}
	if cfg.Capture != nil {
		cfg.Capture.Watch(capture.Call{
			Server:  c.conf.Name,
			Method:  r.method,
			Path:    r.path,
			Latency: out.latency,
			Redact:  c.client.redact,
		}, resp)
	}
	if f := c.detectNonSCOMResponse(resp); f != nil {
		out.close()
		return nil, f
	}
	if resp.StatusCode == http.StatusOK || !auth.IsOptional(ctx) {
		// Cookies are ignored in an error response to a query for computers or dead servers
		// (optionalread.go). That response might delete the cookies of the session, which the polls
		// still need.
		r.session.storeCookies(resp)
	}
	return out, nil
}

func (c *console) transportFor(r request) auth.Transport {
	if r.anonymous {
		return c.baseTransport
	}
	return c.transport
}

// withProxyLockout wraps next so that requests pause after the proxy has rejected the proxy
// account. Repeated attempts could otherwise lock that account.
func (c *console) withProxyLockout(next http.RoundTripper) lockout.Transport {
	proxy, _ := c.conf.proxy() // complete has validated the URL
	return lockout.Transport{Guard: c.client.cfg.Lockout, Next: next, Owner: auth.LockoutOwner, Proxy: proxy}
}

func (c *console) setHeaders(req *http.Request, r request) {
	if len(r.body) > 0 {
		req.Header.Set("Content-Type", "application/json; charset=utf-8")
	} else {
		req.Body = nil
		req.GetBody = nil
		req.ContentLength = 0
	}
	req.Header.Set("Accept", "application/json")
	req.Header.Set("User-Agent", "scomconnector")
	if r.repeatable {
		// An empty value tells net/http that the request is safe to retry, and sends no header.
		req.Header["X-Idempotency-Key"] = []string{}
	}
	for _, header := range r.purposeHeaders {
		req.Header.Set(header, "yes")
	}
	if r.isLogOn && c.isGateway.Load() && c.client.cfg.SDKLanguage != "" {
		req.Header.Set(rest.HeaderLanguage, c.client.cfg.SDKLanguage)
	}
	r.session.addCookies(req)
}

// detectNonSCOMResponse returns a failure for a redirect or an HTML page, which do not come from
// SCOM's API. Otherwise it returns nil.
func (c *console) detectNonSCOMResponse(resp *http.Response) *rest.Failure {
	if resp.StatusCode >= 300 && resp.StatusCode < 400 {
		to := "elsewhere"
		if u, err := url.Parse(resp.Header.Get("Location")); err == nil && u.Path != "" {
			to = c.client.redact(rest.Clip(u.Host + u.Path)) // omit the query string, which may hold a ticket
			if u.Scheme == "https" && strings.HasPrefix(c.conf.URL, "http://") {
				f := rest.Failf(alert.CauseTLSRequired,
					"HTTP %d: the console redirects to https://%s: use https:// in its URL", resp.StatusCode, to)
				f.NotFromSCOM = true
				f.Brief = "requires https:// in its URL, not http://"
				return f
			}
		}
		f := rest.Failf(alert.CauseWrongPath, "HTTP %d: the console redirects to %s: wrong path in its URL, or a logon page",
			resp.StatusCode, to)
		f.NotFromSCOM = true
		f.Brief = fmt.Sprintf("redirects (HTTP %d), which is not followed", resp.StatusCode)
		return f
	}
	if resp.StatusCode < 300 && strings.Contains(strings.ToLower(resp.Header.Get("Content-Type")), "html") {
		return &rest.Failure{
			Class:       alert.FaultTransport,
			Cause:       alert.CauseWrongPath,
			NotFromSCOM: true,
			Err:         rest.ErrHTML,
		}
	}
	return nil
}

// classifyIOError converts an I/O error to a *rest.Failure. If the caller's ctx is done, it returns
// ctx's error instead.
func (c *console) classifyIOError(ctx, reqCtx context.Context, err error, unconnected bool) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if f, ok := errors.AsType[*rest.Failure](err); ok {
		return f
	}
	if timeout, ok := errors.AsType[*rest.Timeout](errors.Join(context.Cause(reqCtx), err)); ok {
		f := timeoutFailure(timeout, unconnected)
		if timeout.Text == stageNoConnection {
			f.Cause = alert.CauseUnreachable
		}
		return f
	}
	if timeout, ok := errors.AsType[interface {
		error
		Timeout() bool
	}](err); ok && timeout.Timeout() {
		return timeoutFailure(fmt.Errorf("no response in time: %w", err), unconnected)
	}
	kind, plain := netfault.Classify(err)
	if errors.Is(err, io.ErrUnexpectedEOF) && !kind.IsTLS() {
		return rest.Failf(alert.CauseBadResponse, "the response was cut in the middle")
	}
	if e, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		err = fmt.Errorf("%w: set CaFile to %s", err, describeCertToTrust(e.Cert))
	}
	if kind.ConsoleCause() == alert.CauseClientCertificate {
		err = fmt.Errorf("it %s: %w", plain, err) // the error alone is only a reset, or an ambiguous TLS alert
	}
	if _, byProxy := errors.AsType[*netfault.ProxyError](err); byProxy || unconnected ||
		kind == netfault.NeedsClientCert {
		if errors.Is(err, io.EOF) && !kind.IsTLS() {
			err = errors.New("it was closed at once")
		}
		return &rest.Failure{
			Class:  alert.FaultTransport,
			Cause:  connectionCause(err),
			Down:   true,
			Unsent: true,
			Err:    fmt.Errorf("no connection: %w", err),
		}
	}
	// The error may quote a malformed response, so it is redacted.
	return rest.Failf(kind.ConsoleCause(), "connection lost: %w", c.client.secrets().HideError(err))
}

// timeoutFailure returns the failure for a timeout, which counts as unreachable if there was no
// connection yet.
func timeoutFailure(err error, unconnected bool) *rest.Failure {
	f := &rest.Failure{Class: alert.FaultTimeout, Cause: alert.CauseSlow, Down: true, Unsent: unconnected, Err: err}
	if unconnected {
		f.Cause = alert.CauseUnreachable
	}
	return f
}

// response is an HTTP response whose body has been read into memory.
type response struct {
	status    int
	header    http.Header
	body      []byte
	errorText string // the error message from the body, with secrets redacted
}

// fetch sends a request, and reads the whole response.
func (c *console) fetch(ctx context.Context, r request) (response, error) {
	stream, err := c.do(ctx, r)
	if err != nil {
		return response{}, err
	}
	defer stream.close()
	return c.readResponse(ctx, stream)
}

// readResponse reads the body into memory. A body longer than stream.maxBytes is truncated without
// an error.
func (c *console) readResponse(ctx context.Context, stream *streamedResponse) (response, error) {
	body, err := io.ReadAll(io.LimitReader(stream, stream.maxBytes))
	if err != nil {
		return response{}, c.classifyIOError(ctx, stream.ctx, err, false)
	}
	return response{
		status:    stream.StatusCode,
		header:    stream.Header,
		body:      body,
		errorText: c.client.redact(rest.ErrorMessage(body)),
	}, nil
}

// causeFromHeader returns the cause that the SDK handler or gateway has put into a response header,
// and its summary. The summary is empty if the header names no known cause.
func causeFromHeader(resp response) (cause alert.Cause, summary string) {
	cause = alert.Cause(resp.header.Get(rest.HeaderCause))
	return cause, map[alert.Cause]string{
		alert.CauseNoSDK:             "cannot use SCOM's SDK",
		alert.CauseGatewaySDK:        "is an SDK gateway that cannot use SCOM's SDK",
		alert.CauseSDKTLS:            "has no version of TLS in common with SCOM",
		alert.CauseDataAccessService: outageSummaries[alert.CauseDataAccessService],
	}[cause]
}

// outageSummaries describes each part of SCOM that can be down behind a console, in words that
// follow the console's name.
var outageSummaries = map[alert.Cause]string{
	alert.CauseDataAccessService: "cannot reach SCOM's own service or database",
	alert.CauseDatabase:          "reports a fault of SCOM's database",
}

// withOutageCause sets f's cause and summary if SCOM's error message names an outage.
func withOutageCause(f *rest.Failure, message string) *rest.Failure {
	if cause := rest.ClassifyError(message).OutageCause(); cause != "" {
		f.Cause = cause
		f.Brief = outageSummaries[cause]
	}
	return f
}

// statusFailure returns the failure for a response with an error status.
func statusFailure(resp response) *rest.Failure {
	text := rest.StatusText(resp.status, resp.errorText)
	if resp.status == http.StatusNotFound {
		text += ": is the path in the console's URL right (usually /OperationsManager)?"
	}
	f := rest.Failf(alert.CauseServerError, "%s", text)
	if resp.status == http.StatusNotFound {
		f.Cause = alert.CauseWrongPath
	}
	f.Brief = summarizeStatus(resp.status)
	if cause, summary := causeFromHeader(resp); summary != "" {
		f.Cause = cause
		f.Brief = summary
	}
	if f.Cause == alert.CauseServerError || f.Cause == alert.CauseDataAccessService {
		f = withOutageCause(f, rest.ErrorSummary(resp.body))
	}
	if seconds, err := strconv.Atoi(resp.header.Get("Retry-After")); err == nil && seconds > 0 {
		// No console may impose a longer pause than this, which is the default of the setting
		// UpperTimeoutBound.
		const maxRetryAfter = 6 * time.Minute
		f.RetryAfter = min(time.Duration(min(seconds, 3600))*time.Second, maxRetryAfter)
	}
	return f
}
