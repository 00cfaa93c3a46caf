package etcdnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

const (
	// keysPerPage keeps a page well below gRPC's message limit. A shard of a full delivered map has
	// about 40 KB, or nearly twice that with severities.
	keysPerPage = 200
	// etcdRetryDelay is the pause before a failed call to etcd is retried. rejectedRetryDelay is
	// the pause after a rejection that only an operator can fix. It is longer, because etcd needs
	// about 50 ms to check a password.
	etcdRetryDelay     = 300 * time.Millisecond
	rejectedRetryDelay = 5 * time.Second
)

// follower keeps the replica up to date, and writes it back if etcd loses data. It runs on every
// node, including the leader.
type follower struct {
	cfg             Config
	log             hclog.Logger
	kv              kv
	process         string // random ID of this process
	replica         *replica
	identityFile    *identityFile
	contact         *etcdContact
	members         *memberSet
	missingRequests *missingRequests
	fail            func(error)          // stops the node
	onWatchEvents   func()               // called after each response of the watch
	isLeading       func() bool          // reports whether this node has a term
	depose          func(why error) bool // ends this node's term, and reports whether it had one

	reload chan struct{} // capacity 1; requests a read of all keys
	// loadLock is a lock of capacity 1, held during a read of all keys and during each commit of
	// this node's term. Without it, a read that began before a transaction and was loaded after it
	// would undo the transaction in the replica.
	loadLock chan struct{}
	// loadedEpoch is the epoch at the last read of all keys, or zero if etcd has been rolled back
	// since. loadLock guards it.
	loadedEpoch epochValue

	mu           sync.Mutex // guards the fields below
	seenRevision int64      // the highest revision that etcd has reported
	// rolledBack means that etcd has reverted to an older state, and no node has repaired that yet.
	// It must be remembered, because etcd's revision may pass the old one in the meantime.
	rolledBack    bool
	rollbackEpoch uint64    // epoch in which the rollback was noticed; the watch may have delivered the next since
	lossNoticedAt time.Time // since when etcd holds no cluster, or an older state of it
	ledAtLoss     bool      // this node was certainly the leader at lossNoticedAt
	leaseEnd      time.Time // until when this node's last term kept others from leading; zero if it resigned
	leaseCheck    leaseCheck
	repairedAt    time.Time // when running nodes last wrote lost data back
}

// run keeps the replica up to date until ctx ends. It reads all keys, watches from that revision,
// and starts again whenever the watch ends. That happens if a compaction overtakes the watch, etcd
// loses its quorum or its data, or this node loses contact.
func (f *follower) run(ctx context.Context) {
	for ctx.Err() == nil {
		err := f.loadAndWatch(ctx)
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, errReload) {
			continue // the replica stays usable during the reload
		}

		f.replica.markUnsynced()
		if errors.Is(err, state.ErrUnknownCommand) {
			f.fail(fmt.Errorf("the keys in etcd were written by a newer scomconnector: upgrade this node: %w", err))
			return
		}
		f.contact.recordFailure(err)
		retry.Sleep(ctx, f.cfg.retryDelay(etcdRetryDelay, err))
	}
}

// retryDelay returns the pause after a call that ended with err. It is longer than usual after a
// rejection that an operator must fix.
func (c Config) retryDelay(usual time.Duration, err error) time.Duration {
	// An invalid token is no such rejection, because the next logon replaces it.
	if err != nil && c.explainResponse(err).unmetRequirement() != RequireQuorum &&
		!errors.Is(err, rpctypes.ErrInvalidAuthToken) {
		return max(usual, rejectedRetryDelay)
	}
	return usual
}

// errReload means that all keys must be read again. It is not a failure.
var errReload = errors.New("reading everything again")

// loadAndWatch reads all keys, and then applies the watch's events until an error occurs or a
// reload is needed.
func (f *follower) loadAndWatch(ctx context.Context) error {
	rev, err := f.loadAll(ctx)
	if err != nil {
		return err
	}
	f.recordRevision(rev)

	watchCtx, stop := context.WithCancel(ctx)
	defer stop()
	responses := f.kv.Watch(watchCtx, "", rev+1)
	for {
		f.identityFile.setProgress(f.replica.controlKeys().progress())
		select {
		case <-f.reload:
			return errReload
		case resp, ok := <-responses:
			switch {
			case !ok:
				return errors.New("the watch has ended")
			case errors.Is(resp.Err, errCompacted):
				f.log.Info("etcd has compacted changes that this node had not read yet: reading everything again")
				return errReload
			case resp.Err != nil:
				return resp.Err
			}
			mustReload, err := f.replica.apply(resp.Events)
			if err != nil {
				return err
			}
			f.onWatchEvents()
			if mustReload {
				return errReload
			}
		}
	}
}

