package etcdrig

import (
	"context"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"
)

// Proxy is a TCP proxy between one client and one member, whose traffic a test can stall.
type Proxy struct {
	URL    string
	ln     net.Listener
	target string // host:port of the member

	mu      sync.Mutex // guards the fields below, except wg
	stalled bool
	closed  bool
	changed chan struct{} // closed and replaced by SetStalled
	conns   map[net.Conn]struct{}
	wg      sync.WaitGroup
}

// NewProxy starts a proxy to url, which runs until the test ends.
func NewProxy(t testing.TB, url string) *Proxy {
	t.Helper()
	ln, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &Proxy{
		URL:     "http://" + ln.Addr().String(),
		ln:      ln,
		target:  strings.TrimPrefix(url, "http://"),
		changed: make(chan struct{}),
		conns:   map[net.Conn]struct{}{},
	}
	p.wg.Go(p.serve)
	t.Cleanup(p.close)
	return p
}

// SetStalled stops or resumes forwarding in both directions. Connections stay open, and the data is
// delayed, not lost, as when TCP retransmits dropped packets.
func (p *Proxy) SetStalled(on bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stalled = on
	close(p.changed)
	p.changed = make(chan struct{})
}

// CloseConnections closes all open connections.
func (p *Proxy) CloseConnections() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.conns {
		c.Close()
	}
}

func (p *Proxy) close() {
	p.ln.Close()
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.SetStalled(false)
	p.CloseConnections()
	p.wg.Wait()
}

func (p *Proxy) serve() {
	for {
		c, err := p.ln.Accept()
		if err != nil {
			return
		}
		p.wg.Go(func() { p.forward(c) })
	}
}

// forward connects client to the target, and copies data both ways until the connection ends.
func (p *Proxy) forward(client net.Conn) {
	defer client.Close()
	server, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(context.Background(), "tcp", p.target)
	if err != nil {
		return
	}
	defer server.Close()

	p.mu.Lock()
	p.conns[client] = struct{}{}
	p.conns[server] = struct{}{}
	closed := p.closed
	p.mu.Unlock()
	if closed {
		return
	}

	var wg sync.WaitGroup
	pump := func(to, from net.Conn) {
		defer to.Close()
		buf := make([]byte, 64<<10)
		for {
			n, err := from.Read(buf)
			p.waitWhileStalled()
			if n > 0 {
				if _, err := to.Write(buf[:n]); err != nil {
					return
				}
			}
			if err != nil {
				return
			}
		}
	}
	wg.Go(func() { pump(server, client) })
	wg.Go(func() { pump(client, server) })
	wg.Wait()

	p.mu.Lock()
	delete(p.conns, client)
	delete(p.conns, server)
	p.mu.Unlock()
}

func (p *Proxy) waitWhileStalled() {
	for {
		p.mu.Lock()
		stalled := p.stalled
		changed := p.changed
		p.mu.Unlock()
		if !stalled {
			return
		}
		<-changed
	}
}

// StartLoadBalancer returns a URL whose connections are forwarded to each of urls in turn. It runs
// until the test ends.
func StartLoadBalancer(t testing.TB, urls ...string) (url string) {
	t.Helper()
	ln, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })

	go func() { // ends with the listener
		for i := 0; ; i++ {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			server, err := new(net.Dialer).DialContext(t.Context(), "tcp", strings.TrimPrefix(urls[i%len(urls)], "http://"))
			if err != nil {
				client.Close()
				continue
			}
			for _, pair := range [][2]net.Conn{{client, server}, {server, client}} {
				go func() {
					io.Copy(pair[0], pair[1]) //nolint:errcheck // either end may be gone
					pair[0].Close()
					pair[1].Close()
				}()
			}
		}
	}()
	return "http://" + ln.Addr().String()
}
