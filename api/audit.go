package api

import (
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/kit/human"
)

const (
	// rejectionLogInterval is the minimum time between two log lines for the same attemptKey.
	rejectionLogInterval = 10 * time.Minute
	// suppressedLogInterval is how often the count of unlogged attempts is logged.
	suppressedLogInterval = time.Minute
	// maxLoggedAttempts is how many distinct attempts are remembered.
	maxLoggedAttempts = 1000
)

// auditLog logs all writes. Rejected attempts are logged up to a limit and counted beyond it, so
// that they can neither fill the log nor go unnoticed. It is safe for concurrent use.
type auditLog struct {
	log hclog.Logger

	mu                 sync.Mutex // guards the fields below
	loggedAt           map[attemptKey]time.Time
	suppressed         int // attempts not logged since the last summary
	lastSuppressedFrom string
	lastSuppressedText string
}

// attemptKey identifies attempts that the audit log treats as repeats of each other.
type attemptKey struct {
	host, action, errorText string
}

// logRejectedWrite logs an unauthorised write. A recent repeat, or an attempt over the client's
// rate limit, is counted instead of logged.
func (a *auditLog) logRejectedWrite(r *http.Request, err error, limiter *invalidLimiter) {
	action := r.Method + " " + human.Clip(r.URL.EscapedPath(), 200)
	if !a.claimLogEntry(attemptKey{host: hostOf(r.RemoteAddr), action: action, errorText: err.Error()}) ||
		!limiter.allow(r.RemoteAddr) {
		a.countSuppressed(r, err)
		return
	}
	a.log.Warn("operator write refused", "from", r.RemoteAddr, "what", action, "error", err)
}

// logRejectedClose logs a malformed or unauthorised close request. A request over the client's rate
// limit is counted instead of logged.
func (a *auditLog) logRejectedClose(r *http.Request, err error, withinLimit bool) {
	if !withinLimit {
		a.countSuppressed(r, err)
		return
	}
	a.log.Warn("close request refused", "from", r.RemoteAddr, "error", err)
}

// claimLogEntry reports whether an attempt is due to be logged, and if so records that it was.
func (a *auditLog) claimLogEntry(key attemptKey) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if at, known := a.loggedAt[key]; known && time.Since(at) < rejectionLogInterval {
		return false
	}
	if a.loggedAt == nil || len(a.loggedAt) >= maxLoggedAttempts {
		a.loggedAt = make(map[attemptKey]time.Time)
	}
	a.loggedAt[key] = time.Now()
	return true
}

func (a *auditLog) countSuppressed(r *http.Request, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.suppressed++
	if a.suppressed == 1 {
		time.AfterFunc(suppressedLogInterval, a.logSuppressed)
	}
	a.lastSuppressedFrom = r.RemoteAddr
	a.lastSuppressedText = r.Method + " " + human.Clip(r.URL.EscapedPath(), 200) + ": " + err.Error()
}

func (a *auditLog) logSuppressed() {
	a.mu.Lock()
	count := a.suppressed
	from := a.lastSuppressedFrom
	text := a.lastSuppressedText
	a.suppressed = 0
	a.mu.Unlock()
	a.log.Warn("more requests refused", "count", count, "last_from", from, "last", text)
}
