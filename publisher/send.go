package publisher

import (
	"context"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// postPiece sends one piece, and records the results of its events as far as the response decides
// them.
func (a *attempt) postPiece(ctx context.Context, ep *endpoint, piece []int, timeout time.Duration) result {
	out := a.sendPiece(ctx, ep, piece, timeout)
	if out.unconfirmed() {
		a.unconfirmed = append(a.unconfirmed, piece...)
	}
	if out.class == classAccepted {
		a.accept(ep, piece, out)
		a.quoteReceipt(ep, piece, out)
	} else if len(piece) == 1 && a.decideStrict(ep, piece[0], out) {
		out.class = classDecided
	}
	return out
}

// These limits keep a storm of alerts from paying for the redaction and the storage of each
// response.
const (
	maxQuotedReceipts = 10      // for one batch
	maxReceiptBytes   = 2 << 10 // of the text that is redacted
	maxReceiptLength  = 120     // of the quote, in characters
)

// quoteReceipt keeps the start of the response with which ep has accepted a piece.
func (a *attempt) quoteReceipt(ep *endpoint, piece []int, out result) {
	if !a.dest.format.QuotesReceipts || len(out.receipt) == 0 || a.quotedReceipts == maxQuotedReceipts {
		return
	}
	if a.receipts == nil {
		a.receipts = make([]string, len(a.batch))
	}
	a.quotedReceipts++

	start := out.receipt[:min(len(out.receipt), maxReceiptBytes)]
	quote := human.Clip(quoteResponse(start, out.isHTML, out.status, ep.secrets()), maxReceiptLength)
	for _, i := range piece {
		a.receipts[i] = quote
	}
}

// sendOnce posts the picked events of batch, and updates the metrics and the endpoint's state.
func (a *attempt) sendOnce(
	ctx context.Context, ep *endpoint, batch []alert.Event, pick []int, timeout time.Duration,
) result {
	if a.dest.format.AcceptsEmpty && batch[pick[0]].Kind == KindTest {
		pick = nil
	}

	size := a.dest.format.size(batch, pick)
	out := a.dest.post(ctx, ep, batch, pick, timeout)
	ep.slowStart.observe(len(pick), out, a.dest.cfg.ResponseTimeout, time.Now())
	a.dest.metrics.observe(a.dest.cfg.Name, out, size)
	if a.dest.log.IsDebug() {
		a.dest.log.Debug("posted to a server", "lam", ep.name, "events", len(pick), "bytes", size, "outcome",
			string(out.label), "status", out.status,
			"took", out.latency.Round(time.Millisecond).String(), "answer", out.responseOrError())
	}

	if out.overlapsFailure && !out.paused {
		return out
	}
	ep.lastResult = out
	ep.trackURLFailure(out, a.dest.format.goesToCloseURL(batch, pick))
	if out.class == classAccepted && a.provesEndpoint(ep, batch, pick) {
		ep.blanketRejection = blanketRejection{}
		ep.invalidAlerts = nil
		ep.recordSuccess(a.dest.log, time.Now(), out.latency)
	}
	return out
}

const (
	// defaultRetryAfter is the pause after a 429 without Retry-After.
	defaultRetryAfter = time.Second
	// maxReportDelay and maxRateLimitWait apply during a search: the series of smaller requests
	// that finds out which events of a rejected batch are at fault (see search.go).
	//
	// maxReportDelay is how long a search may wait out rate limits while it holds results, which
	// the caller has to commit.
	maxReportDelay = 30 * time.Second
	// maxRateLimitWait is how long a search repeats one request that gets 429. It outlasts a
	// per-minute quota.
	maxRateLimitWait = 2 * time.Minute
)

// send sends one request, unless the endpoint has requested a pause, a rate limit applies, or the
// caller is draining. During a search for the events at fault, it waits out a rate limit and
// repeats the request.
func (a *attempt) send(ctx context.Context, ep *endpoint, batch []alert.Event, pick []int, timeout time.Duration) result {
	if a.rateLimit != nil && a.rateLimit.endpoint == ep {
		return a.rateLimit.result
	}
	if out := ep.lastResult; !a.dest.pauseEndRequested.Swap(false) && time.Now().Before(out.notBefore) {
		out.unsent = true
		out.retryAfter = time.Until(out.notBefore)
		return out
	}

	for began := time.Now(); ; {
		if a.checkDraining() {
			return result{class: classDown}
		}
		endRequest, ok := a.awaitPace(ctx, ep)
		if !ok {
			return a.rateLimit.result
		}
		out := a.sendOnce(ctx, ep, batch, pick, timeout)
		endRequest()
		if !out.rateLimited() {
			return out
		}
		if !a.mayWaitOutRateLimit() || time.Since(began) >= maxRateLimitWait || !a.wait(ctx, ep, out) {
			a.rateLimit = &endpointFailure{endpoint: ep, result: out}
			ep.mu.Lock()
			ep.health.limitedUntil = time.Now().Add(min(out.retryAfter, maxRequestedPause))
			ep.mu.Unlock()
			return out
		}
	}
}

// checkDraining reports whether the caller is draining, in which case no further request may begin.
// Once true, the result stays true.
func (a *attempt) checkDraining() bool {
	if !a.drained && a.options.Draining != nil {
		a.drained = a.options.Draining()
	}
	return a.drained
}

// awaitPace waits until MaxRequestsPerMinute allows a request. Call end after the request. If
// options.Wait is nil or gives up, awaitPace marks the attempt as rate-limited and returns false.
func (a *attempt) awaitPace(ctx context.Context, ep *endpoint) (end func(), ok bool) {
	for {
		end, wait := a.dest.pace.Begin()
		if end != nil {
			return end, true
		}
		if !a.wait(ctx, ep, pacedResult(wait)) {
			a.rateLimit = &endpointFailure{endpoint: ep, result: pacedResult(wait)}
			return nil, false
		}
	}
}

// wait passes the wait for a rate limit to options.Wait, and reports whether to continue.
func (a *attempt) wait(ctx context.Context, ep *endpoint, limited result) bool {
	a.dest.turn.release()
	defer a.dest.turn.take()
	return a.options.Wait != nil && a.options.Wait(ctx, ep.outage(limited))
}

// pacedResult returns the result of a request that MaxRequestsPerMinute does not allow yet.
func pacedResult(wait time.Duration) result {
	return result{class: classDown, paced: true, retryAfter: wait, summary: "waits for MaxRequestsPerMinute"}
}

// mayWaitOutRateLimit reports whether the attempt may wait for a rate limit to end. Only a search
// waits, and not for long once it has results to report.
func (a *attempt) mayWaitOutRateLimit() bool {
	decided := slices.ContainsFunc(a.results, func(v alert.EventResult) bool { return v != alert.EventPending })
	reportCanWait := !decided || time.Since(a.startedAt) < maxReportDelay
	return a.searching && a.options.Wait != nil && reportCanWait
}
