package auth

import (
	"context"
	"errors"
	"fmt"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// Attempt is one log-on of an account at a console. One goroutine owns it. It reports at most one outcome, and then calls End.
type Attempt struct {
	account *Account
	console string
	turn    chan struct{}
	began   time.Time
	begun   bool      // the LogonBook has it as being tried
	spent   time.Time // the person's permission that it has used; see Account.ordered
	settled bool      // an outcome was reported
}

// Begin waits for the turn to log on at the console. The error is ctx's, or a *rest.Failure that says why no log-on may be made now.
func (a *Account) Begin(ctx context.Context, console string) (*Attempt, error) {
	t := &Attempt{account: a, console: console, turn: a.turnAt(console)}
	select {
	case t.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	t.began = time.Now()
	if f := t.permit(ctx); f != nil {
		<-t.turn
		return nil, f
	}
	return t, nil
}

func (a *Account) turnAt(console string) chan struct{} {
	if !a.HasWorked() {
		console = ""
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.turns[console] == nil {
		a.turns[console] = make(chan struct{}, 1)
	}
	return a.turns[console]
}

// permit is nil if the log-on may be made.
func (t *Attempt) permit(ctx context.Context) *rest.Failure {
	a := t.account
	now := t.spendOrder()
	if f := a.Paused(t.console, now); f != nil || a.HasWorked() {
		return f
	}
	a.mu.Lock()
	good := a.good
	a.mu.Unlock()
	refused := a.Recorded()
	if good && !refused.Until.After(now) { // a console that drops its connections must not cost a replicated command for each of them
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, bookTime)
	defer cancel()
	refused, err := a.Book.Begin(ctx, a.Name, a.secret, now, a.pause(0))
	if err != nil {
		return &rest.Failure{Class: alert.FaultTransport, Cause: alert.CauseCluster, Unsent: true, Err: fmt.Errorf("the logon of %s is paused: %w", a.Name, err)}
	}
	if refused.Number > 0 {
		a.mu.Lock()
		a.good = false
		a.known = refused
		a.booked = true
		a.mu.Unlock()
	}
	f := a.Paused(t.console, now)
	t.begun = f == nil
	return f
}

// spendOrder uses the permission of a person's order, if there is one, and returns the time at which the
// log-on is recorded: the end of the pause that the order overrides. So the book takes it for the
// try that follows the pause, also on nodes that do not know orders.
func (t *Attempt) spendOrder() time.Time {
	a, now := t.account, t.began
	refused := a.Recorded()
	a.mu.Lock()
	defer a.mu.Unlock()
	if !now.Before(a.ordered) {
		return now
	}
	t.spent = a.ordered
	a.ordered = time.Time{}
	for _, until := range []time.Time{a.known.Until, refused.Until} {
		if until.After(now) {
			now = until
		}
	}
	return now
}

// Accept notes that the password was accepted.
func (t *Attempt) Accept(ctx context.Context) {
	a := t.account
	t.settled = true
	a.mu.Lock()
	news := !a.good
	a.good = true
	a.known = Refused{}
	delete(a.failed, t.console)
	a.mu.Unlock()
	ctx, cancel := noting(ctx)
	defer cancel()
	if m, _ := a.mark(); !m.FailingSince.IsZero() || time.Since(m.WorkedAt) >= refreshAfter {
		a.Marks.SetMark(ctx, a.Name, a.password, Mark{WorkedAt: time.Now()})
	}
	if news {
		a.Book.Accept(ctx, a.Name, a.secret)
	}
}

// Reject notes that the console has rejected the password, and returns what to report.
func (t *Attempt) Reject(ctx context.Context, cause alert.Cause, reason string) *rest.Failure {
	r := Refused{Reason: reason, Cause: cause}
	if t.account.HasWorked() {
		return t.waitHere(ctx, r, nil)
	}
	return t.pauseAll(ctx, r)
}

// Unclear notes an error that may have been a rejection, and returns what to report.
func (t *Attempt) Unclear(ctx context.Context, f *rest.Failure, reason string) *rest.Failure {
	r := Refused{Reason: NoVerdict + ": " + reason, NoVerdict: true}
	switch {
	case t.account.OneOff:
		return f
	case t.account.HasWorked():
		return t.waitHere(ctx, r, f)
	}
	return t.pauseAll(ctx, r)
}

// Unjudged notes that the password was not checked. That is neither a failure nor a missing answer.
func (t *Attempt) Unjudged(ctx context.Context) {
	a := t.account
	t.settled = true
	a.mu.Lock()
	if !t.spent.IsZero() {
		a.ordered = t.spent
	}
	if a.known.Reason == NoVerdict {
		a.known = Refused{}
	}
	a.mu.Unlock()
	if t.begun {
		ctx, cancel := noting(ctx)
		defer cancel()
		a.Book.Unjudged(ctx, a.Name, a.secret)
	}
}

// End gives the turn to the next log-on. Without an outcome, this one got no answer.
func (t *Attempt) End(ctx context.Context) {
	defer func() { <-t.turn }()
	_, timedOut := errors.AsType[*rest.Timeout](context.Cause(ctx))
	cancelled := ctx.Err() != nil && !timedOut
	a := t.account
	switch {
	case t.settled, cancelled:
	case a.HasWorked():
		f := rest.Failf(alert.CauseServer, "logon: there was no response")
		f.Plain = "did not respond to the logon"
		_ = t.waitHere(ctx, Refused{Reason: NoVerdict, NoVerdict: true}, f) // the caller reports the error of its request
	default:
		a.mu.Lock()
		defer a.mu.Unlock()
		a.good = false // so that the LogonBook counts the next ones
		a.failed[t.console] = failedLogOn{}
	}
}

// waitHere starts the wait of a password with the mark. unknown is the console's error, unless that is a rejection.
func (t *Attempt) waitHere(ctx context.Context, r Refused, unknown *rest.Failure) *rest.Failure {
	a := t.account
	t.settled = true
	r.At = time.Now()
	r.Until = t.began.Add(markedWait)
	r.Console = t.console
	r.HasWorked = true
	ctx, cancel := noting(ctx)
	defer cancel()
	if m, marked := a.mark(); marked && m.FailingSince.IsZero() {
		m.FailingSince = r.At
		a.Marks.SetMark(ctx, a.Name, a.password, m)
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	a.good = false
	r.Number = a.failed[t.console].Number + 1
	report := RefusedAccount{Account: a.Name, Refused: r}.failure()
	if unknown != nil {
		report = new(*unknown)
		report.Away = true
		report.Unsent = true
		report.Err = fmt.Errorf("%w; the next logon is at %s", unknown.Err, r.Until.UTC().Format("15:04:05 UTC"))
	}
	a.failed[t.console] = failedLogOn{Refused: r, report: report}
	return report
}

// pauseAll starts the pause of a password without the mark.
func (t *Attempt) pauseAll(ctx context.Context, r Refused) *rest.Failure {
	a := t.account
	t.settled = true
	r.At = time.Now()
	r.Console = t.console
	a.mu.Lock()
	r.Until = r.At.Add(a.pause(a.known.Number))
	r.Number = a.known.Number + 1
	a.good = false
	a.known = r
	a.booked = false
	a.failed[t.console] = failedLogOn{}
	a.mu.Unlock()

	ctx, cancel := noting(ctx)
	defer cancel()
	err := a.Book.Refuse(ctx, a.Name, a.secret, r)
	a.mu.Lock()
	a.booked = err == nil
	a.mu.Unlock()
	a.Log.Debug("SCOM authentication failed; logons are paused to avoid a lockout: correct user and password", "console", t.console,
		"user", a.Name, "reason", r.Reason, "until", r.Until.UTC().Format("15:04:05 UTC"))
	return RefusedAccount{Account: a.Name, Refused: r}.failure()
}
