package lockout

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"net/url"

	"scomconnector/poller/kit/netfault"
)

// Transport is an http.RoundTripper that sends requests unless the proxy's account is paused. For a
// paused account, it returns a *PausedError.
type Transport struct {
	Guard *Guard // if nil, no request is paused
	Next  http.RoundTripper
	Owner string   // the server's name for the command "scomconnector try"
	Proxy *url.URL // the proxy that Next uses; nil if there is none
}

// Tunnel calls connect unless the proxy's account is paused. connect must log on at the proxy
// itself, without using Next.
func (t Transport) Tunnel(ctx context.Context, host string, connect func() error) error {
	logon, end, err := t.beginAtProxy(ctx, host)
	if err != nil {
		return err
	}
	defer end()
	err = connect()
	if err == nil {
		logon.Accept()
	} else if netfault.IsProxyLoginRejected(err) {
		_ = logon.Reject(proxyReason, err) // the next caller gets the pause
	}
	return err
}

// proxyReason is the Rejection.Reason of a proxy.
const proxyReason = "HTTP 407"

// beginAtProxy begins a logon of the proxy's account, for a connection to host. Each host counts as
// a server of its own, because a proxy can reject an account for certain hosts only.
func (t Transport) beginAtProxy(ctx context.Context, host string) (_ Logon, end func(), _ error) {
	password, _ := t.Proxy.User.Password()
	logon := t.Guard.Logon(t.Proxy.User.Username(), password, t.Owner, "the proxy of "+t.Owner+" for "+host)
	end, paused := logon.Begin(ctx)
	if paused == nil {
		return logon, end, nil
	}
	if errors.Is(paused.Err, ErrRejectedElsewhere) {
		paused.Err = netfault.NewProxyError(t.Proxy, &http.Response{StatusCode: http.StatusProxyAuthRequired})
	}
	return logon, nil, paused
}

// RoundTrip sends the request, and counts the result of the logon at the proxy, if any.
func (t Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	if t.Proxy == nil {
		return t.Next.RoundTrip(req)
	}
	logon, end, err := t.beginAtProxy(req.Context(), req.URL.Host)
	if err != nil {
		return nil, err
	}
	defer end()

	tunnel := req.URL.Scheme == "https"
	trace := &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) {
		if !tunnel {
			return
		}
		if !c.Reused { // a reused tunnel does not prove that the password is right
			logon.Accept()
		}
		end() // other logons need not wait for the server's response
	}}
	res, err := t.Next.RoundTrip(req.WithContext(httptrace.WithClientTrace(req.Context(), trace)))
	if err == nil && !tunnel && res.StatusCode == http.StatusProxyAuthRequired {
		res.Body.Close()
		err = netfault.NewProxyError(t.Proxy, res)
		res = nil
	}
	switch {
	case netfault.IsProxyLoginRejected(err):
		if paused := logon.Reject(proxyReason, err); paused != nil {
			return nil, paused
		}
	case err == nil && !tunnel:
		logon.Accept()
	}
	return res, err
}
