package scom

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// consoleHealth tracks whether a console works, according to its responses and probes. It is safe
// for concurrent use.
type consoleHealth struct {
	mu           sync.Mutex // guards the fields below
	state        State
	lastOK       time.Time
	latency      time.Duration
	lastError    string
	lastFailed   time.Time
	summary      string // the last failure in a few words
	cause        alert.Cause
	needsRepair  bool      // the failure lasts until somebody fixes it, so a successful ping does not clear it
	foundByProbe bool      // a ping found the failure, so a successful ping can clear it
	lastSlowAt   time.Time // when a read last took longer than Config.HedgeDelay
	fastPolls    int       // polls since lastSlowAt that took no longer than Config.HedgeDelay
	pingOKAt     time.Time // last successful ping
	pingFailedAt time.Time // last failed ping
	queryOKAt    time.Time // last successful query while the console was not in use
	lastTryAt    time.Time // last query or ping, with any result

	listingFailedAt time.Time // decides only where listings are sent (listing.go)
}

// recordProbe records a ping (an anonymous request) and its latency. It leaves lastError alone even
// if the ping failed, because the earlier error better explains why the console is not in use.
func (h *consoleHealth) recordProbe(latency time.Duration, succeeded bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lastTryAt = time.Now()
	if succeeded {
		h.latency = latency
		h.pingOKAt = h.lastTryAt
	} else {
		h.pingFailedAt = h.lastTryAt
	}
}

// recordQuerySuccess records that a query succeeded while the console was not in use.
func (h *consoleHealth) recordQuerySuccess() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.queryOKAt = time.Now()
}

// clearAdmissionFailure is called once the console is verified to belong to our management group.
// It clears an earlier failure about the management group or the log-on, which no ping can clear.
func (h *consoleHealth) clearAdmissionFailure() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.cause == alert.CauseOtherManagementGroup || h.cause == alert.CauseManagementGroupUnverified ||
		h.cause.MayLockAccount() {
		h.needsRepair = false
		h.queryOKAt = time.Now()
	}
}

// allowRecoveryByProbe lets a successful ping clear the last failure.
func (h *consoleHealth) allowRecoveryByProbe() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.foundByProbe = true
}

func (h *consoleHealth) recordSlow() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lastSlowAt = time.Now()
	h.fastPolls = 0
}

func (h *consoleHealth) recordFastPoll() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.fastPolls++
}

// isSlow reports whether the console was slow recently, and has had too few fast polls since.
func (h *consoleHealth) isSlow() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return time.Since(h.lastSlowAt) < slowStateDuration && h.fastPolls < fastPollsToClearSlow
}

func (h *consoleHealth) recordListingFailure() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.listingFailedAt = time.Now()
}

// recentListingFailure returns when a listing last failed, or zero after listingFailureMaxAge.
func (h *consoleHealth) recentListingFailure() time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	if time.Since(h.listingFailedAt) >= listingFailureMaxAge {
		return time.Time{}
	}
	return h.listingFailedAt
}

func (h *consoleHealth) recordLatency(d time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.latency = d
}

// recordFailure records a failure. It reports whether the failure is new: the console was not
// failing before, or was failing with another error text.
func (h *consoleHealth) recordFailure(f *rest.Failure, cause alert.Cause, now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	text := f.Error()
	changed := h.state != StateFailing || h.lastError != text
	h.state = StateFailing
	h.lastError = text
	h.lastFailed = now
	h.lastTryAt = now
	h.cause = cause
	h.foundByProbe = false
	h.summary = summarize(f)
	retried := isLogOnRejection(f) // the prober retries the password after each pause
	needsRepair := f.Lasting || f.Class == alert.FaultAuth || f.Class == alert.FaultCriteria
	h.needsRepair = needsRepair && !retried
	return changed
}

// recordSuccess records a complete response, and reports whether the console was failing before.
func (h *consoleHealth) recordSuccess(now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	wasFailing := h.state == StateFailing
	h.state = StateOK
	h.lastOK = now
	h.lastTryAt = now
	return wasFailing
}

func (h *consoleHealth) isFailing() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.state == StateFailing
}

// mayBeRestarting reports whether the last failure is typical of a restart of SCOM or its database.
func (h *consoleHealth) mayBeRestarting() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Contains(restartCauses, h.cause)
}

// needsProbeQuery reports whether a test query should check the console for recovery: it is
// failing, may recover without a repair, and has not yet proved that it works again.
func (h *consoleHealth) needsProbeQuery() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.state == StateFailing && !h.needsRepair && !h.respondedSinceFailure()
}

// seemsRecovered reports whether a failed console seems to work again, although it has not been
// polled since.
func (h *consoleHealth) seemsRecovered() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.state == StateFailing && !h.needsRepair && h.respondedSinceFailure()
}

// respondedSinceFailure reports whether the console has responded since its last failure, in a way
// that clears that kind of failure. h.mu must be held.
func (h *consoleHealth) respondedSinceFailure() bool {
	if h.queryOKAt.After(h.lastFailed) && !h.pingFailedAt.After(h.queryOKAt) {
		return true
	}
	respondsToPings := h.pingOKAt.After(h.lastFailed) && h.pingOKAt.After(h.pingFailedAt)
	pingSuffices := h.foundByProbe || h.pingFailedAt.After(h.lastFailed) || slices.Contains(causesClearedByPing, h.cause)
	return respondsToPings && pingSuffices
}

// fillStatus copies the health into s.
func (h *consoleHealth) fillStatus(s *ConsoleStatus) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s.State = h.state
	s.LastOK = h.lastOK
	s.Latency = h.latency
	s.LastTry = h.lastTryAt
	s.LastError = h.lastError
	s.LastFailed = h.lastFailed
	s.BriefError = h.summary
	s.Cause = h.cause
	s.State = cmp.Or(s.State, StateUnknown)
}
