package etcdnode

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"scomconnector/poller/kit/retry"
)

// leaseDeadline ends a term's context shortly before its lease expires, whether or not etcd
// responds. The deadline is the TTL minus leaseMargin, counted on the local monotonic clock from
// before the last successful renewal was sent. It is safe for concurrent use.
type leaseDeadline struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	ttl    time.Duration // as first granted; never changes

	mu       sync.Mutex // guards the fields below
	deadline time.Time
	timer    *time.Timer
}

var errLeaseOver = errors.New("the lease was not renewed in time")

func newLeaseDeadline(ctx context.Context, sent time.Time, ttl time.Duration) *leaseDeadline {
	d := &leaseDeadline{ttl: ttl}
	d.ctx, d.cancel = context.WithCancelCause(ctx)
	d.timer = time.AfterFunc(time.Hour, func() { d.expireIfDue() })
	d.extend(sent, ttl)
	return d
}

// extend moves the deadline after a renewal that was sent at sent. The deadline never moves back.
func (d *leaseDeadline) extend(sent time.Time, ttl time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if deadline := sent.Add(ttl - leaseMargin(ttl)); deadline.After(d.deadline) {
		d.deadline = deadline
	}
	d.timer.Reset(time.Until(d.deadline))
}

func (d *leaseDeadline) expireIfDue() {
	d.mu.Lock()
	left := time.Until(d.deadline)
	if left > 0 {
		d.timer.Reset(left)
	}
	d.mu.Unlock()
	if left <= 0 {
		d.cancel(errLeaseOver)
	}
}

// remaining returns how long the term may continue without a renewal, or 0 if it is over.
func (d *leaseDeadline) remaining() time.Duration {
	if d.ctx.Err() != nil {
		return 0
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return max(0, time.Until(d.deadline))
}

// until returns the deadline. No other node can lead before it, unless this node resigns or
// releases the leader key.
func (d *leaseDeadline) until() time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.deadline
}

func (d *leaseDeadline) stop(why error) {
	d.cancel(why)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.timer.Stop()
}

// renewLease renews the lease until the term ends. A lease outlives a key that was deleted by hand,
// so a renewal counts only if the leader key still has the lease.
func (t *term) renewLease() {
	interval := t.deadline.ttl / 3
	for wait := interval; retry.Sleep(t.deadline.ctx, wait); {
		sent := time.Now()
		ctx, cancel := context.WithTimeout(t.deadline.ctx, max(t.deadline.remaining(), time.Millisecond))
		ttl, err := t.follower.kv.Renew(ctx, t.lease)
		cancel()
		switch {
		case err == nil:
			t.deadline.extend(sent, ttl)
			wait = interval
		case errors.Is(err, errNoLease), errors.Is(err, errLeaderKeyLost):
			t.deadline.stop(fmt.Errorf("etcd: %w", err))
			return
		default:
			t.follower.log.Debug("the lease was not renewed yet",
				"left", t.deadline.remaining().Round(time.Millisecond), "error", err)
			wait = etcdRetryDelay
		}
	}
}

// watchClocks ends the term if this machine was suspended, or its wall clock jumps, which looks the
// same. The monotonic clock, which times the lease, may stop during a suspension, and then only the
// wall clock reveals it.
func (t *term) watchClocks() {
	limit := leaseMargin(t.deadline.ttl) / 2
	lastMono := time.Now()
	lastWall := t.follower.cfg.WallClock()
	for retry.Sleep(t.deadline.ctx, limit/4) {
		now := time.Now()
		wallNow := t.follower.cfg.WallClock()
		monoElapsed := now.Sub(lastMono)
		wallElapsed := wallNow.Sub(lastWall)
		lastMono = now
		lastWall = wallNow
		if (wallElapsed - monoElapsed).Abs() > limit {
			t.follower.log.Warn("the clock jumped, or this machine was suspended",
				"by", (wallElapsed - monoElapsed).Round(time.Millisecond))
			t.deadline.stop(errors.New("a leader steps down after a pause of its machine"))
			return
		}
	}
}
