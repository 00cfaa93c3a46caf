package publisher

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"time"
)

// connSet tracks a destination's open connections, and is safe for concurrent use. The HTTP client
// keeps dialling after the request that needed the connection has ended, so Close could not stop
// everything without it.
type connSet struct {
	dialFunc func(ctx context.Context, network, addr string) (net.Conn, error)
	timeout  time.Duration

	lifetime context.Context // cancelled by close
	cancel   context.CancelFunc

	mu    sync.Mutex // guards conns
	conns map[*trackedConn]struct{}
}

func newConnSet(
	dialFunc func(ctx context.Context, network, addr string) (net.Conn, error), timeout time.Duration,
) *connSet {
	lifetime, cancel := context.WithCancel(context.Background())
	return &connSet{
		dialFunc: dialFunc,
		timeout:  timeout,
		lifetime: lifetime,
		cancel:   cancel,
		conns:    map[*trackedConn]struct{}{},
	}
}

// dial opens and tracks a connection, within the timeout. It fails after close.
func (s *connSet) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, s.timeout, errNoConnection)
	defer cancel()
	if s.lifetime.Err() != nil {
		return nil, net.ErrClosed
	}
	defer context.AfterFunc(s.lifetime, cancel)()

	conn, err := s.dialFunc(ctx, network, addr)
	if err != nil {
		if errors.Is(context.Cause(ctx), errNoConnection) {
			return nil, errNoConnection
		}
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lifetime.Err() != nil { // close may have listed the connections already
		conn.Close()
		return nil, net.ErrClosed
	}
	tracked := &trackedConn{Conn: conn, set: s}
	s.conns[tracked] = struct{}{}
	return tracked, nil
}

// close closes every connection, cancels the dials in progress, and makes later dials fail.
func (s *connSet) close() {
	s.cancel()
	s.mu.Lock()
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	for _, conn := range conns {
		_ = conn.Close() // an error does not matter here
	}
}

// trackedConn is a connection that removes itself from its connSet when it is closed.
type trackedConn struct {
	net.Conn
	set *connSet
}

func (c *trackedConn) Close() error {
	c.set.mu.Lock()
	delete(c.set.conns, c)
	c.set.mu.Unlock()
	return c.Conn.Close()
}
