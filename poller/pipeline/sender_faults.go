package pipeline

import (
	"context"
	"net/http"
	"slices"
	"time"

	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/ledger"
)

// This file begins and ends the faults of the destination (see ledger.Faults). A fault ends only
// with proof: the step that failed has succeeded, or the destination's settings have changed. That
// step is a page, or any post including a test event, or a probe, or the connection. So a fault can
// outlast the run of failed posts (outageState), which also ends when nothing is left to post.

// recordPostFailure begins or continues the fault of the posts.
func (s *sender) recordPostFailure(failure ledger.Fault) ledger.Fault {
	failure.LastTry = s.outage.lastPostAt
	return s.pipeline.live.editFaults(func(f *ledger.Faults) {
		failure.URLStatus = f.Post.URLStatus
		failure.Settings = s.pipeline.settingsChecksum
		recordFailure(&f.Post, failure)
	}).Post
}

// isPage reports whether the event would open an alert at a pager, or page for it again.
func (s *sender) isPage(e *alert.Event) bool {
	policy := &s.pipeline.policy
	isOpenAlert := policy.IsPager() && e.Kind == "" && !policy.IsEndState(e.State)
	mayPage := e.Pages || !e.IsUpdate
	return isOpenAlert && mayPage
}

// recordRejectedPage begins or continues the fault of the pages. One rejected alert may be
// malformed. The pager is down once it rejects a second alert, and has accepted none in between.
func (s *sender) recordRejectedPage(id alert.ID, rejection alert.Rejection) {
	failure := ledger.Fault{
		Since:        time.Now(),
		HTTPStatus:   rejection.Status,
		Settings:     s.pipeline.settingsChecksum,
		LastTry:      s.outage.lastPostAt,
		Server:       rejection.Endpoint,
		Summary:      rejection.Summary,
		ResponseText: rejection.ResponseText,
	}
	s.pipeline.live.editFaults(func(f *ledger.Faults) {
		if !f.Page.IsActive() || f.Page.OnlyAlert == id {
			failure.OnlyAlert = id
			failure.Unconfirmed = true
		} else {
			failure.Cause = alert.CauseEndpointRejectsAll.ForNonLAM()
		}
		recordFailure(&f.Page, failure)
	})
	s.outage.isTestDue = true
}

// recordFailedPage begins the fault of the pages if one of them is among the failed events, and the
// failure is not of a kind that passes by itself. A test event or a close can end the outage, but a
// web firewall may block only the alerts. Further pages of the same outage do not confirm the fault,
// because an ordinary outage fails them all.
func (s *sender) recordFailedPage(failed []alert.Event, outage *alert.Outage) {
	i := slices.IndexFunc(failed, func(e alert.Event) bool { return s.isPage(&e) })
	faults := s.pipeline.live.faults()
	isSameOutage := faults.Page.IsActive() && faults.Post.IsActive()
	if i < 0 || outage == nil || isSameOutage {
		return
	}
	mayPass := ledger.Fault{HTTPStatus: outage.Status}.MayPassByItself()
	isAboutCredentials := outage.Status == http.StatusUnauthorized // a test event uses the same ones
	if !mayPass && !isAboutCredentials {
		s.recordRejectedPage(failed[i].ID, alert.Rejection{
			Endpoint:     outage.Endpoint,
			Status:       outage.Status,
			ResponseText: outage.ResponseText,
			Summary:      outageSummary(outage),
		})
	}
}

// endPageFault ends the fault of the pages, if there is one and the accepted event is a page.
func (s *sender) endPageFault(accepted *alert.Event) {
	live := &s.pipeline.live
	if !s.isPage(accepted) || !live.faults().Page.IsActive() {
		return
	}
	live.editFaults(func(f *ledger.Faults) { f.Page = ledger.Fault{} })
	if s.pipeline.onRecovery != nil {
		s.pipeline.onRecovery()
	}
}

// endPageFaultIfAccepted calls endPageFault for each accepted event of a post.
func (s *sender) endPageFaultIfAccepted(posted []alert.Event, delivery alert.Delivery) {
	for i, result := range delivery.Results {
		if result == alert.EventAccepted {
			s.endPageFault(&posted[i])
		}
	}
}

// endPostFault ends the fault of the posts, if there is one, and schedules its report.
func (s *sender) endPostFault() {
	live := &s.pipeline.live
	fault := live.faults().Post
	if !fault.IsActive() {
		return
	}
	live.editFaults(func(f *ledger.Faults) { f.Post = ledger.Fault{} })
	s.retryQueue.EndPause()
	if s.pipeline.onRecovery != nil {
		s.pipeline.onRecovery()
	}

	// Report an outage that this pipeline has seen, unless it ended while alarms were muted. The
	// exact end is unknown: it may be any time after the last failed post. So that time is used.
	now := time.Now()
	if fault.LastTry.After(s.pipeline.AlarmsMutedUntil(now)) {
		s.selfEvents.ScheduleReport(now.Add(-fault.Lasted), now, s.clock.Now())
	}
}

