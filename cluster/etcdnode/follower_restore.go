package etcdnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/datadir"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

const (
	// bootstrapDelay is how long the other nodes wait for the bootstrap node to create the cluster.
	bootstrapDelay = 10 * time.Second
	// writeBackDelay is how long a node waits for the last leader, whose replica is the newest, to
	// write lost data back.
	writeBackDelay = 10 * time.Second
	// newerTermTimeout is how long a node that seems to be the last leader waits for the others to
	// report a newer term.
	newerTermTimeout = 2 * time.Second
	// importTTL is the minimum lease of a migration. It can be long because no node waits for it,
	// and a busy disk may be slow.
	importTTL = 15 * time.Second
	// uploadTimeout is how long a running node may take to write the whole state.
	uploadTimeout = time.Minute
)

// adviceToWait is the advice while the node recovers by itself.
var adviceToWait = transientAdvice("leave the nodes running; this takes a few seconds")

// sharesNoMember reports whether none of the stored member lines matches one of this node's. The
// lines include the addresses, because two pairs may both call their nodes primary and secondary.
func (c Config) sharesNoMember(lines []string) bool {
	local := c.memberLines()
	return !slices.ContainsFunc(lines, func(l string) bool { return slices.Contains(local, l) })
}

// handleEmptyPrefix handles a prefix that holds no cluster. It writes the replica back, or creates
// a new cluster, and then returns errReload. Any other error says why it did neither.
func (f *follower) handleEmptyPrefix(ctx context.Context, rev int64) error {
	f.contact.recordResponse()
	since := f.recordLossNoticed()
	id := f.identityFile.current()
	switch {
	case f.replica.hasState():
		if !f.mayWriteBack() {
			return f.writeBackWaitFault("etcd has lost its keys")
		}
		f.log.Error(
			"etcd has lost its keys, for example after a deletion or with a new data folder; writing back this node's copy",
			"revision", rev)
		return f.writeBack(ctx, nil, 0)
	case id.ClusterID != "":
		text := fmt.Sprintf("the keys that begin with %s are missing; they held the state of this node's cluster, %s",
			f.cfg.Prefix, id.ClusterID)
		return &contactFault{
			needsOperator: true,
			text:          text,
			advice:        cluster.Advice{Impasse: cluster.ImpasseEtcdEmpty, Detail: f.identityFile.path},
		}
	case f.cfg.NodeID != cluster.BootstrapNode(f.cfg.Members) && time.Since(since) < bootstrapDelay:
		return &contactFault{
			text:   "waiting for the Primary to form the cluster",
			advice: transientAdvice("without it, this node forms the cluster after %v", bootstrapDelay),
		}
	}

	fresh := state.New()
	ctx, cancel := context.WithTimeout(ctx, uploadTimeout)
	defer cancel()
	if err := f.upload(ctx, stateUpload{
		state:     fresh,
		clusterID: datadir.RandomID(),
		epoch:     state.Epoch{Number: 1, Node: f.cfg.NodeID},
	}); err != nil {
		return err
	}
	f.log.Info("a new cluster was created in etcd", "prefix", f.cfg.Prefix)
	return errReload
}

