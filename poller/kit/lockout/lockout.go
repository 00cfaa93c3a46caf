// Package lockout limits the logons with a password that is rejected, so that the user directory
// (such as Active Directory) does not lock the account. It serves every account: at SCOM, at a
// destination and at a proxy. The rule is in tally.go. A destination's token or key has a milder
// rule, in key.go.
package lockout

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"scomconnector/poller/kit/retry"
)

const (
	// resultWaitTimeout is how long a logon waits for the result of another logon with the same
	// password. It is shorter than the timeout for a connection.
	resultWaitTimeout = 3 * time.Second
	// storeTimeout limits a write to the Store.
	storeTimeout = 2 * time.Second
)

// Secret is a hash that identifies a password, and reveals only whether it has changed.
type Secret [sha256.Size]byte

// Account is a user with one password. A new password is another Account, with its own count.
type Account struct {
	User   string // a result of UserWithoutDomain
	Secret Secret
	isKey  bool // see Guard.KeyLogon
}

// UserWithoutDomain returns the account's user name in lower case. It drops the domain, because
// that has several spellings, and the directory counts the failed logons of all spellings together.
func UserWithoutDomain(account string) string {
	user, _, _ := strings.Cut(account[strings.LastIndexByte(account, '\\')+1:], "@")
	return strings.ToLower(user)
}

// Store shares each account's last rejection between the nodes of a cluster, so that neither a
// restart nor a new leader counts from zero. Its methods may be called concurrently. After a write
// that fails, only this node knows the rejection.
type Store interface {
	Load(Account) Rejection // returns zero if the account has no rejection
	Save(context.Context, Account, Rejection)
	Delete(context.Context, Account)
}

// Guard decides which logons are paused. The zero value is ready to use, and counts in memory. A
// nil Guard never pauses. It is safe for concurrent use.
type Guard struct {
	// StopAtFirstRejection stops all logons of an account at its first rejection. It is for
	// command-line tools, whose failed logons add to the failed logons of the nodes.
	StopAtFirstRejection bool
	neverPauses          bool

	mu      sync.Mutex // guards the fields below, and the tallies with their servers
	store   Store
	tallies map[Account]*tally
}

// Share makes the Guard count together with the other nodes.
func (g *Guard) Share(store Store) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.store = store
}

// AllowRetry permits one logon for each paused account of the owner (see Guard.Logon). unlocked
// means that an operator has reported the accounts as unlocked, which also resets their counts.
func (g *Guard) AllowRetry(owner string, unlocked bool) {
	for _, l := range g.logonsOf(owner) {
		// A reset wakes the paused client. A permit after it could arrive behind that client's next
		// rejection, and allow a second logon.
		if unlocked {
			l.resetCount(l.tally.reset)
		} else {
			l.Permit()
		}
	}
}

func (g *Guard) logonsOf(owner string) (logons []Logon) {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for account, t := range g.tallies {
		for _, s := range t.servers {
			if s.owner == owner {
				logons = append(logons, Logon{guard: g, account: account, tally: t, server: s})
			}
		}
	}
	return logons
}

// Logon is the use of one account at one server. It is safe for concurrent use.
type Logon struct {
	guard   *Guard
	account Account
	tally   *tally
	server  *server
	subject string // the only alert in the request, or ""; see subject.go
}

// Logon returns the Logon of a user at a server. The server's name is stored and displayed, so it
// must hold no secret. owner is the server's name for the command "scomconnector try".
func (g *Guard) Logon(user, password, owner, serverName string) Logon {
	return g.logon(Account{User: UserWithoutDomain(user)}, password, owner, serverName)
}

func (g *Guard) logon(account Account, secret, owner, serverName string) Logon {
	if g == nil || secret == "" {
		g = &Guard{neverPauses: true}
	}
	account.Secret = sha256.Sum256(fmt.Appendf(nil, "%q%q", account.User, secret))

	g.mu.Lock()
	defer g.mu.Unlock()
	if g.tallies == nil {
		g.tallies = map[Account]*tally{}
	}
	if g.tallies[account] == nil {
		g.tallies[account] = newTally()
	}
	s := g.tallies[account].server(serverName)
	s.owner = owner
	return Logon{guard: g, account: account, tally: g.tallies[account], server: s}
}

// lock locks the Guard, and adopts what other nodes have stored.
func (l Logon) lock() (unlock func()) {
	l.guard.mu.Lock()
	if l.guard.store != nil && !l.account.isKey {
		l.tally.adopt(l.guard.store.Load(l.account))
	}
	return l.guard.mu.Unlock
}

// LastRejection returns the account's last rejection at any server. Its Count is 0 if there was
// none since the last accepted logon.
func (l Logon) LastRejection() Rejection {
	defer l.lock()()
	return l.tally.last
}

// HasFailed reports whether this server has rejected the account, and not accepted it since.
func (l Logon) HasFailed() bool {
	defer l.lock()()
	return l.server.last.Count > 0
}

// Pause returns the error for a logon that is paused, or nil.
func (l Logon) Pause() *PausedError {
	defer l.lock()()
	return l.pauseLocked()
}

func (l Logon) pauseLocked() *PausedError {
	if l.account.isKey {
		return l.keyPauseLocked()
	}
	if l.guard.StopAtFirstRejection && l.tally.last.Count > 0 {
		return l.pausedUntil(time.Time{})
	}
	if next := l.tally.nextTry(l.server); time.Now().Before(next) && !l.guard.neverPauses {
		return l.pausedUntil(next)
	}
	if s := l.server; l.subject == s.subject && time.Now().Before(s.heldUntil) && !s.permitted && !l.guard.neverPauses {
		p := l.pausedUntil(s.heldUntil)
		p.HoldsOneAlert = true
		return p
	}
	return nil
}

