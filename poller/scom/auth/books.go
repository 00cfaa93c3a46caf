package auth

import (
	"context"
	"crypto/sha256"
	"errors"
	"time"
)

// LogonBook is where all nodes of a cluster keep what they know of refused log-ons, so that neither a restart nor another leader
// tries again what was refused a minute ago. Calls may overlap; those with a ctx may block until it ends.
type LogonBook interface {
	// Begin is called before a log-on with a secret that this client has not seen accepted. It
	// returns the refusal of that secret, zero if there is none. If its pause is over, Begin has
	// first recorded that the log-on is being tried. So two log-ons whose outcome no node recorded,
	// such as after crashes, count as refused, for as long as pause. On an error it is not known,
	// and no log-on may be made.
	Begin(ctx context.Context, account string, s Secret, now time.Time, pause time.Duration) (Refused, error)
	// Refuse records that the log-on has failed. On an error the other nodes do not know it.
	Refuse(ctx context.Context, account string, s Secret, r Refused) error
	// Accept removes the refusal of the secret.
	Accept(ctx context.Context, account string, s Secret)
	// Unjudged takes a Begin back: the secret was not checked.
	Unjudged(ctx context.Context, account string, s Secret)
	// Refusal is the refusal of the secret as far as this node knows.
	Refusal(account string, s Secret) Refused
}

// MarkBook is where all nodes keep the mark "has worked": the password of each domain account that was accepted last.
// Calls may overlap; those with a ctx may block until it ends.
type MarkBook interface {
	// Mark is the account's mark, if it is on this password.
	Mark(account string, password Secret) (m Mark, ok bool)
	// SetMark moves the account's mark to this password.
	SetMark(ctx context.Context, account string, password Secret, m Mark)
}

// Mark is what is known of a password that has worked.
type Mark struct {
	WorkedAt     time.Time // a later log-on may have been accepted, too
	FailingSince time.Time // the first failed log-on since the last accepted one; zero: there is none
}

// Secret is a hash of a password or key, and of what else a book distinguishes. It shows only whether that has changed.
type Secret [sha256.Size]byte

// bookTime bounds a look into a book, which waits for a leader; noteTime a note in it.
const (
	bookTime = 5 * time.Second
	noteTime = 2 * time.Second
)

// noting is the context of a note in a book, which is made even if the caller has given up.
func noting(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), noteTime)
}

// noBook is for a client outside of a cluster, which remembers refusals by itself. It marks no password.
type noBook struct{}

func (noBook) Begin(context.Context, string, Secret, time.Time, time.Duration) (Refused, error) {
	return Refused{}, nil
}
func (noBook) Refuse(context.Context, string, Secret, Refused) error { return errNoBook }
func (noBook) Accept(context.Context, string, Secret)                {}
func (noBook) Unjudged(context.Context, string, Secret)              {}
func (noBook) Refusal(string, Secret) Refused                        { return Refused{} }
func (noBook) Mark(string, Secret) (Mark, bool)                      { return Mark{}, false }
func (noBook) SetMark(context.Context, string, Secret, Mark)         {}

var errNoBook = errors.New("there is no book")
