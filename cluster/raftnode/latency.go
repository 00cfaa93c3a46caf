package raftnode

import (
	"math/bits"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// This file adapts Raft to links with high latency. Raft's limits assume that a round trip, a new
// connection and a large message take almost no time.

// farRoundTrip is the round trip from which heartbeats are sent without a pause. Raft pauses after
// each response, and a lease counts from the sending of the last acknowledged heartbeat. Two round
// trips and a pause would use the lease up.
const farRoundTrip = 40 * time.Millisecond

// withSpareConn runs a vote request, and meanwhile opens a second connection to the voter. A leader
// needs one for heartbeats and one for entries, and its lease leaves no time to open one. Raft
// opens a connection only while its others are busy, so this sends a concurrent pre-vote, which
// changes nothing at the voter.
func (t *transport) withSpareConn(
	id raft.ServerID, target raft.ServerAddress, spare raft.RequestPreVoteRequest, request func() error,
) error {
	opened := make(chan struct{})
	start := time.Now()
	go func() { // limited by the timeouts of a connection and a message
		defer close(opened)
		t.NetworkTransport.RequestPreVote(id, target, &spare, &raft.RequestPreVoteResponse{}) //nolint:errcheck // the request shows what is wrong
	}()
	if err := request(); err != nil {
		return err
	}
	select {
	case <-opened:
	case <-time.After(3 * time.Since(start)): // the round trips of TCP, TLS and the greeting
	case <-t.done:
	}
	return nil
}

// initialWindowBytes is a little less than TCP sends in its first round trip, also after an idle
// period. The amount doubles with each further round trip.
const initialWindowBytes = 12 << 10

// extendingConn extends the deadline of a large message by the round trips that TCP's slow start
// needs. Otherwise such a message would time out on every new connection. It needs no lock, because
// Raft uses a connection in one goroutine at a time.
type extendingConn struct {
	net.Conn
	roundTrip time.Duration // an upper bound

	deadline time.Time // the deadline that Raft has set for the message
	written  uint      // bytes since the deadline was set
}

func (c *extendingConn) SetDeadline(t time.Time) error {
	c.deadline = t
	c.written = 0
	return c.Conn.SetDeadline(t)
}

func (c *extendingConn) Write(p []byte) (int, error) {
	c.written += uint(len(p))
	if extraTrips := bits.Len(c.written / initialWindowBytes); extraTrips > 0 && !c.deadline.IsZero() {
		if err := c.Conn.SetDeadline(c.deadline.Add(time.Duration(extraTrips) * c.roundTrip)); err != nil {
			return 0, err
		}
	}
	return c.Conn.Write(p)
}
