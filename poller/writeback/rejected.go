package writeback

import (
	"cmp"
	"context"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

const (
	maxUnknownRejections = 3               // attempts for a request that gets rejections of an unknown kind
	retryDelay           = 2 * time.Second // pause between such attempts, and before other rechecks

	// recentSuccessAge is how long a successful request counts as evidence that SCOM works.
	recentSuccessAge = 10 * time.Minute

	// An error response from SCOM that the connector does not recognize may be a rejection or an
	// outage. It counts as a rejection after errorTimeoutIfOthersWork if SCOM has carried out
	// another request meanwhile, and otherwise after errorTimeout.
	errorTimeoutIfOthersWork = 10 * time.Minute
	errorTimeout             = time.Hour
)

// handleRejection decides about a request that SCOM has rejected. It returns the request's result,
// or none if the request is retried later. A rejection that says that the alert does not exist is
// believed only if the query did not return the alert either.
func (w *Writer) handleRejection(
	ctx context.Context, req Request, rejection alert.WriteRejection, snap snapshot,
) ([]RequestResult, error) {
	p := w.progressOf(req.ID)
	retryAfter := func(d time.Duration) ([]RequestResult, error) {
		p.notBefore = time.Now().Add(d)
		w.status.setNote(req.ID, "SCOM rejects it for now: "+rejection.Text)
		return nil, nil
	}

	switch {
	case rejection.Kind == alert.RejectionTransient && w.isHopeless(p):
		return []RequestResult{rejectedResult(req, "for a day, while others were carried out: "+rejection.Text)}, nil
	case rejection.Kind == alert.RejectionTransient:
		p.transientRejections++
		return retryAfter(retry.Backoff(w.cfg.LowerBackoff, w.cfg.UpperBackoff, p.transientRejections-1, w.rand(), 0))
	case rejection.Kind == alert.RejectionUnhealthy && w.cfg.ResetMonitors &&
		req.State == alert.StateClosed && !req.isOldResolve():
		return w.resetMonitor(ctx, req, rejection, retryAfter)
	case rejection.Kind == alert.RejectionUnhealthy:
		return []RequestResult{rejectedResult(req, unhealthyReason(rejection.Text))}, nil
	}

	p.transientRejections = 0
	if !snap.contains(req.Alert) {
		return w.handleAbsentAlert(req, rejection, snap), nil
	}
	p.groupLimit = 1
	p.unknownRejections++
	if p.unknownRejections < maxUnknownRejections {
		return retryAfter(retryDelay)
	}
	return []RequestResult{rejectedResult(req, rejection.Text)}, nil
}

// unhealthyReason returns the reason for a close that an unhealthy monitor has prevented. The text
// always contains alert.SkippedUnhealthy, by which other code recognises it.
func unhealthyReason(reason string) string {
	if strings.Contains(truncate(reason, maxReasonBytes), alert.SkippedUnhealthy) {
		return reason
	}
	return "its monitor is " + alert.SkippedUnhealthy + ": " + reason
}

// isHopeless reports whether a request has failed for a day while other requests succeed. The day
// is counted from the first call of isHopeless for the request.
func (w *Writer) isHopeless(p *requestProgress) bool {
	p.failingSince = cmp.Or(p.failingSince, time.Now())
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Since(p.failingSince) >= giveUpTimeout && time.Since(w.lastSuccess) < recentSuccessAge
}

// trackErrorResponse records the error of a call that covered n alerts. It reports whether SCOM has
// responded with errors for so long that the request must count as rejected. That requires n to be
// 1, since otherwise another alert may be the cause.
func (w *Writer) trackErrorResponse(p *requestProgress, n int, err error) bool {
	if !alert.AsFault(err).Rejected {
		p.errorsSince = time.Time{}
		return false
	}
	p.errorsSince = cmp.Or(p.errorsSince, time.Now())
	w.mu.Lock()
	defer w.mu.Unlock()
	since := time.Since(p.errorsSince)
	whileOthersSucceed := since >= errorTimeoutIfOthersWork && w.lastSuccess.After(p.errorsSince)
	return n == 1 && (since >= errorTimeout || whileOthersSucceed)
}

// recordSuccess records that SCOM has just accepted the write of a state or comment.
func (w *Writer) recordSuccess() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastSuccess = time.Now()
}
