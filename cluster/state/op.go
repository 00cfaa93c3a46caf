package state

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// Op is one change to the state.
type Op interface{ kind() opKind }

// opKind identifies the type of an Op in an encoded command.
type opKind byte

// Command is an entry of the log: an Op, and the token of the term in which it was proposed.
type Command struct {
	Token Token
	Op    Op
}

// Result is the outcome of applying one command.
type Result struct {
	// Err is one of this package's rejections, or nil.
	Err error
	// Version is the version of the settings in use after a SetConfig or AdoptSettings.
	Version uint64
	// ID is the ID under which an Accept's request is carried out.
	ID string
}

// TermStart begins a term. It is the only op with a new token, and is rejected unless that token is
// greater than the current one. The first TermStart also sets the cluster's ID.
type TermStart struct {
	Node      string
	ClusterID string // used only if the state has no ID yet
	Cause     string // a cluster.Cause
	Reason    string // why leadership changed, for operators
	At        time.Time
}

// Commit records a pipeline's progress, and creates the pipeline if necessary. It mirrors
// pipeline.Commit.
type Commit struct {
	Pipeline string
	// Rewinds is PipelineInfo.Rewinds at the time when the proposer read its position. After
	// another rewind the commit is rejected with ErrRewound, because it would skip the alerts that
	// are to be sent again.
	Rewinds uint64

	Start         bool         // the first read is complete
	Cursor        alert.Millis // the new cursor; ignored if it is zero or before the current one
	Floor         alert.Millis // see pipeline.Position; used only with the first Start
	EvaluatedUpTo alert.Millis // see pipeline.Position; ignored if it is before the current one
	SetBack       alert.Millis // lowers the three times above to this time, unless it is zero

	Sent      []ledger.Last // versions that the destination has accepted
	Handled   []ledger.Last // recorded like Sent, but not counted as accepted
	Baselines []ledger.BaselineUpdate
	// Overwrites makes the versions replace even newer ones. Alerts without a version are then ignored.
	Overwrites bool
	Forget     alert.Millis // closed versions and baselines that expire before this time are dropped
	Parked     []Parked

	// Unconfirmed are the kinds of the alarms that are about to be raised or cleared. They stay
	// unconfirmed until a Commit lists them as Raised or Cleared.
	Raised, Cleared, Unconfirmed []string
	Flags                        *ledger.FlagEdit // may be nil

	// isOld is set for a command of an earlier release. Its versions keep the recorded severities,
	// which only oldSeverities change.
	isOld         bool
	oldSeverities []oldSeverity
}

// Parked is an event or row that a pipeline has given up delivering. It is kept for an operator.
type Parked struct {
	Key          alert.ID
	Version      alert.Version
	At           time.Time
	Reason       string
	Endpoint     string
	Status       int
	ResponseText string
	// Payload is compressed with Deflate. It must fit into a command, together with the other
	// fields.
	Payload []byte
}

// SetConfig adds a version of the cluster-wide settings. It is rejected with ErrStale unless
// ExpectedVersion is the current version, or 0 if there is none yet. The proposer must validate
// Text.
type SetConfig struct {
	ExpectedVersion uint64
	Text            []byte
	Author          string
	At              time.Time
}

// SetManagementGroup records the name of SCOM's management group. Without Force, it is rejected
// with ErrStale if another name is recorded.
type SetManagementGroup struct {
	Name  string
	Force bool
}

// Rewind lowers a pipeline's cursor to To, and forgets the versions delivered from that time on. A
// Commit that was made before the Rewind is rejected after it.
type Rewind struct {
	Pipeline string
	To       alert.Millis
	Author   string
	At       time.Time
	// KeepDelivered marks the delivered versions for a resend instead of forgetting them, so that
	// they are sent again and closed regardless of the Filter. It also sets Flags.Replay.
	KeepDelivered bool
	// MinEndState is the lowest state that ends an alert at the destination, or zero for Closed.
	MinEndState uint8

	isOld bool // an earlier release set Flags.Replay with a separate command, or had no such flag
}

// Unpark removes parked entries that have been dealt with.
type Unpark struct {
	Pipeline string
	Keys     []alert.ID
}

// SetPipelines lists the pipelines that the settings define. Any other pipeline is marked as
// removed, and a later SetPipelines drops it after RemovedPipelineRetention. A renamed pipeline
// inherits the state of its previous name.
type SetPipelines struct {
	Names         []string
	PreviousNames map[string]string // new name -> previous name
	At            time.Time
}

// SetMaintenance forbids a node to lead, or allows it again. With On, it replaces an existing flag.
type SetMaintenance struct {
	Node   string
	On     bool
	Sticky bool // with On, only an operator can end the maintenance
	// StartCount is, with On, the start count of the node's process. Without On, the flag is
	// cleared only if it has this StartCount; 0 matches any.
	StartCount uint64
	// UnlessInMaintenance makes an op with On fail with ErrMaintenance if one of these nodes, other
	// than Node, is in maintenance.
	UnlessInMaintenance []string
	Author              string
	At                  time.Time
}

// AdoptPipeline adds a pipeline's parked entries, alarms and flags from a node that yields its
// epoch. It creates the pipeline if necessary. Existing entries stay unchanged, so the op may be
// repeated.
type AdoptPipeline struct {
	Node     string
	Epoch    Epoch // the yielded epoch
	Pipeline string
	Parked   []Parked
	Flags    ledger.Flags

	Raised, Unconfirmed []string // alarms that this cluster must clear
}

