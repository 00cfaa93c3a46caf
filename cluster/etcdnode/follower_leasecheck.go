package etcdnode

import (
	"context"
	"math"
	"time"
)

// A lease that is close to expiry is checked every leaseCheckInterval. A check older than
// maxLeaseCheckAge cannot predict the expiry, because the leader may have renewed the lease since.
const (
	leaseCheckInterval = 200 * time.Millisecond
	maxLeaseCheckAge   = time.Second
)

// checkLease records and returns the remaining time of the leader's lease. It returns the maximum
// duration if that is unknown. If the leader key vanishes before this time, it was deleted, and the
// leader may not have noticed yet.
func (f *follower) checkLease(ctx context.Context, leader *keyValue) time.Duration {
	if leader == nil || leader.Lease == 0 {
		return math.MaxInt64
	}
	requestedAt := time.Now()
	left, err := f.kv.TimeToLive(ctx, leader.Lease)
	if err != nil {
		return math.MaxInt64
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.leaseCheck = leaseCheck{lease: leader.Lease, requestedAt: requestedAt, respondedAt: time.Now(), left: left}
	return left
}

// leaseCheck is the result of a check of the leader's lease.
type leaseCheck struct {
	lease                    int64
	requestedAt, respondedAt time.Time
	left                     time.Duration
}

// mayStillLead reports whether another process may still act as leader, although its key is gone.
func (f *follower) mayStillLead(v leaderVacancy) bool {
	return !v.resigned && v.lastLeader.Process != f.process && time.Now().Before(f.formerLeaderDeadline(v))
}

// formerLeaderDeadline returns until when a leader whose key is gone may still act as leader.
//
// If the last term was that of this data folder, it is over, because this process holds the
// folder's lock.
//
// If the key vanished before the lease could have expired, or the lease was not checked just
// before, the key may have been deleted or the lease revoked right after a renewal. The leader then
// has a whole TTL. The same applies if a starting node finds that the last term was not released.
//
// Otherwise the lease has expired without a renewal, and the leader stops a margin before its end.
// etcd reports the remaining time in whole seconds, so one second is added.
func (f *follower) formerLeaderDeadline(v leaderVacancy) time.Time {
	f.mu.Lock()
	check := f.leaseCheck
	f.mu.Unlock()
	switch {
	case f.identityFile.current().Token == f.replica.state.Token():
		return time.Time{}
	case v.lease == 0, check.lease != v.lease, v.since.Before(check.requestedAt.Add(check.left)),
		v.since.Sub(check.requestedAt) > maxLeaseCheckAge:
		return v.since.Add(v.lastLeader.ttl(f.cfg.TTL))
	}
	return check.respondedAt.Add(check.left + time.Second - leaseMargin(v.lastLeader.ttl(f.cfg.TTL)))
}
