package writeback

import (
	"context"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// A rule's next failure raises a new alert only if the previous alert is closed. Until then SCOM
// counts it as a repeat, so a close that has waited would end a failure that its sender never saw.
// Such a close is skipped. A prompt close is not, because a rule that fails every few seconds could
// otherwise never be closed.

// A close is prompt for this long after Request.At. A Conditional close must first be read from its
// destination.
const (
	maxPromptDelay            = 10 * time.Second
	maxPromptConditionalDelay = time.Minute
)

// saveFailureDates remembers when the rules of the alerts last failed. SCOM shows that only until
// the alert's next change, which may be the connector's write of a ticket number. A failure is
// missed if another change hides it before this leader has read the alert.
func (w *Writer) saveFailureDates(snap snapshot) {
	for id, a := range snap.alerts {
		repeatCameLast := a.RepeatCount > 0 && a.LastModifiedBy == "System"
		if repeatCameLast && !a.IsMonitorAlert { // a monitor's repeat count rises without a new fault
			// Count from the end of the query, so that a slow response makes no failure look older.
			age := snap.scomTime(snap.queryStart).Sub(alert.MillisOf(a.LastModified))
			w.failureDates.set(id, time.Now().Add(-age))
		}
	}
}

// skipLateCloses returns the requests that may be written, and the results of the closes that would
// end a later failure.
func (w *Writer) skipLateCloses(
	ctx context.Context, todo []Request, snap snapshot,
) (writable []Request, results []RequestResult, err error) {
	for _, q := range todo {
		a := snap.alerts[q.Alert]
		if !w.endsLaterFailure(q, a) {
			writable = append(writable, q)
			continue
		}
		if err := w.reopenAtDestinations(ctx, q, a); err != nil {
			return nil, results, err
		}
		results = append(results, RequestResult{ID: q.ID, Outcome: RequestSkipped, Reason: alert.SkippedFailedAgain})
	}
	return writable, results, nil
}

// endsLaterFailure reports whether q has waited, and would end a failure that came after it. An
// operator's retry of a parked request keeps its date: that operator has not seen the failure either.
func (w *Writer) endsLaterFailure(q Request, a *alert.Alert) bool {
	if a == nil || !q.endsAlert() || q.needsNoStateChange(a) {
		return false
	}
	promptDelay := maxPromptDelay
	if q.Conditional {
		promptDelay = maxPromptConditionalDelay
	}
	return time.Since(q.At) > promptDelay && w.failureDates.get(a.ID).Sub(q.At) > clockTolerance
}

// endsAlert reports whether q closes or resolves its alert.
func (q Request) endsAlert() bool { return !q.KeepState && q.State >= alert.StateResolved }

// reopenAtDestinations has the alert of a skipped close sent again. The alert has ended where the
// close came from, and the rules for repeats might never reopen it there. If another close of the
// alert waits, that request decides instead.
func (w *Writer) reopenAtDestinations(ctx context.Context, skipped Request, a *alert.Alert) error {
	isAnotherClose := func(q Request) bool { return q.Alert == a.ID && q.ID != skipped.ID && q.endsAlert() }
	if w.sendAgain == nil || slices.ContainsFunc(w.outbox.Waiting(initialScanSize), isAnotherClose) {
		return nil
	}
	return w.retryCommit(ctx, "the request to send an alert again", func() error { return w.sendAgain(ctx, a) })
}
