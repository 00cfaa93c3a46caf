package scom

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"scomconnector/poller/scom/rest"
)

// minRenewInterval is the minimum time between two log-ons that replace a session which may still
// be valid.
const minRenewInterval = time.Minute

// sessionManager holds one session at a console, and opens a new session when needed. Concurrent
// callers share one log-on. It is safe for concurrent use.
type sessionManager struct {
	lifetime   *lifetime
	open       func(context.Context) (*session, error) // logs on at the console
	logOnPause func() time.Duration                    // how much longer the account's log-ons are paused

	mu          sync.Mutex    // guards the fields below
	session     *session      // nil if not logged on
	recent      []*session    // the last few sessions passed to remember
	pending     *pendingLogOn // nil if no log-on is running
	lastLogOnAt time.Time     // when the last log-on began
	renewedAt   time.Time     // when the last log-on to replace an existing session began
}

// pendingLogOn is a running log-on, shared by all callers that wait for it.
type pendingLogOn struct {
	done    chan struct{} // closed when session and err are set
	session *session
	err     error
}

// getOrLogOn returns the current session, and logs on if there is none. The parameter stale is a
// session that the caller has found expired, or nil; that session is dropped first. A suspect
// session (one that may have caused an error) is renewed first, if a renewal is due. If the renewal
// fails, the old session stays in use, and the next response shows whether it is valid.
func (m *sessionManager) getOrLogOn(ctx context.Context, stale *session) (*session, error) {
	m.mu.Lock()
	if m.session == stale {
		m.session = nil
	}
	s := m.session
	if s != nil && !s.suspect.Load() {
		m.mu.Unlock()
		return s, nil
	}
	logOn := m.startLocked()
	m.mu.Unlock()
	if logOn == nil {
		return s, nil
	}
	fresh, err := logOn.await(ctx)
	if err != nil && s != nil && ctx.Err() == nil && !errors.Is(err, ErrClosed) {
		return s, nil
	}
	return fresh, err
}

// renew returns a replacement for the suspect session old. Both results are nil if no renewal is due.
func (m *sessionManager) renew(ctx context.Context, old *session) (*session, error) {
	m.mu.Lock()
	if s := m.session; s != nil && s != old {
		m.mu.Unlock()
		return s, nil
	}
	logOn := m.startLocked()
	m.mu.Unlock()
	if logOn == nil {
		return nil, nil //nolint:nilnil // the old session stays
	}
	return logOn.await(ctx)
}

// renewInBackground replaces a working session if a renewal is due, without waiting for the result.
func (m *sessionManager) renewInBackground() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.startLocked()
}

// startLocked starts a log-on, or returns the one that is running. It returns nil if there is a
// session whose renewal is not due.
//
// A log-on has its own timeouts, and outlives its callers. If it were canceled, nobody would know
// whether it had failed and counted towards locking the account.
func (m *sessionManager) startLocked() *pendingLogOn {
	if m.pending != nil {
		return m.pending
	}
	if m.session != nil {
		if time.Since(m.renewedAt) < minRenewInterval || m.logOnPause() > 0 {
			return nil
		}
		m.renewedAt = time.Now()
	}
	logOn := &pendingLogOn{done: make(chan struct{})}
	if err := m.lifetime.start(func(ctx context.Context) { m.runLogOn(ctx, logOn) }); err != nil {
		logOn.err = err
		close(logOn.done)
		return logOn
	}
	m.pending = logOn
	m.lastLogOnAt = time.Now()
	return logOn
}

func (l *pendingLogOn) await(ctx context.Context) (*session, error) {
	select {
	case <-l.done:
		return l.session, l.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// runLogOn logs on, and stores the result in logOn. A new session replaces the current one.
func (m *sessionManager) runLogOn(ctx context.Context, logOn *pendingLogOn) {
	defer close(logOn.done)
	logOn.session, logOn.err = m.open(ctx)
	if ctx.Err() != nil && logOn.err != nil {
		logOn.err = ErrClosed
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pending = nil
	if f, ok := errors.AsType[*rest.Failure](logOn.err); ok && f.Cause.IsSCOMOutage() {
		// The log-on failed because SCOM is down, so no password was checked and a retry cannot
		// lock the account. Allow another renewal at once, since the old session may not survive
		// the outage.
		m.renewedAt = time.Time{}
	}
	switch {
	case logOn.err == nil:
		if m.session != nil {
			logOn.session.inheritTimeCheck(m.session)
		}
		m.session = logOn.session
	case m.session != nil:
		m.session.suspect.Store(false) // trust the old session until its next error
	}
}

// allowRenewal permits the next renewal, however recent the last one was.
func (m *sessionManager) allowRenewal() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.renewedAt = time.Time{}
}

// drop forgets a session that turned out to be useless.
func (m *sessionManager) drop(s *session) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.session == s {
		m.session = nil
	}
}

// pop forgets the current session and returns it, or nil if there was none.
func (m *sessionManager) pop() *session {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.session
	m.session = nil
	return s
}

// peek returns the current session, even if it is suspect, or nil. It never logs on.
func (m *sessionManager) peek() *session {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.session
}

// sinceLogOn returns the time since the last log-on began.
func (m *sessionManager) sinceLogOn() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.lastLogOnAt)
}

// remember adds s to the recent sessions, whose cookies are redacted from error texts.
func (m *sessionManager) remember(s *session) {
	const maxRecent = 4
	m.mu.Lock()
	defer m.mu.Unlock()
	m.recent = append(m.recent, s)
	if len(m.recent) > maxRecent {
		m.recent = slices.Delete(m.recent, 0, 1)
	}
}

// tokens returns the cookie values of the recent sessions, which may still be valid.
func (m *sessionManager) tokens() []string {
	m.mu.Lock()
	recent := slices.Clone(m.recent)
	m.mu.Unlock()
	var all []string
	for _, s := range recent {
		all = append(all, s.tokens()...)
	}
	return all
}
