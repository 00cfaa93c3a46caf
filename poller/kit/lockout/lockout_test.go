package lockout_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/kit/lockout"
)

// server answers with its status, and notes the time of each request.
type server struct {
	status   int
	idleFor  time.Duration // its client sends nothing before this time
	subject  string        // the only alert in its requests
	start    time.Time
	requests []time.Duration
}

func (s *server) request(logon lockout.Logon) {
	logon = logon.WithSubject(s.subject)
	end, paused := logon.Begin(context.Background())
	if paused != nil {
		return
	}
	defer end()
	s.requests = append(s.requests, time.Since(s.start).Truncate(time.Second))
	<-time.After(time.Millisecond)
	if s.status == 200 {
		logon.Accept()
	} else {
		logon.RejectRequest(s.status, nil)
	}
}

// keepAsking has a client for each server send a request every 5 seconds, all with one account.
func keepAsking(g *lockout.Guard, password string, d time.Duration, servers ...*server) {
	var wg sync.WaitGroup
	for i, s := range servers {
		s.start = time.Now()
		wg.Go(func() {
			for <-time.After(s.idleFor); time.Since(s.start) < d; <-time.After(5 * time.Second) {
				s.request(g.Logon("svc", password, "hook", fmt.Sprint(i)))
			}
		})
	}
	wg.Wait()
}

func TestRejectionsAreCountedOverAllServers(t *testing.T) {
	for name, c := range map[string]struct {
		servers []*server
		lasts   time.Duration
		want    string
	}{
		"401":           {[]*server{{status: 401}}, time.Hour, "[0s 20s 1m20s 11m20s 46m20s]"},
		"403":           {[]*server{{status: 403}}, time.Hour, "[0s 20s 1m20s 11m20s 46m20s]"},
		"three servers": {[]*server{{status: 401}, {status: 401}, {status: 401}}, time.Hour, "[0s 0s 1m0s 11m0s 46m0s]"},
		"one alert":     {[]*server{{status: 403, subject: "a"}}, 80 * time.Minute, "[0s 20s 1m20s 36m20s 1h11m20s]"},
		"one alert leaves a try for another": {
			[]*server{{status: 403, subject: "a"}, {status: 403, subject: "b", idleFor: 37 * time.Minute}},
			70 * time.Minute, "[0s 20s 1m20s 36m20s 37m0s]",
		},
		"a server that is first used in the long pause": {
			[]*server{{status: 401}, {status: 401, idleFor: 15 * time.Minute}}, 46 * time.Minute, "[0s 20s 1m20s 11m20s]",
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			keepAsking(new(lockout.Guard), "old", c.lasts, c.servers...)
			var got []time.Duration
			for _, s := range c.servers {
				got = append(got, s.requests...)
			}
			slices.Sort(got)
			for i := range got {
				got[i] = got[i].Truncate(20 * time.Second)
			}
			if fmt.Sprint(got) != c.want {
				t.Errorf("%s: got requests after %v, want %s", name, got, c.want)
			}
		})
	}
}

func TestAServerThatRejectsTheRightPasswordPausesNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken, working := &server{status: 401}, &server{status: 200, idleFor: 5 * time.Minute}
		keepAsking(new(lockout.Guard), "right", time.Hour, broken, working)
		if b, w := len(broken.requests), len(working.requests); b != 5 || w != 55*12 {
			t.Errorf("the broken server got %d requests, and the working one %d", b, w)
		}
	})
}

func TestWhatResetsTheCount(t *testing.T) {
	for name, reset := range map[string]func(g *lockout.Guard) (password string){
		"a new password": func(*lockout.Guard) string { return "new" },
		"an operator":    func(g *lockout.Guard) string { g.AllowRetry("hook", true); return "old" },
		"an accepted logon": func(g *lockout.Guard) string {
			keepAsking(g, "old", 11*time.Minute, &server{status: 200})
			return "old"
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			g, s := new(lockout.Guard), &server{status: 401}
			keepAsking(g, "old", 2*time.Minute, &server{status: 401})
			if keepAsking(g, reset(g), 2*time.Minute, s); len(s.requests) != 3 {
				t.Errorf("after %s: got requests after %v, want three", name, s.requests)
			}
		})
	}
}

// slowStore keeps one account's rejection, and calls whileDeleting as a cluster commits the deletion.
type slowStore struct {
	rejection     lockout.Rejection
	whileDeleting func()
}

func (s *slowStore) Load(lockout.Account) lockout.Rejection { return s.rejection }

func (s *slowStore) Save(_ context.Context, _ lockout.Account, r lockout.Rejection) { s.rejection = r }

func (s *slowStore) Delete(context.Context, lockout.Account) {
	s.rejection = lockout.Rejection{}
	s.whileDeleting()
}

func TestAnUnlockAllowsOnlyOneLogon(t *testing.T) {
	var guard lockout.Guard
	logon := guard.Logon("svc", "outdated", "pager", "proxy")
	guard.Share(&slowStore{whileDeleting: func() { logon.Reject("wrong password", nil) }})
	logon.Reject("wrong password", nil)
	guard.AllowRetry("pager", true)
	if logon.Pause() == nil {
		t.Error("a second logon is allowed after the rejection of the first")
	}
}
