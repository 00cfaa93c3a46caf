package scom

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"scomconnector/poller/scom/auth"
	"scomconnector/poller/scom/rest"
)

// sessions keeps the session of one console and opens a new one when there is none. There is one
// log-on for all who wait.
type sessions struct {
	life    *lifetime
	open    func(context.Context) (*session, error) // logs on
	account *auth.Account

	mu      sync.Mutex // guards what follows
	session *session   // nil: not logged on
	last    []*session // the last few, this one included
	logOn   *logOn     // nil: none is running
	tried   time.Time  // when the last log-on began
	renewed time.Time  // when a session was last given up for an error that was not understood
	erred   time.Time  // when there was last such an error
	vain    int        // sessions renewed for such errors that have not ended them

	unclear      int          // log-ons in a row that may have been refused
	unclearAt    time.Time    // when the last of them ended; zero: a person has ended the wait
	unclearError rest.Failure // its error
}

// errorsLast is the longest gap between errors that count as one fault.
const errorsLast = 10 * time.Minute

// The waits after the first, second and further log-ons that failed with an unknown error. That may be a changed password, which must not be
// repeated quickly, or an outage, whose end must be noticed. A session in doubt may still work, so its renewal is less urgent,
// unless SCOM calls it disconnected.
var (
	logOnWaits   = []time.Duration{0, time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute}
	renewalWaits = []time.Duration{5 * time.Minute, 10 * time.Minute}
)

// logOn is a running log-on, shared by all who wait for it.
type logOn struct {
	done    chan struct{} // closed when the two below are set
	session *session
	err     error
}

// current returns a session other than stale (nil: any), and logs on if there is none. A log-on has
// its own deadlines and outlives the caller's ctx: if it were cut short, its outcome would be
// unknown, and so would the state of the account.
func (c *sessions) current(ctx context.Context, stale *session) (*session, error) {
	c.mu.Lock()
	if c.session == stale {
		c.session = nil
	}
	wait := c.waitLocked()
	if c.session != nil && (!c.session.doubted.Load() || wait > 0) {
		defer c.mu.Unlock()
		return c.session, nil
	}
	if wait > 0 {
		defer c.mu.Unlock()
		return nil, c.waitError()
	}
	l := c.logOn
	if l == nil {
		l = &logOn{done: make(chan struct{})}
		if err := c.life.start(func(ctx context.Context) { c.run(ctx, l) }); err != nil {
			c.mu.Unlock()
			return nil, err
		}
		c.logOn, c.tried = l, time.Now()
	}
	c.mu.Unlock()
	select {
	case <-l.done:
		return l.session, l.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (c *sessions) run(ctx context.Context, l *logOn) {
	s, err := c.open(ctx)
	if ctx.Err() != nil && err != nil {
		err = ErrClosed
	}
	c.mu.Lock()
	if f, ok := errors.AsType[*rest.Failure](err); ok && f.Unclear {
		c.unclear++
		c.unclearAt, c.unclearError = time.Now(), *f
		if c.waitLocked() > 0 {
			err = c.waitError()
		}
	} else if ok && f.Cause.Outage() { // no password was checked, and the old session may not survive the outage
		c.renewed = time.Time{}
	} else if err == nil {
		c.unclear = 0
	}
	if err == nil && c.session != nil {
		s.inherit(c.session)
		c.vain++
	}
	if err != nil {
		if s = c.session; s != nil && !errors.Is(err, ErrClosed) { // one in doubt, which may be good: the next answer shows it
			s.doubted.Store(false)
			err = nil
		}
	}
	c.session, c.logOn = s, nil
	c.mu.Unlock()
	l.session, l.err = s, err
	close(l.done)
}

// doubt has a new log-on made before the next question, since an error that is not understood may be
// about the session: after a restart of the management server its web console answers the old
// sessions with errors of all kinds. There is at most one a minute, and fewer while new sessions do
// not end the errors. If the log-on fails, the old session stays in use.
func (c *sessions) doubt(s *session) {
	const most = 5 // doublings: some half an hour
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.erred) > errorsLast || s.lastError() == rest.DatabaseDown { // no session could have ended a fault of the database
		c.vain = 0
	}
	c.erred = time.Now()
	every := time.Minute << min(c.vain, most)
	if c.session == s && (time.Since(c.renewed) >= every || c.waitLocked() > 0) { // the wait limits log-ons by itself
		c.renewed = time.Now()
		s.doubted.Store(true)
	}
}

// allowRenewal lets the next doubt have its log-on, however recent the last one is.
func (c *sessions) allowRenewal() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.renewed = time.Time{}
}

// wait is how long no log-on is made, because the last ones may have been refused.
func (c *sessions) wait() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.waitLocked()
}

func (c *sessions) waitLocked() time.Duration {
	waits, failures := logOnWaits, c.account.Unclear() // the directory counts those of all consoles together
	if c.session != nil && c.session.lastError() != rest.ServiceDown {
		waits, failures = renewalWaits, c.unclear
	}
	if c.unclear == 0 || failures == 0 {
		return 0
	}
	return max(0, time.Until(c.unclearAt.Add(waits[min(failures, len(waits))-1])))
}

// waitError is the last log-on's error, with the reason for the wait. c.mu is held.
func (c *sessions) waitError() *rest.Failure {
	f := c.unclearError
	next := time.Now().Add(c.waitLocked()).UTC().Format("15:04:05 UTC")
	f.Plain = brief(&f) + " at the logon, perhaps for a wrong password; next logon at " + next
	f.Err = fmt.Errorf("%w; the password may have been rejected, so the next logon is at %s", f.Err, next)
	return &f
}

// retry ends that wait, and has a session renewed that has lately met an error.
func (c *sessions) retry() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unclearAt = time.Time{}
	if c.session != nil && time.Since(c.erred) <= errorsLast {
		c.session.doubted.Store(true)
	}
}

// drop forgets a session that turned out to be useless.
func (c *sessions) drop(s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.session == s {
		c.session = nil
	}
}

// take forgets the session and returns it; nil: there was none.
func (c *sessions) take() *session {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.session
	c.session = nil
	return s
}

// present is the session that is there, good or in doubt; nil: none.
func (c *sessions) present() *session {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.session
}

// mayBeRefused reports whether the last log-on may have been a bad one.
func (c *sessions) mayBeRefused() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.unclear > 0
}

// mayLogOnUnasked reports whether a log-on may be made only to see whether an outage is over. None follows one that may have been refused.
func (c *sessions) mayLogOnUnasked() bool {
	const every = 10 * time.Second
	return c.sinceLogOn() >= every && !c.mayBeRefused() && c.account.Unclear() == 0 && c.account.Refused().Number == 0
}

// sinceLogOn is how long ago the last log-on began.
func (c *sessions) sinceLogOn() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.tried)
}

// remember keeps the last few sessions, for their tokens.
func (c *sessions) remember(s *session) {
	const most = 4
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last = append(c.last, s); len(c.last) > most {
		c.last = slices.Delete(c.last, 0, 1)
	}
}

// tokens are the values by which the console knows the last sessions, which may still be open.
func (c *sessions) tokens() []string {
	c.mu.Lock()
	last := slices.Clone(c.last)
	c.mu.Unlock()
	var all []string
	for _, s := range last {
		all = append(all, s.tokens()...)
	}
	return all
}
