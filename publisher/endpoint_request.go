package publisher

import (
	"context"
	"hash/crc32"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/kit/redact"
)

// post sends the events of batch whose indexes are in pick, in one request. It repeats the request
// once if postOnce advises that.
func (ep *endpoint) post(
	ctx context.Context, format *RequestFormat, batch []alert.Event, pick []int, timeout time.Duration,
) result {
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

	// The remedy may name Url, so say which address failed.
	if out.summary != "" && out.status != 0 && format.goesToCloseURL(batch, pick) {
		out.summary += " at CloseUrl"
	}
	out.latency = time.Since(start)
	return out
}

// postOnce sends one request. shouldRetry reports that the credentials had expired, or that a
// reused connection broke before any response. The latter is not the server's fault, because it may
// just have closed the idle connection. The retry can duplicate the batch, as after any lost
// response.
func (ep *endpoint) postOnce(
	ctx context.Context, format *RequestFormat, batch []alert.Event, pick []int, timeout time.Duration,
) (out result, shouldRetry bool) {
	var only *alert.Event
	if len(pick) == 1 {
		only = &batch[pick[0]]
	}
	if ep.courier != nil {
		return ep.sendByCourier(ctx, only, timeout), false
	}
	header, logon, out := ep.beginLogon(ctx, http.MethodPost, only, timeout)
	if header == nil {
		return out, false
	}
	defer func() { out = logon.finish(out, shouldRetry) }()

	watch := newWatchdog(ctx, ep.connectTimeout, timeout)
	defer watch.stop()
	body := newPayload(format, batch, pick, watch.progress)
	size := body.unreadBytes
	req, err := ep.newRequest(watch, http.MethodPost, header)
	if err == nil && format.goesToCloseURL(batch, pick) {
		req.URL, err = format.CloseURL.Expand(batch[pick[0]].Body)
	} else if err == nil && len(pick) == 1 && batch[pick[0]].Subpath != "" {
		req.URL, err = req.URL.Parse(strings.TrimRight(req.URL.EscapedPath(), "/") + batch[pick[0]].Subpath)
	}
	if err != nil {
		return result{
			label:   labelTransport,
			summary: "the request could not be made",
			err:     ep.secrets().HideError(err),
		}, false
	}
	req.Body = body
	req.ContentLength = int64(size)

	ep.turn.release()
	res, err := netfault.RoundTrip(ep.transport, req)
	ep.turn.take()
	if err != nil {
		body.detach()
		out = ep.transportFailure(watch, err)
		connectionBroke := out.class == classLost && out.label != labelTimeout
		return out, connectionBroke && watch.reused.Load() && !watch.responded.Load()
	}

	var sentEvent []byte
	if len(pick) > 0 {
		sentEvent = batch[pick[0]].Body
	}
	out, shouldRetry = ep.readResponse(watch, res, sentEvent)
	if !body.detach() && out.class == classAccepted {
		// The server cannot have accepted a body that it has not read.
		out = result{
			label:   labelNotAccepted,
			status:  out.status,
			summary: "responded before it had received the events",
			cause:   ep.cause(alert.CauseEndpointPath),
		}
	}
	return out, shouldRetry
}

func (ep *endpoint) newRequest(watch *watchdog, method string, header http.Header) (*http.Request, error) {
	req, err := http.NewRequestWithContext(httptrace.WithClientTrace(watch.ctx, watch.trace()), method,
		ep.target.String(), nil)
	if err != nil {
		return nil, err
	}
	req.Header = header
	return req, nil
}

// readResponse reads and classifies a response, and closes its body. shouldRetry reports that the
// credentials had expired.
func (ep *endpoint) readResponse(watch *watchdog, res *http.Response, sentEvent []byte) (out result, shouldRetry bool) {
	defer res.Body.Close()
	ep.turn.release()
	body, err := io.ReadAll(io.LimitReader(res.Body, maxResponseBytes+1))
	ep.turn.take()
	success := res.StatusCode >= 200 && res.StatusCode <= 299
	if err != nil && success && ep.isLAM {
		// The missing part of a LAM's response could have been "success": false. The responses of
		// other receivers are classified by the part that has arrived.
		out := ep.transportFailure(watch, err)
		out.status = res.StatusCode
		return out, false
	}

	out, shouldRetry = ep.classifyResponse(res, body, sentEvent)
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

// transportFailure returns the result of a request that got no complete response. The result is
// classLost if the request may have arrived: it had a connection, which then broke or timed out.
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

// get sends a GET request. A 2xx response is passed to read, unless read is nil. Other responses
// are classified like responses to events.
func (ep *endpoint) get(
	ctx context.Context, query url.Values, timeout time.Duration, read func(*http.Response, func()) error,
) (out result, responded bool) {
	header, logon, out := ep.beginLogon(ctx, http.MethodGet, nil, timeout)
	if header == nil {
		return out, false
	}
	defer func() { out = logon.finish(out, false) }()

	watch := newWatchdog(ctx, ep.connectTimeout, timeout)
	defer watch.stop()
	req, err := ep.newRequest(watch, http.MethodGet, header)
	if err != nil {
		return ep.transportFailure(watch, err), false
	}
	if query != nil {
		req.URL.RawQuery = query.Encode()
	}

	res, err := netfault.RoundTrip(ep.transport, req)
	if err != nil {
		return ep.transportFailure(watch, err), false
	}
	if read == nil || res.StatusCode/100 != 2 {
		out, _ = ep.readResponse(watch, res, nil)
		return out, true
	}
	defer res.Body.Close()
	if err := read(res, watch.progress); err != nil {
		return result{err: ep.secrets().HideError(err)}, true
	}
	return result{class: classAccepted}, true
}

// outage converts a failed result to the error that callers see.
func (ep *endpoint) outage(out result) *alert.Outage {
	return &alert.Outage{
		Endpoint:     ep.name,
		Label:        ep.displayName(),
		Status:       out.status,
		RetryAfter:   out.retryAfter,
		RateLimited:  out.rateLimited(),
		Paced:        out.paced,
		Err:          out.asError(),
		Summary:      out.summary,
		Cause:        out.cause,
		ResponseText: out.responseOrError(),
	}
}