// endFaultsIfProven ends the destination's faults if the result of a post proves its recovery. A
// destination that rejects some events and accepts others is up.
func (s *sender) endFaultsIfProven(events []alert.Event, delivery alert.Delivery) {
	fault := s.pipeline.live.editFaults(func(f *ledger.Faults) { f.Post.URLStatus = delivery.FailedURLStatus }).Post
	accepted := slices.Contains(delivery.Results, alert.EventAccepted) && !delivery.OnlyClosesWork
	acceptsOthers := slices.ContainsFunc(delivery.Rejections, func(r alert.Rejection) bool { return !r.Unproven })
	// A working receiver may respond to the close of an unknown alert with 404, but so does a wrong
	// address. A waiting alert would be better evidence.
	got404 := slices.Equal(delivery.Results, []alert.EventResult{alert.EventUnneeded}) && events[0].Precaution &&
		s.pipeline.policy.Ends != decide.EndsNotSent
	trusts404 := fault.IsActive() && fault.HTTPStatus != http.StatusNotFound && fault.URLStatus == 0
	if accepted || acceptsOthers {
		s.onDestinationUp()
	} else if got404 && trusts404 && !s.retryQueue.HasProbe() {
		s.pipeline.sink.ForgetFailure()
		s.onDestinationUp()
	}
}

// applyConnectionTests updates the fault of the connection tests, and returns their result.
func (s *sender) applyConnectionTests() (unreachable, connects bool) {
	if s.pipeline.connection == nil {
		return false, false
	}
	failure, connects := s.pipeline.connection()
	unreachable = !failure.Since.IsZero()
	s.pipeline.live.editFaults(func(f *ledger.Faults) {
		if unreachable {
			recordFailure(&f.Connect, failure)
		} else if connects {
			f.Connect = ledger.Fault{}
		}
	})
	return unreachable, connects
}

// checkDestination looks for a fault or a recovery that no alert will show, because none is waiting.
func (s *sender) checkDestination(ctx context.Context) error {
	unreachable, connects := s.applyConnectionTests()
	if s.selfEvents.retryPending || s.retryQueue.HasProbe() {
		return nil
	}
	if s.needsTest(unreachable) {
		if err := s.testDestination(ctx); err != nil {
			return err
		}
	}

	fault := s.pipeline.live.faults().Post
	switch {
	case !fault.IsActive(), s.outage.isDown(), !s.caughtUp:
	case connects && fault.Cause.IsNoConnection() && fault.URLStatus == 0, s.probeProvesRecovery(ctx, fault):
		s.endPostFault()
	case fault.MayPassByItself():
		s.pipeline.live.editFaults(func(f *ledger.Faults) { f.Post.Unconfirmed = true })
	}
	return nil
}

// probeProvesRecovery probes a destination that was unavailable, once in each retestInterval. Any
// other fault may concern only requests with events.
func (s *sender) probeProvesRecovery(ctx context.Context, fault ledger.Fault) bool {
	wasUnavailable := alert.MeansUnavailable(fault.HTTPStatus) && fault.URLStatus == 0
	if !wasUnavailable || time.Since(s.outage.lastPostAt) < retestInterval {
		return false
	}
	s.outage.lastPostAt = time.Now()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.pipeline.draining, cancel)()
	return s.pipeline.sink.Probe(ctx)
}

// testDestination posts a harmless event. A pager that has rejected an alert, and rejects that event
// too, is down.
//
// Some destinations, such as chats and webhooks with a Mapping, get no test event, or its result
// proves nothing. The sender then returns to normal posts, but the fault stays until one of them is
// accepted, or the settings change.
func (s *sender) testDestination(ctx context.Context) error {
	s.outage.isTestDue = false
	testRejected := false
	if body := s.testEvent(); len(body) > 0 {
		pending, delivery := s.post(ctx, []alert.Event{{Kind: alarms.KindTest, Body: body, Precaution: true}})
		if len(pending) > 0 {
			return s.waitForDestination(ctx, delivery.Err)
		}
		testRejected = len(delivery.Rejections) > 0
	}
	if s.outage.isDown() {
		s.pipeline.sink.ForgetFailure()
		s.resumePosting()
	}

	faults := s.pipeline.live.faults()
	if testRejected && faults.Page.IsActive() {
		s.recordPostFailure(ledger.Fault{
			Since:        time.Now(),
			Cause:        alert.CauseEndpointRejectsAll.ForNonLAM(),
			HTTPStatus:   faults.Page.HTTPStatus,
			Server:       faults.Page.Server,
			Summary:      faults.Page.Summary,
			ResponseText: faults.Page.ResponseText,
		})
	} else if !testRejected && faults.Post.Settings != s.pipeline.settingsChecksum {
		s.endPostFault()
	}
	return nil
}

// needsTest reports whether a test event is due. A pager may get no post all day, and only a failed
// post leads to an alarm. So a pager is also tested while its connection tests fail, when it has
// rejected an alert, and for as long as it has a fault that a test could end.
func (s *sender) needsTest(unreachable bool) bool {
	if s.outage.isDown() || s.outage.isTestDue {
		return true
	}
	fault := s.pipeline.live.faults().Post
	isRetestDue := fault.IsActive() && fault.URLStatus == 0 && time.Since(s.outage.lastPostAt) >= retestInterval
	return s.pipeline.policy.TestEventsInOutage() && (unreachable || isRetestDue)
}

// retestInterval is the pause between the test events of a pager that responds, but accepts no
// alerts.
const retestInterval = 15 * time.Second
