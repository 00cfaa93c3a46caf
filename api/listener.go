package api

import (
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Limits of open connections.
const (
	// maxConnectionsPerNetwork limits one client address; see clientNetwork. One Moogsoft instance
	// sends at most 200 close requests at a time. The limit allows for twice that number, and a few
	// browsers, behind one proxy.
	maxConnectionsPerNetwork = 500
	// A process can open only a limited number of files, and SCOM, the destinations, the other
	// nodes and the store need some of them.
	maxConnections = 2000
)

// LimitListener returns a listener that immediately closes connections beyond the limits, so that a
// client that keeps opening connections cannot starve others. Loopback connections are always
// accepted, because an operator needs them for repairs.
func LimitListener(ln net.Listener, log hclog.Logger) net.Listener {
	return &limitListener{Listener: ln, log: log, openByNetwork: map[string]int{}}
}

type limitListener struct {
	net.Listener
	log hclog.Logger

	mu            sync.Mutex // guards the fields below
	open          int
	openByNetwork map[string]int // keyed by clientNetwork
	lastLoggedAt  time.Time      // time of the last warning about closed connections
}

// Accept waits for a connection within the limits.
func (l *limitListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		network := clientNetwork(conn.RemoteAddr().String())
		if l.acquire(network) {
			return &limitedConn{Conn: conn, release: sync.OnceFunc(func() { l.release(network) })}, nil
		}
		conn.Close()
	}
}

// limitLogInterval is the minimum time between warnings about closed connections.
const limitLogInterval = 10 * time.Minute

// acquire counts a new connection, or returns false if it exceeds the limits.
func (l *limitListener) acquire(network string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	isFull := l.open >= maxConnections || l.openByNetwork[network] >= maxConnectionsPerNetwork
	if isFull && !isLoopbackNetwork(network) {
		if l.lastLoggedAt.IsZero() || time.Since(l.lastLoggedAt) >= limitLogInterval {
			l.lastLoggedAt = time.Now()
			l.log.Warn("too many connections, new ones are closed",
				"from", network, "open", l.open, "from_there", l.openByNetwork[network])
		}
		return false
	}
	l.open++
	l.openByNetwork[network]++
	return true
}

func (l *limitListener) release(network string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open--
	l.openByNetwork[network]--
	if l.openByNetwork[network] == 0 {
		delete(l.openByNetwork, network)
	}
}

// isLoopbackNetwork reports whether a result of clientNetwork stands for this machine.
func isLoopbackNetwork(network string) bool {
	addr, err := netip.ParseAddr(network)
	if err == nil {
		return addr.IsLoopback()
	}
	prefix, err := netip.ParsePrefix(network)
	return err == nil && prefix.Contains(netip.IPv6Loopback())
}

// limitedConn releases its place in the limits when it is closed.
type limitedConn struct {
	net.Conn
	release func()
}

func (c *limitedConn) Close() error {
	c.release()
	return c.Conn.Close()
}
