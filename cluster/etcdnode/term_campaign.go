package etcdnode

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/lead"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// Run campaigns for leadership whenever this node may lead, and runs work in each term; see
// cluster.Coordinator. It must be called only once.
func (n *Node) Run(ctx context.Context, work func(context.Context, cluster.Term) error) error {
	done := make(chan struct{})
	if !n.runDone.CompareAndSwap(nil, &done) {
		panic("etcdnode: Run was called twice")
	}
	defer close(done)

	for {
		n.deleteStaleLeaderKey(ctx)
		wait, changed := n.campaignDelay()
		if wait == 0 && n.Failure() == nil {
			n.campaignAndLead(ctx, work)
		}
		if wait == 0 {
			wait = pollInterval
			if n.contact.stall().Text != "" {
				wait = stalledRetryDelay
			}
		}
		select {
		case <-ctx.Done():
			n.stoppedAsPlanned.Store(true)
			return n.Failure()
		case <-n.Failed:
			return n.Failure()
		case <-n.Closed:
			return lead.ErrClosed
		case <-changed:
		case <-time.After(wait):
		}
	}
}

// deleteStaleLeaderKey deletes a leader key from an earlier term of this process. Such a key
// remains if the term ended while etcd was unreachable, because a recovering etcd resets the TTLs
// of all leases. Only Run's goroutine may call it, since only that goroutine can be sure that no
// term is running.
func (n *Node) deleteStaleLeaderKey(ctx context.Context) {
	k := n.replica.controlKeys()
	if !k.synced || k.leader == nil || decodeValue[leaderValue](k.leader).Process != n.process || !n.contact.isCurrent() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	if err := n.deleteLeaderKey(ctx, k.leader.Lease); err != nil {
		n.log.Debug("the key of a finished term is left to expire with its lease", "error", err)
	}
}

// deleteLeaderKey deletes the leader key if it has this lease, and writes the handover key to show
// that the term is over.
func (n *Node) deleteLeaderKey(ctx context.Context, lease int64) error {
	_, err := n.kv.Txn(ctx, []txnCondition{ifLeaderLease(lease)},
		[]txnOp{remove(keyLeader), put(keyHandover, encodeJSON(handoverValue{From: n.cfg.NodeID}))}, nil)
	return err
}

// hasSuccessor reports whether a reachable member could lead instead of this node.
func (n *Node) hasSuccessor() bool {
	id, _ := n.terms.Successor()
	return id != ""
}

// campaignDelay returns 0 if this node may campaign now. Otherwise the caller should check again
// after wait, or as soon as changed is closed.
func (n *Node) campaignDelay() (wait time.Duration, changed <-chan struct{}) {
	control := n.replica.controlKeys()
	const idle = time.Second
	if !control.synced || control.cluster == nil || control.leader != nil {
		return idle, control.changed
	}
	if !n.contact.isCurrent() { // poll, because regaining contact does not close changed
		return pollInterval, control.changed
	}

	vacantFor := time.Since(control.vacancy.since)
	handover := decodeValue[handoverValue](control.handover)
	lastLeader := n.replica.state.Leader()
	switch {
	case n.members.isRefusedButMayLead(lastLeader) && !n.replica.state.InMaintenance(lastLeader):
		// Refusing its connections does not keep that member from leading, so stay out of its cluster.
		return pollInterval, control.changed
	case vacantFor < n.cfg.TTL+successorTimeout && n.leavesVacancyToOlderMember(control):
		// That member may first have to wait for a lease to end, or for a named successor.
		return pollInterval, control.changed
	case control.vacancy.resigned && handover.To == n.cfg.NodeID:
		return 0, control.changed
	case control.vacancy.resigned && handover.To != "" && vacantFor < successorTimeout:
		return min(pollInterval, successorTimeout-vacantFor), control.changed
	case n.replica.state.InMaintenance(n.cfg.NodeID) && n.hasSuccessor():
		return pollInterval, control.changed
	case n.follower.mayStillLead(control.vacancy):
		return pollInterval, control.changed
	case n.cfg.NodeID != cluster.BootstrapNode(n.cfg.Members) && vacantFor < n.primaryHeadStart():
		return min(pollInterval, n.primaryHeadStart()-vacantFor), control.changed
	}
	return 0, control.changed
}

// leavesVacancyToOlderMember reports whether a running member of an older release should campaign
// first, or whether the first poll of a member is still pending. A member that does not reach etcd
// counts too, because the nodes do not regain their contact at the same moment. Once this release
// has written its format, such a member stops as soon as it reads the keys.
func (n *Node) leavesVacancyToOlderMember(control controlKeys) bool {
	var handover handoverValue
	if control.vacancy.resigned {
		handover = decodeValue[handoverValue](control.handover)
	}
	for _, p := range n.members.others {
		status := p.Status()
		isRunningOlder := status.IsReachable() && n.terms.LeavesLeadTo(status.Greeting, handover.From, handover.Cause)
		if isRunningOlder || !status.Attempted {
			return true
		}
	}
	return false
}

