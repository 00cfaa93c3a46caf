package auth

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// Account is one user and password, shared by all consoles that use it. A refusal at one console
// silences it at all consoles and, by the book, on all nodes.
type Account struct {
	Name   string // DOMAIN\user, for people
	secret Secret
	book   LogonBook
	pauses []time.Duration // after the first refusal, the second in a row, and so on
	log    hclog.Logger
	// turn holds a value while a log-on is running: one at a time, so that the others learn of a
	// refusal before they make their own.
	turn chan struct{}

	mu      sync.Mutex // guards what follows
	good    bool       // the last log-on of this client was accepted
	unclear int        // see NoteUnclear
	known   Refused    // the last refusal
	booked  bool       // the book has it, too
	begun   bool       // the book has the running log-on as being tried
	// ordered is until when one log-on may be made in spite of the pause, since a person has said
	// that the account was unlocked. The running log-on has used that permission if spent is set;
	// it is given back if the secret was not checked.
	ordered, spent time.Time

	optional   string    // the console whose log-ons are optional at the moment; see Optional
	noOptional time.Time // until when none is made, since one was refused
}

// LogonBook is where all nodes of a cluster keep what they know of refused log-ons, so that neither a restart nor another leader
// tries again what was refused a minute ago. Calls may overlap; those with a ctx may block until it ends.
type LogonBook interface {
	// Begin is called before a log-on with a secret that this client has not seen accepted. It
	// returns the refusal of that secret, zero if there is none. If its pause is over, Begin has
	// first recorded that the log-on is being tried. So two log-ons whose outcome no node recorded,
	// such as after crashes, count as refused, for as long as pause. On an error it is not known,
	// and no log-on may be made.
	Begin(ctx context.Context, account string, s Secret, now time.Time, pause time.Duration) (Refused, error)
	// Refuse records that the log-on was refused. On an error the other nodes do not know it.
	Refuse(ctx context.Context, account string, s Secret, r Refused) error
	// Accept removes the refusal of the secret.
	Accept(ctx context.Context, account string, s Secret)
	// Unjudged takes a Begin back: the secret was not checked.
	Unjudged(ctx context.Context, account string, s Secret)
	// Refusal is the refusal of the secret as far as this node knows.
	Refusal(account string, s Secret) Refused
}

// Secret is a hash of all that a log-on depends on: password or key, how and where it is used. It
// shows only whether that has changed.
type Secret [sha256.Size]byte

// Refused is a refused log-on.
type Refused struct {
	At, Until time.Time // no other try before Until
	Number    int       // of refusals in a row
	Reason    string    // the console's words
	Console   string
	Cause     alert.Cause // known only to the client that was refused
	// NoVerdict: no refusal is known, but the outcome of the last log-ons is not known either.
	NoVerdict bool
}

// Next is the number that the next log-on with the same password has, counted from the last one that was accepted. A directory that locks
// accounts counts them, too.
func (r Refused) Next() int {
	if r.NoVerdict {
		return 3 // after two without a known outcome
	}
	return r.Number + 1
}

// atHandshake ends the Reason of a refusal by IIS. The book keeps it, so other nodes and releases read it.
const atHandshake = " at the end of the handshake"

// Unconfirmed reports whether it is a first refusal by IIS, which gives the same answer while a domain controller restarts.
func (r Refused) Unconfirmed() bool {
	return r.Number == 1 && strings.HasSuffix(r.Reason, atHandshake)
}

// Brief is the reason in a word or two: the status alone, or what the realm has against the account.
func (r Refused) Brief() string {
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

// bookTime bounds a look into the book, which waits for a leader; noteTime a note in it, which is
// made even if the caller has given up.
const (
	bookTime = 5 * time.Second
	noteTime = 2 * time.Second
)

// RefusedAccount is an account that was refused and not accepted since.
type RefusedAccount struct {
	Account string
	Refused
}

// NewAccount is for credentials that are used at these addresses. Without a book the client
// remembers by itself.
func NewAccount(c Credentials, addresses []string, book LogonBook, pauses []time.Duration, log hclog.Logger) *Account {
	a := &Account{Name: c.name(), book: book, pauses: pauses, turn: make(chan struct{}, 1), log: log}
	if a.book == nil {
		a.book = noBook{}
	}
	h := sha256.New()
	fmt.Fprintf(h, "%q", c.Key())
	for _, address := range addresses {
		fmt.Fprintf(h, "%q", address)
	}
	h.Sum(a.secret[:0])
	return a
}

// Refused is the last refusal; Number is 0 if the last log-on was accepted.
func (a *Account) Refused() RefusedAccount {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.forgetIfAccepted()
	return RefusedAccount{a.Name, a.known}
}

// forgetIfAccepted drops the refusal if another node has logged on since. The book also shows no NoVerdict after its pause. a.mu is held.
func (a *Account) forgetIfAccepted() {
	expired := a.known.NoVerdict && !time.Now().Before(a.known.Until)
	if a.known.Number > 0 && a.booked && !expired && a.Recorded().Number == 0 {
		a.known = Refused{}
	}
}

// NoteUnclear counts a log-on that sent the password, and failed with an unknown error. The book limits these only until the
// password has been accepted.
func (a *Account) NoteUnclear() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.good {
		a.unclear++
	}
}

