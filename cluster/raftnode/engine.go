package raftnode

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
)

// Limits of the log. Together they keep the store's file, which never shrinks, in the tens of megabytes.
const (
	// A snapshot is taken once the log has grown by snapshotEntries. Raft checks that every
	// snapshotInterval.
	snapshotEntries  = 1024
	snapshotInterval = 10 * time.Second
	// trailingEntries is how many entries are kept behind a snapshot, so that a member that was
	// briefly away needs no snapshot. They take at most 8 MiB.
	trailingEntries = 128
	// maxAppendEntries limits a message to 2 MiB, since an entry has at most 64 KiB. Only the rare
	// entries with long settings have more.
	maxAppendEntries = 32
	// rpcTimeout limits one Raft message. A snapshot gets that time for each snapshotScale bytes.
	rpcTimeout    = time.Second
	snapshotScale = 64 << 10
	// shutdownTimeout plus the write deadline is how long Raft may take to stop before it is
	// abandoned.
	shutdownTimeout = time.Second
	drainTimeout    = 50 * time.Millisecond
)

// engine runs Raft on the data folder. Once the node is open, only the supervisor starts and stops
// it.
type engine struct {
	*common
	fsm            *fsm
	leadership     leadership
	inst           atomic.Pointer[instance] // nil while Raft does not run, as before this node has joined
	pendingFutures atomic.Int64             // Raft futures that awaitFuture is still waiting for
	leaving        atomic.Bool              // the node is about to stop, and avoids being elected
	diverged       atomic.Bool              // the applied state conflicts with the leader's log; see guardedLog
	onGreeting     func(greeting)           // receives the member's greeting from each outbound Raft connection
}

// start starts Raft on the store. It turns a panic of Raft's about the stored data into an error.
func (e *engine) start() error {
	inst := e.newInstance()
	inst.catchingUp.Store(e.identity().CatchUpIndex > 0)
	store := e.folder.Store
	store.MarkRunning()

	err := e.folder.RunGuarded(func() error {
		r, err := raft.NewRaft(e.raftConfig(inst), e.fsm, guardedLog{
			Store:    store,
			fsm:      e.fsm,
			diverged: &e.diverged,
		}, store, e.folder.Snapshots(), inst.transport)
		inst.raft = r
		return err
	})
	if err == nil && e.Failure() != nil {
		err = e.Failure()
	}
	if err != nil {
		close(inst.transport.done)
		inst.transport.Close() //nolint:errcheck // it was not used
		if inst.raft != nil {
			inst.raft.Shutdown() // its goroutines end by themselves
		}
		return fmt.Errorf("start from the data folder: %w", err)
	}

	go e.leadership.watch(inst)
	e.inst.Store(inst)
	if len(e.cfg.Members) > 2 {
		inst.silenceWatcher.Go(func() { e.watchLeaderSilence(inst) })
	}
	e.electAlone(inst)
	return nil
}

// electAlone makes a sole voter start an election at once, since no other node could lead.
func (e *engine) electAlone(inst *instance) {
	if !e.isSoleVoter() || inst.catchingUp.Load() {
		return
	}
	id := raft.ServerID(e.cfg.NodeID)
	address := raft.ServerAddress(e.cfg.ClusterAddress)
	header := raft.RPCHeader{
		ProtocolVersion: raft.ProtocolVersionMax,
		ID:              []byte(id),
		Addr:            inst.transport.EncodePeer(id, address),
	}
	if err := inst.transport.NetworkTransport.TimeoutNow(id, address, &raft.TimeoutNowRequest{RPCHeader: header},
		&raft.TimeoutNowResponse{}); err != nil {
		e.log.Debug("the only voter waits for its election", "error", err)
	}
}

