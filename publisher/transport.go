package publisher

import (
	"net/http"
	"sync/atomic"
	"time"

	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/kit/netfault"
)

// maxConnectionAge is how long a connection is reused. The host name is resolved only for a new
// connection, and after a move the old server may stay up.
const maxConnectionAge = 2 * time.Minute

// Transport sends requests to one host. It is safe for concurrent use.
type Transport struct {
	*http.Transport
	guarded   lockout.Transport         // wraps Transport, and pauses the requests while the proxy rejects its account
	renewedAt atomic.Pointer[time.Time] // when the connections were last replaced
}

func (ep *endpoint) newTransport(cfg Config, host string) *Transport {
	proto := new(http.Protocols)
	proto.SetHTTP1(true) // LAMs use HTTP/1.1, and overlapping requests get a connection each
	t := &http.Transport{
		DialContext:            ep.conns.dial,
		TLSClientConfig:        ep.certs.tlsConfig(host),
		TLSHandshakeTimeout:    ep.connectTimeout,
		DisableCompression:     true,
		MaxIdleConnsPerHost:    MaxInFlight,
		IdleConnTimeout:        idleTimeout,
		MaxResponseHeaderBytes: 64 << 10,
		Protocols:              proto,
	}
	if cfg.Kind.RequestFormat().MaxEvents != 1 { // the others have small requests, and many connections
		t.WriteBufferSize = 64 << 10
	}
	netfault.UseProxy(t, ep.proxy)
	return &Transport{
		Transport: t,
		guarded:   lockout.Transport{Guard: cfg.Lockout, Next: t, Owner: cfg.Name, Proxy: ep.proxy},
	}
}

// RoundTrip closes the idle connections once every maxConnectionAge, and sends the request unless
// the proxy's account is paused.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	if at := t.renewedAt.Load(); at == nil || time.Since(*at) >= maxConnectionAge {
		t.renewedAt.Store(new(time.Now()))
		t.CloseIdleConnections()
	}
	return t.guarded.RoundTrip(req)
}
