package auth

import (
	"fmt"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/scom/rest"
)

// RejectedAccount is an account that was rejected, and has not been accepted since.
type RejectedAccount struct {
	Account string
	lockout.Rejection
	Until time.Time   // the time of the next logon
	Cause alert.Cause // not shared between nodes, so set only in the client that was rejected
}

// These texts occur in Rejection.Reason. The Reason is shared through the lockout.Store, so other
// nodes read these texts, even nodes that run another release.
const (
	// reasonInconclusive begins the Reason after an unrecognised error.
	reasonInconclusive = "there was no result"
	// handshakeReasonSuffix ends the Reason when the web server (IIS) has rejected the Windows
	// authentication handshake.
	handshakeReasonSuffix = " at the end of the handshake"
)

// lockoutPauseSuffix ends each error message that says that logons are paused after a rejection, as
// opposed to an error from a console.
const lockoutPauseSuffix = "so that the account is not locked"

// IsInconclusive reports whether SCOM's error was not recognised, so that it may be no rejection.
func (r RejectedAccount) IsInconclusive() bool {
	return strings.HasPrefix(r.Reason, reasonInconclusive)
}

// Brief returns the reason in a few words: only the HTTP status, or why the Kerberos realm rejects
// the account.
func (r RejectedAccount) Brief() string {
	if status, ok := strings.CutPrefix(r.Reason, "HTTP "); ok {
		status, _, _ = strings.Cut(status, " ")
		return rest.ClipTo(status, 50)
	}
	_, words, ok := strings.Cut(r.Reason, ": ")
	if !ok {
		words = r.Reason
	}
	words, _, _ = strings.Cut(words, " (")
	return rest.ClipTo(words, 50)
}

// RemedyCause returns the most likely cause of the rejection, which selects the advice shown to the
// operator.
func (r RejectedAccount) RemedyCause() alert.Cause {
	switch {
	case r.IsInconclusive():
		return alert.CauseLogonResultUnknown
	case strings.HasSuffix(r.Reason, handshakeReasonSuffix):
		return alert.CauseLogonHandshake
	case r.Cause == "":
		return alert.CauseLogonRejected
	}
	return r.Cause
}

// failure returns the failure to report while logons are paused because of r.
func (r RejectedAccount) failure() *rest.Failure {
	next := r.Until.UTC()
	f := &rest.Failure{Class: alert.FaultAuth, Cause: r.RemedyCause(), Down: true, Unsent: true}
	if r.IsInconclusive() {
		f.Brief = fmt.Sprintf("neither accepted nor rejected the logon of %s; next retry at %s",
			r.Account, next.Format("15:04 UTC"))
		f.Err = fmt.Errorf("logon of %s: %s; the next retry is at %s, "+lockoutPauseSuffix,
			r.Account, r.Reason, next.Format("15:04:05 UTC"))
		return f
	}
	f.Brief = fmt.Sprintf("rejects the logon of %s (%s); next retry %s", r.Account, r.Brief(), next.Format("15:04 UTC"))
	f.Err = &RejectedError{r}
	return f
}

// RejectedError reports a rejected logon, and the pause that follows it.
type RejectedError struct{ RejectedAccount }

func (e *RejectedError) Error() string {
	return fmt.Sprintf("%s: correct user and password; the next retry is at %s, "+lockoutPauseSuffix,
		e.Summary(), e.Until.UTC().Format("15:04:05 UTC"))
}

// Summary describes the rejection without the time of the next retry and the advice for the
// operator.
func (e *RejectedError) Summary() string {
	return fmt.Sprintf("authentication failed for %s (%s)", e.Account, e.Reason)
}
