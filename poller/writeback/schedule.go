package writeback

import (
	"time"

	"scomconnector/poller/alert"
)

// readyRequests lists the requests that a worker may carry out now, oldest first. If slow is set,
// that is the slow worker, and otherwise the main worker. Only the oldest request of each alert is
// listed, so that a close, a reopening and another close arrive in this order. next is when the
// next delayed request becomes ready, or zero if none is delayed.
func (w *Writer) readyRequests(now time.Time, slow bool) (ready []Request, next time.Time) {
	if slow && !w.hasSlowRequests() {
		return nil, time.Time{}
	}
	if !slow {
		w.mu.Lock()
		clear(w.completedBySlow)
		w.mu.Unlock()
	}

	for limit := initialScanSize; ; limit *= 4 {
		waiting := w.outbox.Waiting(limit)
		ready, next = w.selectReady(waiting, now, slow)
		if len(ready) > 0 || len(waiting) < limit {
			return ready, next
		}
	}
}

// hasSlowRequests reports whether any request belongs to the slow worker.
func (w *Writer) hasSlowRequests() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.slowRequests) > 0
}

// selectReady picks the requests that are ready from one listing of the outbox, with the same
// results as readyRequests. A request that an earlier leader may have written is delayed until that
// write would be visible in SCOM.
func (w *Writer) selectReady(waiting []Request, now time.Time, slow bool) (ready []Request, next time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	seen := make(map[alert.ID]bool, len(waiting))
	collecting := map[alert.ID]int{} // index in ready, while only duplicates have followed that request
	for _, req := range waiting {
		if i, ok := collecting[req.Alert]; ok && req.State == ready[i].State && !req.needsSeparateCalls() {
			ready[i].duplicates = append(ready[i].duplicates, req.ID)
			continue
		}
		delete(collecting, req.Alert)
		if seen[req.Alert] {
			continue
		}
		seen[req.Alert] = true
		if w.slowRequests[req.ID] != slow || w.completedBySlow[req.ID] {
			continue
		}

		p := w.progress[req.ID]
		if p == nil && req.InDoubt {
			p = &requestProgress{writeInDoubt: true, fieldsInDoubt: true, notBefore: now.Add(writeVisibleDelay)}
			w.progress[req.ID] = p
		}
		if p == nil || !p.notBefore.After(now) {
			collecting[req.Alert] = len(ready)
			ready = append(ready, req)
		} else if next.IsZero() || p.notBefore.Before(next) {
			next = p.notBefore
		}
	}
	return ready, next
}

// chooseGroup returns the first ready request, and the others that can share its write.
func (w *Writer) chooseGroup(ready []Request) []Request {
	first := ready[0]
	_, maxSize := w.resultAndGroupLimit(first)
	group := ready[:1:1]
	if first.needsSeparateCalls() {
		return group
	}

	bytesLeft := maxCommentBytes - len(historyComment(group))
	for _, req := range ready[1:] {
		size := len(historyComment([]Request{{ID: req.ID}})) + 1
		if len(group) >= maxSize || size > bytesLeft {
			break
		}
		result, limit := w.resultAndGroupLimit(req)
		sameChange := req.State == first.State && req.Comment == first.Comment
		if !sameChange || req.needsSeparateCalls() || result != nil || limit <= len(group) {
			continue
		}
		group = append(group, req)
		bytesLeft -= size
		maxSize = min(maxSize, limit)
	}
	return group
}