// handleRollback handles an etcd that has reverted to an earlier revision, because it was restored
// from a backup or rebuilt. A node with a replica writes it back, unless a higher epoch shows that
// another node has already done so. It returns nil if the keys may be loaded as they are.
func (f *follower) handleRollback(ctx context.Context, rev int64, clusterID string, found *replica) error {
	epoch := decodeValue[epochValue](found.epoch)
	control := f.replica.controlKeys()
	token := f.replica.state.Token()
	f.mu.Lock()
	// The watch may have delivered the new epoch already.
	hasLeftRollbackEpoch := f.rolledBack && f.rollbackEpoch > 0 && epoch.Number > f.rollbackEpoch &&
		epoch.Number == token.Epoch.Number
	writtenBack := epoch.Number > token.Epoch.Number || hasLeftRollbackEpoch
	f.mu.Unlock()
	if !f.replica.hasState() || writtenBack || f.leaderContinues(found, control, token) {
		f.acceptRollback(rev, clusterID)
		return nil
	}

	f.recordLossNoticed()
	f.mu.Lock()
	f.rolledBack = true
	f.rollbackEpoch = token.Epoch.Number
	f.mu.Unlock()
	// The backup may contain this node's leader key and lease, so the term would otherwise
	// continue.
	if f.depose(errHistoryDiverged) {
		return &contactFault{
			text:   "etcd has reverted to an older state; this node ends its term, to write back what is newer",
			advice: adviceToWait,
		}
	}

	localLease := int64(0)
	switch holder := decodeValue[leaderValue](found.leader); {
	case !f.mayWriteBack():
		return f.writeBackWaitFault("etcd has reverted to an older state")
	case found.leader != nil && holder.Process == f.process:
		localLease = found.leader.Lease
	case found.leader != nil:
		return &contactFault{
			text: "etcd has reverted to an older state, and to the lease that " + holder.Node + " held then; " +
				"waiting for it to expire before writing back the newer state",
			advice: adviceToWait,
		}
	}
	f.log.Error("etcd has reverted to an older state, as after a restore from a backup; writing back what this node has; "+
		"close requests that no running node has seen may be lost", "revision", rev, "seen", f.highestRevision())
	return f.writeBack(ctx, found.cluster, localLease)
}

// acceptRollback forgets the revisions that this node has seen, and continues from etcd's revision
// rev. The caller holds loadLock.
func (f *follower) acceptRollback(rev int64, clusterID string) {
	f.log.Warn("etcd counts from an earlier revision: it was restored from a backup, or set up again",
		"revision", rev, "seen", f.highestRevision())
	f.mu.Lock()
	f.seenRevision = 0
	f.rolledBack = false
	f.lossNoticedAt = time.Time{}
	if f.replica.hasState() {
		f.repairedAt = time.Now()
	}
	f.mu.Unlock()
	f.loadedEpoch = epochValue{}
	f.identityFile.update(func(id *identity) {
		id.ClusterID = clusterID
		id.Revision = rev
	})
}

// recordLossNoticed records that etcd lacks data, and returns when that was first noticed.
func (f *follower) recordLossNoticed() time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.lossNoticedAt.IsZero() {
		f.lossNoticedAt = time.Now()
		f.ledAtLoss = f.isLeading() || time.Now().Before(f.leaseEnd)
	}
	return f.lossNoticedAt
}

// mayWriteBack reports whether this node may assume that its replica is the newest, and that no
// node still leads on the lost data. Another node may have led last without this node noticing.
//
// A node that was leading at the loss may write back at once. A node that seems to be the last
// leader needs all others to confirm that. Otherwise the node waits for writeBackDelay, and until
// the last leader's lease must have expired.
func (f *follower) mayWriteBack() bool {
	k := f.replica.controlKeys()
	f.mu.Lock()
	waited := time.Since(f.lossNoticedAt)
	led := f.ledAtLoss
	f.mu.Unlock()
	if last := f.replica.state.Token(); f.replica.state.Leader() == f.cfg.NodeID {
		if led {
			return true
		}
		if waited >= newerTermTimeout && f.members.confirmNoneNewer(last) {
			return true
		}
	}
	return waited >= max(writeBackDelay, f.cfg.TTL, decodeValue[leaderValue](k.leader).ttl(0))
}

