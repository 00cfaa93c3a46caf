package auth

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/scom/rest"
)

const (
	// markedWait is how long a password that has worked waits after the beginning of a failed log-on.
	markedWait = time.Minute
	// markLasts is how long log-ons may fail before the mark ends. A vault may change the password daily, and the third change counts.
	markLasts = 24 * time.Hour
	// markAges is how long the mark lasts without an accepted log-on. A restored snapshot may hold a password that is many changes old.
	markAges = 48 * time.Hour
	// refreshAfter is the age at which the mark is renewed, by a log-on if need be.
	refreshAfter = 12 * time.Hour
	// confirmAfter is how long log-ons may fail at other consoles before the one in use tests the password.
	confirmAfter = time.Hour
)

// Account is one user and password, shared by all consoles that use it. It knows when each of them may log on.
type Account struct {
	Name string // DOMAIN\user, for people
	AccountConfig
	secret   Secret // for Book: all that a log-on depends on, with the addresses
	password Secret // for Marks: the password or key alone

	mu sync.Mutex // guards what follows
	// turns hold a value while a log-on is running, so that others learn of its failure before they make their own.
	// A password with the mark has one for each console. Any other has only that of the empty name.
	turns  map[string]chan struct{}
	good   bool                   // the last log-on of this client was accepted
	known  Refused                // the last failure without the mark
	booked bool                   // the book has it, too
	failed map[string]failedLogOn // by console, unless it has accepted a later log-on
	// ordered is until when one log-on may be made in spite of the pause, since a person has said that the account was unlocked.
	ordered time.Time
}

// failedLogOn is the last log-on at one console.
type failedLogOn struct {
	Refused               // zero if the password had no mark
	report  *rest.Failure // for the time until Until
}

// AccountConfig is how an account's failed log-ons are treated.
type AccountConfig struct {
	Book   LogonBook       // nil: the client remembers by itself
	Marks  MarkBook        // nil: no password has the mark
	Pauses []time.Duration // without the mark: after the first failure, the second in a row, and so on
	// OneOff is for the log-ons of one command. An unknown error then counts as no answer, so that the other consoles are still tested.
	OneOff bool
	Log    hclog.Logger
}

// NewAccount is for credentials that are used at these addresses.
func NewAccount(c Credentials, addresses []string, cfg AccountConfig) *Account {
	a := &Account{Name: c.name(), AccountConfig: cfg, turns: map[string]chan struct{}{}, failed: map[string]failedLogOn{}}
	if a.Book == nil {
		a.Book = noBook{}
	}
	if a.Marks == nil {
		a.Marks = noBook{}
	}
	h := sha256.New()
	fmt.Fprintf(h, "%q", c.Key())
	for _, address := range addresses {
		fmt.Fprintf(h, "%q", address)
	}
	h.Sum(a.secret[:0])
	a.password = sha256.Sum256(fmt.Appendf(nil, "%q", []string{strings.ToLower(a.Name), c.Password, string(c.Keytab)}))
	return a
}

// Secret is what the LogonBook knows the password by.
func (a *Account) Secret() Secret { return a.secret }

// Recorded is the refusal that the LogonBook has, which may be another client's.
func (a *Account) Recorded() Refused { return a.Book.Refusal(a.Name, a.secret) }

// HasWorked reports whether the password has the mark.
func (a *Account) HasWorked() bool {
	_, marked := a.mark()
	return marked
}

// mark is zero if the password has none, or it has ended.
func (a *Account) mark() (m Mark, marked bool) {
	m, marked = a.Marks.Mark(a.Name, a.password)
	failsTooLong := !m.FailingSince.IsZero() && time.Since(m.FailingSince) >= markLasts
	if !marked || failsTooLong || time.Since(m.WorkedAt) >= markAges {
		return Mark{}, false
	}
	return m, true
}

// Refused is the last failure that pauses all consoles, or else the last rejection of a password with the mark.
// Number is 0 if a later log-on was accepted.
func (a *Account) Refused() RefusedAccount {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.forgetIfAccepted()
	last := a.known
	if m, _ := a.mark(); !m.FailingSince.IsZero() {
		for _, f := range a.failed {
			rejected := f.HasWorked && !f.NoVerdict
			if rejected && !f.At.Before(m.FailingSince) && f.At.After(last.At) {
				last = f.Refused
			}
		}
	}
	return RefusedAccount{Account: a.Name, Refused: last}
}

// forgetIfAccepted drops the pause if another client has logged on since. a.mu is held.
func (a *Account) forgetIfAccepted() {
	if a.known.Number == 0 {
		return
	}
	expired := a.known.Reason == NoVerdict && !time.Now().Before(a.known.Until) // the book shows none of these after its pause
	removed := a.booked && !expired && a.Recorded().Number == 0
	if removed || a.HasWorked() {
		a.known = Refused{}
	}
}

// Left is how long no log-on may be made at the console, zero if one may.
func (a *Account) Left(console string, now time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now.Before(a.ordered) {
		return 0
	}
	a.forgetIfAccepted()
	return max(0, a.known.Until.Sub(now), a.failed[console].Until.Sub(now))
}

// Paused is the failure to report while no log-on may be made at the console, else nil.
func (a *Account) Paused(console string, now time.Time) *rest.Failure {
	if a.Left(console, now) == 0 {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.known.Until.After(now) {
		return RefusedAccount{Account: a.Name, Refused: a.known}.failure()
	}
	return a.failed[console].report
}

// MayLogOnUnasked reports whether the console may get a log-on that no poll waits for. Without the mark, a failed one is not repeated
// for that, since each failure pauses all consoles.
func (a *Account) MayLogOnUnasked(console string, now time.Time) bool {
	if a.HasWorked() {
		return a.Left(console, now) == 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.forgetIfAccepted()
	_, failed := a.failed[console]
	return now.Before(a.ordered) || !failed && a.known.Number == 0
}

// RetriesAt reports whether the last log-on at the console has failed with a password that has the mark.
func (a *Account) RetriesAt(console string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.failed[console].HasWorked && a.HasWorked()
}

// WantsLogOn reports whether a console whose session works should test the password. Otherwise a passing fault, or one of a standby,
// would be shown for as long as that session lasts. The mark could also end meanwhile.
func (a *Account) WantsLogOn(console string, now time.Time) bool {
	m, marked := a.mark()
	a.mu.Lock()
	defer a.mu.Unlock()
	_, failedHere := a.failed[console]
	switch {
	case !marked:
		return a.known.Number > 0 && !failedHere && a.known.Console != console
	case m.FailingSince.IsZero():
		return now.Sub(m.WorkedAt) >= refreshAfter
	}
	return failedHere || now.Sub(m.FailingSince) >= confirmAfter
}

// Order ends the waits of a password with the mark. With unlocked, it permits any other password one log-on within the next minute.
func (a *Account) Order(now time.Time, unlocked bool) {
	marked := a.HasWorked()
	a.mu.Lock()
	defer a.mu.Unlock()
	for console, f := range a.failed {
		f.Until = time.Time{}
		a.failed[console] = f
	}
	if unlocked && !marked {
		a.ordered = now.Add(time.Minute)
	}
}

// pause is how long a password without the mark waits after one more failure than number.
func (a *Account) pause(number int) time.Duration { return a.Pauses[min(number, len(a.Pauses)-1)] }
