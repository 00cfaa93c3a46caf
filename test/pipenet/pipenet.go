// Package pipenet is an in-memory network of named hosts, for tests inside a testing/synctest
// bubble, where a goroutine that waits on a real socket keeps time from advancing. Start with
// pipenet.go.
//
// A cut link behaves like an unplugged cable. Nothing is closed or refused: dials and writes hang
// until their deadlines, or until the link is healed. Closing a connection would not simulate such
// a partition.
package pipenet

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"
)

// Net is a network. It is safe for concurrent use. The zero value is not usable; call New.
type Net struct {
	mu             sync.Mutex           // guards the fields below
	listeners      map[string]*listener // by address
	cut            map[[2]string]bool   // by {from, to}
	frozen         map[string]bool      // by host
	changed        chan struct{}        // closed and replaced whenever a link or host changes
	conns          map[*conn]struct{}
	pendingHangUps []*conn // closed behind a cut link; their far ends notice at the next change

	roundTrip map[[2]string]time.Duration // by {from, to}
	blocked   map[[2]string]bool          // by {from, to}; new connections hang
}

// New returns an empty network. Hosts need no registration.
func New() *Net {
	return &Net{
		listeners: map[string]*listener{},
		cut:       map[[2]string]bool{},
		frozen:    map[string]bool{},
		changed:   make(chan struct{}),
		conns:     map[*conn]struct{}{},
		roundTrip: map[[2]string]time.Duration{},
		blocked:   map[[2]string]bool{},
	}
}

// Listen listens on addr, "host:port".
func (n *Net) Listen(addr string) (net.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[addr] != nil {
		return nil, fmt.Errorf("listen %s: address already in use", addr)
	}
	l := &listener{net: n, addr: pipeAddr(addr), queue: make(chan net.Conn), done: make(chan struct{})}
	n.listeners[addr] = l
	return l, nil
}

// Dialer returns a DialContext function for the named host.
func (n *Net) Dialer(from string) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return func(ctx context.Context, _, addr string) (net.Conn, error) {
		to := hostOf(addr)
		if err := n.awaitHandshake(ctx, from, to); err != nil {
			return nil, fmt.Errorf("dial %s: %w", addr, err)
		}
		n.mu.Lock()
		l := n.listeners[addr]
		n.mu.Unlock()
		if l == nil {
			return nil, fmt.Errorf("dial %s: connection refused", addr)
		}
		near, far := n.connect(from, to, l.addr)
		select {
		case l.queue <- far:
			return near, nil
		case <-l.done:
			near.Close()
			far.Close()
			return nil, fmt.Errorf("dial %s: connection refused", addr)
		case <-ctx.Done():
			near.Close()
			far.Close()
			return nil, fmt.Errorf("dial %s: %w", addr, ctx.Err())
		}
	}
}

// Cut stops all traffic between the two hosts, in both directions, until Heal.
func (n *Net) Cut(a, b string) { n.setCut(true, [2]string{a, b}, [2]string{b, a}) }

// CutOneWay stops the traffic between two hosts in one direction. Open connections still carry data
// in the other direction, but dials hang in both.
func (n *Net) CutOneWay(from, to string) { n.setCut(true, [2]string{from, to}) }

// Heal restores the link between the two hosts. Waiting dials and writes continue, unless Freeze or
// BlockDials holds them too.
func (n *Net) Heal(a, b string) { n.setCut(false, [2]string{a, b}, [2]string{b, a}) }

// Freeze stops all traffic to and from the host until Thaw, as if its processes were suspended. It
// is independent of Cut and Heal.
func (n *Net) Freeze(host string) { n.setFrozen(host, true) }

// Thaw reverses Freeze. Blocked dials and writes continue, unless their link is cut.
func (n *Net) Thaw(host string) { n.setFrozen(host, false) }

func (n *Net) setFrozen(host string, on bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.frozen[host] = on
	n.notify()
}

// Crash closes the host's connections and listeners, as if its process had exited.
func (n *Net) Crash(host string) {
	n.mu.Lock()
	var conns []*conn
	for c := range n.conns {
		if c.from == host {
			conns = append(conns, c)
		}
	}
	var listeners []*listener
	for addr, l := range n.listeners {
		if hostOf(addr) == host {
			listeners = append(listeners, l)
		}
	}
	n.mu.Unlock()

	for _, l := range listeners {
		l.Close()
	}
	for _, c := range conns {
		c.Close()
	}
}

func (n *Net) setCut(cut bool, links ...[2]string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, l := range links {
		if cut {
			n.cut[l] = true
		} else {
			delete(n.cut, l)
		}
	}
	n.notify()
}

// notify applies a change of the links to the open connections, and wakes the waiting dials. The
// caller must hold n.mu.
func (n *Net) notify() {
	close(n.changed)
	n.changed = make(chan struct{})
	for c := range n.conns {
		c.out.update(func() { n.applyLinkState(c) })
	}
	for _, c := range n.pendingHangUps {
		c.hangUp()
	}
	n.pendingHangUps = nil
}

// isDown reports whether traffic in the given direction is stopped. The caller must hold n.mu.
func (n *Net) isDown(from, to string) bool {
	return n.cut[[2]string{from, to}] || n.frozen[from] || n.frozen[to]
}

// applyLinkState copies the state and delay of c's link to its outgoing stream. The caller must
// hold n.mu.
func (n *Net) applyLinkState(c *conn) {
	c.out.cut = n.isDown(c.from, c.to)
	c.out.delay = n.roundTrip[[2]string{c.from, c.to}] / 2
}

// awaitHandshake waits until the link allows a dial, and then for the duration of the handshake. If
// ctx ends first, it returns ctx's error.
func (n *Net) awaitHandshake(ctx context.Context, from, to string) error {
	for {
		n.mu.Lock()
		link := [2]string{from, to}
		canDial := !n.isDown(from, to) && !n.isDown(to, from) && !n.blocked[link]
		roundTrip := n.roundTrip[link]
		changed := n.changed
		n.mu.Unlock()

		if canDial {
			return simulateHandshake(ctx, roundTrip)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (n *Net) connect(from, to string, addr net.Addr) (near, far *conn) {
	near = &conn{net: n, from: from, to: to, local: pipeAddr(from + ":0"), remote: addr, in: newStream(), out: newStream()}
	far = &conn{net: n, from: to, to: from, local: addr, remote: near.local, in: near.out, out: near.in}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range []*conn{near, far} {
		n.conns[c] = struct{}{}
		n.applyLinkState(c)
	}
	return near, far
}

// removeConn removes the closed connection c. It signals the far end at once, unless the link is
// down.
func (n *Net) removeConn(c *conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, open := n.conns[c]; !open {
		return
	}
	delete(n.conns, c)
	if n.isDown(c.from, c.to) {
		n.pendingHangUps = append(n.pendingHangUps, c)
		return
	}
	c.hangUp()
}

func hostOf(addr string) string {
	if i := strings.LastIndexByte(addr, ':'); i >= 0 {
		return addr[:i]
	}
	return addr
}

type pipeAddr string

func (a pipeAddr) Network() string { return "pipe" }
func (a pipeAddr) String() string  { return string(a) }

type listener struct {
	net   *Net
	addr  pipeAddr
	queue chan net.Conn
	once  sync.Once
	done  chan struct{}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.queue:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() {
		close(l.done)
		l.net.mu.Lock()
		delete(l.net.listeners, string(l.addr))
		l.net.mu.Unlock()
	})
	return nil
}

func (l *listener) Addr() net.Addr { return l.addr }