// stop shuts Raft down within a bounded time. The caller must have closed all connections, because
// Raft waits for reads that have no deadline.
func (e *engine) stop() error {
	inst := e.inst.Load()
	if inst == nil || !inst.stopping.CompareAndSwap(false, true) {
		return nil
	}

	close(inst.transport.done)
	inst.transport.CloseStreams()
	inst.transport.Close() //nolint:errcheck // never fails
	e.drain()

	stopped := make(chan error, 1)
	go func() { stopped <- inst.raft.Shutdown().Error() }()
	var err error
	select {
	case err = <-stopped:
	case <-time.After(e.cfg.WriteDeadline + shutdownTimeout):
		err = errors.New("raft has not ended in time and was left behind")
	}

	close(inst.done)
	<-inst.watcherDone
	inst.silenceWatcher.Wait()
	return err
}

// drain gives Raft a moment to complete its pending futures. A future that is between Raft's
// goroutines at shutdown never completes and has no deadline, so its goroutine would leak.
func (e *engine) drain() {
	deadline := time.Now().Add(drainTimeout)
	for e.pendingFutures.Load() > 0 && time.Now().Before(deadline) {
		time.Sleep(time.Millisecond)
	}
}

// awaitFuture waits for a Raft future until ctx ends or the node fails or is closed. A future has
// no context, and may never complete once the store has failed.
func (e *engine) awaitFuture(ctx context.Context, f raft.Future) error {
	done := make(chan error, 1)
	e.pendingFutures.Add(1)
	go func() { // ends with Raft at the latest; see drain
		err := f.Error()
		e.pendingFutures.Add(-1)
		done <- err
	}()
	return e.Await(ctx, done)
}

// leader returns the member that Raft considers the leader. It does not return this node while its
// phase is phasePending.
func (e *engine) leader() (cluster.Member, bool) {
	inst := e.inst.Load()
	if inst == nil {
		return cluster.Member{}, false
	}
	address, id := inst.raft.LeaderWithID()
	if id == "" {
		return cluster.Member{}, false
	}
	// A node that is catching up has no heartbeat timeout, so Raft never forgets its leader.
	if inst.catchingUp.Load() && time.Since(inst.raft.LastContact()) > 2*e.timing.heartbeat {
		return cluster.Member{}, false
	}
	if string(id) == e.cfg.NodeID && e.status.isPending() {
		return cluster.Member{}, false
	}

	if m, ok := cluster.FindMember(e.cfg.Members, string(id)); ok {
		return m, true
	}
	return cluster.Member{NodeID: string(id), ClusterAddress: string(address)}, true
}

// isCatchingUp reports whether this node has joined but does not yet hold all that was committed by
// then.
func (e *engine) isCatchingUp() bool {
	inst := e.inst.Load()
	return inst != nil && inst.catchingUp.Load()
}

// lastIndex returns the last index of the log, whether or not Raft runs. It is 0 for an empty
// folder.
func (e *engine) lastIndex() uint64 {
	if i := e.inst.Load(); i != nil {
		return i.raft.LastIndex()
	}
	return e.folder.CachedLastIndex()
}

// instance is one run of Raft in this node, from its start to its shutdown.
type instance struct {
	raft           *raft.Raft
	transport      *transport
	stream         *stream
	started        time.Time
	notify         chan bool      // Raft's notifications of gained and lost leadership
	watcherDone    chan struct{}  // closed when leadership.watch has returned
	silenceWatcher sync.WaitGroup // the goroutine of watchLeaderSilence
	reloadMu       sync.Mutex     // serializes changes of Raft's timeouts, once the node has caught up
	done           chan struct{}  // closed to end the instance's goroutines
	neededAt       atomic.Int64   // on a witness: when a candidate's log was last older than its own, in Unix nanoseconds
	stopping       atomic.Bool    // stop was called, although Raft may still hang
	catchingUp     atomic.Bool    // the folder holds only the beginning of the log; see finishCatchUp
}

