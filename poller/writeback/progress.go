package writeback

import (
	"cmp"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

// requestProgress is what the current leader knows about a request that is not completed yet.
type requestProgress struct {
	writeInDoubt        bool      // a write may have happened, and the alert's history was not read since
	fieldsInDoubt       bool      // the fields may have been written; the alert's history cannot show that
	changedSCOM         bool      // SCOM has made, or may have made, a change for the request
	notBefore           time.Time // the request is not tried again before this time
	groupLimit          int       // maximum number of alerts in a write with this request; zero for no limit
	failedCalls         int       // consecutive calls to SCOM for this request that failed
	failingSince        time.Time // when the first call failed or was transiently rejected
	readFailedAt        time.Time // when a read of only this alert last failed
	absentSince         time.Time // since when SCOM has not returned the alert; zero if it returns it
	unknownRejections   int       // rejections of an unknown kind
	transientRejections int       // consecutive transient rejections
	reset               monitorReset
	lastRead            *alert.Alert
	// errorsSince is when SCOM began to answer every call for this request with an error that does
	// not indicate an outage (alert.Fault.Rejected).
	errorsSince time.Time
	// fieldsDone is set when the fields need no further attempt. If they were not changed,
	// fieldsFailure says why.
	fieldsDone    bool
	fieldsFailure string
	// pendingResult is the request's result while it waits to be committed.
	pendingResult *RequestResult
}

// progressOf returns the progress of the request with this ID, and creates it if there is none.
func (w *Writer) progressOf(id string) *requestProgress {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.progress[id]
	if p == nil {
		p = &requestProgress{}
		w.progress[id] = p
	}
	return p
}

// forgetProgress drops the progress of a completed request.
func (w *Writer) forgetProgress(id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.progress, id)
	if w.slowRequests[id] {
		delete(w.slowRequests, id)
		w.completedBySlow[id] = true
		retry.Wake(w.newWork[0]) // later requests for the same alert go to the main worker
	}
}

// resultAndGroupLimit returns the request's pendingResult, which may be nil, and the maximum number
// of alerts in a write that includes the request.
func (w *Writer) resultAndGroupLimit(q Request) (result *RequestResult, groupLimit int) {
	w.mu.Lock()
	p := w.progress[q.ID]
	w.mu.Unlock()
	if p == nil {
		return nil, maxGroupSize
	}
	return p.pendingResult, cmp.Or(p.groupLimit, maxGroupSize)
}
