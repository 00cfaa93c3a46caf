package publisher

import (
	"context"
	"encoding/base64"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/kit/redact"
)

// endpoint is one address of a destination, such as a LAM, with its connection settings and its
// state.
type endpoint struct {
	name              string // unique within the destination
	target            *url.URL
	displayURL        string // target without credentials, query and secret path
	user, password    string
	proxy             *url.URL // nil for a direct connection
	certs             *certStore
	conns             *connSet
	transport         *Transport
	connectTimeout    time.Duration
	configuredSecrets redact.Set
	// sessionSecrets are the session's secrets as of its last Sign. They are kept because Classify
	// may discard a token that the response repeats.
	sessionSecrets []string
	session        Session // nil for a LAM

	acceptedRequests atomic.Uint64

	// The fields from here to failedURLStatus are used only by Publish, and so need no lock.
	blanketRejection blanketRejection
	invalidAlerts    []alert.ID // open alerts rejected since the last accepted request; at most minRejectedAlerts
	progress         composeProgress
	slowStart        slowStart
	lastResult       result // of the latest post
	// failedURLStatus is the HTTP status of the last request to Url, if that request failed and no
	// request to CloseUrl has failed with the same status since. Otherwise it is 0.
	failedURLStatus int

	mu             sync.Mutex // guards all below
	health         health
	learnedLimit   int       // size of the largest request to try; 0 if unknown
	tooLargeStatus int       // HTTP status that larger requests got; 0 if they got no response
	learnedUntil   time.Time // when learnedLimit expires
}

const (
	// learnedLimitMaxAge is how long a learned limit is kept. An administrator may raise the real
	// limit at any time, and finding that out costs only one request.
	learnedLimitMaxAge = 10 * time.Minute
	// idleTimeout is short enough that an idle connection is usually closed here before the server
	// closes it.
	idleTimeout = 30 * time.Second
)

func newEndpoint(cfg EndpointConfig, destCfg Config, conns *connSet) (*endpoint, error) {
	target, err := cfg.Target()
	if err != nil {
		return nil, fmt.Errorf("server %q: %w", cfg.Name, err)
	}
	publicURL, _ := parseTarget(cfg.URL) // Target has already checked it
	ep := &endpoint{name: cfg.Name, user: cfg.Username, password: cfg.Password, conns: conns, connectTimeout: destCfg.ConnectTimeout}
	if u := target.User; u != nil && ep.user == "" {
		ep.user = u.Username()
		ep.password, _ = u.Password()
	}
	target.User = nil
	ep.target = target
	ep.displayURL = displayURL(publicURL)
	if ep.name == "" {
		ep.name = ep.displayURL
	}

	if cfg.ProxyURL != "" {
		if _, _, err := net.SplitHostPort(cfg.ProxyURL); err != nil {
			return nil, fmt.Errorf("server %q: proxy %q is not HOST:PORT", cfg.Name, cfg.ProxyURL)
		}
		ep.proxy = &url.URL{Scheme: "http", Host: cfg.ProxyURL}
		if cfg.ProxyUsername != "" {
			ep.proxy.User = url.UserPassword(cfg.ProxyUsername, cfg.ProxyPassword)
		}
	}

	ep.configuredSecrets = destCfg.Secrets()
	ep.certs = newCertStore(cfg, destCfg.Kind)
	ep.certs.host = target.Hostname()
	_, _ = ep.certs.refresh() // for the status; the first delivery reports any error
	ep.transport = ep.newTransport(destCfg, target.Hostname())
	ep.transport.guarded.Address = target.String()

	if destCfg.Kind != nil {
		sessionCfg := SessionConfig{URL: target, NewTransport: func(host string) *Transport { return ep.newTransport(destCfg, host) }, Dial: conns.dial, Secrets: ep.configuredSecrets}
		ep.session, err = destCfg.Kind.Open(sessionCfg)
		if err != nil {
			return nil, err
		}
	}
	return ep, nil
}

// displayName returns the endpoint's name, preceded by "LAM" or "destination".
func (ep *endpoint) displayName() string {
	if ep.session != nil {
		return "destination " + ep.name
	}
	return "LAM " + ep.name
}

// post sends the picked events in one request. It repeats the request once if postOnce advises
// that.
func (ep *endpoint) post(ctx context.Context, format *requestFormat, batch []alert.Event, pick []int, timeout time.Duration) result {
	start := time.Now()
	changed, err := ep.certs.refresh()
	if err != nil {
		out := ep.explainError(err)
		out.latency = time.Since(start)
		return out
	}
	if changed {
		ep.transport.CloseIdleConnections()
	}

	out, shouldRetry := ep.postOnce(ctx, format, batch, pick, timeout)
	markUnconfirmed(batch, pick, out)
	if shouldRetry && ctx.Err() == nil {
		ep.transport.CloseIdleConnections()
		first := out
		out, _ = ep.postOnce(ctx, format, batch, pick, timeout)
		markUnconfirmed(batch, pick, out)
		out.repeated = first.unconfirmed()
	}

	if out.summary != "" && out.status != 0 && format.goesToCloseURL(batch, pick) { // the remedy may name Url, so say which address failed
		out.summary += " at CloseUrl"
	}
	out.latency = time.Since(start)
	return out
}

