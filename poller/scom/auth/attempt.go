package auth

import (
	"context"
	"errors"
	"fmt"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// outageRetryDelay is the time from the start of a logon without a result to the next logon at that
// console. Such a logon is no rejection, because SCOM fails in this way while it starts.
const outageRetryDelay = time.Minute

// Attempt is one logon of an account at a SCOM web console. It is not safe for concurrent use. Its
// owner reports at most one outcome, and then calls Finish.
type Attempt struct {
	account         *Account
	end             func()
	startedAt       time.Time
	outcomeReported bool
}

// Begin waits until no conflicting logon is running, and starts one. The error is that of ctx, or a
// *rest.Failure that says why logons are paused.
func (a *Account) Begin(ctx context.Context) (*Attempt, error) {
	select {
	case a.lock <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if _, f := a.Pause(); f != nil {
		<-a.lock
		return nil, f
	}
	end, paused := a.Logon.Begin(ctx)
	if paused != nil {
		<-a.lock
		return nil, a.pauseFailure(paused)
	}
	return &Attempt{account: a, end: end, startedAt: time.Now()}, nil
}

// Accept records that the password was accepted.
func (t *Attempt) Accept() {
	t.setResult("")
	t.account.Logon.Accept()
}

// Reject records that the console has rejected the password, and returns the failure to report.
func (t *Attempt) Reject(cause alert.Cause, reason string) *rest.Failure {
	t.setResult(cause)
	if p := t.account.Logon.Reject(reason, nil); p != nil {
		return t.account.pauseFailure(p)
	}
	return t.account.LastRejection().failure()
}

func (t *Attempt) setResult(cause alert.Cause) {
	t.outcomeReported = true
	a := t.account
	a.mu.Lock()
	defer a.mu.Unlock()
	a.cause = cause
	a.outage = nil
}

// Inconclusive records an error of SCOM that may be a rejection in an unknown language, and returns
// the failure to report.
func (t *Attempt) Inconclusive(f *rest.Failure, reason string) *rest.Failure {
	if t.account.oneOff {
		t.Unchecked()
		return f
	}
	return t.Reject("", reasonInconclusive+": "+reason)
}

// Interrupted records that the logon got no result, and returns the failure to report.
func (t *Attempt) Interrupted(f *rest.Failure) *rest.Failure {
	t.outcomeReported = true
	a := t.account
	a.mu.Lock()
	defer a.mu.Unlock()
	a.outageUntil = t.startedAt.Add(outageRetryDelay)
	a.outage = new(*f)
	a.outage.Down = true
	a.outage.Unsent = true
	a.outage.Err = fmt.Errorf("%w; the next logon is at %s", f.Err, a.outageUntil.UTC().Format("15:04:05 UTC"))
	return a.outage
}

// Unchecked records that the logon ended before the server checked the password.
func (t *Attempt) Unchecked() { t.outcomeReported = true }

// Finish lets the next logon start. An attempt without a reported outcome counts as one that got no
// response, unless ctx was cancelled. Ending ctx with a *rest.Timeout is not a cancellation.
func (t *Attempt) Finish(ctx context.Context) {
	_, timedOut := errors.AsType[*rest.Timeout](context.Cause(ctx))
	cancelled := ctx.Err() != nil && !timedOut
	if !t.outcomeReported && !cancelled {
		f := rest.Failf(alert.CauseServerError, "logon: there was no response")
		f.Brief = "did not respond to the logon"
		_ = t.Interrupted(f) // the caller reports the error of its own request
	}
	t.end()
	<-t.account.lock
}
