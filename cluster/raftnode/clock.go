package raftnode

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/kit/retry"
)

const (
	// idleInterval is the interval of checks that are not urgent, such as those of a single node.
	idleInterval = 500 * time.Millisecond
	// checkInterval is the interval of checks on a node that has other members. It divides
	// idleInterval, so that both kinds of check wake up together (see tick).
	checkInterval = idleInterval / 2
)

// clock aligns the periodic checks of a node, and detects pauses of its process or machine.
type clock struct {
	opened time.Time
	lease  time.Duration
	wall   func() time.Time
	slow   *slowness
	log    hclog.Logger
	onJump func() // ends the term, if there is one

	mu                 sync.Mutex // guards the fields below
	lastMono, lastWall time.Time  // both clocks at the last check
	lastPause          time.Time  // when a pause was last detected
}

func newClock(cfg Config, log hclog.Logger) *clock {
	return &clock{
		opened:   time.Now(),
		lease:    cfg.timing().lease,
		wall:     cfg.WallClock,
		slow:     newSlowness(cfg, log),
		log:      log,
		lastMono: time.Now(),
		lastWall: cfg.WallClock(),
	}
}

// tick waits until the next multiple of interval since the node was opened, and returns false if
// ctx ends. Waking up is most of an idle node's cost, so its periodic checks run at the same
// moments.
func (c *clock) tick(ctx context.Context, interval time.Duration) bool {
	return retry.Sleep(ctx, c.untilTick(interval))
}

// tickOrDeadline is like tick, but returns just after the deadline if that comes first.
func (c *clock) tickOrDeadline(ctx context.Context, interval time.Duration, deadline time.Time) bool {
	return retry.Sleep(ctx, min(c.untilTick(interval), max(time.Until(deadline)+time.Millisecond, minSleep)))
}

func (c *clock) untilTick(interval time.Duration) time.Duration {
	return interval - time.Since(c.opened)%interval
}

// watchClock detects pauses until ctx ends.
//
// A suspended machine may stop the monotonic clock, which measures leases. If the wall clock and
// the monotonic clock drift apart by more than the lease, another node may already lead, so the
// term is dropped. Setting the clock looks the same, and costs one election. A process that was
// merely stopped sees both clocks jump. Raft then steps down by itself, and the wait before a
// takeover restarts.
//
// A leader checks more often, and before each heartbeat, because another node could replace it. The
// node's slower loop passes a skip function that is true while the term's loop runs.
func (c *clock) watchClock(ctx context.Context, interval time.Duration, skip func() bool) {
	last := time.Now()
	for c.tick(ctx, interval) {
		now := time.Now()
		passed := now.Sub(last)
		last = now
		if skip() {
			continue
		}

		c.slow.observePause(passed-interval, now)
		c.slow.logChange(now)
		if !c.checkClock() && passed-interval > c.lease {
			c.recordPause(now)
			c.log.Warn("this process was paused", "for", passed.Round(time.Millisecond))
		}
	}
}

// checkClock drops the term, and returns true, if the two clocks have drifted apart by more than
// the lease since the last check.
func (c *clock) checkClock() (jumped bool) {
	drift := c.measureDrift()
	if drift.Abs() <= c.lease {
		return false
	}
	c.recordPause(time.Now())
	c.log.Warn("the clock jumped, or this machine was paused", "by", drift.Round(time.Millisecond))
	c.onJump()
	return true
}

// measureDrift returns how much further the wall clock has advanced than the monotonic clock since
// the previous call.
func (c *clock) measureDrift() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	previousMono := c.lastMono
	previousWall := c.lastWall
	c.lastMono = time.Now()
	c.lastWall = c.wall()
	return c.lastWall.Sub(previousWall) - c.lastMono.Sub(previousMono)
}

func (c *clock) recordPause(at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastPause = at
}

// pausedAt returns when a pause was last detected, or zero.
func (c *clock) pausedAt() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lastPause
}

// runningSince returns the time since which this process has run without a pause.
func (c *clock) runningSince() time.Time { return later(c.pausedAt(), c.opened) }