// pausedUntil returns the error for a pause. It never has another server's response, which may
// contain secrets that the caller cannot redact. The caller holds the lock.
func (l Logon) pausedUntil(until time.Time) *PausedError {
	p := &PausedError{Rejection: l.server.last, Until: until, Err: l.server.err, Lifted: l.tally.lifted, owner: l.server.owner}
	if l.tally.last.Count > p.Rejection.Count {
		p.Rejection = l.tally.last
	}
	if p.Err == nil {
		p.Err = ErrRejectedElsewhere
	}
	return p
}

// Permit lets the next logon ignore the pause, unless the account is rejected again before.
func (l Logon) Permit() {
	defer l.lock()()
	l.server.permitted = true
}

// Begin admits a logon, or returns its pause. Unless a password was just accepted, its account's
// logons run one at a time: the next may start when the caller calls end, which may be called
// repeatedly. A logon waits for at most resultWaitTimeout. After that, it is paused if its server
// has rejected the account, and is otherwise admitted.
func (l Logon) Begin(ctx context.Context) (end func(), _ *PausedError) {
	for deadline := time.Now().Add(resultWaitTimeout); ; {
		end, p, inFlight := l.admit(ctx.Err() == nil && time.Now().Before(deadline))
		if inFlight == nil {
			return end, p
		}
		retry.Sleep(ctx, time.Until(deadline), inFlight)
	}
}

// admit makes one attempt for Begin. If mayWait is set and the logon must wait for another, admit
// returns only a channel that is closed when the other logon ends.
func (l Logon) admit(mayWait bool) (end func(), _ *PausedError, inFlight <-chan struct{}) {
	defer l.lock()()
	t := l.tally
	hasFailed := l.server.last.Count > 0
	isProven := !hasFailed && t.last.Count == 0 && time.Since(t.acceptedAt) < maxProofAge
	switch p := l.pauseLocked(); {
	case p != nil:
		return nil, p, nil
	case isProven, l.account.isKey:
		return func() {}, nil, nil
	case t.inFlight != nil && mayWait:
		return nil, nil, t.inFlight
	case t.inFlight != nil && hasFailed:
		return nil, l.pausedUntil(time.Now().Add(resultWaitTimeout)), nil
	case t.inFlight != nil:
		return func() {}, nil, nil
	}

	t.inFlight = make(chan struct{})
	return sync.OnceFunc(func() {
		defer l.lock()()
		close(t.inFlight)
		t.inFlight = nil
	}), nil, nil
}

// Reject counts a rejection, and returns the pause that it begins at this server, or nil. reason is
// stored and displayed, so it must hold no secret. err becomes PausedError.Err, and may be nil.
func (l Logon) Reject(reason string, err error) *PausedError {
	unlock := l.lock()
	l.server.err = err
	isCounted := false
	if l.account.isKey {
		l.tally.rejectKey(l.server, reason)
	} else {
		isCounted = l.tally.reject(l.server, reason, l.subject)
	}
	last := l.tally.last
	store := l.guard.store
	p := l.pauseLocked()
	unlock()

	if isCounted && store != nil {
		ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
		defer cancel()
		store.Save(ctx, l.account, last)
	}
	if p != nil {
		p.Sent = true
	}
	return p
}

// Accept records that the server has accepted the password.
func (l Logon) Accept() {
	l.resetCount(func() {
		l.tally.accept(l.server)
		delete(l.server.rejectedSubjects, l.subject)
	})
}

// resetCount calls reset under the lock, and then deletes the account's stored rejection.
func (l Logon) resetCount(reset func()) {
	unlock := l.lock()
	isStored := l.tally.stored.Count > 0
	store := l.guard.store
	reset()
	unlock()

	if isStored {
		ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
		defer cancel()
		store.Delete(ctx, l.account)
	}
}

// ErrRejectedElsewhere stands for the response that another node has got, or that came from another
// server.
var ErrRejectedElsewhere = errors.New("the user name and password are rejected")

// PausedError is the error of a logon that was not made, or whose rejection has begun a pause.
type PausedError struct {
	Rejection Rejection       // the reason for the pause
	Until     time.Time       // end of the pause; zero with Guard.StopAtFirstRejection
	Err       error           // as passed to Reject, or ErrRejectedElsewhere
	Sent      bool            // the request was sent, and its rejection began the pause
	Lifted    <-chan struct{} // closed when the pause may have ended early
	// HoldsOneAlert means that requests for other alerts are not paused.
	HoldsOneAlert bool
	IsKey         bool // no account can be locked; see Guard.KeyLogon
	owner         string
}

func (p *PausedError) Error() string { return p.Err.Error() + p.Suffix() }
func (p *PausedError) Unwrap() error { return p.Err }

// Suffix returns the explanation of the pause, to be appended to the text of the rejection.
func (p *PausedError) Suffix() string {
	if p.IsKey {
		return "; requests are paused until " + p.Until.UTC().Format("15:04:05 UTC") +
			" (a new secret ends the pause, and so does: scomconnector try " + p.owner + ")"
	}
	if p.Until.IsZero() {
		return "; the account was rejected at " + p.Rejection.Server + ", and is not tried again, to avoid a lockout"
	}
	return "; logons are paused until " + p.Until.UTC().Format("15:04:05 UTC") +
		" to avoid a lockout (once the account is unlocked: scomconnector try " + p.owner + " --unlocked)"
}
