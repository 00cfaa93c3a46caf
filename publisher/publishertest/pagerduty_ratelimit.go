package publishertest

import (
	"math"
	"net/http"
	"strconv"
	"time"
)

// readsPerMinute is the limit of the REST API for each key.
const readsPerMinute = 960

// apiKeyUsage tracks the requests made with one API key.
type apiKeyUsage struct {
	windowEnd time.Time   // a window lasts one minute from its first request
	used      int         // requests in the window
	recent    []time.Time // the requests of the last 60 seconds
}

// RateLimitedReads counts the reads that got 429.
func (p *PagerDuty) RateLimitedReads() int {
	defer p.lockAndUpdate()()
	return p.rateLimitedReads
}

// BusiestMinute returns the highest number of reads with one key in any 60 seconds. PagerDuty's API
// reference does not specify when a window begins, so a client is safe from 429 only if this stays
// within readsPerMinute.
func (p *PagerDuty) BusiestMinute() int {
	defer p.lockAndUpdate()()
	return p.maxReadsInMinute
}

// countRead counts a request, sets the rate limit headers, and reports whether the request is
// within the limit.
func (p *PagerDuty) countRead(header http.Header, key string) bool {
	usage := p.usage[key]
	now := p.simulatedTime
	if !now.Before(usage.windowEnd) {
		usage.windowEnd = now.Add(time.Minute)
		usage.used = 0
	}
	for len(usage.recent) > 0 && now.Sub(usage.recent[0]) >= time.Minute {
		usage.recent = usage.recent[1:]
	}

	usage.used++
	usage.recent = append(usage.recent, now)
	p.usage[key] = usage
	p.maxReadsInMinute = max(p.maxReadsInMinute, len(usage.recent))

	header.Set("Ratelimit-Limit", strconv.Itoa(readsPerMinute))
	header.Set("Ratelimit-Remaining", strconv.Itoa(max(0, readsPerMinute-usage.used)))
	header.Set("Ratelimit-Reset", strconv.Itoa(int(math.Ceil(usage.windowEnd.Sub(now).Seconds()))))
	if usage.used > readsPerMinute {
		p.rateLimitedReads++
	}
	return usage.used <= readsPerMinute
}
