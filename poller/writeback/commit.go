package writeback

import (
	"context"
	"errors"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

// maxResultsPerCommit limits the rejections in one call of Outbox.Complete. Even with the longest
// reasons, that stays far below the size limit of a command in the replicated log.
const maxResultsPerCommit = 32

// complete commits the results of requests. It retries until it succeeds or the term is over,
// because a finished write must not be repeated. Committing a rejection parks the request, that is,
// sets it aside for an operator. If no more requests can be parked, the rejection is kept in memory
// and committed later.
func (w *Writer) complete(ctx context.Context, results []RequestResult) error {
	var others, rejected []RequestResult
	for _, result := range results {
		if result.Outcome == RequestRejected {
			rejected = append(rejected, result)
		} else {
			others = append(others, result)
		}
	}

	if len(others) > 0 {
		if err := w.commitResults(ctx, others); err != nil {
			return err
		}
	}

	full := false
	for len(rejected) > 0 {
		n := min(maxResultsPerCommit, len(rejected))
		if full {
			n = 1 // one more may still fit
		}
		err := w.commitResults(ctx, rejected[:n])
		if errors.Is(err, ErrParkedFull) && n > 1 {
			full = true
			continue
		}
		if errors.Is(err, ErrParkedFull) {
			w.deferParking(rejected[0])
		} else if err != nil {
			return err
		} else if w.status.setBlocked("") {
			w.log.Info("rejected close requests can be parked again")
		}
		rejected = rejected[n:]
	}
	return nil
}

// deferParking keeps a rejection in memory for a later commit, because the list of parked
// (rejected) requests is full.
func (w *Writer) deferParking(result RequestResult) {
	p := w.progressOf(result.ID)
	p.pendingResult = &result
	p.notBefore = time.Now().Add(parkRetryDelay)
	w.status.setNote(result.ID, "SCOM rejects it, and the parked requests are at their limit: "+result.Reason)
	const text = "SCOM rejects close requests, and the limit of parked ones is reached: review them with `scomconnector parked list`, then retry or remove them"
	if w.status.setBlocked(text) {
		w.log.Error("a rejected close request cannot be parked", "why", text)
	}
}

// commitResults commits results to the outbox. The caller handles ErrParkedFull.
func (w *Writer) commitResults(ctx context.Context, results []RequestResult) error {
	for i := range results {
		results[i].Alert = w.progressOf(results[i].ID).lastRead
	}
	err := w.retryCommit(ctx, "the outcome of close requests", func() error {
		return retry.CommitAccepted(ctx, func(ctx context.Context) error { return w.outbox.Complete(ctx, results) })
	})
	if err != nil {
		return err
	}
	for _, result := range results {
		w.metrics.completed.WithLabelValues(result.metricLabel()).Inc()
		w.forgetProgress(result.ID)
		w.status.setNote(result.ID, "")
	}
	return nil
}

// commitBegin commits that the requests are about to be written, unless the outbox already knows
// that. A request that sets fields is committed again if its alert's LastModified has changed. A
// write of fields leaves no trace in the alert's history, so only the committed LastModified can
// show later whether the alert has changed since the attempt.
func (w *Writer) commitBegin(ctx context.Context, todo []Request, snap snapshot) error {
	var begun []BegunRequest
	for _, q := range todo {
		b := BegunRequest{ID: q.ID}
		if a := snap.alerts[q.Alert]; a != nil {
			b.SeenModified = alert.MillisOf(a.LastModified)
		}
		seenIsOutdated := q.InDoubt && len(q.Fields) > 0 && !w.progressOf(q.ID).fieldsDone &&
			q.SeenModified != b.SeenModified
		if !q.InDoubt || seenIsOutdated {
			begun = append(begun, b)
		}
	}
	if len(begun) == 0 {
		return nil
	}
	return w.retryCommit(ctx, "the start of close requests", func() error { return w.outbox.Begin(ctx, begun) })
}

// retryCommit calls commit until it succeeds or its error is final. Meanwhile the status shows why
// it fails.
func (w *Writer) retryCommit(ctx context.Context, subject string, commit func() error) error {
	failed := false
	err := retry.UntilCommitted(ctx, commit, isFinalCommitError, func(err error) {
		w.status.setCommitError("the cluster does not record " + subject + ": " + err.Error())
		if !failed { // log only once, since later errors may be worded differently
			w.log.Error("the cluster does not record it; retrying", "what", subject, "error", err)
		}
		failed = true
	})
	if err != nil {
		return err
	}
	w.status.setCommitError("")
	if failed {
		w.log.Info("the cluster records it again", "what", subject)
	}
	return nil
}
