package pipeline

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/share"
)

// Shared is the state that all pipelines of one SCOM management group share. The zero value is
// ready to use, and safe for concurrent use.
type Shared struct {
	budget       share.Budget
	maxSCOMAhead atomic.Int64 // a time.Duration; see SCOMAhead
	vanishing    sharedVanishedState
	muted        mutedCounts
}

// SCOMAhead returns the furthest that SCOM's clock has been ahead of this node's. The current
// difference is not enough: after SCOM's clock is corrected, alerts keep the timestamps that the
// wrong clock gave them.
func (s *Shared) SCOMAhead() time.Duration { return time.Duration(s.maxSCOMAhead.Load()) }

// observeAhead notes how far SCOM's clock is ahead, if that is a new maximum.
func (s *Shared) observeAhead(by time.Duration) {
	for current := s.maxSCOMAhead.Load(); int64(by) > current && !s.maxSCOMAhead.CompareAndSwap(current, int64(by)); {
		current = s.maxSCOMAhead.Load()
	}
}

// sharedReader is one pipeline's share.Reader. Through it, the package share queries SCOM and sees
// whether the pipeline's destination keeps up.
type sharedReader struct {
	Source
	pipeline *Pipeline
	queue    *queue
}

// OnPolled counts a finished poll in the metrics.
func (r sharedReader) OnPolled(ctx context.Context, err error, took time.Duration) {
	r.pipeline.metrics.observePoll(r.pipeline.cfg.Stream, pollOutcomeLabel(ctx, err), took)
}

// Idle reports whether the sender has finished all queued work.
func (r sharedReader) Idle() bool { return r.queue.idle() }

// Blocked reports whether the reader is waiting for the sender.
func (r sharedReader) Blocked() bool { return r.pipeline.live.queueFull.Load() }

// Random returns a number in [0,1), for jitter.
func (r sharedReader) Random() float64 { return r.pipeline.rand() }

// pollOutcomeLabel returns the metrics' outcome label for a poll that returned err.
func pollOutcomeLabel(ctx context.Context, err error) string {
	if err == nil {
		return "ok"
	}
	if f, ok := alert.FaultOf(err); ok {
		return f.Class.String()
	}
	if ctx.Err() != nil || errors.Is(err, share.ErrStuck) || errors.Is(err, errBacklog) {
		return "cancelled"
	}
	return "transport"
}
