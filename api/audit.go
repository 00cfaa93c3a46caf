package api

import (
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/kit/human"
)

const (
	// refusedAgain is how long the same attempt of the same sender is counted instead of logged, and countedEvery how often the count is.
	refusedAgain = 10 * time.Minute
	countedEvery = time.Minute
	// maxRefusals are distinguished.
	maxRefusals = 1000
)

// audit logs all writes. Attempts by strangers are logged up to a limit and counted beyond it: they must not fill the log, and none may
// leave no trace.
type audit struct {
	log hclog.Logger

	mu       sync.Mutex // guards what follows
	told     map[attempt]time.Time
	untold   int    // since the count was logged last
	lastFrom string // of those
	lastText string
}

// attempt is what equal attempts have in common.
type attempt struct {
	host, what, text string
}

// refused logs an attempt by somebody who may not write, each kind once in a while.
func (a *audit) refused(r *http.Request, err error, s *strangers) {
	what := r.Method + " " + human.Clip(r.URL.EscapedPath(), 200)
	if !a.news(attempt{hostOf(r.RemoteAddr), what, err.Error()}) || !s.allow(r.RemoteAddr) {
		a.count(r, err)
		return
	}
	a.log.Warn("operator write refused", "from", r.RemoteAddr, "what", what, "error", err)
}

// strange logs, if that is allowed, a close request that cannot be understood or is not permitted.
func (a *audit) strange(r *http.Request, err error, allowed bool) {
	if !allowed {
		a.count(r, err)
		return
	}
	a.log.Warn("close request refused", "from", r.RemoteAddr, "error", err)
}

func (a *audit) news(what attempt) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if at, known := a.told[what]; known && time.Since(at) < refusedAgain {
		return false
	}
	if a.told == nil || len(a.told) >= maxRefusals {
		a.told = make(map[attempt]time.Time)
	}
	a.told[what] = time.Now()
	return true
}

func (a *audit) count(r *http.Request, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.untold++; a.untold == 1 {
		time.AfterFunc(countedEvery, a.tell)
	}
	a.lastFrom, a.lastText = r.RemoteAddr, r.Method+" "+human.Clip(r.URL.EscapedPath(), 200)+": "+err.Error()
}

func (a *audit) tell() {
	a.mu.Lock()
	n, from, text := a.untold, a.lastFrom, a.lastText
	a.untold = 0
	a.mu.Unlock()
	a.log.Warn("more requests refused", "count", n, "last_from", from, "last", text)
}
