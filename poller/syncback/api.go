package syncback

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"net/http"
	"net/url"
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

// API is a read-only client of a vendor's API. Its methods are not called concurrently.
type API interface {
	// Get requests a path relative to the API's address, and decodes the JSON response into the
	// last argument. Every error is an *alert.Outage.
	Get(ctx context.Context, path string, query url.Values, into any) (http.Header, error)
	// ClockLead returns how far the server's clock was ahead of this node's at the last response.
	ClockLead() time.Duration
	// Hide removes secrets from a text that came from the server.
	Hide(text string) string
}

// Page decodes a JSON array of at most Limit entries.
type Page[T any] struct {
	Limit   int
	Entries []T // nil if the response has no list
}

// ErrPageTooLong is returned if a Page has more entries than its Limit.
var ErrPageTooLong = errors.New("its response has more entries than were asked for")

// UnmarshalJSONFrom stops as soon as Limit is exceeded, so that a faulty server cannot fill the
// memory.
func (p *Page[T]) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if d.PeekKind() != '[' {
		return d.SkipValue()
	}
	_, err := d.ReadToken()
	for p.Entries = []T{}; err == nil && d.PeekKind() != ']'; {
		if len(p.Entries) == p.Limit {
			return ErrPageTooLong
		}
		var entry T
		err = json.UnmarshalDecode(d, &entry)
		p.Entries = append(p.Entries, entry)
	}
	if err == nil {
		_, err = d.ReadToken()
	}
	return err
}

// requestInterval limits the requests to one server to 857 a minute. PagerDuty allows 960 for each
// key, which several destinations may share.
const requestInterval = 70 * time.Millisecond

// RateLimiter spaces the requests of all destinations at one server. It is safe for concurrent use.
type RateLimiter struct {
	mu            sync.Mutex
	nextRequestAt time.Time
}

// wait reserves the next free time for a request, and sleeps until then, or until ctx ends.
func (l *RateLimiter) wait(ctx context.Context) {
	l.mu.Lock()
	pause := max(0, time.Until(l.nextRequestAt))
	l.nextRequestAt = time.Now().Add(pause + requestInterval)
	l.mu.Unlock()
	retry.Sleep(ctx, pause)
}

// rateLimitedAPI applies a RateLimiter to an API. It also retries a request once after a server
// error, since single errors are normal among thousands of requests a day.
type rateLimitedAPI struct {
	API
	limiter *RateLimiter
}

func (p rateLimitedAPI) Get(ctx context.Context, path string, query url.Values, into any) (http.Header, error) {
	p.limiter.wait(ctx)
	header, err := p.API.Get(ctx, path, query, into)
	if outage, ok := errors.AsType[*alert.Outage](err); ok &&
		outage.Status >= http.StatusInternalServerError && outage.RetryAfter == 0 {
		p.limiter.wait(ctx)
		return p.API.Get(ctx, path, query, into)
	}
	return header, err
}

// retryAfter returns the pause that a rate-limiting server has requested, within reasonable bounds.
// It returns 0 for any other error.
func retryAfter(err error) time.Duration {
	if outage, ok := errors.AsType[*alert.Outage](err); ok && outage.RateLimited {
		return min(max(outage.RetryAfter, time.Second), 5*time.Minute)
	}
	return 0
}
