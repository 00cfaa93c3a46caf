// Package lockout pauses requests whose user name and password a destination or proxy keeps
// rejecting, so that the user directory (such as Active Directory) does not lock the account.
// Packages publisher and poller/scom, the node in cmd/daemon and the doctor command use it. Read
// lockout.go first.
//
// Rejections are counted for each account, because one directory may be behind several servers. But
// a pause applies only to the targets at which the account was rejected: one misconfigured server,
// or a query that is not allowed, must not stop deliveries that work. The exception is a proxy that
// has rejected the account for two uses: the account is then paused for all uses of that proxy. A
// use is the combination of an account and a target.
package lockout

import (
	"cmp"
	"context"
	"maps"
	"sync"
	"time"

	"scomconnector/poller/kit/retry"
)

const (
	// maxRejections is the number of rejections of an account that starts a pause.
	maxRejections = 3
	// shortPause is short because a server may reject the right password for a while, and nobody is
	// paged during a pause. A pause this short only delays a lockout: the fifth rejection, at which
	// many directories lock an account, comes after 5 to 11 minutes.
	shortPause = 5 * time.Minute
	// longPause outlasts the half hour in which most directories count failed logons. Many lock an
	// account at the fifth failure.
	longPause = 35 * time.Minute
	// staggerDelay staggers the retries of an account's targets after a pause. Otherwise a target that
	// always rejects the account could go first each time, and start a new pause for the others.
	staggerDelay = 20 * time.Second
	// resultWaitTimeout is how long a request waits for the result of another request with the same
	// account. It is shorter than the timeout for a connection.
	resultWaitTimeout = 3 * time.Second
	// maxStateAge is the age at which the state of a use is dropped, so that uses removed from the
	// settings do not pile up.
	maxStateAge = time.Hour
)

// Guard counts one node's rejected logons in memory, and decides which requests are paused. The
// zero value is ready to use, and a nil Guard never pauses. It is safe for concurrent use.
type Guard struct {
	// StopAtFirstRejection stops all uses of an account at its first rejection. It is for
	// command-line tools, whose failed logons add to the failed logons of the nodes.
	StopAtFirstRejection bool
	// HasPasswordConflict reports whether the settings have different passwords for a proxy's user.
	// A password that is still rejected after a pause is then considered outdated, and gets
	// longPause. The function may be nil.
	HasPasswordConflict func(user string) bool

	mu     sync.Mutex // guards the fields below, and the values in states
	states map[accountUse]*rejectionState
	lifted chan struct{} // see PausedError.Lifted
}

type account struct{ user, password string }

// accountUse is the use of an account for one target: a server's method and address, or a host
// behind a proxy.
type accountUse struct {
	account
	owner, target string
	proxy         string // the proxy that the account is for; empty if it is for the server
}

// rejectionState tracks the rejections of one accountUse since it was last accepted.
type rejectionState struct {
	count             int           // number of rejections
	updatedAt         time.Time     // time of the last rejection, or else when this state was created
	err               error         // the last rejection
	isFirstRequest    bool          // the next request is the first at a proxy, or the first after a pause
	acceptedElsewhere bool          // since the first rejection, the proxy has accepted the account for another use
	retryRequested    bool          // the next request may ignore the pause
	inFlight          chan struct{} // closed when the request in flight finishes; nil if there is none
}

// PausedError is the error of a request that was not sent, or whose rejection has begun a pause.
type PausedError struct {
	Until  time.Time       // end of the pause; zero with Guard.StopAtFirstRejection
	Err    error           // the last rejection: a *RejectedError, or a proxy's error
	Sent   bool            // the request was sent, and its rejection began the pause
	Lifted <-chan struct{} // closed when the pause may have ended early
	owner  string          // see Transport.Owner
}

func (p *PausedError) Error() string { return p.Err.Error() + p.Suffix() }
func (p *PausedError) Unwrap() error { return p.Err }

// Suffix returns the explanation of the pause, to be appended to the text of the rejection.
func (p *PausedError) Suffix() string {
	if p.Until.IsZero() {
		return "; the account was rejected for " + p.owner + ", and is not tried again, to avoid a lockout"
	}
	return "; logons are paused until " + p.Until.UTC().Format("15:04:05 UTC") +
		" to avoid a lockout (to retry now: scomconnector try " + p.owner + ")"
}

// AllowRetry lets one request through for each paused target of the named server (Transport.Owner).
func (g *Guard) AllowRetry(owner string) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for u, state := range g.states {
		state.retryRequested = state.retryRequested || u.owner == owner
	}
}

