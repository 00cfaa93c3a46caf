package pipeline

import (
	"context"
	"errors"
	"iter"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// Workflows caches each alert's workflow, which is SCOM's term for the rule or monitor that raised
// the alert. All pipelines share it. It is safe for concurrent use, and only LookUpWorkflows
// blocks. If the argument knowledge is true, a workflow includes its knowledge article.
type Workflows interface {
	// Workflow returns the cached workflow of an alert, or nil.
	Workflow(id alert.ID, knowledge bool) *alert.Workflow
	// LookUpWorkflows queries SCOM and fills the cache as it goes, even if it then returns an
	// error. It blocks until ctx ends or its own timeouts expire. The caller decides when to retry.
	LookUpWorkflows(ctx context.Context, alerts []alert.WorkflowRef, knowledge bool) error
	// IsPendingOrFailed reports whether the lookup for this alert, or for its rule or monitor, is
	// in progress or has failed.
	IsPendingOrFailed(id alert.ID) bool
	// SuccessfulLookupTime returns the total time spent so far on lookups that succeeded. The
	// reader uses it to discount the time that an alert has queued behind other lookups.
	SuccessfulLookupTime() time.Duration
	// ForgetMissingRules removes from the cache the rules that SCOM did not find.
	ForgetMissingRules()
}

// MaxLookups is the maximum number of alerts in one call of LookUpWorkflows. Their results must fit
// into the cache of Workflows.
const MaxLookups = 5000

// Sink posts events to one destination. A destination is an ordered list of endpoints, of which one
// is in use at a time.
type Sink interface {
	// ForgetFailure makes the last failed Publish stop counting as an outage, although no event has
	// been accepted since.
	ForgetFailure()
	// Probe reports whether the receiver itself responds to a request that leaves no trace. It is false
	// if there is no such request.
	Probe(ctx context.Context) bool
	// Publish sends the batch once: to the endpoint in use and, if that fails, to the others in
	// turn. It splits the batch for an endpoint that accepts only smaller requests. It never gives
	// up on an event: the caller keeps the pending ones and retries them later.
	//
	// Calls overlap only with Deps.InFlightLimit, and never for the same incident.
	//
	// Publish blocks for at most one response timeout per endpoint and split. If ctx ends first, the
	// events stay pending, and Delivery.Err has ctx's error.
	Publish(ctx context.Context, batch []alert.Event, o alert.PublishOptions) alert.Delivery
	// IsRejectionProven reports whether the endpoint that rejected an event has accepted another
	// one since. That distinguishes a broken event from a broken endpoint.
	IsRejectionProven(r alert.Rejection) bool
}

// Encoder turns alerts into events. It has no side effects, and is safe for concurrent use.
type Encoder interface {
	// Wants reports whether the settings Filter, GlobalFilter and Computers select the alert. It is
	// also true if that depends on a workflow that the alert lacks. The result matters only for
	// alerts that the destination does not have.
	Wants(a *alert.Alert) bool
	// Append and AppendSelfEvent append one JSON object of at most the configured size. If
	// necessary, they shorten long fields and mark the event as shortened. They return an error if
	// that is not enough.
	Append(dst []byte, a *alert.Alert) ([]byte, error)
	AppendSelfEvent(dst []byte, o alert.SelfEvent) ([]byte, error)
	// HasEnded reports whether an event ends its alert at a destination that forgets alerts unless
	// they are refreshed. The Mapping may decide that.
	HasEnded(event []byte) bool
	// SeverityIn returns the severity in an encoded event, for alert.Facts.EventSeverity.
	SeverityIn(event []byte) int
	// Identity returns the data that must be kept about an open alert, so that AppendVanished can
	// close it if it disappears from SCOM. It is empty if the alert's id is enough.
	Identity(a *alert.Alert) string
	// Key returns the part of an identity by which a pager knows the alert. The Mapping may give
	// several alerts the same key.
	Key(identity string) string
	// Route returns the alert.Alert.Route of a summary that would hold the alert.
	Route(a *alert.Alert) string
	// AppendVanished appends the close of an alert that SCOM no longer returns, so only the version
	// fields of a are set. It returns false if it cannot make an event that matches the alert at
	// the destination.
	AppendVanished(dst []byte, a *alert.Alert, identity string) ([]byte, bool)
}

// Ledger is one pipeline's part of the replicated state. Above all it holds the cursor, and the
// delivered map, which has an entry for each alert.
//
// A Ledger is valid only for the term of leadership in which it was created, and until an operator
// moves the cursor back (a rewind). Commit fails with ErrTermOver once the term is over, and with
// ErrRewound once the cursor was rewound. Reads are local and cheap, and see every Commit that has
// returned.
type Ledger interface {
	// Position returns how far the pipeline has delivered.
	Position() Position
	// Entry returns the alert's entry in the delivered map, or the zero value.
	Entry(id alert.ID) ledger.Entry
	// Open yields the versions in the delivered map that are not closed. The loop must not use the
	// Ledger.
	Open() iter.Seq[ledger.Last]
	// Flags returns the pipeline's flags, whose lists must not be changed.
	Flags() ledger.Flags
	// LastDataLoss returns when data may last have been lost, by a node's clock. The delivered map
	// may be missing alerts that were delivered before then.
	LastDataLoss() time.Time
	// LastMerge returns when a node last rejoined and added its alerts to the delivered map, or
	// zero if none has.
	LastMerge() time.Time
	// RemainingCapacity is how many more ids fit into the delivered map.
	RemainingCapacity() int
	// Alarm reports whether the alarm of this kind is raised and not yet cleared, and whether a post
	// that raises or clears it has begun without a known result.
	Alarm(kind string) (raised, unconfirmed bool)
	// IsParked reports whether an entry with this key is already parked, that is, set aside for an
	// operator.
	IsParked(key alert.ID) bool
	// ParkedEntry returns the complete parked entry with this key.
	ParkedEntry(key alert.ID) (ParkedEntry, bool)
	// Commit applies one update. A large update is stored in several steps with the cursor last, so
	// a failure may leave the earlier steps applied. Its errors are listed below.
	Commit(ctx context.Context, c Commit) error
	// Unpark removes the parked entries of these versions and of older ones. It is cheap if there
	// are none, and returns the errors of Commit.
	Unpark(ctx context.Context, delivered []alert.Version) error
}

// SendRequests is the cluster's list of alerts that an operator wants sent, whatever the Filter
// says. A request is removed by the Commit that stores its alert as sent or parked. Reads are local
// and cheap.
type SendRequests interface {
	// Changed returns a channel that is closed when the next request is added.
	Changed() <-chan struct{}
	// List returns the alerts that are requested.
	List() []alert.ID
	// Cancel removes the requests for alerts that SCOM does not return. It has the errors of
	// Commit.
	Cancel(ctx context.Context, ids []alert.ID) error
}

// Record is the local history of each change's outcome, for operators who trace an alert later.
// Calls may be concurrent, and must not block, because delivery never waits for the record.
type Record interface {
	// Facts returns the details that accompany an alert until its outcome is known. The pipeline
	// adds the time at which it read the alert.
	Facts(a *alert.Alert) alert.Facts
	// AddChange records a change and its outcome. For a change that is not sent, the reader calls
	// it each time SCOM returns that change.
	AddChange(c alert.Change)
}

// Errors of Ledger.Commit. "Nothing was changed" refers to the step that failed, if a large update
// took several.
var (
	// ErrTermOver means that this node is no longer the leader. Nothing was changed.
	ErrTermOver = errors.New("term is over")
	// ErrRewound means that an operator has moved the cursor back, so the rows read so far were
	// chosen by an outdated cursor. Nothing was changed, except that the alerts that Commit.Sent
	// has opened at the destination are marked to be sent again.
	ErrRewound = errors.New("the cursor was rewound")
	// ErrUnknownOutcome means that the commit may or may not have happened. The term is over.
	ErrUnknownOutcome = errors.New("outcome of the commit is unknown")
	// ErrParkedFull means that the destination's parked entries are at their limit. Nothing was
	// changed.
	ErrParkedFull = errors.New("parked entries are at their limit")
	// ErrTooLarge means that one of the parked entries is too large to commit. Nothing was changed.
	ErrTooLarge = errors.New("a parked entry is too large to be recorded")
)

// Position says how far a pipeline has delivered.
type Position struct {
	// Started is false for a pipeline that has never finished its first read.
	Started bool
	// Cursor is the time, by SCOM's clock, up to which all changes are delivered. Only Commit.SetBackTo
	// or a rewind moves it back, and a rewind stops the pipeline.
	Cursor alert.Millis
	// Floor excludes alerts that were last modified before it (see FirstStartNow). Zero excludes
	// nothing.
	Floor alert.Millis
	// EvaluatedUpTo is when the newest alert was raised that the Filter could exclude only after the
	// lookup of its rule. The next leader needs it to know which alerts are new, because the cursor
	// lags too far behind.
	EvaluatedUpTo alert.Millis
	// Rewound is set once an operator has moved the cursor back.
	Rewound bool
}

// Commit is one update of the Ledger.
type Commit struct {
	FirstReadDone bool         // the first read is complete
	Cursor        alert.Millis // the new cursor; ignored if it is zero or before the current one
	Floor         alert.Millis // see Position.Floor; used only with FirstReadDone
	EvaluatedUpTo alert.Millis // see Position.EvaluatedUpTo; ignored if it is before the current one
	SetBackTo     alert.Millis // lowers the times of the Position to this time, unless it is zero

	Sent []ledger.Last // versions that the destination has accepted
	// Handled are versions that enter the delivered map like Sent, but do not count as delivered.
	// They are parked, need no post, were sent as reminders, or are marks (see package decide).
	Handled []ledger.Last
	// Overwrites makes the versions replace even newer ones. Alerts without a version are then ignored.
	Overwrites bool
	Baselines  []ledger.BaselineUpdate
	// ForgetBefore allows the delivered map to drop the closed versions that were last modified before
	// it, and the baselines that have expired by then.
	ForgetBefore alert.Millis
	Parked       []ParkedEntry

	// Raised and Cleared are the kinds of the alarms whose raise or clear was sent. Unconfirmed are
	// those whose raise or clear is about to be sent.
	Raised, Cleared, Unconfirmed []string
	Flags                        *ledger.FlagEdit // may be nil
}

// ParkedEntry is an event or row that the pipeline has given up delivering. It is kept for an
// operator to retry or remove.
type ParkedEntry struct {
	Key          alert.ID // identifies the entry; the same failure of the same row gets the same key
	Version      alert.Version
	At           time.Time
	Reason       string // why it was parked, in plain words
	Endpoint     string // the endpoint that rejected the event; empty if the row was never posted
	Status       int    // HTTP status of the rejection; 0 if there was no response
	ResponseText string // the endpoint's response, at most 1 KiB
	Payload      []byte // the event, or the row
}