// primaryHeadStart returns how long a Secondary lets the Primary campaign first. It is longer in a
// new cluster, which the Primary should lead.
func (n *Node) primaryHeadStart() time.Duration {
	if n.replica.state.Leader() == "" {
		return bootstrapDelay / 2
	}
	return secondaryDelay
}

// campaignAndLead tries to become the leader. If it succeeds, it runs the term to its end.
func (n *Node) campaignAndLead(ctx context.Context, work func(context.Context, cluster.Term) error) {
	t, err := n.acquireLeaderKey(ctx)
	if err != nil {
		if ctx.Err() == nil && !errors.Is(err, errLeaderKeyLost) {
			n.log.Debug("this node did not win the election", "error", err)
		}
		return
	}
	err = n.commitTermStart(ctx, t)
	if err != nil {
		n.log.Debug("a term did not begin", "error", err)
		n.releaseLeaderKey(t)
		return
	}

	n.log.Info("this node is the leader", "term", cluster.TermLabel(t.token.String()))
	n.identityFile.update(func(id *identity) {
		id.Token = t.token
		id.Revision = max(id.Revision, t.createRevision)
	})
	n.term.Store(t)
	if retry.IsClosed(n.Closed) { // Close may have checked for a term just before the Store
		t.stop("the node was closed")
	}

	var watchers sync.WaitGroup
	watchers.Go(func() { t.renewLease() })
	watchers.Go(func() { t.watchClocks() })
	go t.runWriter() // closes t.writerDone when it ends
	if !n.terms.Serve(ctx, lead.Term{Ctx: t.deadline.ctx, Token: t.token, Propose: t.propose, Stop: n.Failed}, work) {
		n.workAbandoned.Store(true)
		t.stop("its pipelines do not stop")
	}
	if t.deadline.ctx.Err() == nil {
		n.handOverBeforeStop(t)
	}

	n.endTerm(t, &watchers)
}

// endTerm cancels the term's context, waits for its goroutines, and releases the leader key.
func (n *Node) endTerm(t *term, watchers *sync.WaitGroup) {
	n.term.Store(nil)
	leaseEnd := time.Time{}
	if t.deadline.ctx.Err() != nil && !errors.Is(context.Cause(t.deadline.ctx), errResigned) {
		leaseEnd = t.deadline.until()
	}
	n.follower.setLeaseEnd(leaseEnd)
	t.deadline.stop(errResigned)
	<-t.writerDone
	watchers.Wait()
	n.replica.dropDraft(t.draft)
	n.releaseLeaderKey(t)
	n.log.Info("no longer leader", "term", cluster.TermLabel(t.token.String()), "after",
		time.Since(t.since).Round(time.Millisecond), "reason", context.Cause(t.deadline.ctx))
}

// acquireLeaderKey creates the leader key with a new lease, and returns the term, which has not
// started yet.
func (n *Node) acquireLeaderKey(ctx context.Context) (*term, error) {
	control := n.replica.controlKeys()
	ctx, cancel := context.WithTimeout(ctx, n.cfg.TTL)
	defer cancel()
	sent := time.Now()
	lease, ttl, err := n.kv.Grant(ctx, n.cfg.TTL)
	if err != nil {
		return nil, err
	}

	leader := leaderValue{Node: n.cfg.NodeID, Process: n.process, TTL: int(ttl / time.Second)}
	out, err := n.kv.Txn(ctx, []txnCondition{ifCreatedAt(keyLeader, 0),
		ifModifiedAt(keyCluster, modRevision(control.cluster)), ifCreatedAt(n.cfg.retiredKey(), 0)},
		[]txnOp{
			{kind: opPut, key: keyLeader, value: encodeJSON(leader), lease: lease},
			get(keyEpoch),
		}, []txnOp{get(keyEpoch), get(keyCluster)})
	createRevision := out.Revision
	if err != nil { // the transaction may have been applied nevertheless
		out, err = n.kv.Txn(ctx, nil, []txnOp{get(keyEpoch), get(keyLeader)}, nil)
		switch {
		case err != nil:
		case out.Found[1] == nil || out.Found[1].Lease != lease:
			err = errLeaderKeyLost
		default:
			out.OK = true
			createRevision = out.Found[1].Create
		}
	} else if !out.OK {
		err = errLeaderKeyLost
		if modRevision(out.Found[1]) != modRevision(control.cluster) {
			n.follower.requestReload()
		}
	}

	if err == nil && createRevision <= control.revision { // a new revision must be higher than all that were seen
		n.follower.requestReload()
		err = errHistoryDiverged
	}
	if err != nil {
		go revokeLease(n.kv, n.log, lease) // has its own timeout
		return nil, err
	}
	return &term{
		follower:         n.follower,
		onTxnDone:        n.observeTxn,
		onExternalChange: n.handleExternalChange,
		deadline:         newLeaseDeadline(context.Background(), sent, ttl),
		lease:            lease,
		createRevision:   createRevision,
		epoch:            out.Found[0],
		since:            time.Now().UTC(),
		proposals:        make(chan *proposal),
		writerDone:       make(chan struct{}),
		revertSignal:     make(chan struct{}, 1),
	}, nil
}

