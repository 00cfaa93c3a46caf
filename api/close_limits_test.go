package api

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
)

func TestCallbackToken(t *testing.T) {
	n := &node{callers: "s3cret"}
	h := n.handler("r3ader")
	for _, c := range []struct {
		name   string
		change func(*http.Request)
		code   int
		from   string
	}{
		{"none", func(*http.Request) {}, 401, ""},
		{"wrong", header("Authorization", "Bearer s3cre"), 401, ""},
		{"empty", header("Authorization", "Bearer "), 401, ""},
		{"the reader's", header("Authorization", "Bearer r3ader"), 401, ""},
		{"bearer", header("Authorization", "Bearer s3cret"), 200, "192.0.2.20"},
		{"basic", func(r *http.Request) { r.SetBasicAuth("moog\n1", "s3cret") }, 200, "moog 1 from 192.0.2.20"},
		{"basic, also as the name", func(r *http.Request) { r.SetBasicAuth("s3cret", "s3cret") }, 200, "192.0.2.20"},
		{"basic, wrong", func(r *http.Request) { r.SetBasicAuth("s3cret", "moog") }, 401, ""},
	} {
		w := post(h, "/event_post/", `{"detail":"Closed","id":"`+guid+`"}`, c.change)
		answered(t, w)
		if w.Code != c.code || c.code == 401 != strings.HasPrefix(w.Header().Get("WWW-Authenticate"), "Basic") {
			t.Errorf("%s: got %d, %q", c.name, w.Code, w.Header())
		}
		if c.code == 200 && n.closes.took[len(n.closes.took)-1].From != c.from {
			t.Errorf("%s: from %q, want %q", c.name, n.closes.took[len(n.closes.took)-1].From, c.from)
		}
	}
	if strings.Contains(n.log.String(), "s3cre") {
		t.Error("a token is in the log")
	}
}

func TestHostsAreNotAskedAndForeignPagesAreRefused(t *testing.T) {
	h := (&node{operators: "x"}).handler("")
	for name, change := range map[string]func(*http.Request){
		"any name": host("anything.example"), "a proxy": header("X-Forwarded-For", "192.0.2.1"), "no name": host(""),
	} {
		if w := post(h, "/event_post/", `{"detail":"Closed","id":"`+guid+`"}`, change); w.Code != 200 {
			t.Errorf("%s: got %d %s", name, w.Code, w.Body)
		}
	}
	if w := post(h, "/event_post/", `{"detail":"Closed","id":"`+guid+`"}`, header("Origin", "https://evil.example")); w.Code != 403 || answered(t, w).Success {
		t.Errorf("another site's page: got %d", w.Code)
	}
}

func TestOnlyMalformedRequestsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &node{}
		h := n.handler("")
		codes := map[int]int{}
		for range 1000 {
			codes[post(h, "/event_post/", `{"id":7}`).Code]++
		}
		if codes[400] != invalidBurst || codes[429] != 1000-invalidBurst {
			t.Errorf("1000 malformed requests are answered %v, want 400 for %d and 429", codes, invalidBurst)
		}
		if w := post(h, "/event_post/", `{"id":7}`); w.Header().Get("Retry-After") == "" {
			t.Error("429 does not say when to come again")
		}
		for range 100 {
			if w := post(h, "/event_post/", `{"detail":"Closed","id":"`+guid+`"}`); w.Code != 200 {
				t.Fatalf("a good request from the same machine: got %d", w.Code)
			}
		}
		if w := post(h, "/event_post/", `{"id":7}`, from("192.0.2.21:1")); w.Code != 400 {
			t.Errorf("another machine's first: got %d", w.Code)
		}
		if got := strings.Count(n.log.String(), "close request refused"); got != invalidBurst+1 {
			t.Errorf("%d lines in the log, want %d", got, invalidBurst+1)
		}
		synctest.Sleep(invalidRefillInterval)
		if w := post(h, "/event_post/", `{"id":7}`); w.Code != 400 {
			t.Errorf("after %v: got %d, want 400", invalidRefillInterval, w.Code)
		}
	})
}

func TestAnInvalidCloseRequestIsAudited(t *testing.T) {
	for want, body := range map[string]string{guid: `{"id":"` + guid + `","detail":7}`, "close request refused": strings.Repeat(" ", maxCloseBytes+1)} {
		n := &node{}
		if post(n.handler(""), "/event_post/", body); !strings.Contains(n.log.String(), want) {
			t.Errorf("got the log %q, want %q in it", n.log.String(), want)
		}
	}
}

func TestStrangersTakeBoundedMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newInvalidLimiter()
		for i := range 5 * maxLimitedAddresses {
			s.allow(fmt.Sprintf("10.0.%d.%d:1", i/250, i%250))
		}
		if got := len(s.byNetwork); got > maxLimitedAddresses+1 {
			t.Errorf("%d are remembered, want at most %d", got, maxLimitedAddresses+1)
		}
		if s.allow("10.9.9.9:1") {
			t.Error("beyond the limit each has a measure of its own")
		}
		synctest.Sleep(invalidBurst * invalidRefillInterval)
		if !s.allow("10.9.9.9:1") || len(s.byNetwork) > 2 {
			t.Errorf("later %d are remembered", len(s.byNetwork))
		}
		for range invalidBurst {
			s.allow("[2001:db8::1]:1")
		}
		if s.allow("[2001:db8::2:3]:1") || !s.allow("[2001:db8:0:1::1]:1") {
			t.Error("IPv6 is not measured by its first half")
		}
	})
}

func TestIdempotencyKeyIsPassedOn(t *testing.T) {
	n := &node{}
	post(n.handler(""), "/event_post/", `{"detail":"Closed","id":"`+guid+`"}`, header("Idempotency-Key", " 4711-3 "))
	if got := n.closes.took[0].IdempotencyKey; got != "4711-3" {
		t.Errorf("got %q", got)
	}
}

func TestLongCommentsAreCut(t *testing.T) {
	n := &node{}
	post(n.handler(""), "/event_post/", `{"detail":"Closed","id":"`+guid+`","comment":"`+strings.Repeat("😀", 600)+`"}`)
	if got := n.closes.took[0].Comment; got != strings.Repeat("😀", 499)+"…" {
		t.Errorf("got %d bytes ending in %q", len(got), got[len(got)-8:])
	}
}

// A moobot's burst waits in memory that is bounded, and what finds no place is told to come again.
func TestRequestsInFlightAreBounded(t *testing.T) {
	n := &node{}
	hold, begun := make(chan struct{}), make(chan struct{}, maxSubmitting)
	n.closes.submitted = func(context.Context) { begun <- struct{}{}; <-hold }
	h := n.handler("")
	var wg sync.WaitGroup
	codes := make(chan int, maxSubmitting)
	for range maxSubmitting {
		wg.Go(func() { codes <- post(h, "/event_post/", `{"detail":"Closed","id":"`+guid+`"}`).Code })
	}
	for range maxSubmitting {
		<-begun
	}
	if w := post(h, "/event_post/", `{"detail":"Closed","id":"`+guid+`"}`); w.Code != 503 || w.Header().Get("Retry-After") == "" {
		t.Errorf("one too many: got %d", w.Code)
	}
	close(hold)
	wg.Wait()
	close(codes)
	for c := range codes {
		if c != 200 {
			t.Errorf("one that was taken: got %d", c)
		}
	}
}

// The server's own deadline for reading is 30 s, which would end a request that waits as long.
func TestAWaitOfHalfAMinuteIsNotCutOff(t *testing.T) {
	t.Parallel()
	n := &node{closes: fakeCloses{verdict: v1.CloseVerdict{Status: "closed"}, delay: 600 * time.Millisecond}}
	n.closes.submitted = func(ctx context.Context) {
		select {
		case <-ctx.Done():
			t.Error("the server cancelled a request that waits")
		case <-time.After(600 * time.Millisecond):
		}
	}
	srv := httptest.NewUnstartedServer(nil)
	srv.Config = NewServer(n.handler(""))
	srv.Config.ReadTimeout, srv.Config.WriteTimeout = 200*time.Millisecond, 200*time.Millisecond
	srv.Start()
	defer srv.Close()
	resp, err := http.Post(srv.URL+"/event_post/?wait=30", "", strings.NewReader(`{"detail":"Closed","id":"`+guid+`"}`))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK || !strings.Contains(string(body), `"closed"`) {
		t.Errorf("got %d %s %v, want closed", resp.StatusCode, body, err)
	}
}

