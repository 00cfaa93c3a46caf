package pipeline

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/rejections"
)

// drainPostTimeout is how long a graceful stop (Pipeline.Drain) waits for a post if the previous
// post got no response. A post that hangs must not delay a planned failover, or new settings that
// correct the destination's address.
const drainPostTimeout = time.Second

// outageState describes the current run of failed posts to the destination.
type outageState struct {
	failedPosts int // consecutive posts that no endpoint accepted
	lastStatus  int // HTTP status of the last failed post; 0 if it got no response
	// downSince is when the outage began, or zero. It keeps its monotonic clock reading, so that
	// setting the wall clock back does not delay the alarm.
	downSince time.Time
	// rateLimitedSince is the time of the first HTTP 429 since an event was last accepted. It is
	// zero once no changes are waiting.
	rateLimitedSince time.Time
	lastPostAt       time.Time // when the last post began, whether or not it failed
	summary          string    // why the last post failed, in a few words
	lastEndpoint     string    // endpoint of the last failed post
	loggedError      string    // the last error that was logged, to avoid repeating it
}

// isDown reports whether the destination counts as down.
func (o *outageState) isDown() bool { return o.failedPosts > 0 }

// isUnresponsive reports whether the destination is down and sent no response to the last post.
func (o *outageState) isUnresponsive() bool { return o.isDown() && o.lastStatus == 0 }

// rejectsCredentials reports whether the destination is down because it rejects the credentials.
func (o *outageState) rejectsCredentials() bool {
	rejected := o.lastStatus == http.StatusUnauthorized || o.lastStatus == http.StatusForbidden
	return o.isDown() && rejected
}

// storeFailure stores the details of a failed post, and returns its error text. The first
// failure starts the outage.
func (o *outageState) storeFailure(failure *alert.Outage, now time.Time, log hclog.Logger) string {
	if o.downSince.IsZero() {
		o.downSince = cmp.Or(o.rateLimitedSince, now)
	}
	text := failure.DisplayName() + " is down: " + failure.Err.Error()
	if text != o.loggedError {
		o.loggedError = text
		log.Debug("the destination is down", "lam", failure.Endpoint, "error", failure.Err)
	}
	summary := text
	if failure.Summary != "" {
		summary = failure.DisplayName() + " " + failure.Summary
	}
	o.summary = summary
	o.lastEndpoint = failure.Endpoint
	o.lastStatus = failure.Status
	return text
}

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
	text := s.outage.storeFailure(failure, now, s.log)
	wait := s.retryDelay(failure, now.Sub(s.outage.lastPostAt))
	// Try once more just before the outage alarm is due, so that no alarm is raised for a
	// destination that has recovered since the last try.
	untilLastTry := s.pipeline.cfg.OutageAlertAfter - lastRetryMargin -
		now.Sub(s.outage.downSince) - s.pipeline.Status().EarlierOutages.Destination
	if untilLastTry > 0 && !failure.RateLimited && !failure.SelfImposed {
		wait = min(wait, max(untilLastTry, rejections.MinPause))
	}
	s.outage.failedPosts++
	nextTry := now.Add(wait)
	if failure.LogOn > 0 { // earlier posts send nothing, and only look for a new password
		nextTry = now.Add(max(wait, failure.RetryAfter))
	}

	s.pipeline.live.setError(errorOfDestination, text)
	s.pipeline.live.set(func(st *Status) {
		st.DestinationDownSince = s.outage.downSince.UTC()
		st.DestinationErrorSummary = s.outage.summary
		st.DestinationCause = failure.Cause
		st.LastEndpoint = failure.Endpoint
		st.DestinationResponseText = failure.ResponseText
		st.DestinationTries = s.outage.failedPosts
		st.DestinationHTTPStatus = failure.Status
		st.DestinationLastTry = s.outage.lastPostAt
		st.DestinationNextTry = nextTry.UTC()
		st.DestinationLogOn = failure.LogOn
		st.DestinationUntested = false
	})
	return wait
}

// retryDelay returns how long to wait after a failed post, given how long that post took. The
// destination may request a longer delay, but only up to UpperBackoff: a longer one is probably a
// proxy's mistake.
func (s *sender) retryDelay(failure *alert.Outage, took time.Duration) time.Duration {
	d := s.retryQueue.Pause(s.outage.failedPosts)
	d = max(d-took, min(d, rejections.MinPause))
	return max(d, min(failure.RetryAfter, s.pipeline.cfg.UpperBackoff))
}

