package alert

import "errors"

// Field is a new value for one field of an alert: TicketId, Owner, or CustomField1 to
// CustomField10.
type Field struct{ Name, Value string }

// WriteResult is SCOM's response to a request that changes alerts. Each alert that SCOM has not
// rejected was changed.
type WriteResult struct {
	Rejections map[ID]WriteRejection
	// Unattributed, if not nil, is a rejection that does not name its alert. It is then unknown
	// whether the alerts outside Rejections were changed.
	Unattributed *WriteRejection
	// Unchanged is set if the alert already had all requested values, so nothing was written.
	Unchanged bool
}

// WriteRejection is why SCOM did not change an alert.
type WriteRejection struct {
	Kind WriteRejectionKind
	Text string // SCOM's message, or ours if SCOM gives none
}

// WriteRejectionKind classifies a rejected write, so that the caller can choose how to react.
type WriteRejectionKind uint8

// The kinds of rejected writes.
const (
	// RejectionOther: SCOM may or may not accept the same request later.
	RejectionOther WriteRejectionKind = iota
	// RejectionUnhealthy: the alert cannot be closed while its monitor is unhealthy (SCOM 2019 and
	// later).
	RejectionUnhealthy
	// RejectionNoAlert: the alert does not exist in SCOM, or was deleted.
	RejectionNoAlert
	// RejectionTransient: a temporary fault within SCOM.
	RejectionTransient
)

// The reasons why an alert was not closed in SCOM after people had resolved it at a destination.
// The reasons are stored as text, also by earlier releases, so these strings must never change.
const (
	// SkippedUnhealthy is part of the reason if an unhealthy monitor has prevented the close,
	// whatever SCOM's language.
	SkippedUnhealthy = "still unhealthy"
	// SkippedOld is the complete reason if the alert was resolved too long ago.
	SkippedOld = "it was resolved more than 24 hours ago, and may have changed or repeated in SCOM since"
	// SkippedFailedAgain is the complete reason if the close would have ended a later failure.
	SkippedFailedAgain = "its rule failed again while the request waited, so the alert stays open"
)

// ErrUnsupported is returned for a call that this version of SCOM's web console does not have.
var ErrUnsupported = errors.New("this version of SCOM's web console cannot do that")
