package pipeline

import (
	"cmp"
	"context"
	"errors"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/ledger"
	"scomconnector/poller/mirror"
	"scomconnector/poller/rejections"
)

// drainPostTimeout is how long a graceful stop (Pipeline.Drain) waits for a post if the previous
// post got no response. A post that hangs must not delay a planned failover, or new settings that
// correct the destination's address.
const drainPostTimeout = time.Second

// outageState describes the current run of failed posts, and controls their retries. The fault that
// the status shows may last longer; see sender_faults.go.
type outageState struct {
	failedPosts int // consecutive posts that no endpoint accepted
	lastStatus  int // HTTP status of the last failed post; 0 if it got no response
	// untested is set if the destination was down under the previous pipeline, and this one has no
	// result of a post yet.
	untested bool
	// rateLimitedSince is the time of the first HTTP 429 since an event was last accepted. It is
	// zero once no changes are waiting.
	rateLimitedSince time.Time
	lastPostAt       time.Time // when the last post began, whether or not it failed
	isTestDue        bool      // a pager has rejected an alert, and has been posted no test event since
}

// isDown reports whether the destination counts as down.
func (o *outageState) isDown() bool { return o.failedPosts > 0 || o.untested }

// isUnresponsive reports whether the destination is down and sent no response to the last post.
func (o *outageState) isUnresponsive() bool { return o.isDown() && o.lastStatus == 0 }

// postContext returns the context for a post. If the destination is unresponsive, the context is
// cancelled drainPostTimeout after a drain begins.
func (s *sender) postContext(ctx context.Context) (_ context.Context, done func()) {
	if !s.outage.isUnresponsive() {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(s.pipeline.draining, func() { time.AfterFunc(drainPostTimeout, cancel) })
	return ctx, func() {
		stop()
		cancel()
	}
}

// selectNextPost returns the events to post next: all of them, or only the oldest while the
// destination is down. It moves that event to the front of events. This cannot reorder the versions
// of an alert, because a batch never holds two of them.
func (s *sender) selectNextPost(events []alert.Event) []alert.Event {
	if !s.outage.isDown() {
		return events
	}
	oldest := 0
	for i, e := range events {
		if e.LastModified < events[oldest].LastModified {
			oldest = i
		}
	}
	e := events[oldest]
	copy(events[1:], events[:oldest])
	events[0] = e
	return events[:1]
}

// waitWithBacklog waits until the destination may be tried again, while alerts are undelivered. It
// also pauses the reader, unless the destination is only rate-limited.
func (s *sender) waitWithBacklog(ctx context.Context, failure *alert.Outage) error {
	if failure == nil || !failure.RateLimited {
		s.gate.setShut(true)
	}
	return s.waitForDestination(ctx, failure)
}

// waitForDestination waits until the destination may be tried again.
func (s *sender) waitForDestination(ctx context.Context, failure *alert.Outage) error {
	if s.isStopped(ctx) {
		return retry.ErrStopped
	}
	if failure == nil {
		failure = &alert.Outage{Endpoint: "?", Err: errors.New("accepted only part of what was sent")}
	}
	if failure.RateLimited && !failure.Paced && s.outage.rateLimitedSince.IsZero() {
		s.outage.rateLimitedSince = time.Now()
	}
	if failure.RateLimited && !s.isRateLimitOutage(failure) {
		s.waitForRateLimit(ctx, failure)
	} else {
		s.retryQueue.SetProbing(false)
		retry.Sleep(ctx, s.onOutage(failure), failure.Recovered, s.pipeline.tryDestination, s.pipeline.draining.Done())
		s.pipeline.live.set(func(st *Status) { st.DestinationNextTry = time.Time{} })
	}
	if s.isStopped(ctx) {
		return retry.ErrStopped
	}
	return nil
}

// onOutage counts a failed post, reports it in the status, and returns the delay before the next
// try.
func (s *sender) onOutage(failure *alert.Outage) time.Duration {
	now := time.Now()
	s.outage.untested = false
	s.outage.lastStatus = failure.Status
	fault := s.recordPostFailure(ledger.Fault{
		Since:        cmp.Or(s.outage.rateLimitedSince, now),
		Cause:        failure.Cause,
		HTTPStatus:   failure.Status,
		Server:       failure.Endpoint,
		Summary:      outageSummary(failure),
		ResponseText: failure.ResponseText,
		Error:        outageText(failure),
	})

	wait := s.retryDelay(failure, now.Sub(s.outage.lastPostAt))
	// Try once more just before the outage alarm is due, so that no alarm is raised for a
	// destination that has recovered since the last try.
	untilLastTry := s.pipeline.cfg.OutageAlertAfter - mirror.LastRetryMargin - fault.Lasted
	if untilLastTry > 0 && !failure.RateLimited && !failure.SelfImposed {
		wait = min(wait, max(untilLastTry, rejections.MinPause))
	}
	s.outage.failedPosts++
	nextTry := now.Add(wait)
	if failure.SelfImposed { // earlier posts send nothing
		nextTry = now.Add(max(wait, failure.RetryAfter))
	}

	s.pipeline.live.set(func(st *Status) {
		st.DestinationTries = s.outage.failedPosts
		st.DestinationNextTry = nextTry.UTC()
		st.DestinationLogOn = failure.LogOn
	})
	return wait
}

func outageText(o *alert.Outage) string { return o.DisplayName() + " is down: " + o.Err.Error() }

// outageSummary describes the outage in a few words, if it has them.
func outageSummary(o *alert.Outage) string {
	if o.Summary == "" {
		return outageText(o)
	}
	return o.DisplayName() + " " + o.Summary
}

// retryDelay returns how long to wait after a failed post, given how long that post took. The
// destination may request a longer delay, but only up to UpperBackoff: a longer one is probably a
// proxy's mistake.
func (s *sender) retryDelay(failure *alert.Outage, took time.Duration) time.Duration {
	d := s.retryQueue.Pause(s.outage.failedPosts)
	d = max(d-took, min(d, rejections.MinPause))
	return max(d, min(failure.RetryAfter, s.pipeline.cfg.UpperBackoff))
}

// onDestinationUp ends the destination's faults, because it has proven its recovery.
func (s *sender) onDestinationUp() {
	s.outage.isTestDue = false
	s.resumePosting()
	s.endPostFault()
	s.pipeline.live.editFaults(func(f *ledger.Faults) { f.Connect = ledger.Fault{} })
}

// resumePosting ends the run of failed posts, if there is one.
func (s *sender) resumePosting() {
	postsFailed := s.outage.failedPosts > 0
	s.outage.failedPosts = 0
	s.outage.untested = false
	s.outage.rateLimitedSince = time.Time{}
	s.retryQueue.SetProbing(false)
	s.pipeline.live.set(func(st *Status) {
		st.DestinationTries = 0
		st.DestinationLogOn = 0
		st.DestinationNextTry = time.Time{}
	})
	if !postsFailed {
		return
	}

	now := time.Now()
	s.recordOutage(now)
	s.pipeline.firing.onOutageEnded()
	s.selfEvents.MarkRecovered(now)
	s.updateGate()
}

// updateGate pauses the reader while the destination is down or the retry queue is full, and
// resumes it otherwise. If the events may be at fault instead of the destination, the reader
// continues, because posting other alerts shows which of the two it is.
func (s *sender) updateGate() {
	certainlyDown := s.outage.failedPosts > 0 && !s.retryQueue.Probing()
	s.gate.setShut(certainlyDown || s.retryQueueFull())
}
