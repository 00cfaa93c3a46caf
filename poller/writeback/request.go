package writeback

import (
	"context"
	"errors"
	"time"

	"scomconnector/poller/alert"
)

// Request is an accepted request in the outbox to change one alert in SCOM.
type Request struct {
	ID        string // also written to the alert's history, as a mark that proves the write
	Alert     alert.ID
	State     uint8 // the resolution state to set
	KeepState bool  // leave the state as it is
	Comment   string
	Fields    []alert.Field
	At        time.Time // when it was accepted; if Conditional, when the person acted
	// Conditional is set if the request copies a person's action at a destination, such as a pager.
	// Such a request never overrides a change made in SCOM (conditional.go). If it fails, it is
	// skipped, and not parked (set aside for an operator).
	Conditional bool
	// IsFromPage is set if a person has pressed a button on the alert's page. If it fails, it is skipped
	// too, because the page says why. Its result is no echo, because no destination knows of it.
	IsFromPage bool
	// InDoubt is set if a leader has begun to write the request, or may have.
	InDoubt bool
	// SeenModified is the alert's LastModified just before a leader last began to write the
	// request, as committed by Outbox.Begin. It is meaningful only with InDoubt.
	SeenModified alert.Millis

	// duplicates has the IDs of the alert's next requests, as long as they only set the same state.
	// They were accepted before the alert is read, so a read that satisfies this request satisfies
	// them too. Otherwise each would need a query, and a storm of them would delay other alerts.
	duplicates []string
}

// needsSeparateCalls reports whether the request cannot share a write with others.
func (q Request) needsSeparateCalls() bool { return q.KeepState || len(q.Fields) > 0 }

// BegunRequest is a request that is about to be written to SCOM.
type BegunRequest struct {
	ID string
	// SeenModified is the alert's LastModified just before the write. It is zero if SCOM did not
	// return the alert.
	SeenModified alert.Millis
}

// RequestResult is the final result of a request.
type RequestResult struct {
	ID      string
	Outcome Outcome
	// Reason explains the outcome in plain words, in at most 1 KiB. It is always set for a rejected
	// or skipped request. With RequestAlreadyDone, it is set only if SCOM does not know the alert.
	// With RequestDone, it is a warning that the write has undone someone's change of state.
	Reason string
	Alert  *alert.Alert // as it was last read for the request, for its title; nil if SCOM has not returned it
}

// Outcome says how a request was completed. The replicated state stores it as a
// state.RequestOutcome, which has no separate value for RequestSkipped.
type Outcome uint8

// The outcomes of a request.
const (
	RequestDone        Outcome = iota + 1 // SCOM has carried the request out
	RequestAlreadyDone                    // no write was needed, or the alert to close is unknown to SCOM
	RequestRejected                       // the request has failed for good, and is set aside for an operator
	RequestSkipped                        // it was not carried out, and needs no operator
)

// Outbox is the replicated queue of requests to SCOM. It is valid for one term of leadership. Reads
// are local and cheap, and reflect every call of Complete that has returned.
type Outbox interface {
	// Waiting lists up to limit requests that are not completed, oldest first.
	Waiting(limit int) []Request
	// Begin commits that requests are about to be written. From then on, Waiting returns them with
	// InDoubt set, also in later terms.
	Begin(ctx context.Context, begun []BegunRequest) error
	// Complete commits the results of requests, either all of them or none.
	Complete(ctx context.Context, results []RequestResult) error
	// Changed is signalled when there may be new requests. It buffers one signal, which may be
	// spurious.
	Changed() <-chan struct{}
}

// The final errors of an Outbox. Any other error is temporary.
var (
	// ErrTermOver means that this node is no longer leader, or that the outcome of a commit is
	// unknown.
	ErrTermOver = errors.New("term is over")
	// ErrParkedFull means that some or all results were not committed, because the list of parked
	// requests (rejected, and set aside for an operator) is full. Repeating the others is harmless.
	ErrParkedFull = errors.New("parked requests are at their limit")
)

// isFinalCommitError reports whether a commit that failed with err need not be retried.
func isFinalCommitError(err error) bool {
	return errors.Is(err, ErrTermOver) || errors.Is(err, ErrParkedFull)
}
