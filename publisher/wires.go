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

// wires are a destination's connections. The HTTP client goes on dialling after the request that
// needed the connection has ended, so without this list Close could not end everything.
type wires struct {
	open    func(ctx context.Context, network, addr string) (net.Conn, error)
	timeout time.Duration

	life context.Context // ends with close
	end  context.CancelFunc

	mu    sync.Mutex // guards conns
	conns map[*wire]struct{}
}

func newWires(open func(ctx context.Context, network, addr string) (net.Conn, error), timeout time.Duration) *wires {
	life, end := context.WithCancel(context.Background())
	return &wires{open: open, timeout: timeout, life: life, end: end, conns: map[*wire]struct{}{}}
}

// dial is a DialContext with a deadline, until close.
func (s *wires) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, s.timeout, errNoConnection)
	defer cancel()
	if s.life.Err() != nil {
		return nil, net.ErrClosed
	}
	defer context.AfterFunc(s.life, cancel)()
	c, err := s.open(ctx, network, addr)
	if err != nil {
		if errors.Is(context.Cause(ctx), errNoConnection) {
			return nil, errNoConnection
		}
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.life.Err() != nil { // close may have listed the connections already
		c.Close()
		return nil, net.ErrClosed
	}
	w := &wire{Conn: c, list: s}
	s.conns[w] = struct{}{}
	return w, nil
}

// close closes every connection and ends every dial; later ones fail.
func (s *wires) close() {
	s.end()
	s.mu.Lock()
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	for _, w := range conns {
		_ = w.Close() // an error has no consequence
	}
}

type wire struct {
	net.Conn
	list *wires
}

func (w *wire) Close() error {
	w.list.mu.Lock()
	delete(w.list.conns, w)
	w.list.mu.Unlock()
	return w.Conn.Close()
}
