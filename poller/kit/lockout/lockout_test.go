package lockout_test

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/kit/lockout"
)

// server answers with its status after a second, and counts the requests.
type server struct {
	name     string
	status   int
	requests atomic.Int32
}

func (s *server) RoundTrip(*http.Request) (*http.Response, error) {
	s.requests.Add(1)
	<-time.After(time.Second)
	return &http.Response{StatusCode: s.status, Body: http.NoBody}, nil
}

// keepAsking has a client for each server send a request every 10 seconds, all with one account.
func keepAsking(g *lockout.Guard, password string, d time.Duration, servers ...*server) {
	var wg sync.WaitGroup
	for _, s := range servers {
		wg.Go(func() {
			tick := time.Tick(10 * time.Second)
			for range d / (10 * time.Second) {
				req := httptest.NewRequest(http.MethodPost, "/", nil)
				req.SetBasicAuth("svc", password)
				if res, err := (lockout.Transport{Guard: g, Next: s, Owner: s.name, Address: s.name}).RoundTrip(req); err == nil {
					res.Body.Close()
				}
				<-tick
			}
		})
	}
	wg.Wait()
}

func TestServersAndStreamsShareTheTriesOfAnAccount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, working := &server{name: "a", status: 401}, &server{name: "b", status: 401}, &server{name: "c", status: 200}
		keepAsking(new(lockout.Guard), "old", 24*time.Minute, a, a, b, working)
		if a, b := a.requests.Load(), b.requests.Load(); a+b != 3+4 || b < 2 {
			t.Errorf("got %d and %d rejections, want 3 at first and then 4 in turns", a, b)
		}
		if got := working.requests.Load(); got != 24*6 {
			t.Errorf("the server that accepts the account got only %d requests", got)
		}
	})
}

func TestOnlyRejectionsOfAPasswordInARowCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, s := new(lockout.Guard), &server{name: "a"}
		for _, s.status = range []int{401, 200, 401, 503, 200, 401} {
			keepAsking(g, "word", 20*time.Second, s)
		}
		keepAsking(g, "", time.Minute, s)
		if got := s.requests.Load(); got != 18 {
			t.Errorf("got %d requests, want all 18", got)
		}
	})
}
