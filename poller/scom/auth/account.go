package auth

import (
	"cmp"
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/scom/rest"
)

// LockoutOwner identifies the consoles' logons to the lockout.Guard. It is also the name by which
// an operator refers to the consoles in the command "try".
const LockoutOwner = "scom"

// Account is a user and password at one SCOM web console. It decides when a logon is allowed there.
// It is safe for concurrent use.
type Account struct {
	Name  string // DOMAIN\user, for messages
	Logon lockout.Logon
	// oneOff is set when the account serves a single command. An unrecognised logon error then does
	// not count as a rejection, so that the command can still test the other consoles.
	oneOff bool
	lock   chan struct{} // a semaphore, so that each logon learns whether the previous one has failed

	mu    sync.Mutex  // guards the fields below
	cause alert.Cause // of this console's last rejection; empty once it accepts the account
	// outage is the failure of the last logon if that got no result, and otherwise nil. No logon is
	// made before outageUntil.
	outage      *rest.Failure
	outageUntil time.Time
}

// NewAccount returns the Account for credentials that are used at the named console.
func NewAccount(c Credentials, console string, guard *lockout.Guard, oneOff bool) *Account {
	// The service's own account has no password in the settings, but can be locked too.
	password := cmp.Or(string(c.Keytab), c.Password, c.displayName())
	return &Account{
		Name:   c.displayName(),
		Logon:  guard.Logon(c.displayName(), password, LockoutOwner, console),
		oneOff: oneOff,
		lock:   make(chan struct{}, 1),
	}
}

// LastRejection returns the account's last rejection at any server. The Count is 0 if there was
// none since the last accepted logon.
func (a *Account) LastRejection() RejectedAccount {
	last := a.Logon.LastRejection()
	return a.describe(last, last.NextTry())
}

func (a *Account) describe(r lockout.Rejection, until time.Time) RejectedAccount {
	a.mu.Lock()
	defer a.mu.Unlock()
	return RejectedAccount{Account: a.Name, Rejection: r, Until: until, Cause: a.cause}
}

func (a *Account) pauseFailure(p *lockout.PausedError) *rest.Failure {
	return a.describe(p.Rejection, cmp.Or(p.Until, p.Rejection.NextTry())).failure()
}

// Pause returns how long logons are still paused, and the failure to report meanwhile. Both are
// zero if a logon is allowed.
func (a *Account) Pause() (time.Duration, *rest.Failure) {
	if p := a.Logon.Pause(); p != nil {
		return cmp.Or(max(0, time.Until(p.Until)), outageRetryDelay), a.pauseFailure(p)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if wait := time.Until(a.outageUntil); wait > 0 {
		return wait, a.outage
	}
	return 0, nil
}

// HasFailed reports whether the last logon at this console was rejected, or got no result.
func (a *Account) HasFailed() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.outage != nil || a.Logon.HasFailed()
}

// EndOutagePause allows the next logon at once, if the last one got no result.
func (a *Account) EndOutagePause() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.outageUntil = time.Time{}
}
