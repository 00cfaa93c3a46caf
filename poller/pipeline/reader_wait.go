package pipeline

import (
	"context"
	"time"

	"scomconnector/poller/kit/retry"
)

// waitForDestination blocks while the sender cannot accept events. It returns false
// if ctx is canceled.
func (r *reader) waitForDestination(ctx context.Context) bool {
	// Some destinations cancel a queued event when its alert closes. For those, keep reading during
	// the destination's outage, in order to see the closes. Their queue (the pacer) has capacity
	// for the extra events.
	if r.pipeline.policy.WithdrawsWaiting() {
		return ctx.Err() == nil
	}
	// Keep polling while SCOM is failing, or we would not notice its recovery.
	if r.retries.failing() {
		return ctx.Err() == nil
	}
	if r.batcher.gate.isOpen() {
		return ctx.Err() == nil
	}

	r.inStep = false
	r.member.SetInStep(false)
	blockedAt := time.Now()
	select {
	case <-ctx.Done():
		return false
	case <-r.batcher.gate.opened():
		// No lookups of alerts' rules or monitors ran while we were blocked, so that time does not
		// count towards their timeouts.
		for _, l := range r.lookups.list {
			l.startedAt = time.Now().Add(-max(l.elapsed()-time.Since(blockedAt), 0))
		}
		return true
	}
}

// sleep pauses for d between two steps, and keeps the lookups of alerts' rules and monitors going
// meanwhile. It returns false if ctx is canceled.
//
// Normally an operator's send request or another pipeline's poll ends the pause early. After a
// failed poll, only the recovery of a SCOM web console or the operator's "try" command does.
func (r *reader) sleep(ctx context.Context, d time.Duration) bool {
	if r.inStep {
		r.cadence.catchUpDuration = 0
	}
	for deadline := time.Now().Add(d); len(r.lookups.list) > 0; d = time.Until(deadline) {
		queryNow := r.advanceLookups(ctx)
		if r.retries.failing() {
			break
		}
		wake := r.member.SetInStep(r.inStep)
		if queryNow ||
			!retry.Sleep(ctx, min(time.Until(deadline), tickInterval), r.sendRequests.changed, wake, r.lookups.callDone) ||
			retry.IsClosed(wake) ||
			retry.IsClosed(r.sendRequests.changed) ||
			!time.Now().Before(deadline) {
			return ctx.Err() == nil
		}
	}

	wake := r.member.SetInStep(r.inStep)
	if !r.retries.failing() {
		return retry.Sleep(ctx, d, r.sendRequests.changed, wake)
	}
	live := &r.pipeline.live
	live.set(func(s *Status) { s.SCOMNextTry = time.Now().Add(d).UTC() })
	defer live.set(func(s *Status) { s.SCOMNextTry = time.Time{} })
	return retry.Sleep(ctx, d, r.retries.consoleUp, r.pipeline.trySCOM)
}
