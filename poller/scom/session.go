package scom

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// session is one log-on at one console: its cookies, and the facts learned about the console since.
// It is safe for concurrent use.
type session struct {
	offeredColumns   []string // the alert columns that the console offers; nil if they are unknown
	groupNameSupport Support  // whether the console can report the name of its management group
	user             string   // the account's name, as SCOM reports it
	role             string   // the account's role, as SCOM reports it
	sdkVersion       string   // version of SCOM's SDK behind a gateway; empty for a web console

	suspect  atomic.Bool  // a request has failed in a way that a new log-on may fix, so the session should be renewed
	timeouts atomic.Int32 // consecutive reads that have timed out
	// databaseDown is set if the session's last error named a fault of the database.
	databaseDown atomic.Bool
	// readOnly is set if SCOM rejected an apiCall, such as a change to an alert, right after this
	// log-on. The account is then taken to lack the right, so another log-on would not help.
	readOnly atomic.Bool
	// missingPaths holds the API paths that this server is known to lack. It belongs to the
	// session, because another console may have them, and an update may add them.
	missingPaths sync.Map

	mu        sync.Mutex // guards the fields below
	cookies   []*http.Cookie
	states    stateCache // names and numbers of resolution states
	features  Features
	timeCheck timeCheckResult // the last check that the console's times are UTC (timecheck.go)
	groups    groupCache      // SCOM's groups of computers

	outOfRangeCheckAt time.Time // when a row outside its query's range last triggered a time check

	// background is the session's first time check, while that runs in the background. If the
	// console fails the check for good, the field stays set until a query has received that
	// failure.
	background        *backgroundCheck
	backgroundStarted bool // a session runs at most one background check
}

// addCookies adds the session's cookies to a request, and the CSRF token as a header if the server
// issued one.
func (s *session) addCookies(req *http.Request) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	pairs := make([]string, len(s.cookies))
	for i, c := range s.cookies {
		pairs[i] = c.Name + "=" + c.Value
		if !strings.EqualFold(c.Name, rest.CookieCSRF) {
			continue
		}
		token, err := url.PathUnescape(c.Value) // like JavaScript's decodeURIComponent, this keeps a plus sign
		if err != nil {
			token = c.Value
		}
		req.Header.Set(rest.HeaderCSRF, token)
	}
	if len(pairs) > 0 {
		req.Header.Set("Cookie", strings.Join(pairs, "; "))
	}
}

// storeCookies stores the cookies of a response, including those of a load balancer.
func (s *session) storeCookies(resp *http.Response) {
	if s == nil {
		return
	}
	const maxCookies = 32 // SCOM itself sends two
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range resp.Cookies() {
		s.cookies = slices.DeleteFunc(s.cookies, func(old *http.Cookie) bool {
			return strings.EqualFold(old.Name, c.Name)
		})
		if c.MaxAge >= 0 && c.Value != "" && len(s.cookies) < maxCookies {
			s.cookies = append(s.cookies, c)
		}
	}
}

func (s *session) hasCookie(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.cookies, func(c *http.Cookie) bool { return strings.EqualFold(c.Name, name) })
}

// markSuspectUnlessProxyError marks the session for renewal after an error response. The exception
// is a 502, 503 or 504 without a message from SCOM. Such a response comes from IIS, or from a proxy
// that cannot reach the console, so the session is not its cause. A load balancer with one dead
// server would otherwise cause a log-on for each such error.
func (c *console) markSuspectUnlessProxyError(s *session, resp response) {
	if resp.status < http.StatusBadGateway || resp.status > http.StatusGatewayTimeout ||
		rest.ErrorMessage(resp.body) != "" {
		down := rest.ClassifyError(rest.ErrorSummary(resp.body)) == rest.DatabaseDown
		if wasDown := s.databaseDown.Swap(down); wasDown && !down {
			// The errors have stopped naming the database. It may be back, with only the session
			// still broken, so allow a new log-on at once.
			c.sessions.allowRenewal()
		}
		s.markSuspect()
	}
}

// markSuspect requests a renewal of the session, after an unrecognised error that the session may
// have caused. After a restart of the management server, its web console responds to old sessions
// with all kinds of errors.
func (s *session) markSuspect() { s.suspect.Store(true) }

// countTimeouts marks the session for renewal after two reads in a row have timed out, because
// SCOM may hang for this session only. err is the result of a read.
func (s *session) countTimeouts(err error) {
	if err == nil {
		s.timeouts.Store(0)
	}
	if f, ok := errors.AsType[*rest.Failure](err); ok && f.Cause == alert.CauseSlow && s.timeouts.Add(1) >= 2 {
		s.markSuspect()
	}
}

// inheritTimeCheck copies the result of the time check from the previous session, if the console
// still offers the same columns. The result is still valid, since the console is the same.
// Repeating the check would only add queries that could fail.
func (s *session) inheritTimeCheck(old *session) {
	test := old.lastTimeCheck()
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Equal(s.offeredColumns, old.offeredColumns) {
		s.timeCheck = test
	}
}
