package ledger

import "scomconnector/poller/alert"

// Entry is all that is replicated of one alert at one destination. A pipeline's entries form its
// delivered map, which despite its name also has alerts that were withheld. The zero value describes
// an alert that the pipeline has never handled.
//
// The two halves are committed separately. Last is committed after the destination has accepted the
// version. Baseline is committed at once, so that it is not lost while the destination is down.
type Entry struct {
	Last     Last
	Baseline Baseline
}

// Last is the newest version of an alert that a pipeline has handled. It is forgotten once it is
// Closed and no poll can return it any more.
type Last struct {
	alert.Version
	Delivery Delivery
	// Severity is the severity above which a change counts as a rise. It is known only at
	// destinations that need it; see decide.Policy.TracksSeverity.
	Severity alert.Severity
	Repeat   alert.Repeat
}

// Delivery says what the destination has of an alert.
type Delivery uint8

// These numbers are stored, and must not change.
const (
	Unsent Delivery = iota // no version is recorded
	// Sent: the version was accepted or parked, or needed no post. It is not sent again.
	Sent
	// Attempted: the version was about to be posted, and the result is unknown. The alert's close
	// must be sent, but the Filter still decides about its open versions.
	Attempted
	// Resend: the alert's state at the destination is unknown, so its next row is sent whatever the
	// Filter says. State is then Closed for a close, and New for any open state.
	Resend
	// Moved is like Resend, for an alert that was sent to the destination's previous address or key.
	// Nobody has ordered that resend, so it waits for the end of a mute or of maintenance mode.
	Moved
)

// Exists reports whether a version is recorded.
func (l Last) Exists() bool { return l.Delivery != Unsent }

// Is reports whether v has been handled, and need not be sent again.
func (l Last) Is(v alert.Version) bool { return l.Delivery == Sent && l.Version == v }

// IsClosed reports whether the recorded version is a close.
func (l Last) IsClosed() bool { return l.State == alert.StateClosed }

// MayBeOpen reports whether the destination may have the alert, and has not been sent its close.
func (l Last) MayBeOpen() bool { return l.Exists() && !l.IsClosed() }

// IsConfirmed reports whether the destination is known to have had the alert.
func (l Last) IsConfirmed() bool { return l.Exists() && l.Delivery != Attempted }

// NeedsResend reports whether the alert's next row must be sent.
func (l Last) NeedsResend() bool { return l.Delivery == Resend || l.Delivery == Moved }

// IsNewerThan reports whether the destination has had a later version than v.
func (l Last) IsNewerThan(v alert.Version) bool {
	return l.IsConfirmed() && l.LastModified > v.LastModified
}

// Supersedes reports whether l replaces old in the delivered map. An attempt replaces nothing,
// because every other Delivery says more.
func (l Last) Supersedes(old Last) bool {
	if l.Delivery == Attempted {
		return !old.Exists()
	}
	return l != old && !old.IsNewerThan(l.Version)
}

// With returns l with another version and Delivery.
func (l Last) With(v alert.Version, delivery Delivery) Last {
	l.Version = v
	l.Delivery = delivery
	return l
}

// InDoubt returns l with the version v, and says that the alert is open at the destination in an
// unknown state, even if v is its close.
func (l Last) InDoubt(v alert.Version) Last {
	v.State = alert.StateNew
	return l.With(v, Resend)
}

// Baseline is an earlier state of an alert that is open in SCOM, but withheld or ended at the
// destination. Kind says why. Later rows are compared with it, to find out whether the alert has
// become worse or has failed again. The zero value means that there is no baseline.
type Baseline struct {
	Kind     BaselineKind
	Severity alert.Severity
	// Repeats is the repeat count, shortened to a byte; see baseline_repeats.go in package decide.
	Repeats uint8
	// HeldBy is the summary that stands for the alert, or a value such as EndedWhileHeld. It is
	// independent of Kind, which is BaselineVoid if the alert has no other reason for a baseline.
	HeldBy alert.SummaryNumber
	// RepeatedAt is when the rule last failed, which starts its quiet interval (see
	// decide.QuietInterval). Zero stands for the time at which the alert was raised. With
	// HeldByFirstAlert, it is when the first alert has ended, or zero.
	RepeatedAt alert.Millis
	// ExpiresAt is when the baseline is forgotten. It is moved on while SCOM returns the alert.
	ExpiresAt alert.Millis
}

// BaselineKind says why an alert has a baseline.
type BaselineKind uint8

// These numbers are stored, and must not change.
const (
	NoBaseline    BaselineKind = iota
	BaselineOlder              // the alert was open and selected before the destination's first start
	// BaselineAcknowledged: the alert was Acknowledged, or Scheduled during a mute, before a pager had
	// it. No later state has called for a person.
	BaselineAcknowledged
	// BaselineVoid: the alert counts as new. Unlike NoBaseline, this prevents the alert from being
	// classified as BaselineOlder again.
	BaselineVoid
	// BaselineDropped: the alert's rule last failed during a mute that discards such failures
	// (AtEnd "monitors"), or its summary has ended for lack of room. A mere edit of the alert must not
	// page afterwards.
	BaselineDropped
	BaselineResolved // a rule's alert is Resolved, and has not repeated since
	BaselineReopened // a rule's alert is Resolved, and has repeated since
	// BaselineUndecodable: people know of a row that cannot be decoded, because it was parked for
	// them. The entry's ID is the key of that parked row.
	BaselineUndecodable
)

// BaselineUpdate replaces the baseline of one alert.
type BaselineUpdate struct {
	ID alert.ID
	Baseline
}