func (e *engine) newInstance() *instance {
	inst := &instance{
		started:     time.Now(),
		notify:      make(chan bool, 8),
		watcherDone: make(chan struct{}),
		done:        make(chan struct{}),
	}
	inst.stream = newStream(e.cfg.ClusterAddress, func(ctx context.Context, address string) (net.Conn, error) {
		return e.dial(ctx, inst, address)
	})
	log := newRaftLog(e.log.Named("raft"))
	inst.transport = &transport{
		NetworkTransport: raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			ServerAddressProvider: addressProvider{e.cfg},
			Logger:                log,
			Stream:                inst.stream,
			MaxPool:               2,
			MaxRPCsInFlight:       1, // see the package comment
			Timeout:               e.rpcTimeout(),
		}),
		skipsCampaign: func() bool { return e.skipsCampaign(inst) },
		peers:         e.peers,
		beforeAppend:  func() { e.checkClock() },
		triggerSnapshot: func() {
			go inst.raft.Snapshot() // an error only means that there is nothing new
		},
		triggerHeartbeats: func() {
			if e.inst.Load() == inst { // Raft has started
				e.triggerHeartbeatTimer(inst)
			}
		},
		done: make(chan struct{}),
	}
	if len(e.cfg.Members) > 2 {
		inst.transport.intercept = func(rpc raft.RPC) (forRaft bool) { return e.filterVoteRequest(inst, rpc) }
	}
	inst.transport.TimeoutScale = snapshotScale
	return inst
}

// rpcTimeout returns the timeout of one Raft message. A pair must notice a silent link within the
// lease.
func (e *engine) rpcTimeout() time.Duration {
	if e.pair != nil {
		return e.pair.rpcTimeout
	}
	return max(rpcTimeout, e.timing.election)
}

func (e *engine) raftConfig(inst *instance) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(e.cfg.NodeID)
	c.HeartbeatTimeout = e.timing.heartbeat
	c.ElectionTimeout = e.timing.election
	c.LeaderLeaseTimeout = e.timing.lease
	c.CommitTimeout = e.timing.commit
	c.MaxAppendEntries = maxAppendEntries
	c.ShutdownOnRemove = false // a removed node stays up, so that it can be added again
	c.TrailingLogs = trailingEntries
	c.SnapshotInterval = snapshotInterval
	c.SnapshotThreshold = snapshotEntries
	if inst.catchingUp.Load() {
		c.HeartbeatTimeout = noElectionTimeout
		c.ElectionTimeout = noElectionTimeout
	}
	c.NotifyCh = inst.notify
	c.NoLegacyTelemetry = true
	c.Logger = newRaftLog(e.log.Named("raft"))
	return c
}

// dial opens a Raft connection to the member with the address, which may be this node.
func (e *engine) dial(ctx context.Context, inst *instance, address string) (net.Conn, error) {
	if address == e.cfg.ClusterAddress {
		near, far := net.Pipe()
		go inst.stream.deliver(far) // ends with the stream
		return near, nil
	}
	for _, m := range e.allMembers() {
		if m.ClusterAddress != address {
			continue
		}
		conn, theirs, err := e.port.Call(ctx, peer.KindRaft, m)
		if theirs.NodeID != "" {
			e.onGreeting(theirs)
		}
		return conn, err
	}
	return nil, fmt.Errorf("no member has the address %s", address)
}

// addressProvider makes the addresses in Members override those in Raft's log, so that an address
// can change.
type addressProvider struct{ cfg Config }

func (a addressProvider) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	m, ok := cluster.FindMember(a.cfg.Members, string(id))
	if !ok {
		return "", errors.New("not in Members")
	}
	return raft.ServerAddress(m.ClusterAddress), nil
}

// lastAckOrVote returns the latest time at which this stopped instance may have acknowledged a
// leader or voted. A previous instance may have done so just before this one started.
func (i *instance) lastAckOrVote() time.Time { return later(i.started, i.raft.LastContact()) }