// writeBackWaitFault returns the fault to report until mayWriteBack is true.
func (f *follower) writeBackWaitFault(problem string) error {
	if f.replica.state.Leader() == f.cfg.NodeID {
		return &contactFault{
			text:   problem + "; asking the other nodes for a newer copy before this one is written back",
			advice: adviceToWait,
		}
	}
	// Starting the last leader would not help, because a replica exists only in memory.
	return &contactFault{
		text: problem + "; waiting for the last leader to write back what is newer",
		advice: transientAdvice("leave the nodes running; if that node is down, this one writes back its own copy after %v",
			max(writeBackDelay, f.cfg.TTL)),
	}
}

// leaderContinues reports whether another process still holds the current term in the reverted
// etcd, more than writeBackDelay plus a TTL after the loss was noticed, and no commit is lost. That
// leader has checked for a loss itself.
func (f *follower) leaderContinues(found *replica, control controlKeys, token state.Token) bool {
	f.mu.Lock()
	since := f.lossNoticedAt
	f.mu.Unlock()

	if token.Term == 0 || found.leader == nil || since.IsZero() {
		return false
	}
	otherHoldsTerm := uint64(found.leader.Create) == token.Term &&
		decodeValue[leaderValue](found.leader).Process != f.process
	hasAllCommits := modRevision(found.commit) >= modRevision(control.commit)
	return otherHoldsTerm && hasAllCommits && time.Since(since) > writeBackDelay+f.cfg.TTL
}

// recordRollback records that etcd has reverted to an older state, and requests a reload. The
// reload alone would not reveal the rollback once this node has written to etcd.
func (f *follower) recordRollback(epoch uint64) {
	f.mu.Lock()
	f.rolledBack = true
	f.rollbackEpoch = epoch
	f.mu.Unlock()
	f.requestReload()
}

// isRolledBack reports whether etcd is known to hold an older state than before.
func (f *follower) isRolledBack() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.rolledBack
}

// writeBack uploads the replica to an etcd that has lost it, or has reverted to an older state. It
// starts a new epoch, because terms are numbered by revisions, which start again. clusterKey is the
// existing cluster key, or nil. localLease is the lease of a leader key that this process has left
// in etcd, or 0.
func (f *follower) writeBack(ctx context.Context, clusterKey *keyValue, localLease int64) error {
	ctx, cancel := context.WithTimeout(ctx, uploadTimeout)
	defer cancel()
	token := f.highestToken()
	job := stateUpload{
		state:              f.replica.state,
		clusterID:          f.replica.state.ClusterID(),
		clusterKeyRevision: modRevision(clusterKey),
		localLease:         localLease,
		epoch:              state.Epoch{Number: token.Epoch.Number + 1, Node: f.cfg.NodeID},
	}
	if err := f.upload(ctx, job); err != nil {
		if errors.Is(err, errReload) {
			retry.Sleep(ctx, etcdRetryDelay)
		}
		return err
	}

	f.mu.Lock()
	// The revisions seen so far belong to the lost history.
	f.seenRevision = 0
	f.rolledBack = false
	f.repairedAt = time.Now()
	f.mu.Unlock()
	f.identityFile.update(func(id *identity) { id.Revision = 0 })
	f.log.Info("what etcd had lost was written back", "epoch", job.epoch.Number)
	return errReload
}

func (f *follower) upload(ctx context.Context, job stateUpload) error {
	return job.write(ctx, f.cfg, f.kv, f.process, f.log)
}

// highestToken returns the greatest token that this node or another member has seen.
func (f *follower) highestToken() state.Token { return f.maxWithLocalToken(f.members.highestToken()) }

// maxWithLocalToken returns the greater of top and the greatest token that this node has seen.
func (f *follower) maxWithLocalToken(top state.Token) state.Token {
	for _, t := range []state.Token{f.identityFile.current().Token, f.replica.state.Token()} {
		if t.Compare(top) > 0 {
			top = t
		}
	}
	return top
}

func revokeLease(kv kv, log hclog.Logger, lease int64) {
	ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
	defer cancel()
	if err := kv.Revoke(ctx, lease); err != nil {
		log.Debug("a lease was left to expire", "error", err)
	}
}
