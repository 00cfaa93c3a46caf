package auth

import (
	"fmt"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// Rejection describes a failed logon.
type Rejection struct {
	At, Until time.Time   // logons are paused from At to Until
	Count     int         // the number of consecutive failures
	Reason    string      // the error text of the console or the Kerberos realm; see also ReasonInconclusive
	Console   string      // the name of the SCOM web console at which the logon failed
	Cause     alert.Cause // not shared between nodes, so set only in the client that was rejected
	// Inconclusive means that SCOM has not clearly rejected the password: its error was not
	// recognised, or there was no response. Unless HasWorked is set, that takes two logons without
	// a response.
	Inconclusive bool
	// HasWorked means that the password is known-good: it was accepted recently. So only logons at
	// Console are paused, and a retry cannot lock the account.
	HasWorked bool
}

// RejectedAccount is an account that was rejected, and has not been accepted since.
type RejectedAccount struct {
	Account string
	Rejection
}

// These texts occur in Rejection.Reason. The Reason is shared through the LogonStore, so other
// nodes read these texts, even nodes that run another release.
const (
	// ReasonInconclusive is the whole Reason after logons without a response. After an unrecognised
	// error, the Reason begins with it.
	ReasonInconclusive = "there was no result"
	// handshakeReasonSuffix ends the Reason when the web server (IIS) has rejected the Windows
	// authentication handshake.
	handshakeReasonSuffix = " at the end of the handshake"
)

// lockoutPauseSuffix ends each error message that says that logons are paused after a rejection, as
// opposed to an error from a console.
const lockoutPauseSuffix = "so that the account is not locked"

// NextLogOnNumber returns the ordinal number of the next logon with this password, counted from the
// last accepted logon. Active Directory counts failed logons towards a lockout in the same way.
func (r Rejection) NextLogOnNumber() int {
	if r.Reason == ReasonInconclusive {
		return 3 // after two logons without a response
	}
	return r.Count + 1
}

// Brief returns the reason in a few words: only the HTTP status, or why the Kerberos realm rejects
// the account.
func (r Rejection) Brief() string {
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
func (r Rejection) RemedyCause() alert.Cause {
	switch {
	case r.Inconclusive:
		return alert.CauseLogonResultUnknown
	case strings.HasSuffix(r.Reason, handshakeReasonSuffix):
		return alert.CauseLogonHandshake
	case r.Cause == alert.CauseNoRole && r.HasWorked:
		// SCOM gives the same error for a missing user role and a wrong password. This account has
		// worked before, and passwords change more often than roles.
		return alert.CauseNoLongerAccepted
	case r.Cause == "":
		return alert.CauseLogonRejected
	}
	return r.Cause
}

// failure returns the failure to report while logons are paused because of r.
func (r RejectedAccount) failure() *rest.Failure {
	next := r.Until.UTC()
	f := &rest.Failure{Class: alert.FaultAuth, Cause: r.RemedyCause(), Down: true, Unsent: true}
	if r.Inconclusive {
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
