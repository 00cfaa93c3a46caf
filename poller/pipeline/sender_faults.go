package pipeline

import (
	"context"
	"net/http"
	"slices"
	"time"

	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
	"scomconnector/poller/stored"
)

// This file begins and ends the faults of the destination (see stored.Faults). A fault ends only
// with proof: the request that failed has succeeded, or the destination's settings have changed. So
// it can outlast the run of failed posts (outageState), which also ends when nothing is left to
// post.

// recordPostFailure begins or continues the fault of the posts.
func (s *sender) recordPostFailure(failure stored.Fault) stored.Fault {
	failure.LastTry = s.outage.lastPostAt
	return s.pipeline.live.editFaults(func(f *stored.Faults) {
		failure.URLStatus = f.Post.URLStatus
		failure.Settings = s.pipeline.settingsChecksum
		recordFailure(&f.Post, failure)
	}).Post
}

// endPostFault ends the fault of the posts, if there is one, and schedules its report.
func (s *sender) endPostFault() {
	live := &s.pipeline.live
	fault := live.faults().Post
	if !fault.IsActive() {
		return
	}
	live.editFaults(func(f *stored.Faults) { f.Post = stored.Fault{} })
	live.setError(errorOfDestination, "")
	if s.pipeline.onRecovery != nil {
		s.pipeline.onRecovery()
	}

	// Report an outage that this pipeline has seen, unless it ended while alarms were muted. The
	// exact end is unknown: it may be any time after the last failed post. So that time is used.
	now := time.Now()
	if fault.LastTry.After(s.pipeline.AlarmsMutedUntil(now)) {
		s.selfEvents.ScheduleReport(now.Add(-fault.Lasted), now, s.clock.now())
	}
}

// endFaultsIfProven ends the destination's faults if the result of a post proves its recovery. A
// destination that rejects some events and accepts others is up.
func (s *sender) endFaultsIfProven(events []alert.Event, delivery alert.Delivery) {
	fault := s.pipeline.live.editFaults(func(f *stored.Faults) { f.Post.URLStatus = delivery.FailedURLStatus }).Post
	accepted := slices.Contains(delivery.Results, alert.EventAccepted) && !delivery.OnlyClosesWork
	acceptsOthers := slices.ContainsFunc(delivery.Rejections, func(r alert.Rejection) bool { return !r.Unproven })
	// A working receiver may respond to the close of an unknown alert with 404, but so does a wrong
	// address. A waiting alert would be better evidence.
	got404 := slices.Equal(delivery.Results, []alert.EventResult{alert.EventUnneeded}) && events[0].Precaution &&
		!s.pipeline.policy.CreateOnly
	trusts404 := fault.IsActive() && fault.HTTPStatus != http.StatusNotFound && fault.URLStatus == 0
	if accepted || acceptsOthers {
		s.onDestinationUp()
	} else if got404 && trusts404 && !s.retryQueue.HasProbe() {
		s.pipeline.sink.ForgetFailure()
		s.onDestinationUp()
	}
}

// applyConnectionTests updates the faults from the connection tests. It reports whether these tests
// show an outage.
func (s *sender) applyConnectionTests() (unreachable bool) {
	if s.pipeline.connection == nil {
		return false
	}
	failure, connects := s.pipeline.connection()
	unreachable = !failure.Since.IsZero()
	post := s.pipeline.live.editFaults(func(f *stored.Faults) {
		if unreachable {
			recordFailure(&f.Connect, failure)
		} else if connects {
			f.Connect = stored.Fault{}
		}
	}).Post

	// If the last post got no connection and nothing is left to post, a connection is the proof.
	hung := post.Cause == alert.CauseEndpointServerError || post.Cause == alert.CauseEndpointServerError.ForNonLAM()
	if connects && post.HTTPStatus == 0 && !hung && s.caughtUp && !s.outage.isDown() {
		s.endPostFault()
	}
	return unreachable
}

// testDestination posts a harmless event if the destination may be down and no other event is
// waiting. Otherwise the pipeline would not notice that the destination has recovered.
//
// Some destinations, such as chats and webhooks with a Mapping, get no test event, or its result
// proves nothing. The sender then returns to normal posts, but the fault stays until one of them is
// accepted.
func (s *sender) testDestination(ctx context.Context) error {
	if !s.needsTest(s.applyConnectionTests()) || s.selfEvents.retryPending || s.retryQueue.HasProbe() {
		return nil
	}
	rejectedPage := s.outage.rejectedPage
	s.outage.rejectedPage = nil
	responds := false
	if body := s.testEvent(); len(body) > 0 {
		pending, delivery := s.post(ctx, []alert.Event{{Kind: alarms.KindTest, Body: body, Precaution: true}})
		if len(pending) > 0 {
			return s.waitForDestination(ctx, delivery.Err)
		}
		responds = len(delivery.Rejections) == 0
	}
	if s.outage.isDown() {
		s.pipeline.sink.ForgetFailure()
		s.resumePosting()
	}

	if rejectedPage != nil && !responds {
		s.recordPostFailure(stored.Fault{
			Since:        time.Now(),
			Cause:        alert.CauseEndpointRejectsAll.ForNonLAM(),
			HTTPStatus:   rejectedPage.Status,
			Server:       rejectedPage.Endpoint,
			ResponseText: rejectedPage.ResponseText,
		})
	} else if s.pipeline.live.faults().Post.Settings != s.pipeline.settingsChecksum {
		s.endPostFault()
	}
	return nil
}

// needsTest reports whether a test event is due. A pager may get no post all day, and only a failed
// post leads to an alarm. So a pager is also tested while its connection tests fail, when it has
// rejected an alert, and for as long as its fault lasts.
func (s *sender) needsTest(unreachable bool) bool {
	if s.outage.isDown() || s.outage.rejectedPage != nil {
		return true
	}
	isRetestDue := s.pipeline.live.faults().Post.IsActive() && time.Since(s.outage.lastPostAt) >= retestInterval
	return s.pipeline.policy.TestEventsInOutage && (unreachable || isRetestDue)
}

// retestInterval is the pause between the test events of a pager that responds, but accepts no
// alerts.
const retestInterval = 15 * time.Second
