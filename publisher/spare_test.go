package publisher_test

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/publisher"
	"scomconnector/publisher/moogsoft"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/pipenet"
)

func TestConnectionTestsNeverPost(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *site) {
		for _, l := range s.d.Status() {
			if l.State != "ok" || !l.LastOK.IsZero() {
				t.Errorf("before any delivery: %+v", l)
			}
		}
		s.net.Cut("connector", "lam2")
		synctest.Sleep(time.Minute)
		if l := s.d.Status()[1]; l.State != "failing" || !strings.Contains(l.LastError, "no connection") {
			t.Errorf("lam2 unplugged: %+v", l)
		}
		s.net.Heal("connector", "lam2")
		synctest.Sleep(time.Minute)
		if l := s.d.Status()[1]; l.State != "ok" || l.LastError != "" {
			t.Errorf("lam2 back: %+v", l)
		}
		for i, l := range s.lams {
			if c := l.Counts(); c.Requests != 0 || c.Connections == 0 {
				t.Errorf("lam%d: %+v, want connections without requests", i+1, c)
			}
		}
	})
}

// TestTheSecondLAMTakesWhatTheFirstRefuses, also at quiet times, when there is no batch to compare with.
func TestTheSecondLAMTakesWhatTheFirstRefuses(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *site) {
		s.lams[0].SetFaults(publishertest.Faults{Status: 400})
		for range 3 {
			got, _ := s.publish(t, 1)
			check(t, got, 1, 0, 0)
			synctest.Sleep(2 * time.Second)
		}
		if got, n := s.inUse(), s.lams[0].Counts().Requests; got != "lam2" || n != 1 {
			t.Errorf("in use is %s, and lam1 got %d requests; want lam2, and 1", got, n)
		}
	})
}

// TestARepeatedFailureIsLoggedOnce, and its end as well.
func TestARepeatedFailureIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := pipenet.New()
		l := publishertest.New(publishertest.Options{})
		ln, err := network.Listen("lam:80")
		if err != nil {
			t.Fatal(err)
		}
		l.Serve(ln)
		defer l.Close()
		var out bytes.Buffer
		d, err := publisher.New(publisher.Config{
			Name: "default", Dial: network.Dialer("connector"), Kind: moogsoft.Kind{AuthToken: "hunter2-token"},
			Endpoints: []publisher.EndpointConfig{{Name: "moog", URL: "http://scott:hunter2@lam/"}},
		}, hclog.New(&hclog.LoggerOptions{Output: &out, Level: hclog.Debug}), publisher.NewMetrics(prometheus.NewRegistry()))
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		for _, f := range []publishertest.Faults{{Down: true}, {Status: 503}, {}, {Down: true}, {}} {
			l.SetFaults(f)
			for range 10 {
				d.Publish(t.Context(), events(2), noOptions)
				synctest.Sleep(time.Minute)
			}
		}
		synctest.Wait()
		log := out.String()
		for text, want := range map[string]int{"server fails": 3, "server works again": 2, "hunter2": 0} {
			if got := strings.Count(log, text); got != want {
				t.Errorf("%q is logged %d times, want %d:\n%s", text, got, want, log)
			}
		}
	})
}

// A spare that failed once and can be connected to again does not fail for ever in people's eyes; one that refuses our
// credentials does, until it takes something: a connection proves nothing there.
func TestASpareThatFailedIsTested(t *testing.T) {
	for name, c := range map[string]struct {
		fault publishertest.Faults
		cut   bool
		want  string
	}{
		"it was unplugged":      {publishertest.Faults{}, true, "reachable"},
		"it answered 503":       {publishertest.Faults{Status: 503}, false, "reachable"},
		"it refuses the token":  {publishertest.Faults{Status: 401}, false, "failing"},
		"there is no LAM there": {publishertest.Faults{Status: 404}, false, "failing"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t, 2)
				defer s.close()
				s.lams[0].SetFaults(publishertest.Faults{Status: 503})
				s.lams[1].SetFaults(c.fault)
				if c.cut {
					s.net.Cut("connector", "lam2")
				}
				s.publish(t, 1)
				if got := s.d.Status()[1]; got.State != "failing" || got.LastFailed.IsZero() || got.ShortError == "" {
					t.Errorf("got %+v", got)
				}
				s.lams[0].SetFaults(publishertest.Faults{})
				s.publish(t, 1)
				before := s.lams[1].Counts().Requests
				if c.cut {
					synctest.Sleep(time.Minute)
					if got := s.d.Status()[1].State; got != "failing" {
						t.Errorf("while it is away its state is %s", got)
					}
					s.net.Heal("connector", "lam2")
				}
				s.lams[1].SetFaults(publishertest.Faults{})
				synctest.Sleep(time.Minute)
				if got := s.d.Status()[1]; got.State != c.want || got.InUse {
					t.Errorf("got state %s, want %s", got.State, c.want)
				}
				if got := s.lams[1].Counts().Requests; got != before {
					t.Errorf("%d requests by tests", got-before)
				}
			})
		})
	}
}

func TestALAMThatCanBeReachedAgainEndsTheWait(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *site) {
		s.net.Cut("connector", "lam1")
		got, _ := s.publish(t, 1)
		told := func(d time.Duration) bool {
			select {
			case <-got.Err.Recovered:
				return true
			case <-time.After(d):
				return false
			}
		}
		if got.Err == nil || got.Err.Recovered == nil || told(time.Hour) {
			t.Fatalf("%+v: Back is nil or closed while the LAM cannot be reached", got.Err)
		}
		s.net.Heal("connector", "lam1")
		if !told(30 * time.Second) {
			t.Error("not told of a LAM that can be reached again")
		}
		// One that was reachable all the while has not come back.
		s.lams[0].SetFaults(publishertest.Faults{Status: 502})
		if got, _ = s.publish(t, 1); told(time.Hour) {
			t.Error("told of a LAM that had never been out of reach")
		}
		s.lams[0].SetFaults(publishertest.Faults{Status: 503, RetryAfter: "120"})
		if got, _ = s.publish(t, 1); got.Err.Recovered != nil {
			t.Error("a LAM that asked to be left alone may be tried before")
		}
	})
}
