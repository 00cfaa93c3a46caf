package scomtest_test

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"scomconnector/poller/scom/scomtest"
)

// countingWriter counts a response's bytes, and discards them.
type countingWriter struct {
	header http.Header
	n      int64
}

func (s *countingWriter) Header() http.Header         { return s.header }
func (s *countingWriter) Write(p []byte) (int, error) { s.n += int64(len(p)); return len(p), nil }
func (s *countingWriter) WriteHeader(int)             {}

// newQueryFunc logs on, and returns a function that queries data/alert without a network and returns
// the response's length.
func newQueryFunc(t testing.TB, c *scomtest.Console) func(body []byte) int64 {
	login := httptest.NewRecorder()
	c.ServeHTTP(login, httptest.NewRequest(http.MethodPost, "/OperationsManager/authenticate", strings.NewReader(`"KE5ldHdvcmspOkNPTlRPU09cc3ZjLW1vb2dzb2Z0OnNpbXVsYXRlZA=="`)))
	cookies := login.Result().Cookies()
	if login.Code != 200 || len(cookies) != 2 {
		t.Fatalf("log-on: %d %s", login.Code, login.Body)
	}
	token := strings.ReplaceAll(cookies[1].Value, "%3a", ":")
	return func(body []byte) int64 {
		r := httptest.NewRequest(http.MethodPost, "/OperationsManager/data/alert", bytes.NewReader(body))
		for _, c := range cookies {
			r.AddCookie(c)
		}
		r.Header.Set("SCOM-CSRF-TOKEN", token)
		w := &countingWriter{header: http.Header{}}
		c.ServeHTTP(w, r)
		return w.n
	}
}

// A response of 200 MB is streamed, with only a small part of it in memory.
func TestLargeResponseIsStreamed(t *testing.T) {
	g := scomtest.New(scomtest.Options{DuplicateEvery: -1, CacheBytes: 1 << 20})
	long := strings.Repeat("a long description ", 13_500/19)
	for range 15_000 {
		g.Raise(scomtest.Alert{Name: "large", Description: long}) // all alerts share one string
	}
	ask := newQueryFunc(t, g.Console(scomtest.ConsoleOptions{}))
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	n := ask([]byte(`{"displayColumns":["id","name","description"]}`))
	runtime.ReadMemStats(&after)
	if n < 200_000_000 {
		t.Errorf("got %d bytes", n)
	}
	if grown := int64(after.HeapSys) - int64(before.HeapSys); grown > 64<<20 {
		t.Errorf("the heap grew by %d MiB", grown>>20)
	}
}
