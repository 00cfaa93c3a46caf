package publisher

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/url"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/netfault"
)

// TLSConfig returns the TLS configuration for a destination's first endpoint, with its certificate
// verification and client certificate. The error is worded for an operator.
func TLSConfig(cfg Config) (*tls.Config, error) {
	endpointCfg := cfg.Endpoints[0]
	target, err := parseTarget(endpointCfg.URL)
	if err != nil {
		return nil, err
	}
	certs := newCertStore(endpointCfg, cfg.Kind)
	if _, err := certs.refresh(); err != nil {
		return nil, err
	}
	return certs.tlsConfig(target.Hostname()), nil
}

// ExplainError describes why a request to a LAM got no response, and returns the remedy if one is
// known.
func ExplainError(err error) (summary, remedy string) {
	out := explainNetworkError(err, defaultConnectTimeout)
	return out.summary, out.cause.Remedy()
}

// sendProbe posts a Kind's ProbeRequest. The expected rejection counts as accepted.
func (ep *endpoint) sendProbe(ctx context.Context, probe ProbeRequest, timeout time.Duration) result {
	out := ep.post(ctx, &requestFormat{head: []byte(probe.Body)}, nil, nil, timeout)
	if out.class == classUnclear && !out.isHTML && out.status == probe.RejectionStatus {
		out.class = classAccepted
	}
	return out
}

// get sends a GET request. A 2xx response is passed to read, unless read is nil. Other responses
// are classified like responses to events.
func (ep *endpoint) get(ctx context.Context, query url.Values, timeout time.Duration, read func(*http.Response, func()) error) (out result, responded bool) {
	header, out, ok := ep.sign(ctx, timeout)
	if !ok {
		return out, false
	}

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
		out, _ = ep.readResponse(watch, res)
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
		Endpoint: ep.name, Label: ep.displayName(), Status: out.status, RetryAfter: out.retryAfter, RateLimited: out.rateLimited(), Paced: out.paced,
		Err: out.asError(), Summary: out.summary, Cause: out.cause, ResponseText: out.responseOrError(),
	}
}