// loadAll replaces the replica by etcd's current content, and returns its revision.
func (f *follower) loadAll(ctx context.Context) (int64, error) {
	select {
	case f.loadLock <- struct{}{}:
		defer func() { <-f.loadLock }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}

	before := f.knownRevisions()
	rev, items, err := readAll(ctx, f.kv)
	if err != nil {
		return 0, err
	}
	if err := f.verifyLoad(ctx, before, rev, items); err != nil {
		return 0, err
	}
	return rev, f.replaceReplica(rev, items)
}

// replaceReplica loads items into the replica. A close request that disappears was normally
// completed. If etcd has lost data since the last read, it is queued to be written back.
func (f *follower) replaceReplica(rev int64, items []keyValue) error {
	oldRequests := f.replica.state.Outbox(state.MaxOutbox)
	if err := f.replica.load(rev, items); err != nil {
		return err
	}
	if epoch := decodeValue[epochValue](f.replica.controlKeys().epoch); epoch != f.loadedEpoch {
		f.loadedEpoch = epoch
		if n := f.missingRequests.addLost(oldRequests); n > 0 {
			f.log.Warn("etcd has lost close requests that this node has; writing them back", "requests", n)
		}
	}
	return nil
}

// readAll reads every key as of one revision.
func readAll(ctx context.Context, kv kv) (int64, []keyValue, error) {
	var items []keyValue
	var revision int64
	after := ""
	for {
		p, err := kv.Page(ctx, "", after, keysPerPage, revision)
		if err != nil {
			return 0, nil, err
		}
		revision = cmp.Or(revision, p.Revision)
		items = append(items, p.Items...)
		if !p.More || len(p.Items) == 0 {
			return revision, items, nil
		}
		after = p.Items[len(p.Items)-1].Key
	}
}

// verifyLoad checks that the keys that were read belong to this cluster, and are at least as new as
// those that this node had seen. If it returns an error, they must not be loaded. It tries to
// repair an empty or outdated etcd from the replica; otherwise the error says what to do. Older
// keys are accepted in some cases; see handleRollback.
func (f *follower) verifyLoad(ctx context.Context, before revisions, rev int64, items []keyValue) error {
	found := newReplica()
	for _, item := range items {
		if isControlKey(item.Key) {
			found.setControlKey(item.Key, &item)
		}
	}

	local := f.identityFile.current()
	if found.cluster == nil {
		return f.handleEmptyPrefix(ctx, rev)
	}

	c := decodeValue[clusterValue](found.cluster)
	if c.Format > layoutVersion {
		return fmt.Errorf("layout %d: %w", c.Format, state.ErrUnknownCommand)
	}
	if other := f.cfg.foreignKeysFault(c.ID, c.Members, local); !other.IsZero() {
		return &contactFault{
			text:          other.Text,
			advice:        cluster.Advice{Impasse: cluster.ImpasseEtcdForeign, Detail: other.Remedy},
			needsOperator: true,
		}
	}

	read := stateProgress{Epoch: decodeValue[epochValue](found.epoch).Number, Revision: newestPartRevision(items)}
	// Otherwise another node is uploading, or the keys were deleted by hand.
	isComplete := found.commit != nil && found.epoch != nil
	if !f.replica.hasState() && isComplete && read.before(local.Progress) {
		f.recordLoss(read, local.Progress)
	}
	if f.isRolledBack() || before.isAheadOf(revisions{
		revision:     rev,
		commit:       modRevision(found.commit),
		partRevision: newestPartRevision(items),
	}) {
		return f.handleRollback(ctx, rev, c.ID, found)
	}

	f.identityFile.update(func(id *identity) {
		id.ClusterID = c.ID
		id.Revision = max(id.Revision, rev)
	})
	return nil
}

// leader returns the node that holds the leader key. known is false if there is no such key, etcd
// has not responded lately, or the holder is another process with this node's name.
func (f *follower) leader() (nodeID string, known bool) {
	k := f.replica.controlKeys()
	if k.leader == nil || !f.contact.isCurrent() {
		return "", false
	}
	l := decodeValue[leaderValue](k.leader)
	if f.usesOurName(l) {
		return "", false
	}
	return l.Node, true
}

// usesOurName reports whether l is another process with this node's name. That is usually the
// previous process, whose lease has not expired, or a process in a backup of etcd.
func (f *follower) usesOurName(l leaderValue) bool {
	return l.Node == f.cfg.NodeID && l.Process != f.process
}