// releaseLeaderKey deletes the leader key if it still belongs to this term, and revokes the lease.
// A node that was closed, or whose work still runs, leaves both to expire, as if it had been
// killed. The key also stays after a rollback of etcd, because no node may lead until the lost data
// is written back.
func (n *Node) releaseLeaderKey(t *term) {
	t.deadline.stop(errResigned)
	if retry.IsClosed(n.Closed) || n.workAbandoned.Load() || n.follower.isRolledBack() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
	defer cancel()
	if err := n.deleteLeaderKey(ctx, t.lease); err != nil {
		n.log.Debug("the leader's key is left to expire with its lease", "error", err)
	}
	revokeLease(n.kv, n.log, t.lease)
}

// commitTermStart waits until the replica has all earlier commits, and then commits the term's
// TermStart.
func (n *Node) commitTermStart(ctx context.Context, t *term) error {
	waitCtx, cancel := context.WithCancel(t.deadline.ctx)
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	if err := n.replica.awaitSynced(waitCtx, t.createRevision); err != nil {
		return err
	}

	control := n.replica.controlKeys()
	if !sameKeyVersion(t.epoch, control.epoch) {
		n.follower.requestReload()
		return errHistoryDiverged
	}

	epoch := decodeValue[epochValue](control.epoch)
	t.token = state.Token{Epoch: state.Epoch{Number: epoch.Number, Node: epoch.Node}, Term: uint64(t.createRevision)}
	var ops []txnOp
	if top := n.follower.highestToken(); t.token.Compare(top) <= 0 {
		// etcd's revision has gone back, because etcd was restored or rebuilt.
		t.token.Epoch = state.Epoch{Number: top.Epoch.Number + 1, Node: n.cfg.NodeID}
		ops = append(ops, put(keyEpoch, encodeJSON(epochValue{Number: t.token.Epoch.Number, Node: n.cfg.NodeID})))
		n.log.Warn("a new epoch begins, because etcd counts from an earlier revision", "epoch", t.token.Epoch.Number)
	}

	if c := decodeValue[clusterValue](control.cluster); fmt.Sprint(c.Members) != fmt.Sprint(n.cfg.memberLines()) {
		c.Members = n.cfg.memberLines()
		ops = append(ops, put(keyCluster, encodeJSON(c)))
	}

	var err error
	t.draft, t.lastDeltaSeq, err = n.replica.newDraft()
	if err != nil {
		return err
	}

	why := n.leaderChangeReason(n.replica.state.Leader(), control)
	start := state.TermStart{
		Node:      n.cfg.NodeID,
		ClusterID: n.identityFile.current().ClusterID,
		Cause:     string(why.Cause),
		Reason:    why.Text,
		At:        t.since,
	}
	p, err := newProposal(t.token, start)
	if err == nil {
		t.write([]*proposal{p}, ops)
		reply := <-p.reply
		err = errors.Join(reply.err, reply.result.Err)
	}
	if err != nil {
		n.replica.dropDraft(t.draft)
	}
	return err
}

// errHistoryDiverged means that etcd's history differs from the replica's, because etcd was rebuilt
// or restored. The revision may have caught up again. The epoch key then reveals the difference,
// because each restart of the revisions begins a new epoch.
var errHistoryDiverged = errors.New("etcd does not hold what this node has read there")

// sameKeyVersion reports whether a and b are the same version of a key. It also compares the
// values, because a restored etcd reuses revisions.
func sameKeyVersion(a, b *keyValue) bool {
	if modRevision(a) != modRevision(b) {
		return false
	}
	return a == nil || b == nil || bytes.Equal(a.Value, b.Value)
}

// leaderChangeReason returns the reason that the previous leader gave in its handover. If there is
// none, it infers a reason.
func (n *Node) leaderChangeReason(previous string, control controlKeys) cluster.Reason {
	handover := decodeValue[handoverValue](control.handover)
	switch {
	case handover.From == previous && previous != "" && handover.Cause != "" &&
		modRevision(control.handover) > int64(n.replica.state.Token().Term):
		return cluster.Reason{Cause: handover.Cause, Text: handover.Text}
	case previous == "":
		return cluster.Reason{Cause: cluster.CauseFormed, Text: "the cluster was formed"}
	case previous == n.cfg.NodeID:
		return cluster.Reason{Cause: cluster.CauseReelected, Text: n.cfg.NodeID + " is the leader again"}
	case n.members.others[previous].Status().IsReachable():
		return cluster.Reason{Cause: cluster.CauseLeaderLost, Text: previous + " was restarted or lost its lease"}
	}
	return cluster.Reason{Cause: cluster.CauseLeaderLost, Text: previous + " was lost"}
}
