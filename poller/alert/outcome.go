package alert

import "time"

// Outcome says how a change of an alert was handled, or why changes had to wait.
type Outcome uint8

// The outcomes. Their numbers are stored on disk, so new outcomes must be added at the end.
const (
	OutcomeDelivered     Outcome = iota + 1 // the destination has accepted the change, or did not need the close
	OutcomeFiltered                         // the Filter excludes the alert
	OutcomeRepeat                           // only the repeat count has changed, which is not sent
	OutcomeEcho                             // the change is only the connector's own write to SCOM
	OutcomeRejected                         // the destination rejects the event, which is retried
	OutcomeParked                           // the event is rejected for good, or cannot be encoded; it awaits an operator
	OutcomeClosed                           // SCOM has carried out a close request
	OutcomeCloseRejected                    // SCOM has rejected a close request
	OutcomeOverCapacity                     // too many alerts are open to track another

	// The next three outcomes describe no change, but a period in which no change was delivered. It
	// lasts from Change.Modified to Change.At.
	OutcomeDestinationDown
	OutcomeSCOMDown
	OutcomeNoLeader
	// OutcomeRecordBegan marks the start of the record of alerts, which is a node's history of
	// changes and their outcomes. OutcomeReconciled marks a time at which all open alerts had been
	// read.
	OutcomeRecordBegan
	OutcomeReconciled
	// OutcomeSendRequested: an operator has requested that the alert is sent regardless of the
	// Filter. The result is a separate entry.
	OutcomeSendRequested

	OutcomeUnchanged         // the setting Changes omits this kind of change, or a pager has no request for it
	OutcomeClosedBeforeStart // the alert was closed before the destination existed
	OutcomeOnHold            // the alert waits for HoldSeconds, until Change.Delay after the change
	OutcomeClosedInHold      // the alert was closed before HoldSeconds had passed

	// OutcomeNotNew: people are not notified, because the alert dates from before the destination's
	// first start, or is resolved.
	OutcomeNotNew
	OutcomeNeverOpened  // the alert ended before it was sent to people
	OutcomeAcknowledged // the alert was Acknowledged, or Scheduled during a mute, before it was sent to a pager
	// OutcomeMuted: a mute covers the alert. Change.Detail is the ID of the mute, which ends
	// Change.Delay after the change.
	OutcomeMuted
	// OutcomeAwaitsFailure: the alert's rule failed during a mute that discards such failures
	// (AtEnd "monitors"), so a pager gets the alert only if the rule fails again. Change.Detail and
	// Change.Delay are as for OutcomeMuted.
	OutcomeAwaitsFailure
	OutcomeCloseOmitted // the change is a close, and the setting CloseUrl is "none"
	OutcomeSummarised   // the alert is held back, and the summary whose ID is Change.Detail stands for it
	OutcomeUnanswered   // a request with the event got no clear response, so the event may have arrived

	// OutcomeGap marks a time before which entries of a node may be missing, for the reason in
	// Change.Detail. OutcomeRecordStopped marks an orderly stop, which leaves no gap.
	OutcomeGap
	OutcomeRecordStopped
)

// CanRecur reports whether the same version may get this outcome again each time it is read.
func (f Outcome) CanRecur() bool {
	switch f {
	case OutcomeFiltered, OutcomeOverCapacity, OutcomeSendRequested, OutcomeNotNew,
		OutcomeAcknowledged, OutcomeMuted, OutcomeAwaitsFailure, OutcomeSummarised, OutcomeUnanswered:
		return true
	}
	return false
}

// MutePeriod is a period in which a mute (a silence) covers an alert. The zero value is none.
type MutePeriod struct {
	ID  string    // the mute's ID
	End time.Time // by this node's clock
	// RulesDroppedUntil is the latest end among the mute periods that discard the failures of rules
	// (AtEnd "monitors"). RulesDroppedBy is the ID of that period's mute, which may differ from ID.
	RulesDroppedUntil time.Time
	RulesDroppedBy    string
}

