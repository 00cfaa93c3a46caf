package scom

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"syscall"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/kit/netfault"
	"scomconnector/poller/scom/auth"
	"scomconnector/poller/scom/rest"
)

// maxSummaryLength limits the error text in a fault's summary. The summary is displayed in one
// sentence with the console's name and the remedy, and the full error is displayed next to it.
const maxSummaryLength = 100

// Windows' error numbers for EHOSTUNREACH and ENETUNREACH. The error texts cannot be matched,
// because Windows translates them.
const (
	wsaHostUnreach = syscall.Errno(10065)
	wsaNetUnreach  = syscall.Errno(10051)
)

// summarize describes a failure in a few words that can follow the console's name, such as "returns
// 503 Service Unavailable".
func summarize(f *rest.Failure) string {
	if f.Brief != "" {
		return f.Brief
	}
	err := f.Err
	if p, ok := errors.AsType[*lockout.PausedError](err); ok {
		return summarize(&rest.Failure{Cause: f.Cause, Unsent: true, Err: p.Err}) + p.Suffix()
	}
	if timeout, ok := errors.AsType[*rest.Timeout](err); ok {
		return summarizeTimeout(timeout)
	}
	if dnsErr, ok := errors.AsType[*net.DNSError](err); ok && dnsErr.IsTimeout {
		return fmt.Sprintf("cannot be found: no DNS response for %s", dnsErr.Name)
	}
	if missing, ok := errors.AsType[*noSDKError](err); ok {
		reason := missing.Error()
		if m, ok := errors.AsType[interface {
			error
			Brief() string
		}](err); ok {
			reason = m.Brief()
		}
		return "cannot be queried from this node: " + rest.ClipTo(reason, maxSummaryLength)
	}
	if _, plain := netfault.Classify(err); plain != "" {
		return plain
	}
	switch {
	case errors.Is(err, rest.ErrHTML):
		return "returns a web page instead of SCOM's data"
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH),
		errors.Is(err, wsaHostUnreach), errors.Is(err, wsaNetUnreach):
		return "is unreachable: there is no route to it"
	case netfault.IsConnectionBroken(err), f.Cause == alert.CauseUnreachable && !f.Unsent:
		return "dropped the connection"
	case f.Cause == alert.CauseUnreachable:
		return "is unreachable"
	case f.Class == alert.FaultAuth:
		if logOn, ok := errors.AsType[auth.LogOnError](err); ok {
			err = logOn.Reason
		}
		return "reports that authentication failed: " + rest.ClipTo(err.Error(), maxSummaryLength)
	}
	if f.Class == alert.FaultCriteria {
		return "rejects the query"
	}
	return "returns an invalid response: " + rest.ClipTo(err.Error(), maxSummaryLength)
}

// toFault converts an internal failure to the fault that callers get.
func (c *console) toFault(f *rest.Failure) *alert.Fault {
	return &alert.Fault{
		Class:      f.Class,
		Cause:      c.refineCause(f),
		Console:    c.conf.Name,
		RetryAfter: f.RetryAfter,
		Summary:    summarize(f),
		Err:        f.Err,
	}
}

// asFault converts a *rest.Failure to an *alert.Fault, without recording it in the console's
// status. It returns other errors unchanged.
func (c *console) asFault(err error) error {
	if f, ok := errors.AsType[*rest.Failure](err); ok {
		return c.toFault(f)
	}
	return err
}

// refineCause returns the failure's cause, unless the console's authentication mode explains the
// failure better: a console that rejects a password may not accept passwords at all.
func (c *console) refineCause(f *rest.Failure) alert.Cause {
	c.mu.Lock()
	defer c.mu.Unlock()
	rejected := f.Cause.IsLogonRejection() || f.Cause == alert.CauseDelegation
	switch {
	case !rejected || c.authMode == "" || c.authMode == authModeFor(c.conf.Auth):
		return f.Cause
	case c.authMode == "Network":
		return alert.CauseNetworkAuthRequired
	}
	return alert.CauseWindowsAuthRequired
}

// connectionCause classifies an error that prevented a connection.
func connectionCause(err error) alert.Cause {
	if _, ok := errors.AsType[*missingIssuerError](err); ok {
		return alert.CauseMissingIntermediate
	}
	if _, ok := errors.AsType[*noSDKError](err); ok {
		return alert.CauseNoSDK
	}
	kind, _ := netfault.Classify(err)
	return kind.ConsoleCause()
}

// summarizeTimeout describes a timeout, in words that follow the console's name.
func summarizeTimeout(t *rest.Timeout) string {
	within := fmt.Sprintf("within %g s", t.After.Seconds())
	switch t.Text {
	case stageNoResponse:
		return "timed out: no response " + within
	case stageNoConnection:
		return "is unreachable: no connection " + within
	case stageNoData:
		return "timed out in the middle of its response: no data " + within
	}
	return t.Error()
}

// summarizeStatus describes an HTTP error status, without the text of the response.
func summarizeStatus(status int) string {
	if status == rest.StatusLoginTimeout {
		return "returns 440 Login Time-out"
	}
	return strings.TrimRight(fmt.Sprintf("returns %d %s", status, http.StatusText(status)), " ")
}
