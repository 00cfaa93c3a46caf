package convergence

import (
	"math/rand/v2"
	"net/url"
	"slices"
	"time"
)

// slowRequestTime is how long a healthy receiver takes for a single slow request. That time does not
// excuse the delay of another alert; see checkPromptness.
const slowRequestTime = 20 * time.Second

// drawSlowRequests makes the request for each third probe slow, at the destinations whose requests
// overlap. It draws from a stream of its own. Stories, whose seed is 0, get no slow request.
func (s *site) drawSlowRequests(a *alert, all []destination) {
	own := rand.New(rand.NewPCG(s.seed, uint64(len(s.probes))))
	if s.seed == 0 || own.IntN(3) > 0 {
		return
	}
	for _, d := range all {
		// The connector cannot tell which field of a webhook is its mapped key, so all events keep their order.
		isOrdered := d.mappedKey && d.entry["Type"] == "webhook"
		if d.takesSingleEvents() && !isOrdered {
			key := d.key(a)
			d.change(func() { d.slowKey = key })
		}
	}
}

// takesSingleEvents reports whether each event needs a request of its own.
func (k *dialect) takesSingleEvents() bool {
	return k.entry["Body"] == "object" || slices.Contains([]string{"pagerduty", "jira", "ntfy"}, k.entry["Type"])
}

// hasSlowRequest reports whether the slow request is running.
func (r *receiver) hasSlowRequest() (isRunning bool) {
	r.change(func() { isRunning = time.Now().Before(r.slowUntil) })
	return isRunning
}

// extraLatency returns slowRequestTime if the request is the slow one, or else 0. r.mu is held.
func (r *receiver) extraLatency(target *url.URL, body []byte) time.Duration {
	if r.slowKey == "" || r.fault != healthy || time.Now().Before(r.slowUntil) {
		return 0
	}
	events, err := r.eventsOf(target, body)
	if err != nil || len(events) != 1 || events[0].key != r.slowKey {
		return 0
	}
	r.slowKey = ""
	r.slowUntil = time.Now().Add(slowRequestTime)
	r.note(events[0], "is slow to answer")
	return slowRequestTime
}