// MaxTitleLength limits the displayed length of an alert's name, host and object, in characters.
// SCOM's console has the same limit.
const MaxTitleLength = 255

// Facts are the properties of an alert that are recorded so that people can look it up later.
// Descriptions and custom fields are left out: SCOM still has them, and they make alerts large and
// confidential.
type Facts struct {
	Host           string        `json:"Host"`
	Name           string        `json:"Name"`
	Object         string        `json:"Object"` // as in Title; empty if recorded or copied by releases up to 0.5.0
	ChangedBy      string        `json:"By"`     // who last changed the alert in SCOM, or requested the close
	Severity       Severity      `json:"Severity"`
	Priority       Priority      `json:"Priority"`
	InMaintenance  bool          `json:"InMaintenance"`
	IsMonitorAlert bool          `json:"Monitor"`    // always false if recorded by releases up to 0.6.0
	Vanished       bool          `json:"Gone"`       // the alert is gone from SCOM, so the connector closed it
	NoWorkflow     bool          `json:"NoWorkflow"` // sent without needed details of its rule or monitor
	RepeatCount    int64         `json:"Repeats"`
	RaisedAt       Millis        `json:"Raised"`
	ReadAt         Millis        `json:"Read"`  // when the change was read, by this node's clock
	Lateness       time.Duration `json:"Shown"` // how long SCOM took, at least, to return the change
	EventSeverity  int           `json:"As"`    // the event's severity in Moogsoft, plus 1; 0 if unknown
}

// Change is one change of an alert with its Outcome, as the record of alerts stores it.
type Change struct {
	Version
	Facts
	Outcome     Outcome
	At          Millis        // when the outcome was decided, by this node's clock
	Delay       time.Duration // time from the change to its outcome, or to the end of its hold or mute; by SCOM's clock
	Endpoint    string        // the destination's address that the event was posted to
	Status      int           // HTTP status of a rejection, or 404 for a delivered close of an unknown alert
	Detail      string        // a response's text, why nothing was delivered, or a mute's ID; without secrets
	Tries       int           // number of earlier attempts that were rejected
	InFirstRead bool          // the destination was new, and got the alert with all other open alerts
	// Reminder is set if the event was accepted as a reminder. A reminder is never late, so it has
	// no Delay.
	Reminder    bool
	RepeatCause RepeatCause // why a rule's repeat was not sent
	// Provisional is set if the version is not committed as sent, so each poll that returns it
	// leads to a new decision. The field is not stored.
	Provisional bool
	// Only the journal uses the last two fields. Purpose is set if an event was posted or parked.
	Purpose Purpose
	IsBrief bool // the alert has ended within HoldSeconds
}

// Purpose says why people are sent an event. The values are stored, and shown in the API.
type Purpose string

// The purposes.
const (
	PurposeNew      Purpose = "new"      // the alert has opened or reopened
	PurposeWorse    Purpose = "worse"    // it has become more severe
	PurposeAgain    Purpose = "again"    // its rule has failed again after a pause, or a reminder cannot be silent
	PurposeSummary  Purpose = "summary"  // a summary stands for several alerts
	PurposeAlarm    Purpose = "alarm"    // the connector itself has a fault
	PurposeReminder Purpose = "reminder" // the fault lasts
	PurposeResent   Purpose = "resent"   // it repeats an earlier trigger, as after a rewind
	PurposeUpdate   Purpose = "update"   // any other change, such as an acknowledgement
	PurposeEnd      Purpose = "end"
)

// IsNews reports whether the event tells people of a fault that they do not know. At a pager, such
// an event counts as a page. A reminder or a resent event is silent while its incident is open.
func (p Purpose) IsNews() bool {
	return p == PurposeNew || p == PurposeWorse || p == PurposeAgain || p == PurposeSummary || p == PurposeAlarm
}
