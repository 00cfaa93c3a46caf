package raftnode

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// errNotCampaigning fails an outbound vote request. Its text must not contain "unexpected command",
// which Raft counts as a granted vote.
var errNotCampaigning = errors.New("this node would rather not lead")

// transport wraps Raft's network transport with three changes, besides those in latency.go.
//
// A node that should not lead requests no votes. A witness or a node in maintenance holds back only
// for a while, because a voter that never led would block the cluster if it alone had the newest
// committed entry.
//
// Entries for an unreachable member wait until it is back, instead of failing. Raft would back off
// for up to ten seconds, and keep a restarted member behind for longer. Heartbeats do not wait.
//
// A snapshot that did not help is not resent at once, and a newer one is taken first. A member
// keeps the entries beyond a snapshot that it receives. If they all belong to another history, and
// the entry before them is only in a snapshot, the member finds no common entry. Raft then resends
// the same snapshot without a pause, until one reaches beyond that member's log.
type transport struct {
	*raft.NetworkTransport
	skipsCampaign func() bool
	peers         map[string]*remote // lacks members that only Raft's configuration lists
	// beforeAppend is called before each AppendEntries request, including heartbeats.
	beforeAppend func()
	done         chan struct{}
	// triggerHeartbeats makes Raft send the next heartbeats at once, without waiting for them.
	triggerHeartbeats func()
	// triggerSnapshot starts a new snapshot, without waiting for it.
	triggerSnapshot func()
	// sentTimeoutNow is set when another node is instructed to start an election at once.
	sentTimeoutNow atomic.Bool
	// intercept, if not nil, sees each inbound request before Raft. It returns false if it has
	// responded itself.
	intercept func(raft.RPC) (forRaft bool)
	once      sync.Once
	rpcs      chan raft.RPC

	mu           sync.Mutex             // guards sentSnapshot
	sentSnapshot map[raft.ServerID]bool // members that have accepted no entries since their last snapshot
}

// Consumer returns the channel from which Raft reads inbound requests. Raft calls it once.
func (t *transport) Consumer() <-chan raft.RPC {
	if t.intercept == nil {
		return t.NetworkTransport.Consumer()
	}
	t.once.Do(func() {
		t.rpcs = make(chan raft.RPC)
		go t.forwardRPCs()
	})
	return t.rpcs
}

// forwardRPCs passes inbound requests through intercept to Raft, until the transport is done.
func (t *transport) forwardRPCs() {
	for {
		select {
		case rpc := <-t.NetworkTransport.Consumer():
			if !t.intercept(rpc) {
				continue
			}
			select {
			case t.rpcs <- rpc:
			case <-t.done:
				rpc.Respond(nil, raft.ErrTransportShutdown)
				return
			}
		case <-t.done:
			return
		}
	}
}

func (t *transport) RequestVote(
	id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	if t.skipsCampaign() {
		return errNotCampaigning
	}
	spare := raft.RequestPreVoteRequest{
		RPCHeader:    args.RPCHeader,
		Term:         args.Term,
		LastLogIndex: args.LastLogIndex,
		LastLogTerm:  args.LastLogTerm,
	}
	return t.withSpareConn(id, target, spare, func() error {
		return t.NetworkTransport.RequestVote(id, target, args, resp)
	})
}

func (t *transport) RequestPreVote(
	id raft.ServerID,
	target raft.ServerAddress,
	args *raft.RequestPreVoteRequest,
	resp *raft.RequestPreVoteResponse,
) error {
	if t.skipsCampaign() {
		return errNotCampaigning
	}
	return t.withSpareConn(id, target, *args, func() error {
		return t.NetworkTransport.RequestPreVote(id, target, args, resp)
	})
}

func (t *transport) TimeoutNow(
	id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse,
) error {
	t.sentTimeoutNow.Store(true)
	return t.NetworkTransport.TimeoutNow(id, target, args, resp)
}

func (t *transport) AppendEntries(
	id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	isHeartbeat := args.PrevLogEntry == 0 && args.PrevLogTerm == 0 && len(args.Entries) == 0 && args.LeaderCommitIndex == 0
	p := t.peers[string(id)]
	if p != nil && !isHeartbeat {
		p.awaitReady(t.done)
	}

	t.beforeAppend()
	sent := time.Now()
	err := t.NetworkTransport.AppendEntries(id, target, args, resp)
	switch {
	case err == nil:
		if p != nil {
			p.recordAck(sent) // the member restarted its heartbeat timeout no earlier than sent
		}
		if isHeartbeat && time.Since(sent) >= farRoundTrip {
			t.triggerHeartbeats()
		}
		if !isHeartbeat && resp.Success {
			t.swapSentSnapshot(id, false)
		}
	case p != nil && !isHeartbeat:
		p.recordAppendFailure()
	}
	return err
}

// snapshotResendDelay is the pause before another snapshot is sent to a member that has accepted no
// entries since the last one.
const snapshotResendDelay = 500 * time.Millisecond

func (t *transport) InstallSnapshot(
	id raft.ServerID,
	target raft.ServerAddress,
	args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse,
	data io.Reader,
) error {
	if t.swapSentSnapshot(id, true) {
		t.triggerSnapshot()
		select {
		case <-time.After(snapshotResendDelay):
		case <-t.done:
			return raft.ErrTransportShutdown
		}
	}
	return t.NetworkTransport.InstallSnapshot(id, target, args, resp, data)
}

// swapSentSnapshot sets the member's entry in sentSnapshot, and returns the previous value.
func (t *transport) swapSentSnapshot(id raft.ServerID, sent bool) (before bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	before = t.sentSnapshot[id]
	if t.sentSnapshot == nil {
		t.sentSnapshot = map[raft.ServerID]bool{}
	}
	t.sentSnapshot[id] = sent
	return before
}

// stream adapts the cluster port to raft.StreamLayer.
type stream struct {
	address string
	dial    func(ctx context.Context, address string) (net.Conn, error)
	queue   chan net.Conn
	open    context.Context // ends with Close
	close   context.CancelFunc
}

func newStream(address string, dial func(context.Context, string) (net.Conn, error)) *stream {
	open, cancel := context.WithCancel(context.Background())
	return &stream{address: address, dial: dial, queue: make(chan net.Conn), open: open, close: cancel}
}

// deliver passes an inbound connection to Accept, or closes it if the stream is closed.
func (s *stream) deliver(conn net.Conn) {
	select {
	case s.queue <- conn:
	case <-s.open.Done():
		conn.Close()
	}
}

func (s *stream) Accept() (net.Conn, error) {
	select {
	case c := <-s.queue:
		return c, nil
	case <-s.open.Done():
		return nil, net.ErrClosed
	}
}

func (s *stream) Close() error {
	s.close()
	return nil
}

// Dial is cancelled by Close, because Raft waits for its calls at shutdown and a lost machine does
// not respond. perMessage is Raft's timeout for one round trip. Connecting takes three, so it uses
// the port's own timeout.
func (s *stream) Dial(address raft.ServerAddress, perMessage time.Duration) (net.Conn, error) {
	conn, err := s.dial(s.open, string(address))
	if err != nil {
		return nil, err
	}
	return &extendingConn{Conn: conn, roundTrip: perMessage}, nil
}

func (s *stream) Addr() net.Addr { return streamAddr(s.address) }

// streamAddr is the address by which others know this node, which is not always what it listens on.
type streamAddr string

func (a streamAddr) Network() string { return "tcp" }

func (a streamAddr) String() string { return string(a) }