// Unclear is that count, at all consoles, since the last log-on that was accepted.
func (a *Account) Unclear() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.unclear
}

// Secret is what the book knows the password by.
func (a *Account) Secret() Secret { return a.secret }

// Recorded is the refusal that the book has, which may be another client's.
func (a *Account) Recorded() Refused { return a.book.Refusal(a.Name, a.secret) }

// Enter waits for the turn to log on; Leave gives it to the next one.
func (a *Account) Enter(ctx context.Context) error {
	select {
	case a.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Leave ends the turn.
func (a *Account) Leave() { <-a.turn }

// Begin reports why no log-on may be made now, a *rest.Failure; nil: one may, and it must be
// followed by Accept, Refuse or Unjudged, if its outcome shows. The caller has the turn.
func (a *Account) Begin(ctx context.Context, now time.Time) error {
	now = a.spend(now)
	if f := a.Paused(now); f != nil {
		return f
	}
	a.mu.Lock()
	good := a.good
	a.begun = false
	a.mu.Unlock()
	if good { // a console that drops its connections must not cost a replicated command for each of them
		return a.refusedElsewhere(now)
	}
	ctx, cancel := context.WithTimeout(ctx, bookTime)
	defer cancel()
	refused, err := a.book.Begin(ctx, a.Name, a.secret, now, a.pause(0))
	if err != nil {
		return &rest.Failure{Class: alert.FaultTransport, Cause: alert.CauseCluster, Unsent: true, Err: fmt.Errorf("the logon of %s is paused: %w", a.Name, err)}
	}
	if refused.Number > 0 {
		a.mu.Lock()
		a.known, a.booked = refused, true
		a.mu.Unlock()
	}
	if f := a.Paused(now); f != nil {
		return f
	}
	a.mu.Lock()
	a.begun = true
	a.mu.Unlock()
	return nil
}

// Order permits one log-on within the next minute in spite of a pause.
func (a *Account) Order(now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ordered, a.noOptional = now.Add(time.Minute), time.Time{}
}

// Optional marks the log-ons at a console that delivery does not need, until done is called. If another console has accepted the account,
// a refusal there starts no pause, which would stop the console that works. Only MayTryOptional then reports false, for the longest pause.
func (a *Account) Optional(console string) (done func()) {
	set := func(name string) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.optional = name
	}
	set(console)
	return func() { set("") }
}

// MayTryOptional reports whether an optional log-on may be made: none was refused, or a person has ordered one.
func (a *Account) MayTryOptional(now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return now.Before(a.ordered) || a.known.Number == 0 && !now.Before(a.noOptional)
}

// refuseOptional is Refuse for an optional log-on; nil: it was not one.
func (a *Account) refuseOptional(r Refused) *rest.Failure {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.good || a.optional == "" || a.optional != r.Console {
		return nil
	}
	r.Until = r.At.Add(a.pause(len(a.pauses)))
	a.noOptional = r.Until
	return a.leftAlone(r)
}

// spend uses the permission of a person's order, if there is one, and returns the time at which the
// log-on is recorded: the end of the pause that the order overrides. So the book takes it for the
// try that follows the pause, also on nodes that do not know orders.
func (a *Account) spend(now time.Time) time.Time {
	refused := a.book.Refusal(a.Name, a.secret)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.spent = time.Time{}
	if !now.Before(a.ordered) {
		return now
	}
	a.spent, a.ordered = a.ordered, time.Time{}
	for _, until := range []time.Time{a.known.Until, refused.Until} {
		if until.After(now) {
			now = until
		}
	}
	return now
}

// refusedElsewhere looks whether another node was refused since this one has logged on.
func (a *Account) refusedElsewhere(now time.Time) error {
	refused := a.book.Refusal(a.Name, a.secret)
	if !refused.Until.After(now) {
		return nil
	}
	a.mu.Lock()
	a.good, a.known, a.booked = false, refused, true
	a.mu.Unlock()
	if f := a.Paused(now); f != nil {
		return f
	}
	return nil
}

// pause is how long the account is left alone after one more refusal than number.
func (a *Account) pause(number int) time.Duration { return a.pauses[min(number, len(a.pauses)-1)] }

// Refuse notes that a console has refused the log-on, and returns what to report: for how long the
// account is left alone.
func (a *Account) Refuse(ctx context.Context, console string, cause alert.Cause, reason string) *rest.Failure {
	r := Refused{At: time.Now(), Reason: reason, Console: console, Cause: cause}
	if f := a.refuseOptional(r); f != nil {
		return f
	}
	a.mu.Lock()
	a.good, a.booked = false, false
	r.Until, r.Number = r.At.Add(a.pause(a.known.Number)), a.known.Number+1
	a.known = r
	a.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), noteTime) // the others must know, also if the caller has given up
	defer cancel()
	err := a.book.Refuse(ctx, a.Name, a.secret, r)
	a.mu.Lock()
	a.booked = err == nil
	a.mu.Unlock()
	a.log.Debug("SCOM authentication failed; logons are paused to avoid a lockout: correct user and password", "console", console,
		"user", a.Name, "reason", reason, "until", r.Until.UTC().Format("15:04:05 UTC"))
	return a.leftAlone(r)
}

