package daemon

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"

	"scomconnector/api"
	"scomconnector/cluster/peer"
)

// forwardedListener is the net.Listener of the connections on which other members forward operators'
// requests. The cluster port has authenticated them.
type forwardedListener struct {
	conns  chan memberConn
	closed chan struct{}
	close  func()
}

// memberConn is a connection from the member with this NodeID.
type memberConn struct {
	net.Conn
	nodeID string
}

func newForwardedListener() *forwardedListener {
	l := &forwardedListener{conns: make(chan memberConn), closed: make(chan struct{})}
	l.close = sync.OnceFunc(func() { close(l.closed) })
	return l
}

// add passes a connection to Accept, or closes it if no server takes it.
func (l *forwardedListener) add(from string, conn net.Conn) {
	select {
	case l.conns <- memberConn{Conn: conn, nodeID: from}:
	case <-l.closed:
		conn.Close()
	case <-time.After(peer.HandshakeTimeout):
		conn.Close()
	}
}

func (l *forwardedListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *forwardedListener) Close() error {
	l.close()
	return nil
}

func (*forwardedListener) Addr() net.Addr { return &net.TCPAddr{} }

// serveForwarded serves the forwarded requests until the API's server shuts down.
func (n *node) serveForwarded(public *http.Server, handler http.Handler) {
	server := api.NewServer(handler)
	server.ReadTimeout = server.WriteTimeout // it also ends a handler that waits
	server.ErrorLog = public.ErrorLog
	server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		return api.WithForwarder(ctx, conn.(memberConn).nodeID)
	}
	public.RegisterOnShutdown(n.forwarded.close) // the backend closes the open connections
	go server.Serve(n.forwarded)                 //nolint:errcheck // it fails only when the listener is closed
}
