package peer

import (
	"context"
	"errors"
	"net"
	"os"
	"time"
)

const (
	// maxConnIdle is how long an idle connection stays usable. It is well below the time after
	// which the member closes the connection.
	maxConnIdle = callerIdleTimeout / 2
	// maxConnAge limits the reuse of a connection, because the certificate and the greeting are
	// checked only on a new one.
	maxConnAge = time.Minute
)

// idleConn is a connection that is kept for reuse. The zero value holds no connection.
type idleConn struct {
	conn             net.Conn
	process          string // the process that last responded on conn
	openedAt, usedAt time.Time
}

// Call runs exchange, for a request of the kind op, on a reused connection or a new one from
// connect. c may be nil.
//
// Only OpRequest, which carries the daemon's own calls between nodes (see SendRequest), reuses a
// connection. Such a call may be repeated, even idle nodes make one every two seconds, and a TLS
// handshake costs many times as much as the call. Every other kind, such as a proposal, gets a new
// connection, because a reused one may have died unnoticed, which would leave the outcome of a
// change unknown.
func (c *Contact) Call(
	ctx context.Context, op string, connect func() (net.Conn, error), exchange func(net.Conn) (Response, error),
) (Response, error) {
	reuse := c != nil && op == OpRequest
	exchangeOn := func(idle idleConn) (Response, error) {
		resp, err := exchange(idle.conn)
		if reuse && err == nil && ctx.Err() == nil { // the end of ctx expires the connection's deadline
			idle.process = resp.Greeting.Process
			idle.usedAt = time.Now()
			idle = c.swapIdle(idle)
		}
		idle.close()
		return resp, err
	}

	if reuse && ctx.Err() == nil {
		if idle := c.swapIdle(idleConn{}); !idle.isUsable(c.Status()) {
			idle.close()
		} else if resp, err := exchangeOn(idle); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			return resp, err
		}
	}

	conn, err := connect()
	c.recordDial(ctx, err)
	if err != nil {
		return Response{}, errors.Join(ErrNotSent, err)
	}
	return exchangeOn(idleConn{conn: conn, openedAt: time.Now()})
}

// swapIdle stores next and returns the previous idle connection. Port.Close closes the last one.
func (c *Contact) swapIdle(next idleConn) idleConn {
	c.mu.Lock()
	defer c.mu.Unlock()
	previous := c.idle
	c.idle = next
	return previous
}

func (c idleConn) isUsable(member MemberStatus) bool {
	if c.conn == nil || !member.IsReachable() || member.Process != c.process {
		return false
	}
	return time.Since(c.usedAt) < maxConnIdle && time.Since(c.openedAt) < maxConnAge
}

func (c idleConn) close() {
	if c.conn != nil {
		c.conn.Close()
	}
}