// pauseOf returns the error for a use that is paused, or nil. The caller holds g.mu.
func (g *Guard) pauseOf(u accountUse) *PausedError {
	state := cmp.Or(g.states[u], new(rejectionState))
	count := 0
	rejectedAtProxy := 0
	wait := shortPause
	err := state.err
	var last time.Time
	for other, otherState := range g.states {
		if other.account != u.account || otherState.count == 0 {
			continue
		}
		if g.StopAtFirstRejection {
			if other.proxy == "" && other != u {
				// Leave out the response: it may contain another destination's secrets, which this
				// caller cannot redact.
				return &PausedError{Err: new(RejectedError), owner: other.owner}
			}
			return &PausedError{Err: otherState.err, owner: other.owner}
		}
		if u.proxy != "" && other.proxy == u.proxy && !otherState.acceptedElsewhere {
			rejectedAtProxy++
			err = cmp.Or(err, otherState.err)
		}
		count += otherState.count
		if otherState.updatedAt.After(last) {
			last = otherState.updatedAt
		}
		if state.count > 0 && otherState.updatedAt.Before(state.updatedAt) {
			wait += staggerDelay
		}
	}

	if state.count > 0 && rejectedAtProxy > 1 { // let the uses that were not rejected themselves go first
		wait += staggerDelay
	}
	if err != nil && count > maxRejections && g.HasPasswordConflict != nil && g.HasPasswordConflict(u.user) {
		wait += longPause - shortPause
	}
	unaffected := state.count == 0 && rejectedAtProxy < 2
	if unaffected || count < maxRejections || state.retryRequested || time.Since(last) >= wait {
		return nil
	}
	return &PausedError{Until: last.Add(wait), Err: err, Lifted: g.lifted, owner: u.owner}
}

// begin admits a request, or returns its pause. An account's first requests at a proxy, and its
// requests after a rejection, run one at a time: the next may start when the caller calls end. A
// request waits for at most resultWaitTimeout. After that, it is paused if its use has been
// rejected, and is otherwise admitted.
func (g *Guard) begin(ctx context.Context, uses []accountUse) (end func(), _ *PausedError) {
	for deadline := time.Now().Add(resultWaitTimeout); ; {
		end, p, inFlight := g.admit(uses, ctx.Err() == nil && time.Now().Before(deadline))
		if inFlight == nil {
			return end, p
		}
		retry.Sleep(ctx, time.Until(deadline), inFlight)
	}
}

// admit makes one attempt to admit a request, for the method begin. If mayWait is set and the
// request must wait for another request, admit returns only that request's inFlight channel.
func (g *Guard) admit(uses []accountUse, mayWait bool) (end func(), _ *PausedError, inFlight <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.states == nil {
		g.states = map[accountUse]*rejectionState{}
		g.lifted = make(chan struct{})
	}
	maps.DeleteFunc(g.states, func(_ accountUse, s *rejectionState) bool { return time.Since(s.updatedAt) > maxStateAge })

	var serialized []*rejectionState
	for _, u := range uses {
		if u.password == "" {
			continue
		}
		state := cmp.Or(g.states[u], &rejectionState{
			updatedAt:      time.Now(),
			isFirstRequest: u.proxy != "" || g.StopAtFirstRejection,
		})
		g.states[u] = state
		if p := g.pauseOf(u); p != nil {
			state.isFirstRequest = true
			return nil, p, nil
		}
		if state.count == 0 && !state.isFirstRequest {
			continue
		}
		for other, otherState := range g.states {
			switch {
			case other.account != u.account || otherState.inFlight == nil:
			case mayWait:
				return nil, nil, otherState.inFlight
			case state.count > 0:
				return nil, &PausedError{Until: time.Now().Add(resultWaitTimeout), Err: state.err, owner: u.owner}, nil
			}
		}
		serialized = append(serialized, state)
	}

	done := make(chan struct{})
	for _, state := range serialized {
		state.inFlight = done
	}
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		for _, state := range serialized {
			state.inFlight = nil
			// With StopAtFirstRejection, requests keep running one at a time until the method
			// accept has recorded a successful logon.
			state.isFirstRequest = g.StopAtFirstRejection
		}
		close(done)
	}, nil, nil
}

// reject counts a rejection, and returns the pause that it begins, or nil.
func (g *Guard) reject(u accountUse, err error) (p *PausedError) {
	if u.password == "" { // without a password, the user name is an API key, which cannot be locked
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	before := cmp.Or(g.states[u], new(rejectionState))
	g.states[u] = &rejectionState{
		count:             before.count + 1,
		updatedAt:         time.Now(),
		err:               err,
		acceptedElsewhere: before.acceptedElsewhere,
	}
	p = g.pauseOf(u)
	if p != nil {
		p.Sent = true
	}
	return p
}

// accept resets the state of a use after a successful logon. It also lets the account's other uses
// at the same proxy retry, but only once. They may keep failing, because a proxy can reject an
// account for certain servers only.
func (g *Guard) accept(u accountUse) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.states[u] = &rejectionState{updatedAt: time.Now()}
	for other, otherState := range g.states {
		if u.proxy != "" && other.proxy == u.proxy && other.account == u.account &&
			otherState.count > 0 && !otherState.acceptedElsewhere {
			otherState.acceptedElsewhere = true
			otherState.retryRequested = true
			close(g.lifted)
			g.lifted = make(chan struct{})
		}
	}
}