// postOnce sends one request. shouldRetry reports that the credentials had expired, or that a
// reused connection broke before any response. The latter is not the server's fault, because it may
// just have closed the idle connection. The retry can duplicate the batch, as after any lost
// response.
func (ep *endpoint) postOnce(ctx context.Context, format *requestFormat, batch []alert.Event, pick []int, timeout time.Duration) (out result, shouldRetry bool) {
	header, out, ok := ep.sign(ctx, timeout)
	if !ok {
		return out, false
	}

	watch := newWatchdog(ctx, ep.connectTimeout, timeout)
	defer watch.stop()
	body := newPayload(format, batch, pick, watch.progress)
	size := body.unreadBytes
	req, err := ep.newRequest(watch, http.MethodPost, header)
	if err == nil && format.goesToCloseURL(batch, pick) {
		req.URL, err = format.closeURL.Expand(batch[pick[0]].Body)
	}
	if err != nil {
		return result{label: labelTransport, summary: "the request could not be made", err: ep.secrets().HideError(err)}, false
	}
	req.Body = body
	req.ContentLength = int64(size)

	res, err := netfault.RoundTrip(ep.transport, req)
	if err != nil {
		body.detach()
		out = ep.transportFailure(watch, err)
		connectionBroke := out.class == classLost && out.label != labelTimeout
		return out, connectionBroke && watch.reused.Load() && !watch.responded.Load()
	}

	out, shouldRetry = ep.readResponse(watch, res)
	if !body.detach() && out.class == classAccepted {
		// The server cannot have accepted a body that it has not read.
		out = result{label: labelNotAccepted, status: out.status, summary: "responded before it had received the events", cause: ep.cause(alert.CauseEndpointPath)}
	}
	return out, shouldRetry
}

func (ep *endpoint) newRequest(watch *watchdog, method string, header http.Header) (*http.Request, error) {
	req, err := http.NewRequestWithContext(httptrace.WithClientTrace(watch.ctx, watch.trace()), method, ep.target.String(), nil)
	if err != nil {
		return nil, err
	}
	req.Header = header
	if ep.user != "" {
		req.SetBasicAuth(ep.user, ep.password)
	}
	return req, nil
}

// readResponse reads and classifies a response, and closes its body. shouldRetry reports that the
// credentials had expired.
func (ep *endpoint) readResponse(watch *watchdog, res *http.Response) (out result, shouldRetry bool) {
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, maxResponseBytes+1))
	success := res.StatusCode >= 200 && res.StatusCode <= 299
	if err != nil && success && ep.session == nil {
		// The missing part of a LAM's response could have been "success": false. The responses of
		// other receivers are classified by the part that has arrived.
		out := ep.transportFailure(watch, err)
		out.status = res.StatusCode
		return out, false
	}

	out, shouldRetry = ep.classifyResponse(res, body)
	if out.class != classAccepted && out.isHTML && netfault.MayDemandClientCert(out.status) {
		summary := "asks for a TLS client certificate, and then rejects the request (HTTP " + statusText(out.status) + ")"
		if ep.certs.clientCertMissing() {
			out.summary = summary
			out.cause = ep.cause(alert.CauseEndpointMayNeedClientCert)
		} else if err := ep.certs.checkClientCertExpiry(); err != nil {
			out.summary = summary + "; " + err.Error()
			out.cause = ep.cause(alert.CauseEndpointNeedsClientCert)
		}
	}

	if out.class != classAccepted {
		out.responseText = quoteResponse(body, out.isHTML, out.status, ep.secrets())
		out.digest = crc32.ChecksumIEEE([]byte(quoteResponse(body, out.isHTML, out.status, redact.Set{})))
		out.retryAfter = max(out.retryAfter, parseRetryAfter(res.Header, time.Now()))
	}
	if out.rateLimited() && out.retryAfter == 0 {
		out.retryAfter = defaultRetryAfter
	}
	return out, shouldRetry
}

// transportFailure returns the result of a request that got no complete response. If the request
// had a connection, it may have arrived, and the result is classLost.
func (ep *endpoint) transportFailure(watch *watchdog, err error) result {
	if cause := context.Cause(watch.ctx); cause != nil {
		err = cause
	}
	out := ep.explainError(err)
	kind, _ := netfault.Classify(err)
	mayHaveArrived := out.label == labelTransport || out.label == labelTimeout || kind == netfault.OtherTLS
	if watch.connected.Load() && mayHaveArrived {
		out.class = classLost
	}
	if watch.parent.Err() != nil {
		out = result{label: labelCancelled, summary: "cancelled by the connector", err: watch.parent.Err()}
	}
	out.err = ep.secrets().HideError(out.err)
	return out
}

