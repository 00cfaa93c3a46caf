package publishertest

import (
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"slices"
	"sync"
	"time"
	"unicode/utf16"
	"unicode/utf8"
)

// This file has the helpers that the simulated vendors share.

// quota is a rate limit that allows a number of requests in any period. It is safe for concurrent
// use.
type quota struct {
	maxRequests int
	period      time.Duration

	mu    sync.Mutex  // guards times
	times []time.Time // of the allowed requests in the last period
}

// allow reports whether a request is within the quota, and counts it if so.
func (q *quota) allow() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.times = slices.DeleteFunc(q.times, func(t time.Time) bool { return time.Since(t) >= q.period })
	if len(q.times) >= q.maxRequests {
		return false
	}
	q.times = append(q.times, time.Now())
	return true
}

// decodeUTF8 decodes JSON, but rejects invalid UTF-8, which encoding/json would silently replace.
func decodeUTF8(body []byte, into any) error {
	if !utf8.Valid(body) {
		return errors.New("the body is not UTF-8")
	}
	return json.Unmarshal(body, into)
}

// checkLength returns an error if text is longer than limit. It counts UTF-16 code units, as Java
// and JavaScript do.
func checkLength(name, text string, limit int) error {
	if n := len(utf16.Encode([]rune(text))); n > limit {
		return fmt.Errorf("%s has %d characters, and may have %d", name, n, limit)
	}
	return nil
}

func postsOtherThanJSON(r *http.Request) bool {
	kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return r.Method == http.MethodPost && kind != "application/json"
}

func respondJSON(w http.ResponseWriter, status int, body any) int {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(body)
	return status
}
