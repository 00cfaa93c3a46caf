package etcdnode

import (
	"context"
	"time"

	"scomconnector/cluster/peer"
	"scomconnector/poller/kit/retry"
)

// probe polls etcd until ctx ends, because the watch can hang silently. It checks that a quorum
// responds, that the keys still belong to this cluster, and that the watch keeps up. It also
// measures the remaining time of the leader's lease.
func (f *follower) probe(ctx context.Context) {
	var behindSince time.Time // since when the watch lags behind the probes
	interval := f.cfg.TTL / 3
	for wait := interval; retry.Sleep(ctx, wait); {
		before := f.replica.controlKeys()
		attemptCtx, cancel := context.WithTimeout(ctx, interval)
		out, err := f.kv.Txn(attemptCtx,
			nil, []txnOp{get(keyCluster), get(keyLeader), get(keyCommit), get(keyEpoch), get(f.cfg.retiredKey())}, nil)
		wait = f.cfg.retryDelay(interval, err)
		if err != nil {
			cancel()
			if ctx.Err() == nil && !f.contact.respondedWithin(f.cfg.TTL/2) {
				f.contact.recordFailure(err)
			}
			continue
		}

		clusterKey := out.Found[0]
		leaderKey := out.Found[1]
		commitKey := out.Found[2]
		epochKey := out.Found[3]
		// A retired machine may reach no member that could inform it.
		if retired := out.Found[4]; retired != nil {
			f.cfg.Machines.AddRetired(decodeValue[peer.Machine](retired))
		}
		if f.checkLease(attemptCtx, leaderKey) < f.cfg.TTL/2 {
			wait = leaseCheckInterval
		}
		cancel()
		if !before.synced {
			continue // follower.run is reading all keys
		}

		commitWentBack := commitKey != nil && commitKey.Mod < modRevision(before.commit)
		if out.Revision < before.revision || commitWentBack {
			f.recordRollback(decodeValue[epochValue](before.epoch).Number)
			continue
		}
		epochDiffers := modRevision(epochKey) <= before.revision && !sameKeyVersion(epochKey, before.epoch)
		if modRevision(clusterKey) != modRevision(before.cluster) || epochDiffers {
			f.log.Warn("etcd does not hold what this node has read there: reading everything again",
				"revision", out.Revision, "seen", before.revision)
			f.requestReload()
			continue
		}
		f.recordRevision(out.Revision)

		now := f.replica.controlKeys()
		hasCommit := modRevision(commitKey) <= now.revision
		hasLeader := modRevision(leaderKey) == modRevision(now.leader) || now.revision > out.Revision
		switch {
		case hasCommit && hasLeader:
			behindSince = time.Time{}
		case behindSince.IsZero():
			behindSince = time.Now()
		case time.Since(behindSince) > f.cfg.TTL/2:
			f.log.Warn("the watch on etcd misses changes: reading everything again")
			behindSince = time.Time{}
			f.requestReload()
		}
	}
}

// requestReload makes run read all keys again.
func (f *follower) requestReload() {
	retry.Wake(f.reload)
}

// recordRevision records that a quorum of etcd has responded at rev with the expected content.
func (f *follower) recordRevision(rev int64) {
	f.contact.recordSuccess()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.seenRevision = max(f.seenRevision, rev)
	f.lossNoticedAt = time.Time{}
}

// setLeaseEnd records until when this node's last term kept others from leading. until is zero if
// the node resigned.
func (f *follower) setLeaseEnd(until time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.leaseEnd = until
}

// revisions are three measures of etcd's progress. They only decrease if etcd is restored or
// rebuilt.
type revisions struct {
	revision     int64 // etcd's own revision
	commit       int64 // the last modification of the commit key
	partRevision int64 // the newest change of a part
}

// knownRevisions returns the highest revisions that this node has seen. Call it before the read
// that is compared with them, because the leader keeps writing during the read.
func (f *follower) knownRevisions() revisions {
	k := f.replica.controlKeys()
	return revisions{revision: f.highestRevision(), commit: modRevision(k.commit), partRevision: k.partRevision}
}

// isAheadOf reports whether a later read is behind h, which shows that etcd was restored from a
// backup or rebuilt. etcd's revision alone is not enough, because other programs may raise it, and
// a restore may bump it. The other two measures say nothing if the commit key was deleted.
func (h revisions) isAheadOf(read revisions) bool {
	stateIsOlder := read.commit < h.commit || read.partRevision < h.partRevision
	stateWentBack := read.commit != 0 && stateIsOlder
	return read.revision < h.revision || stateWentBack
}

// highestRevision returns the highest revision of etcd that this node has seen.
func (f *follower) highestRevision() int64 {
	watched := f.replica.controlKeys().revision
	saved := f.identityFile.current().Revision
	f.mu.Lock()
	defer f.mu.Unlock()
	return max(watched, f.seenRevision, saved)
}