// recordFailure records a failed delivery, and logs it unless it repeats the previous failure.
func (ep *endpoint) recordFailure(log hclog.Logger, now time.Time, out result) {
	ep.mu.Lock()
	isNew := ep.health.recordFailure(now, out)
	ep.mu.Unlock()
	if isNew {
		log.Debug("server fails", "lam", ep.name, "error", out.asError())
	}
}

func (ep *endpoint) recordSuccess(log hclog.Logger, now time.Time, latency time.Duration) {
	ep.mu.Lock()
	recovered := ep.health.recordSuccess(now, latency)
	ep.mu.Unlock()
	if recovered {
		log.Debug("server works again", "lam", ep.name)
	}
}

// learnSizeLimit records that requests larger than limit are rejected. status is the HTTP status of
// the rejections, or 0 if they got no response.
func (ep *endpoint) learnSizeLimit(limit, status int, now time.Time) {
	ep.mu.Lock()
	defer ep.mu.Unlock()
	ep.learnedLimit = limit
	ep.tooLargeStatus = status
	ep.learnedUntil = now.Add(learnedLimitMaxAge)
}

// sizeLimit returns the size of the largest request to try.
func (ep *endpoint) sizeLimit(hardCap int, now time.Time) int {
	ep.mu.Lock()
	defer ep.mu.Unlock()
	if ep.learnedLimit == 0 || !now.Before(ep.learnedUntil) {
		return hardCap
	}
	return min(hardCap, ep.learnedLimit)
}

func (ep *endpoint) status(now time.Time) EndpointStatus {
	ep.mu.Lock()
	health := ep.health
	learnedLimit := ep.learnedLimit
	tooLargeStatus := ep.tooLargeStatus
	if !now.Before(ep.learnedUntil) {
		tooLargeStatus = 0
	}
	ep.mu.Unlock()

	status := EndpointStatus{Name: ep.name, URL: ep.displayURL, State: health.state(), LastOK: health.lastOK, Latency: health.latency, LastError: health.err}
	status.LastFailed = health.failedAt
	status.seemsRecovered = health.seemsRecovered(now)
	status.Certificate = ep.certs.serverCert.Expiry()
	status.UnreachableSince = health.unreachableSince(now)
	status.onlyProbeFailed = !health.breakerOpen && health.probeErr != ""

	failure := health.failure
	if status.LastError == "" {
		status.LastError = health.probeErr
		failure = health.probeFailure
	}
	status.ShortError = failure.summary
	status.Cause = failure.cause
	status.HTTPStatus = failure.status
	status.ResponseText = failure.responseOrError()

	var fromSettings, observed warnings
	if ep.target.Scheme == "http" {
		fromSettings.add("events and credentials are sent in clear text: use https")
	}
	if tooLargeStatus != 0 {
		cause := alert.CauseEndpointSizeLimit
		if tooLargeStatus != http.StatusRequestEntityTooLarge {
			cause = alert.CauseEndpointHiddenLimit
		}
		observed.add(fmt.Sprintf("returned HTTP %s to requests of more than %d KiB: %s", statusText(tooLargeStatus), learnedLimit>>10, ep.cause(cause).Remedy()))
	}
	observed.addExpiry(ep.certs.caSetting, ep.certs.expiry(), now)
	status.ObservedWarning = observed.String()
	status.Warning = append(fromSettings, observed...).String()
	return status
}

// Secrets returns the configured secrets of all endpoints. They are redacted from every server's
// responses, whichever server they were sent to. A Session adds its own secrets.
func (c Config) Secrets() redact.Set {
	secrets := redact.Set{Tokens: c.SecretKeys}.With(c.AuthToken)
	for _, cfg := range c.Endpoints {
		secrets.Logins = append(secrets.Logins, redact.Login{User: cfg.Username, Password: cfg.Password}, redact.Login{User: cfg.ProxyUsername, Password: cfg.ProxyPassword})
		if target, err := cfg.Target(); err == nil {
			password, _ := target.User.Password()
			secrets.Logins = append(secrets.Logins, redact.Login{User: target.User.Username(), Password: password})
			secrets.Tokens = append(secrets.Tokens, cfg.secretsIn(target)...)
		}
	}
	// Add each encoded Basic credential as a token, so that an echoed Authorization header is
	// masked and the text around it is kept.
	for _, login := range secrets.Logins {
		if login.Password != "" {
			secrets.Tokens = append(secrets.Tokens, base64.StdEncoding.EncodeToString([]byte(login.User+":"+login.Password)))
		}
	}
	return secrets
}

// secrets returns the configured secrets, and the session's secrets of the last request.
func (ep *endpoint) secrets() redact.Set { return ep.configuredSecrets.With(ep.sessionSecrets...) }
