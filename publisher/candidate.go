package publisher

import (
	"context"
	"net/http"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/netfault"
)

// Tested is what Test has shown. The zero value says that only an alert can show whether the credentials work.
type Tested struct {
	Proven   bool        // the receiver accepts address and credentials
	Fault    *alert.Away // why it would take no events
	Rejected bool        // that fault is about a secret
	Limited  *alert.Away // a rate limit has prevented the test
}

// Test tries the first address of a destination, for the leader and for doctor, with a request that has no event. The error is about the settings.
func Test(ctx context.Context, cfg Config) (Tested, error) {
	cfg.defaults()
	f, err := formOf(cfg)
	if err != nil {
		return Tested{}, err
	}
	w := newWires(cfg.Dial, cfg.ConnectTimeout)
	defer w.close()
	ep, err := newEndpoint(cfg.LAMs[0], cfg, w)
	if err != nil {
		return Tested{}, err
	}
	defer ep.transport.CloseIdleConnections()
	out, conclusive := ep.test(ctx, cfg, &f)
	switch {
	case out.rateLimited():
		return Tested{Limited: ep.away(out)}, nil
	case !conclusive && cfg.Kind != nil && out.refusesAll():
		return Tested{Fault: ep.away(out)}, nil // such as 404 to a GET: likely a fault, but no reason to refuse the secret
	case !conclusive:
		return Tested{}, nil
	case out.class == accepted:
		return Tested{Proven: true}, nil
	}
	return Tested{Fault: ep.away(out), Rejected: out.rejectsSecret(cfg.LAMs[0])}, nil
}

// test sends the request. conclusive says that events would have the same outcome.
func (ep *endpoint) test(ctx context.Context, cfg Config, f *form) (out outcome, conclusive bool) {
	if cfg.Kind == nil || f.bare {
		out = ep.post(ctx, f, nil, nil, cfg.AnswerTimeout)
		return out, f.bare || out.label != labelRefused && out.label != labelNotTaken // a LAM may object to the empty list itself
	}
	if t := cfg.Kind.Form().Trial; t.Body != "" {
		out = ep.try(ctx, t, cfg.AnswerTimeout)
		return out, out.class != accepted || !t.AnyKey
	}
	switch cfg.Kind.(type) {
	case Webhook, OAuth2: // even a GET may start whatever is behind a webhook, so only its proxy and its token endpoint are asked
		if ep.proxy != nil { // an http:// address needs no tunnel, so its proxy password stays untested
			if err := netfault.Connect(ctx, ep.target, ep.transport); netfault.ProxyRejects(err) {
				return ep.explain(err), true
			}
		}
		_, out, signed := ep.sign(ctx, cfg.AnswerTimeout)
		return out, !signed
	}
	out, answered := ep.get(ctx, nil, cfg.AnswerTimeout, nil)
	return out, !answered || out.status == http.StatusUnauthorized // any other status may be about the method
}

// refusesAll reports whether the receiver has responded with an error that is not about the request's content.
func (o outcome) refusesAll() bool {
	return o.status != 0 && (o.class == away || o.class == lost || o.label == labelAuth)
}

// rejectsSecret reports whether the receiver at that address, its proxy or its token endpoint has refused a secret.
func (o outcome) rejectsSecret(at LAM) bool {
	switch o.status {
	case http.StatusUnauthorized, http.StatusProxyAuthRequired:
		return true
	case http.StatusBadRequest: // PagerDuty's and Slack's status for a wrong key, which their Sessions recognise
		return o.class == away
	case http.StatusNotFound, http.StatusGone:
		return at.URLSecret != "" && !o.page
	}
	return o.label == labelAuth && !o.page && o.why != CauseOAuthServer
}

// LastOK is when that address last accepted a delivery; zero: never.
func (d *Destination) LastOK(url string) time.Time {
	i := slices.IndexFunc(d.cfg.LAMs, func(at LAM) bool { return at.URL == url })
	if i < 0 {
		return time.Time{}
	}
	ep := d.endpoints[i]
	ep.mu.Lock()
	defer ep.mu.Unlock()
	return ep.health.lastOK
}

// Rejected reports whether the last delivery to each address has failed because of a secret.
func (d *Destination) Rejected() bool {
	for i, ep := range d.endpoints {
		ep.mu.Lock()
		last := ep.health.failure
		ep.mu.Unlock()
		if !last.rejectsSecret(d.cfg.LAMs[i]) {
			return false
		}
	}
	return true
}
