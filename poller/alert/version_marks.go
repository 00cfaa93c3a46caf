package alert

// The delivered map, which is the replicated list of sent alerts, has one Version for each alert.
// An entry normally states two facts: the destination may have the alert, and this version need not
// be sent again. A mark (AsResend, AsAttempt) is an entry that states only the first fact.
//
// A mark is encoded as an ordinary Version that the marked version and all later versions
// supersede.

// StateResend is the state that AsResend gives an open alert. A second AsResend keeps this state.
// It says that the alert's state at the destination is unknown, so its next version is always sent.
// The value is free because SCOM's built-in and custom states are 0, and 2 to 255.
const StateResend uint8 = 1

// AsResend marks v to be sent again, regardless of the Filter. An open alert stays open, and a
// closed alert stays closed.
func (v Version) AsResend() Version {
	if v.State == StateClosed || v.State == StateResend {
		v.LastModified--
	} else {
		v.State = StateResend // keep the time, which is needed for the close if SCOM deletes the alert
	}
	return v
}

// AsAttempt marks an open alert as posted without confirmation. Its close must be sent, but the
// Filter still decides about its open versions.
func (v Version) AsAttempt() Version {
	v.LastModified = -max(v.Modified(), 1)
	return v
}

// IsAttempt reports whether v is a mark made by AsAttempt.
func (v Version) IsAttempt() bool { return v.LastModified < 0 && v.State != StateClosed }

// Modified returns SCOM's time of the version. Unlike LastModified, it is also correct for a mark
// made by AsAttempt.
func (v Version) Modified() Millis {
	if v.IsAttempt() {
		return -v.LastModified
	}
	return v.LastModified
}

// AsUnknownState marks an alert as open in an unknown state, even if v is its close.
func (v Version) AsUnknownState() Version {
	if v.State == StateClosed {
		v.State = StateNew
	}
	return v.AsResend()
}
