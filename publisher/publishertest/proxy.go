package publishertest

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"
)

// Proxy is a forward proxy that can require credentials. It handles CONNECT for https, and absolute
// URLs for http.
type Proxy struct {
	User, Password string // not required if User is empty
	WindowsOnly    bool   // offer Negotiate and NTLM instead of Basic, and admit nobody
	Blocks         bool   // forbid every server, with 403
	server         *http.Server
	upstream       http.Transport // connects directly, ignoring proxies in the environment
	addr           string
	wg             sync.WaitGroup

	mu       sync.Mutex // guards the fields below
	requests []string   // "METHOD target"
	rejected int
}

// ListenProxy starts a proxy on a TCP address, such as "127.0.0.1:0".
func ListenProxy(addr, user, password string) (*Proxy, error) {
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("listen for the proxy: %w", err)
	}
	p := &Proxy{User: user, Password: password}
	p.Serve(ln, new(net.Dialer).DialContext)
	return p, nil
}

// Serve starts the proxy, which reaches servers through dial.
func (p *Proxy) Serve(ln net.Listener, dial func(ctx context.Context, network, addr string) (net.Conn, error)) {
	p.addr = ln.Addr().String()
	p.upstream.DialContext = dial
	p.server = &http.Server{Handler: p, ReadHeaderTimeout: time.Minute}
	p.wg.Go(func() { p.server.Serve(ln) })
}

// Addr returns the proxy's host:port.
func (p *Proxy) Addr() string { return p.addr }

// Close stops the proxy. An open tunnel lasts until one of its two connections closes.
func (p *Proxy) Close() {
	p.server.Close()
	p.wg.Wait()
	p.upstream.CloseIdleConnections()
}

// Requests lists the admitted requests, as "METHOD target".
func (p *Proxy) Requests() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]string(nil), p.requests...)
}

// RejectedCount counts requests without the right credentials. Nothing is counted with Blocks or
// WindowsOnly.
func (p *Proxy) RejectedCount() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.rejected
}

func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case p.Blocks:
		w.WriteHeader(http.StatusForbidden)
		return
	case p.WindowsOnly:
		w.Header()["Proxy-Authenticate"] = []string{"Negotiate", "NTLM"}
		w.WriteHeader(http.StatusProxyAuthRequired)
		return
	case !p.authenticate(r):
		w.Header().Set("Proxy-Authenticate", `Basic realm="proxy"`)
		w.WriteHeader(http.StatusProxyAuthRequired)
		return
	}

	r.Header.Del("Proxy-Authorization")
	if r.Method == http.MethodConnect {
		p.tunnel(w, r)
		return
	}

	r.RequestURI = ""
	res, err := p.upstream.RoundTrip(r)
	if err != nil {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	defer res.Body.Close()
	maps.Copy(w.Header(), res.Header)
	w.WriteHeader(res.StatusCode)
	io.Copy(w, res.Body)
}

// authenticate reports whether the request has the right credentials, and records it as admitted or
// rejected.
func (p *Proxy) authenticate(r *http.Request) bool {
	ok := p.User == ""
	if !ok {
		probe := http.Request{Header: http.Header{"Authorization": r.Header["Proxy-Authorization"]}}
		user, password, has := probe.BasicAuth()
		ok = has && user == p.User && password == p.Password
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !ok {
		p.rejected++
		return false
	}
	p.requests = append(p.requests, strings.TrimSpace(r.Method+" "+r.RequestURI))
	return true
}

func (p *Proxy) tunnel(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), 5*time.Second)
	defer cancel()
	server, err := p.upstream.DialContext(ctx, "tcp", r.Host)
	if err != nil {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	client, rw, err := http.NewResponseController(w).Hijack()
	if err != nil {
		server.Close()
		return
	}

	io.WriteString(client, "HTTP/1.1 200 Connection established\r\n\r\n")
	var wg sync.WaitGroup
	pipe := func(dst net.Conn, src io.Reader) {
		io.Copy(dst, src)
		dst.Close()
	}
	wg.Go(func() { pipe(server, rw) })
	wg.Go(func() { pipe(client, server) })
	wg.Wait()
	client.Close()
	server.Close()
}
