package publisher

import "time"

// health is the state of one endpoint, including its circuit breaker. It reads no clock: callers
// pass the time in.
//
// Each failed delivery opens the breaker, for a pause that doubles with every failure until the
// endpoint has been stable again. So an endpoint that fails every third request is avoided for
// longer and longer while another works. After the pause, and once a probe (a connection test) has
// succeeded, the endpoint gets one event as a trial. An open breaker only changes the order of the
// endpoints. If no better endpoint is left, this one is still used, as often as the caller's
// backoff allows.
type health struct {
	breakerOpen    bool
	trialAt        time.Time // earliest time for a trial
	recentFailures int       // failures since the endpoint was last stable
	workingSince   time.Time // start of the current run of successes; zero if there is none
	// waitUntil is the end of a pause that the endpoint requested with Retry-After.
	waitUntil time.Time
	// limitedUntil is the end of the pause after a 429. That is not a failure, but other working
	// endpoints are tried first.
	limitedUntil time.Time
	// probeSucceeded is set if the last probe since the breaker opened has succeeded.
	probeSucceeded bool

	lastOK             time.Time
	latency            time.Duration
	err                string // error of the last delivery; empty if it succeeded
	failure            result // the result behind err
	errPersists        bool   // err is a response such as 401, which a successful probe does not disprove
	failedAt           time.Time
	probeErr           string // error of the last probe; empty if it succeeded
	probeFailure       result
	probesFailingSince time.Time // zero if the last probe succeeded
	everTried          bool
}

const (
	basePause = 10 * time.Second
	maxPause  = 10 * time.Minute
	// maxRequestedPause caps how long an endpoint is avoided because of its Retry-After.
	maxRequestedPause = 6 * time.Minute
	// stableAfter is how long an endpoint must work before its past failures stop counting.
	stableAfter = 5 * time.Minute
	// unreachableAfter is how long probes must fail before they count as an outage. It outlasts the
	// restart of a server or a proxy.
	unreachableAfter = 2 * time.Minute
)

// recordFailure records a failed delivery, and reports whether it differs from the previous
// failure.
func (h *health) recordFailure(now time.Time, out result) (isNew bool) {
	if h.isStable(now) {
		h.recentFailures = 0
	}
	h.recentFailures++
	h.breakerOpen = true
	h.probeSucceeded = false
	h.everTried = true
	h.trialAt = now.Add(min(basePause<<min(h.recentFailures-1, 10), maxPause))
	h.workingSince = time.Time{}
	h.waitUntil = time.Time{}
	if out.retryAfter > 0 && !out.paused { // an operator can end a pause that the connector imposed
		h.waitUntil = now.Add(min(out.retryAfter, maxRequestedPause))
	}

	isNew = h.failure.cause != out.cause || h.failure.status != out.status || h.err == ""
	h.err = out.asError().Error()
	h.failure = out
	h.errPersists = out.isPersistent()
	h.failedAt = now
	return isNew
}

// recordSuccess records an accepted request, and reports whether the endpoint had been failing.
func (h *health) recordSuccess(now time.Time, latency time.Duration) (recovered bool) {
	recovered = h.err != ""
	if h.breakerOpen || h.workingSince.IsZero() {
		h.workingSince = now
	}
	h.clearFailure()
	h.everTried = true
	h.probeErr = ""
	h.lastOK = now
	h.latency = latency
	return recovered
}

// clearFailure closes the breaker, and drops the last delivery's error.
func (h *health) clearFailure() {
	h.breakerOpen = false
	h.err = ""
	h.failure = result{}
	h.errPersists = false
	h.waitUntil = time.Time{}
}

// isStable reports whether the endpoint has worked long enough for its past failures not to count.
func (h *health) isStable(now time.Time) bool {
	return !h.breakerOpen && !h.workingSince.IsZero() && now.Sub(h.workingSince) >= stableAfter
}

// recordProbe records a connection test.
func (h *health) recordProbe(now time.Time, err string, out result) {
	h.everTried = true
	h.probeErr = err
	h.probeFailure = out
	h.probeSucceeded = err == ""
	if h.probeSucceeded {
		h.probesFailingSince = time.Time{}
	} else if h.probesFailingSince.IsZero() {
		h.probesFailingSince = now
	}
	if h.err == "" && err != "" {
		h.failedAt = now
	}
}

// unreachableSince returns the start of an outage that the probes show, or the zero time. Failing
// probes are ignored if a request has been accepted since they began to fail.
func (h *health) unreachableSince(now time.Time) time.Time {
	if now.Sub(h.probesFailingSince) < unreachableAfter || h.lastOK.After(h.probesFailingSince) {
		return time.Time{}
	}
	return h.probesFailingSince
}

func (h *health) isPaused(now time.Time) bool { return now.Before(h.waitUntil) }

// isTrialDue reports whether the open breaker allows a trial.
func (h *health) isTrialDue(now time.Time) bool {
	return h.breakerOpen && h.probeSucceeded && !now.Before(h.trialAt)
}

// seemsRecovered reports whether the failure is over, as far as a probe can show. Nothing more is
// known about an endpoint that is idle while another works.
func (h *health) seemsRecovered(now time.Time) bool {
	return h.isTrialDue(now) && !h.errPersists && !h.isPaused(now)
}

func (h *health) state() string {
	switch {
	case h.breakerOpen || h.probeErr != "":
		return "failing"
	case !h.everTried:
		return "unknown"
	}
	return "ok"
}

// routeStep is one endpoint that an attempt tries, and how it is tried.
type routeStep struct {
	endpoint *endpoint
	// halfOpen sends a single event with a short timeout first, because a working endpoint follows
	// in the route.
	halfOpen bool
	// isLastResort marks a failing endpoint, which is tried only if no other endpoint helps.
	isLastResort bool
	// isTrialDue is set if the breaker allows a trial. A last resort is then tried even if another
	// endpoint is merely rate-limited.
	isTrialDue bool
}

// route returns the order in which to try the endpoints. The working endpoints come in the
// configured order, followed by the rate-limited and the failing. At most one preferred endpoint is
// put first for a trial, which limits the delay. Endpoints that requested a pause are left out,
// unless there are no others, in which case the caller has already waited.
func (d *Destination) route(now time.Time) []routeStep {
	var steps, limited, failing, paused []routeStep
	var trial *endpoint
	for _, ep := range d.endpoints {
		ep.mu.Lock()
		h := ep.health
		ep.mu.Unlock()
		switch {
		case h.isPaused(now):
			paused = append(paused, routeStep{endpoint: ep, isLastResort: true})
		case now.Before(h.limitedUntil):
			limited = append(limited, routeStep{endpoint: ep})
		case !h.breakerOpen:
			steps = append(steps, routeStep{endpoint: ep})
		case len(steps) == 0 && trial == nil && h.isTrialDue(now):
			trial = ep
		default:
			failing = append(failing, routeStep{endpoint: ep, isLastResort: true, isTrialDue: h.isTrialDue(now)})
		}
	}

	steps = append(steps, limited...)
	if trial != nil {
		steps = append([]routeStep{{endpoint: trial, halfOpen: len(steps) > 0}}, steps...)
	}
	steps = append(steps, failing...)
	if len(steps) > 0 {
		return steps
	}
	return paused
}

// isFailing reports whether the endpoint's last delivery failed.
func (ep *endpoint) isFailing() bool {
	ep.mu.Lock()
	defer ep.mu.Unlock()
	return ep.health.breakerOpen
}
