package publisher

import (
	"context"
	"net/http"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/netfault"
)

// TestResult is the result of Test. The zero value means that only a real alert can show whether
// the credentials work.
type TestResult struct {
	Verified       bool          // the receiver accepts the address and the credentials
	Outage         *alert.Outage // why the receiver would accept no events
	SecretRejected bool          // the Outage is caused by a wrong secret
	RateLimit      *alert.Outage // set if a rate limit prevented the test
	// RejectedRecipients is as in EndpointStatus.
	RejectedRecipients []string
}

// Test checks the address and credentials of a destination's first endpoint, without sending an
// alert. The leader and the doctor command use it. An error means that the settings are invalid.
func Test(ctx context.Context, cfg Config) (TestResult, error) {
	cfg.setDefaults()
	format := newRequestFormat(cfg)
	conns := newConnSet(cfg.Dial, cfg.ConnectTimeout)
	defer conns.close()
	ep, err := newEndpoint(cfg.Endpoints[0], cfg, conns)
	if err != nil {
		return TestResult{}, err
	}
	defer ep.close()

	out, conclusive := ep.test(ctx, cfg, &format)
	switch {
	case out.rateLimited():
		return TestResult{RateLimit: ep.outage(out)}, nil
	case !conclusive && !format.IsLAM && out.rejectsAll():
		return TestResult{Outage: ep.outage(out)}, nil // such as 404 to a GET: probably a fault, but not the secret's
	case !conclusive:
		return TestResult{}, nil
	case out.class == classAccepted:
		return TestResult{Verified: true, RejectedRecipients: ep.rejectedRecipients()}, nil
	}
	return TestResult{Outage: ep.outage(out), SecretRejected: ep.rejectsSecret(out)}, nil
}

// Probe implements pipeline.Sink. Its timeout is short, because a new alert would wait for it.
func (d *Destination) Probe(ctx context.Context) bool {
	if !d.format.AcceptsEmpty && d.format.Probe.Body == "" && d.endpoints[0].courier == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, halfOpenTimeout)
	defer cancel()
	d.turn.take()
	defer d.turn.release()
	out, _ := d.endpoints[0].test(ctx, d.cfg, &d.format)
	return out.class == classAccepted
}

// test sends the test request that suits the destination's Kind. conclusive reports whether real
// events would have the same result.
func (ep *endpoint) test(ctx context.Context, cfg Config, format *RequestFormat) (out result, conclusive bool) {
	if ep.courier != nil {
		return ep.post(ctx, format, nil, nil, cfg.ResponseTimeout), true
	}
	if format.IsLAM || format.AcceptsEmpty {
		out = ep.post(ctx, format, nil, nil, cfg.ResponseTimeout)
		// A LAM may reject the empty list itself.
		mayRejectEmptyList := out.label == labelRejected || out.label == labelNotAccepted
		return out, format.AcceptsEmpty || !mayRejectEmptyList
	}
	if probe := cfg.Kind.RequestFormat().Probe; probe.Body != "" {
		out = ep.sendProbe(ctx, probe, cfg.ResponseTimeout)
		return out, out.class != classAccepted || !probe.AcceptsAnyKey
	}
	if format.NoGet { // test only the proxy and the token endpoint
		if ep.proxy != nil { // an http:// address needs no tunnel, so its proxy password stays untested
			if err := netfault.ProbeConnection(ctx, ep.target, ep.transport); netfault.IsProxyLoginRejected(err) {
				return ep.explainError(err), true
			}
		}
		_, out, signed := ep.sign(ctx, cfg.ResponseTimeout)
		return out, !signed
	}
	out, responded := ep.get(ctx, nil, cfg.ResponseTimeout, nil)
	return out, !responded || out.status == http.StatusUnauthorized // any other status may only concern the method GET
}

// rejectsAll reports whether the receiver has responded with an error that is not about the
// request's content.
func (r result) rejectsAll() bool {
	concernsEndpoint := r.class == classDown || r.class == classLost || r.label == labelAuth
	return r.status != 0 && concernsEndpoint
}

// rejectsSecret reports whether the endpoint, its proxy or its token endpoint has rejected a
// secret.
func (ep *endpoint) rejectsSecret(r result) bool {
	switch r.status {
	case http.StatusUnauthorized, http.StatusProxyAuthRequired:
		return true
	case http.StatusBadRequest, http.StatusUnprocessableEntity: // some vendors' status for a wrong key; their Sessions know
		return r.class == classDown
	case http.StatusNotFound, http.StatusGone:
		return ep.hasSecretURL && !r.isHTML
	}
	return r.label == labelAuth && !r.isHTML && r.cause != CauseOAuthServer
}

// LastOK returns when the endpoint with this URL last accepted a delivery, or the zero time.
func (d *Destination) LastOK(url string) time.Time {
	i := slices.IndexFunc(d.cfg.Endpoints, func(at EndpointConfig) bool { return at.URL == url })
	if i < 0 {
		return time.Time{}
	}
	ep := d.endpoints[i]
	ep.mu.Lock()
	defer ep.mu.Unlock()
	return ep.health.lastOK
}

// SecretRejected reports whether, at every endpoint, the last delivery failed because of a secret.
func (d *Destination) SecretRejected() bool {
	for _, ep := range d.endpoints {
		ep.mu.Lock()
		last := ep.health.failure
		ep.mu.Unlock()
		if !ep.rejectsSecret(last) {
			return false
		}
	}
	return true
}

// sendProbe posts a Kind's ProbeRequest. The expected rejection counts as accepted.
func (ep *endpoint) sendProbe(ctx context.Context, probe ProbeRequest, timeout time.Duration) result {
	out := ep.post(ctx, &RequestFormat{Head: probe.Body}, nil, nil, timeout)
	if out.class == classUnclear && !out.isHTML && out.status == probe.RejectionStatus {
		out.class = classAccepted
	}
	return out
}
