package publisher

import (
	"errors"
	"net/http"
	"time"

	"scomconnector/poller/kit/lockout"
)

// logOnRetryDelay is the wait after a failed logon while the old token is still valid.
const logOnRetryDelay = 30 * time.Second

// Token is a bearer token from a logon. The zero value means no token.
type Token struct {
	Value string
	// RenewAt is when to request a new token, and ExpiresAt is when this token expires. Both are
	// zero if the token is valid until it is rejected.
	RenewAt, ExpiresAt time.Time
}

// Sign sets the Authorization header in h, after calling logOn if the token is missing or due for
// renewal. A failed logon is tolerated while the old token is valid.
func (t *Token) Sign(h http.Header, logOn func() (Token, error)) error {
	now := time.Now()
	isRenewalDue := !t.ExpiresAt.IsZero() && !now.Before(t.RenewAt)
	if t.Value == "" || isRenewalDue {
		fresh, err := logOn()
		now = time.Now() // a hanging logon can take longer than logOnRetryDelay
		switch {
		case err == nil:
			*t = fresh
		case t.Value != "" && now.Before(t.ExpiresAt):
			delay := logOnRetryDelay
			if failure, ok := errors.AsType[*SignError](err); ok && failure.IsRejected {
				delay = lockout.KeyPause
			}
			t.RenewAt = now.Add(min(delay, t.ExpiresAt.Sub(now)))
		default:
			return err
		}
	}
	h.Set("Authorization", "Bearer "+t.Value)
	return nil
}