// postTestEvent posts a harmless event if the destination may be down and no other event is
// waiting. Otherwise the pipeline would not notice that the destination has recovered.
//
// Some destinations, such as chats and webhooks with a Mapping, get no test event, or its result
// proves nothing. Their outage counts as over once no event is waiting, and the next alert shows
// whether they are still down. For example, if new settings filter out the only waiting alert, the
// new pipeline clears the alarm about the outage.
func (s *sender) postTestEvent(ctx context.Context) error {
	mayBeDown := s.outage.isDown() || s.isUnreachablePager()
	if !mayBeDown || s.selfEvents.retryPending || s.retryQueue.HasProbe() || s.awaitsNewCredentials() {
		return nil
	}
	if body := s.testEvent(); len(body) > 0 {
		if pending, delivery := s.post(ctx, []alert.Event{
			{Kind: alarms.KindTest, Body: body, Precaution: true},
		}); len(pending) > 0 {
			return s.waitForDestination(ctx, delivery.Err)
		}
	}
	if s.outage.isDown() {
		s.pipeline.sink.ForgetFailure()
		s.onDestinationUp(false)
	}
	return nil
}

// awaitsNewCredentials reports whether the destination is a pager that has rejected the credentials
// and gets no test events. Wrong credentials do not fix themselves, so the outage lasts until an
// event is accepted or the settings change.
func (s *sender) awaitsNewCredentials() bool {
	return s.outage.rejectsCredentials() && s.pipeline.policy.IsPager && !s.pipeline.policy.TestEventsInOutage
}

// isUnreachablePager reports whether the destination is a pager that accepts test events and fails
// its connection tests. Only a failed post starts an outage and leads to its alarm, and a pager may
// get no post all day. So it is sent a test event. Otherwise its outage would be reported only when
// a page is already late.
func (s *sender) isUnreachablePager() bool {
	return s.pipeline.policy.TestEventsInOutage && s.pipeline.isUnreachable != nil && s.pipeline.isUnreachable()
}

// onDestinationUp ends the outage, if there is one. accepted is false if no accepted event shows
// the recovery: the destination has rejected the posted events but accepts others, or postTestEvent
// could not test it. The recovery is then not logged.
func (s *sender) onDestinationUp(accepted bool) {
	var earlierOutages time.Duration
	if s.outage.isDown() {
		s.pipeline.live.set(func(st *Status) {
			earlierOutages = st.EarlierOutages.Destination
			st.EarlierOutages.Destination = 0
			st.DestinationUntested = false
		})
	}
	s.outage.failedPosts = 0
	s.outage.rateLimitedSince = time.Time{}
	s.retryQueue.SetProbing(false)
	if s.outage.downSince.IsZero() {
		return
	}
	now := time.Now()
	s.recordOutage(now)
	s.pipeline.firing.onOutageEnded()
	if accepted {
		s.log.Debug("the destination accepts events again",
			"after", now.Sub(s.outage.downSince).Round(time.Second).String())
		s.outage.loggedError = ""
	}
	s.selfEvents.MarkRecovered(now)
	// Report the outage unless it ended while alarms were muted. The exact end is unknown: it may
	// be any time after the last failed post. So the time of that post is used.
	if endedInMute := s.pipeline.Status().DestinationLastTry.Before(s.pipeline.AlarmsMutedUntil(now)); !endedInMute {
		s.selfEvents.ScheduleReport(s.outage.downSince.Add(-earlierOutages), now, s.clock.now())
	}

	s.outage.downSince = time.Time{}
	s.updateGate()
	s.pipeline.live.setError(errorOfDestination, "")
	s.pipeline.live.set(func(st *Status) {
		st.DestinationDownSince = time.Time{}
		st.DestinationErrorSummary = ""
		st.DestinationCause = ""
		st.LastEndpoint = ""
		st.DestinationResponseText = ""
		st.DestinationTries = 0
		st.DestinationLogOn = 0
		st.DestinationHTTPStatus = 0
		st.DestinationNextTry = time.Time{}
	})
}

// updateGate pauses the reader while the destination is down or the retry queue is full, and
// resumes it otherwise. If the events may be at fault instead of the destination, the reader
// continues, because posting other alerts shows which of the two it is.
func (s *sender) updateGate() {
	certainlyDown := !s.outage.downSince.IsZero() && !s.retryQueue.Probing()
	s.gate.setShut(certainlyDown || s.retryQueueFull())
}
