package alert

import "errors"

// Field is one field of an alert that is to be changed: TicketId, Owner, CustomField1 to CustomField10.
type Field struct{ Name, Value string }

// Written is SCOM's answer to a change. An alert that it does not object to was changed.
type Written struct {
	Objections map[ID]Objection
	// Vague, if not nil, is an objection that does not name its alert. The alerts that are not named
	// above may have been changed or not.
	Vague *Objection
	// Unchanged says that the alert already showed everything that was asked for, so nothing was
	// written.
	Unchanged bool
}

// Objection is why SCOM did not change an alert.
type Objection struct {
	Kind ObjectionKind
	Text string // SCOM's own words, or ours where it gives none
}

// ObjectionKind says what can be done about an objection.
type ObjectionKind uint8

// The kinds of objections.
const (
	// ObjectionOther: SCOM may or may not accept the same request later.
	ObjectionOther ObjectionKind = iota
	// ObjectionUnhealthy: the monitor behind the alert is unhealthy; its alert cannot be closed (SCOM 2019 and later).
	ObjectionUnhealthy
	// ObjectionNoAlert: SCOM has no such alert (any more).
	ObjectionNoAlert
	// ObjectionPassing: a temporary fault within SCOM.
	ObjectionPassing
)

// Why a close from SyncBack was skipped. Reasons are stored as text, also by earlier releases, so these words never change.
const (
	// SkippedUnhealthy is part of the reason if an unhealthy monitor has prevented the close, whatever SCOM's language.
	SkippedUnhealthy = "still unhealthy"
	// SkippedOld is the whole reason.
	SkippedOld = "it was resolved more than 24 hours ago, and may have changed or repeated in SCOM since"
)

// ErrUnsupported: this version of SCOM's web console has no such call.
var ErrUnsupported = errors.New("this version of SCOM's web console cannot do that")
