package auth

import (
	"context"
	"errors"
	"fmt"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// Attempt is one logon of an account at a SCOM web console. It is not safe for concurrent use. Its
// owner reports at most one outcome (Accept, Reject, Inconclusive or Unchecked), and then calls
// Finish.
type Attempt struct {
	account         *Account
	console         string
	lock            chan struct{} // one of Account.logOnLocks, held until Finish
	startedAt       time.Time
	isStored        bool      // the LogonStore has recorded the attempt as in progress
	usedPermission  time.Time // the expiry of the operator's one-time permission to log on, if this attempt used it
	outcomeReported bool      // Accept, Reject or another method has recorded the outcome
}

// Begin waits until no conflicting logon is running, and starts one at the console. The error is
// that of ctx, or a *rest.Failure that says why logons are paused.
func (a *Account) Begin(ctx context.Context, console string) (*Attempt, error) {
	t := &Attempt{account: a, console: console, lock: a.logOnLockFor(console)}
	select {
	case t.lock <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	t.startedAt = time.Now()
	if f := t.checkPermitted(ctx); f != nil {
		<-t.lock
		return nil, f
	}
	return t, nil
}

// logOnLockFor returns the semaphore that serialises logons at the console. All consoles share one,
// unless the password is known-good, that is, recently accepted and safe to retry.
func (a *Account) logOnLockFor(console string) chan struct{} {
	if !a.HasWorked() {
		console = ""
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.logOnLocks[console] == nil {
		a.logOnLocks[console] = make(chan struct{}, 1)
	}
	return a.logOnLocks[console]
}

// checkPermitted returns nil if the logon may be made, and otherwise the failure to report. If the
// password is in doubt, it also records the logon in the LogonStore as in progress.
func (t *Attempt) checkPermitted(ctx context.Context) *rest.Failure {
	a := t.account
	now := t.usePermission()
	if f := a.PauseFailure(t.console, now); f != nil || a.HasWorked() {
		return f
	}
	a.mu.Lock()
	lastAccepted := a.lastLogOnAccepted
	a.mu.Unlock()
	rejection := a.StoredRejection()
	if lastAccepted && !rejection.Until.After(now) {
		// The last logon was accepted, so do not record this one in the LogonStore. Each record is
		// a replicated write, and a console that keeps dropping connections would cause one for
		// every new connection.
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, storeBeginTimeout)
	defer cancel()
	rejection, err := a.LogonStore.Begin(ctx, a.Name, a.credentialsHash, now, a.pauseAfter(0))
	if err != nil {
		return &rest.Failure{
			Class:  alert.FaultTransport,
			Cause:  alert.CauseLogonNeedsCluster,
			Unsent: true,
			Err:    fmt.Errorf("the logon of %s is paused: %w", a.Name, err),
		}
	}
	if rejection.Count > 0 {
		a.mu.Lock()
		a.lastLogOnAccepted = false
		a.lastFailure = rejection
		a.isFailureStored = true
		a.mu.Unlock()
	}
	f := a.PauseFailure(t.console, now)
	t.isStored = f == nil
	return f
}

// usePermission uses up an operator's permission to log on during a pause, if there is one. It
// returns the timestamp with which to record the logon, which is normally the attempt's start. With
// a permission, it is the end of the pause, so that the LogonStore treats the logon as the regular
// retry after the pause.
func (t *Attempt) usePermission() time.Time {
	a := t.account
	now := t.startedAt
	rejection := a.StoredRejection()
	a.mu.Lock()
	defer a.mu.Unlock()
	if !now.Before(a.permittedUntil) {
		return now
	}

	t.usedPermission = a.permittedUntil
	a.permittedUntil = time.Time{}
	for _, until := range []time.Time{a.lastFailure.Until, rejection.Until} {
		if until.After(now) {
			now = until
		}
	}
	return now
}

// Accept records that the password was accepted.
func (t *Attempt) Accept(ctx context.Context) {
	a := t.account
	t.outcomeReported = true
	a.mu.Lock()
	isNewlyAccepted := !a.lastLogOnAccepted
	a.lastLogOnAccepted = true
	a.lastFailure = Rejection{}
	delete(a.consoleFailures, t.console)
	a.mu.Unlock()
	ctx, cancel := storeWriteContext(ctx)
	defer cancel()
	if entry, _ := a.knownGood(); !entry.FailingSince.IsZero() || time.Since(entry.WorkedAt) >= knownGoodRefreshAge {
		a.KnownGoodStore.SetKnownGood(ctx, a.Name, a.passwordHash, KnownGood{WorkedAt: time.Now()})
	}
	if isNewlyAccepted {
		a.LogonStore.Accept(ctx, a.Name, a.credentialsHash)
	}
}

// Reject records that the console has rejected the password, and returns the failure to report.
func (t *Attempt) Reject(ctx context.Context, cause alert.Cause, reason string) *rest.Failure {
	r := Rejection{Reason: reason, Cause: cause}
	if t.account.HasWorked() {
		return t.pauseConsole(ctx, r, nil)
	}
	return t.pauseAllConsoles(ctx, r)
}

// Inconclusive records an error that may have been a rejection, and returns the failure to report.
func (t *Attempt) Inconclusive(ctx context.Context, f *rest.Failure, reason string) *rest.Failure {
	r := Rejection{Reason: ReasonInconclusive + ": " + reason, Inconclusive: true}
	switch {
	case t.account.OneOff:
		return f
	case t.account.HasWorked():
		return t.pauseConsole(ctx, r, f)
	}
	return t.pauseAllConsoles(ctx, r)
}

// Unchecked records that the logon ended before the server checked the password. That counts
// neither as a failed logon nor as a missing response.
func (t *Attempt) Unchecked(ctx context.Context) {
	a := t.account
	t.outcomeReported = true
	a.mu.Lock()
	if !t.usedPermission.IsZero() {
		a.permittedUntil = t.usedPermission
	}
	if a.lastFailure.Reason == ReasonInconclusive {
		a.lastFailure = Rejection{}
	}
	a.mu.Unlock()

	if t.isStored {
		ctx, cancel := storeWriteContext(ctx)
		defer cancel()
		a.LogonStore.Unchecked(ctx, a.Name, a.credentialsHash)
	}
}

// Finish lets the next logon start. An attempt without a reported outcome counts as one that got no
// response, unless ctx was cancelled. Ending ctx with a *rest.Timeout is not a cancellation.
func (t *Attempt) Finish(ctx context.Context) {
	defer func() { <-t.lock }()
	_, timedOut := errors.AsType[*rest.Timeout](context.Cause(ctx))
	cancelled := ctx.Err() != nil && !timedOut
	a := t.account
	switch {
	case t.outcomeReported, cancelled:
	case a.HasWorked():
		f := rest.Failf(alert.CauseServerError, "logon: there was no response")
		f.Brief = "did not respond to the logon"
		// The result is not needed, because the caller reports the error of its own request.
		_ = t.pauseConsole(ctx, Rejection{Reason: ReasonInconclusive, Inconclusive: true}, f)
	default:
		a.mu.Lock()
		defer a.mu.Unlock()
		a.lastLogOnAccepted = false // makes the next attempts go through the LogonStore, which counts them
		a.consoleFailures[t.console] = consoleFailure{}
	}
}

// pauseConsole briefly pauses logons at this console only. It is used for a known-good (recently
// accepted) password, whose retries cannot lock the account. consoleErr is the console's error, or
// nil if the console has rejected the password.
func (t *Attempt) pauseConsole(ctx context.Context, r Rejection, consoleErr *rest.Failure) *rest.Failure {
	a := t.account
	t.outcomeReported = true
	r.At = time.Now()
	r.Until = t.startedAt.Add(knownGoodRetryDelay)
	r.Console = t.console
	r.HasWorked = true
	ctx, cancel := storeWriteContext(ctx)
	defer cancel()
	if entry, isKnownGood := a.knownGood(); isKnownGood && entry.FailingSince.IsZero() {
		entry.FailingSince = r.At
		a.KnownGoodStore.SetKnownGood(ctx, a.Name, a.passwordHash, entry)
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	a.lastLogOnAccepted = false
	r.Count = a.consoleFailures[t.console].Count + 1
	report := RejectedAccount{Account: a.Name, Rejection: r}.failure()
	if consoleErr != nil {
		report = new(*consoleErr)
		report.Down = true
		report.Unsent = true
		report.Err = fmt.Errorf("%w; the next logon is at %s", consoleErr.Err, r.Until.UTC().Format("15:04:05 UTC"))
	}
	a.consoleFailures[t.console] = consoleFailure{Rejection: r, report: report}
	return report
}

// pauseAllConsoles pauses the logons at all consoles. It is used for a password that is not
// known-good, because each further failure could lock the account.
func (t *Attempt) pauseAllConsoles(ctx context.Context, r Rejection) *rest.Failure {
	a := t.account
	t.outcomeReported = true
	r.At = time.Now()
	r.Console = t.console
	a.mu.Lock()
	r.Until = r.At.Add(a.pauseAfter(a.lastFailure.Count))
	r.Count = a.lastFailure.Count + 1
	a.lastLogOnAccepted = false
	a.lastFailure = r
	a.isFailureStored = false
	a.consoleFailures[t.console] = consoleFailure{}
	a.mu.Unlock()

	ctx, cancel := storeWriteContext(ctx)
	defer cancel()
	err := a.LogonStore.Reject(ctx, a.Name, a.credentialsHash, r)
	a.mu.Lock()
	a.isFailureStored = err == nil
	a.mu.Unlock()
	a.Log.Debug("SCOM authentication failed; logons are paused to avoid a lockout: correct user and password",
		"console", t.console, "user", a.Name, "reason", r.Reason, "until", r.Until.UTC().Format("15:04:05 UTC"))
	return RejectedAccount{Account: a.Name, Rejection: r}.failure()
}