func TestWhoWaitsIsToldWhenTheNodeStops(t *testing.T) {
	n := &node{}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	srv := NewServer(n.handler(""))
	go srv.Serve(ln)
	status := make(chan string, 1)
	begun := make(chan struct{})
	n.closes.submitted = func(context.Context) { close(begun) }
	go func() {
		resp, err := http.Post("http://"+ln.Addr().String()+"/event_post/?wait=30", "", strings.NewReader(`{"detail":"Closed","id":"`+guid+`"}`))
		if err != nil {
			status <- err.Error()
			return
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		status <- string(body)
	}()
	<-begun
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if err := srv.Shutdown(ctx); err != nil {
		t.Fatal(err)
	}
	if got := <-status; !strings.Contains(got, `"queued"`) {
		t.Errorf("got %s, want queued", got)
	}
}

// garbage is a body such as fuzzers make: a good one, mutilated.
func garbage(r *rand.Rand) string {
	body := []byte(`{"id":"{` + guid + `}","externalId":"MG","description":"d\u00e9","detail":"Closed","ticketId":"INC1","owner":"o","customField10":"x","comment":"c"}`)
	for range 1 + r.IntN(6) {
		i := r.IntN(len(body))
		switch r.IntN(4) {
		case 0:
			body[i] = byte(r.Uint32())
		case 1:
			body = slices.Delete(body, i, i+1+r.IntN(len(body)-i))
		case 2:
			body = slices.Insert(body, i, []byte(`"{}[]:,\0`)[r.IntN(9)])
		case 3:
			body = append(body, body[i:]...)
		}
		if len(body) == 0 {
			body = []byte{byte(r.Uint32())}
		}
	}
	return string(body)
}

var plainGUID = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

// sane checks what must be so of any answer to any body.
func sane(t testing.TB, n *node, h http.Handler, body, sender string) {
	before := len(n.closes.took)
	w := post(h, "/event_post/", body, from(sender))
	a := answered(t, w)
	took := n.closes.took[before:]
	switch {
	case w.Code == 200 && a.Status == "queued":
		if len(took) != 1 || took[0].Alert != a.ID || !plainGUID.MatchString(a.ID) || took[0].KeepState && len(took[0].Fields) == 0 {
			t.Errorf("%q is answered %s, and submitted as %+v", body, w.Body, took)
		}
	case w.Code == 200 && a.Status == "already_closed" && len(took) == 0 && isEventID(a.ID):
	case w.Code == 400 && len(took) == 0:
	case w.Code == 413 && len(body) > maxBodyBytes && len(took) == 0:
	default:
		t.Errorf("%q is answered %d %s, and submitted as %+v", body, w.Code, w.Body, took)
	}
}

func TestTenThousandGarbageBodies(t *testing.T) {
	t.Parallel()
	n := &node{}
	var h http.Handler
	r := rand.New(rand.NewPCG(4, 2026))
	codes := map[bool]int{}
	for i := range 10000 {
		if i%maxLimitedAddresses == 0 {
			h = n.handler("")
		}
		before := len(n.closes.took)
		// No machine sends more than its measure: what the limit does is another test's.
		sane(t, n, h, garbage(r), fmt.Sprintf("10.0.%d.%d:1", i%maxLimitedAddresses/250, i%250))
		n.log.Reset()
		codes[len(n.closes.took) > before]++
	}
	if codes[true] < 400 || codes[false] < 500 {
		t.Errorf("%v: too few of one kind to show anything", codes)
	}
	w := post(h, "/event_post/", `{"detail":"Closed","id":"`+guid+`"}`)
	if w.Code != 200 {
		t.Errorf("after all that a good one is answered %d %s", w.Code, w.Body)
	}
}

func FuzzEventPost(f *testing.F) {
	r := rand.New(rand.NewPCG(4, 2026))
	for range 20 {
		f.Add(garbage(r))
	}
	f.Add(`{"id":"scomconnector::x::y"}`)
	n := &node{}
	var h http.Handler
	count := 0
	f.Fuzz(func(t *testing.T, body string) {
		if count%maxLimitedAddresses == 0 {
			h = n.handler("")
		}
		sane(t, n, h, body, fmt.Sprintf("10.0.%d.%d:1", count%maxLimitedAddresses/250, count%250))
		count++
		n.log.Reset()
		n.closes.took = n.closes.took[:0]
	})
}