// AdoptSettings adds the settings of a node that yields its epoch. It changes nothing if the text
// is already in the history.
//
// If this cluster has not changed its settings since the last common version, the text goes into
// use. Otherwise the text is added to the history, and the current settings are added again after
// it, so that an operator can compare the two and roll back. Result.Version is the version in use
// afterwards.
type AdoptSettings struct {
	Node   string
	Epoch  Epoch
	Text   []byte
	Author string // the author of the adopted version
	At     time.Time
	// KnownVersions is the yielding node's history, oldest first. It serves to find the last common
	// version.
	KnownVersions []ConfigSum
}

// ConfigSum identifies a version of the settings by its number and the checksum of its text.
type ConfigSum struct {
	Version uint64 `json:"Version"`
	Sum     uint64 `json:"Sum"` // ConfigVersion.Sum
}

// AdoptNote stores a Note about something that a yielding node did and that was not carried over. A
// repeated note is stored once.
type AdoptNote struct {
	Node  string
	Epoch Epoch
	Text  string
	At    time.Time
}

// CloseRequest is an accepted request to change one alert in SCOM.
type CloseRequest struct {
	// ID is 16 random hex digits from the node that accepted the request. Packages syncback and
	// delivery mark their IDs with a prefix. Each write to SCOM is tagged with [sc:ID].
	ID             string
	IdempotencyKey string // the caller's Idempotency-Key; usually empty
	Alert          alert.ID
	// State is the requested resolution state. It is ignored if KeepState is set.
	State     uint8
	KeepState bool
	Comment   string
	Fields    []Field // sorted by name, each name once
	From      string  // the sender and its address, for operators
	Node      string  // the node that accepted the request
	At        time.Time
	// InDoubt means that the request may already have been written, so SCOM must first be searched
	// for its tag. Begin and AdoptOutbox set it. So does the first term of an epoch, because the
	// previous epoch may have continued elsewhere.
	InDoubt bool
	// SeenModified is the alert's last modification in SCOM just before the write, or zero if that
	// is unknown. Only Begin may set it.
	SeenModified alert.Millis
}

// Field is a new value for one field of an alert: TicketId, Owner, or CustomField1 to
// CustomField10.
type Field struct{ Name, Value string }

// Accept adds a request to the outbox, and returns its ID in Result.ID. It is rejected with
// ErrOutboxFull beyond the limits, which come from the settings.
//
// For a duplicate it adds nothing, and Result.ID names the existing request. A request is a
// duplicate if:
//   - its ID is known, so that an Accept may be proposed again; or
//   - its IdempotencyKey belongs to a request that is pending, is parked, or completed within
//     CompletedRetention and is still kept.
//
// An equal request is no duplicate: SCOM may have carried out the pending one already, and the alert
// may have been reopened since.
type Accept struct {
	Request    CloseRequest
	MaxEntries int // 1 to MaxOutbox
	MaxBytes   int // total size of the encoded requests; 1 to MaxOutboxBytes

	// mergesEqual is set for a command of an earlier release, for which a request that equals the
	// alert's newest pending request is a duplicate too. Applying a stored log in any other way would
	// revive requests that other nodes never had.
	mergesEqual bool
}

// RequestOutcome is how a request ended.
type RequestOutcome uint8

// The outcomes of a request.
const (
	RequestDone        RequestOutcome = iota + 1 // SCOM has the requested change
	RequestAlreadyDone                           // SCOM already had the change or has no such alert, or the request was skipped; nothing was written
	RequestRejected                              // SCOM rejected the request, which is parked for an operator
)

// Begin records that the leader is about to write a group of requests to SCOM. From then on they
// are InDoubt for every later leader. Requests that no leader has begun need no look-up in SCOM,
// however many there are. IDs that are not pending are ignored.
type Begin struct{ Requests []BegunRequest }

// BegunRequest identifies a request that is about to be written. SeenModified is its alert's last
// modification at that time, or zero if SCOM did not return it.
type BegunRequest struct {
	ID           string
	SeenModified alert.Millis
}

// Settle records the outcomes of requests, and removes them from the outbox. IDs that are not
// pending are ignored. The whole op is rejected with ErrParkedFull if there is no space to park the
// rejected requests; the others can then be settled without them. SplitSettle splits a long Settle.
type Settle struct {
	Results []RequestResult
	At      time.Time
}

// RequestResult is the outcome of one request. Reason, of which 1 KiB is kept, is normally SCOM's
// response for RequestRejected. With RequestAlreadyDone it says that SCOM has no such alert, or why
// the request was skipped. With RequestDone it is a warning, if any.
type RequestResult struct {
	ID      string
	Outcome RequestOutcome
	Reason  string
}

// Retry moves parked requests to the end of the outbox, and drops the reasons for their rejection.
// It fails with ErrNotFound if none of them is parked, and with ErrOutboxFull unless all of them
// fit.
type Retry struct {
	IDs        []string
	MaxEntries int
	MaxBytes   int
}

// Discard removes parked requests that have been dealt with. It fails with ErrNotFound if none of
// them is parked.
type Discard struct{ IDs []string }

// AdoptOutbox adds the pending and parked requests of a node that yields its epoch. It ignores
// requests whose ID or IdempotencyKey is already known here.
//
// The settings' limits do not apply, because the requests were already accepted. The op is rejected
// only beyond MaxOutbox and MaxOutboxBytes (ErrOutboxFull), or beyond the limits for parked entries
// (ErrParkedFull).
type AdoptOutbox struct {
	Node     string
	Epoch    Epoch
	Requests []CloseRequest
	Parked   []ParkedRequest
}

// ParkedRequest is a close request that SCOM has rejected.
type ParkedRequest struct {
	Request CloseRequest
	Reason  string
	At      time.Time // time of the rejection
}