// Accept notes that the running log-on was accepted.
func (a *Account) Accept(ctx context.Context) {
	a.mu.Lock()
	news := !a.good
	a.good, a.known, a.unclear = true, Refused{}, 0
	a.mu.Unlock()
	if news {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), noteTime)
		defer cancel()
		a.book.Accept(ctx, a.Name, a.secret)
	}
}

// Unjudged notes that the secret was not checked in the running log-on: it counts neither as
// refused nor as one without a known outcome.
func (a *Account) Unjudged(ctx context.Context) {
	a.mu.Lock()
	begun := a.begun
	a.begun = false
	if !a.spent.IsZero() {
		a.ordered, a.spent = a.spent, time.Time{}
	}
	if a.known.NoVerdict {
		a.known = Refused{}
	}
	a.mu.Unlock()
	if begun {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), noteTime)
		defer cancel()
		a.book.Unjudged(ctx, a.Name, a.secret)
	}
}

// Left is how long no log-on may be made, zero if one may.
func (a *Account) Left(now time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now.Before(a.ordered) {
		return 0
	}
	a.forgetIfAccepted()
	return max(0, a.known.Until.Sub(now))
}

// LeftAlone ends the words of each failure that is caused by the pause after a refused log-on, and
// by no console. The doctor of release 7742a0b looks for these words in a node's status, and logs on if they are missing.
const LeftAlone = "so that the account is not locked"

// Paused is the failure to report while no log-on may be made, else nil.
func (a *Account) Paused(now time.Time) *rest.Failure {
	left := a.Left(now)
	if left == 0 {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.leftAlone(a.known)
}

// leftAlone is the failure to report while no log-on may be made for r.
func (a *Account) leftAlone(r Refused) *rest.Failure {
	next := r.Until.UTC()
	f := &rest.Failure{Class: alert.FaultAuth, Cause: cmp.Or(r.Cause, alert.CauseLogOn), Away: true, Unsent: true}
	if r.NoVerdict {
		f.Cause = alert.CauseNoVerdict
		f.Plain = fmt.Sprintf("neither accepted nor rejected the last two logons of %s; next retry at %s", a.Name, next.Format("15:04 UTC"))
		f.Err = fmt.Errorf("logon of %s: "+NoVerdict+" for the last two; the next retry is at %s, "+LeftAlone, a.Name, next.Format("15:04:05 UTC"))
		return f
	}
	f.Plain = fmt.Sprintf("rejects the logon of %s (%s); next retry %s", a.Name, r.Brief(), next.Format("15:04 UTC"))
	f.Err = &RefusedError{RefusedAccount{a.Name, r}}
	return f
}

// RefusedError is a refused log-on, and the pause that follows it.
type RefusedError struct{ RefusedAccount }

func (e *RefusedError) Error() string {
	return fmt.Sprintf("%s: correct user and password; the next retry is at %s, "+LeftAlone, e.Said(), e.Until.UTC().Format("15:04:05 UTC"))
}

// Said is the refusal without the pause and the cure.
func (e *RefusedError) Said() string {
	return fmt.Sprintf("authentication failed for %s (%s)", e.Account, e.Reason)
}

// NoVerdict is in the words of failures after two log-ons without a known outcome.
const NoVerdict = "there was no result"

// noBook is for a client outside of a cluster, which remembers refusals by itself.
type noBook struct{}

func (noBook) Begin(context.Context, string, Secret, time.Time, time.Duration) (Refused, error) {
	return Refused{}, nil
}
func (noBook) Refuse(context.Context, string, Secret, Refused) error { return errNoBook }
func (noBook) Accept(context.Context, string, Secret)                {}
func (noBook) Unjudged(context.Context, string, Secret)              {}
func (noBook) Refusal(string, Secret) Refused                        { return Refused{} }

var errNoBook = errors.New("there is no book")
