// Package lockout pauses requests whose user name and password a destination or proxy keeps rejecting.
//
// Rejections are counted for each account, since one directory may be behind several servers. But a pause holds only where the account
// was rejected: one misconfigured server, or a query that is not allowed, must not stop deliveries that work.
package lockout

import (
	"context"
	"maps"
	"sync"
	"time"

	"scomconnector/poller/kit/retry"
)

const (
	mostRejections = 3
	pause          = 5 * time.Minute
	// giveWay lets the uses of an account take turns after a pause, so that one that always fails cannot keep the others paused.
	giveWay = 20 * time.Second
	// patience is how long a request waits for the result of another one. It is below the time allowed for a connection.
	patience = 3 * time.Second
	// forgetAfter drops uses that are no longer in the settings.
	forgetAfter = time.Hour
)

// Guard counts the rejections of one node, in memory. The zero value is ready, and nil never pauses. It is safe for concurrent use.
type Guard struct {
	mu       sync.Mutex // guards rejected, and what it holds
	rejected map[use]*rejections
}

type account struct{ user, password string }

// use is an account at one place.
type use struct {
	account
	owner, place string
}

// rejections are those of one use since it was last accepted.
type rejections struct {
	count   int
	last    time.Time
	err     error
	ordered bool          // the next request need not wait
	trying  chan struct{} // closed when the request in progress ends; nil: there is none
}

// Paused is the error of a request that was not sent, or whose rejection has begun a pause.
type Paused struct {
	Until time.Time
	Err   error // the last rejection: a *Rejected, or that of a proxy
	owner string
}

func (p *Paused) Error() string { return p.Err.Error() + p.Note() }
func (p *Paused) Unwrap() error { return p.Err }

// Note follows the words for the rejection.
func (p *Paused) Note() string {
	return "; logons are paused until " + p.Until.UTC().Format("15:04:05 UTC") + " to avoid a lockout (to retry now: scomconnector try " + p.owner + ")"
}

// Retry allows one request at each place where the owner's requests are paused.
func (g *Guard) Retry(owner string) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for u, r := range g.rejected {
		r.ordered = r.ordered || u.owner == owner
	}
}

// paused returns the pause of a use, or nil. If it waits for a request in progress, that one's channel is returned too. g.mu is held.
func (g *Guard) paused(u use) (_ *Paused, trying <-chan struct{}) {
	own := g.rejected[u]
	if own == nil {
		return nil, nil
	}
	count, last, wait := 0, own.last, pause
	for other, r := range g.rejected {
		if other.account != u.account {
			continue
		}
		if r.trying != nil {
			return &Paused{time.Now().Add(patience), own.err, u.owner}, r.trying
		}
		count += r.count
		if r.last.After(last) {
			last = r.last
		} else if r.last.Before(own.last) {
			wait += giveWay
		}
	}
	if count < mostRejections || own.ordered || time.Since(last) >= wait {
		return nil, nil
	}
	return &Paused{last.Add(wait), own.err, u.owner}, nil
}

// begin admits a request, or returns its pause. After a rejection, the requests of an account go one at a time, until end is called.
func (g *Guard) begin(ctx context.Context, uses []use) (end func(), _ *Paused) {
	for deadline := time.Now().Add(patience); ; {
		end, p, trying := g.admit(uses)
		if trying == nil || ctx.Err() != nil || !time.Now().Before(deadline) {
			return end, p
		}
		retry.Sleep(ctx, time.Until(deadline), trying)
	}
}

func (g *Guard) admit(uses []use) (end func(), _ *Paused, trying <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.rejected, func(_ use, r *rejections) bool { return time.Since(r.last) > forgetAfter })
	var tried []*rejections
	for _, u := range uses {
		if p, trying := g.paused(u); p != nil {
			return nil, p, trying
		}
		if r := g.rejected[u]; r != nil {
			tried = append(tried, r)
		}
	}
	done := make(chan struct{})
	for _, r := range tried {
		r.trying = done
	}
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		for _, r := range tried {
			r.trying = nil
		}
		close(done)
	}, nil, nil
}

// reject counts a rejection, and returns the pause that it begins, or nil.
func (g *Guard) reject(u use, err error) *Paused {
	if u.password == "" { // a key in place of a user name cannot be locked
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.rejected == nil {
		g.rejected = map[use]*rejections{}
	}
	r := &rejections{count: 1, last: time.Now(), err: err}
	if before := g.rejected[u]; before != nil {
		r.count += before.count
	}
	g.rejected[u] = r
	if p, trying := g.paused(u); trying == nil {
		return p
	}
	return nil
}

func (g *Guard) accept(u use) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.rejected, u)
}
