// Package resolve opens TCP connections by host name, even while a name server does not respond.
// Packages in cmd and cluster use it. Read resolve.go first.
//
// At every lookup, a resolver waits five seconds for an unresponsive name server before it queries
// the next. That is longer than a node waits for any connection, and it happens whenever a domain
// controller is being patched. So a lookup continues after its dial has given up, the second name
// server is queried early (on Linux), and the last result is used if a lookup is slow. Every dial
// still starts or joins a lookup, so that a changed address is found, and a name that no longer
// exists is forgotten.
package resolve

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// lookupWaitTimeout is how long Dial waits for a lookup before it uses the last result. It
	// gives the second name server time to respond.
	lookupWaitTimeout = secondServerDelay + 500*time.Millisecond
	// lookupTimeout limits a lookup, which may try each name server twice for each search domain.
	lookupTimeout = time.Minute
)

// Dialer dials by host name, and caches each host's addresses. The cache stays small, because only
// the hosts in the settings are dialled. It is safe for concurrent use.
type Dialer struct {
	lookUp  func(ctx context.Context, host string) ([]netip.Addr, error)
	connect func(ctx context.Context, network, address string) (net.Conn, error)

	mu    sync.Mutex // guards hosts and its entries
	hosts map[string]*hostEntry
}

// hostEntry is the cache entry of one host name.
type hostEntry struct {
	last    lookupResult
	pending *pendingLookup // nil if no lookup is running
}

// lookupResult holds the addresses of a host, or the error of its lookup. The zero value means that
// nothing is known.
type lookupResult struct {
	addrs []netip.Addr
	err   error
}

// pendingLookup is a running lookup. All dials of its host share it.
type pendingLookup struct {
	began  time.Time
	done   chan struct{}
	result lookupResult // set before done is closed
}

// New returns a Dialer that uses the machine's name servers and network.
func New() *Dialer {
	return &Dialer{lookUp: lookUp, connect: (&net.Dialer{}).DialContext, hosts: map[string]*hostEntry{}}
}

// Dial works like net.Dialer's DialContext, but uses the host's last addresses if the name servers
// do not respond in time.
func (d *Dialer) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return d.dial(ctx, network, address, lookupWaitTimeout)
}

// DialCached waits for the name servers only if no address is cached. It is for callers that cannot
// wait and will retry: the first dial after a change of address goes to the old address.
func (d *Dialer) DialCached(ctx context.Context, network, address string) (net.Conn, error) {
	return d.dial(ctx, network, address, 0)
}

// LookUp returns the addresses that Dial would use.
func (d *Dialer) LookUp(ctx context.Context, name string) ([]netip.Addr, error) {
	return d.addresses(ctx, name, lookupWaitTimeout)
}

// dial connects to address. It uses cached addresses once the lookup has run for maxWait.
func (d *Dialer) dial(ctx context.Context, network, address string, maxWait time.Duration) (net.Conn, error) {
	name, port, err := net.SplitHostPort(address)
	if _, notLiteral := netip.ParseAddr(name); err != nil || name == "" || notLiteral == nil {
		return d.connect(ctx, network, address)
	}
	addrs, err := d.addresses(ctx, name, maxWait)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	return connectToAny(ctx, addrs, func(ctx context.Context, a netip.Addr) (net.Conn, error) {
		return d.connect(ctx, network, net.JoinHostPort(a.Unmap().String(), port))
	})
}

// addresses returns at least one address, or an error.
func (d *Dialer) addresses(ctx context.Context, name string, maxWait time.Duration) ([]netip.Addr, error) {
	lookup, last := d.startLookup(name)
	var late <-chan time.Time
	if last.addrs != nil {
		late = time.After(time.Until(lookup.began.Add(maxWait)))
	}
	select {
	case <-lookup.done:
		return lookup.result.addrs, lookup.result.err
	case <-late:
		return last.addrs, nil
	case <-ctx.Done():
	}
	timedOut := errors.Is(ctx.Err(), context.DeadlineExceeded)
	if timedOut && isNameNotFound(last.err) {
		return nil, last.err
	}
	return nil, &net.DNSError{Name: name, Err: "no DNS server has responded", IsTimeout: timedOut, UnwrapErr: ctx.Err()}
}

// startLookup starts a lookup unless one is running. It returns that lookup, and the host's last
// result.
func (d *Dialer) startLookup(name string) (*pendingLookup, lookupResult) {
	d.mu.Lock()
	defer d.mu.Unlock()
	h := d.hosts[name]
	if h == nil {
		h = &hostEntry{}
		d.hosts[name] = h
	}
	if h.pending == nil {
		h.pending = &pendingLookup{began: time.Now(), done: make(chan struct{})}
		go d.runLookup(name, h) // returns within lookupTimeout
	}
	return h.pending, h.last
}

// runLookup performs a lookup and stores its result. A failure keeps the last addresses, unless the
// name does not exist.
func (d *Dialer) runLookup(name string, h *hostEntry) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	addrs, err := d.lookUp(ctx, name)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil || isNameNotFound(err) || h.last.addrs == nil {
		h.last = lookupResult{addrs: addrs, err: err}
	}
	h.pending.result = h.last
	close(h.pending.done)
	h.pending = nil
}

// isNameNotFound reports whether a name server has responded that the name does not exist.
func isNameNotFound(err error) bool {
	e, ok := errors.AsType[*net.DNSError](err)
	return ok && e.IsNotFound
}
