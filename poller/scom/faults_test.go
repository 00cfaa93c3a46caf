package scom

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
	"scomconnector/poller/scom/scomtest"
)

func TestFaultsOfASingleConsole(t *testing.T) {
	for _, c := range []struct {
		what   string
		faults scomtest.Faults
		class  alert.FaultClass
		cause  alert.Cause
		says   string
		took   time.Duration
	}{
		{"down", scomtest.Faults{Down: true}, alert.FaultTransport, alert.CauseUnreachable, "connection", 0},
		{"hanging from the start", scomtest.Faults{Hang: true}, alert.FaultTimeout, alert.CauseSlow, "no response within 60 s", time.Minute},
		{"hanging at the log-on", scomtest.Faults{Hang: true, Path: "authenticate"}, alert.FaultTimeout, alert.CauseSlow, "no response within 60 s",
			time.Minute},
		{"hanging at the rows", scomtest.Faults{Hang: true, Path: "data/alert"}, alert.FaultTimeout, alert.CauseSlow, "no response within 60 s", time.Minute},
		{"hanging after the head", scomtest.Faults{HangBody: true, Path: "data/alert"}, alert.FaultTimeout, alert.CauseSlow,
			"the response stopped: no data within 10 s", 10 * time.Second},
		{"503", scomtest.Faults{Status: 503}, alert.FaultTransport, alert.CauseServerError, "HTTP 503 Service Unavailable", 0},
		{"404", scomtest.Faults{Status: 404}, alert.FaultTransport, alert.CauseWrongPath, "is the path in the console's URL right", 0},
		{"HTML", scomtest.Faults{HTML: true}, alert.FaultTransport, alert.CauseWrongPath, "got HTML instead of JSON", 0},
		{"HTML instead of rows", scomtest.Faults{HTML: true, Path: "data/alert"}, alert.FaultTransport, alert.CauseWrongPath, "got HTML instead of JSON", 0},
		{"redirect", scomtest.Faults{RedirectToLogin: true}, alert.FaultTransport, alert.CauseWrongPath,
			"HTTP 302: the console redirects to /operationsmanager/login.aspx", 0},
		{"broken JSON", scomtest.Faults{BadJSON: true, Path: "data/alert"}, alert.FaultResponse, alert.CauseBadResponse, "broken JSON", 0},
		{"cut", scomtest.Faults{CutAfterBytes: 20000, Path: "data/alert"}, alert.FaultResponse, alert.CauseBadResponse, "the response was cut after 20000 bytes", 0},
		{"cut as if whole", scomtest.Faults{CutAfterBytes: 20000, CutCleanly: true, Path: "data/alert"}, alert.FaultResponse, alert.CauseBadResponse,
			"the response was cut after 20000 bytes", 0},
	} {
		runInBubble(t, c.what, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{}, single, nil)
			w.group.Populate(100, time.Hour)
			w.consoles[0].SetFaults(c.faults)
			for i := range 4 {
				start := time.Now()
				f := w.mustFail(c.class)
				if !strings.Contains(f.Error(), c.says) || f.Cause != c.cause || !f.AllConsolesFailed || f.Console != "c1" || f.RetryAfter != 0 {
					t.Errorf("got %+v: %v, want one for all consoles, with cause %q, that says %q", f, f, c.cause, c.says)
				}
				want := c.took
				if strings.HasPrefix(c.faults.Path, "data/") && want > 0 && i%2 == 0 { // two timeouts lead to a new log-on
					want += featureProbeTimeout // the log-on's question about details hangs, too
				}
				if got := time.Since(start); got != want {
					t.Errorf("it took %v, want %v", got, want)
				}
			}
			if s := w.client.Status()[0]; s.State != StateFailing || !strings.Contains(s.LastError, c.says) {
				t.Errorf("status is %+v", s)
			}
			w.consoles[0].Heal()
			if rows, _ := w.mustPoll(); len(rows) != 100 {
				t.Errorf("after healing: got %d rows", len(rows))
			}
			if s := w.client.Status()[0]; s.State != StateOK || !s.LastOK.Equal(time.Now()) {
				t.Errorf("status after healing is %+v", s)
			}
			if got := w.group.BadLogons(`CONTOSO\svc-moogsoft`); got != 0 {
				t.Errorf("%d bad log-ons", got)
			}
		})
	}
}

func TestAnUnknownNameIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, single, func(cfg *Config) {
			cfg.Dial = func(context.Context, string, string) (net.Conn, error) {
				return nil, &net.DNSError{Err: "no such host", Name: "c1", IsNotFound: true}
			}
		})
		if f := w.mustFail(alert.FaultTransport); f.Cause != alert.CauseUnknownName {
			t.Errorf("got cause %q: %v", f.Cause, f)
		}
	})
}

func TestUnreachableConsoleTimesOutAfterConnectTimeout(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.net.Cut("connector", "c1")
		start := time.Now()
		f := w.mustFail(alert.FaultTimeout)
		if got := time.Since(start); got != 5*time.Second || !strings.Contains(f.Error(), "no connection within 5 s") {
			t.Errorf("got %v after %v", f, got)
		}
		w.net.Heal("connector", "c1")
		w.mustPoll()
	})
}

func TestASlowAnswerIsDatedWhenItsRowsWereRead(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.consoles[0].SetFaults(scomtest.Faults{DelayAfterRead: 50 * time.Second, Path: "data/alert"})
		_, answer, err := w.poll(alert.Query{})
		read := alert.MillisOf(time.Now().Add(-50 * time.Second))
		if err != nil {
			t.Fatal(err)
		}
		if answer.ServerDate > read || answer.ServerDate < read.Add(-time.Second) || answer.Duration != 50*time.Second {
			t.Errorf("rows were read at %v, the answer is dated %v and took %v", read, answer.ServerDate, answer.Duration)
		}
	})
}

// What the consumer of the rows takes for itself must not count against the console.
func TestSlowConsumerIsNotTheConsolesFault(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.group.Populate(300, time.Hour)
		n := 0
		answer, err := w.client.Poll(t.Context(), alert.Query{}, func(alert.Row) error {
			if n++; n%100 == 0 {
				time.Sleep(time.Minute)
			}
			return nil
		})
		if err != nil || answer.Duration < 3*time.Minute {
			t.Errorf("got %+v, %v", answer, err)
		}
	})
}

func TestTricklingAnswerIsReadToItsEnd(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.group.Populate(100, time.Hour)
		w.consoles[0].SetFaults(scomtest.Faults{BytesPerSecond: 500, Path: "data/alert"})
		if rows, answer := w.mustPoll(); len(rows) != 100 || answer.Duration < time.Minute {
			t.Errorf("got %d rows, %+v", len(rows), answer)
		}
	})
}

func TestAnAnswerOfAFewBytesASecondTimesOut(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.group.Populate(10, time.Hour)
		w.mustPoll()
		w.consoles[0].SetFaults(scomtest.Faults{BytesPerSecond: 10, Path: "data/alert"})
		w.mustFail(alert.FaultTimeout)
	})
}

func TestCancelledPollIsNobodysFault(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		for _, path := range []string{"authenticate", "data/alert"} {
			w.consoles[0].SetFaults(scomtest.Faults{Hang: true, Path: path})
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_, err := w.client.Poll(ctx, alert.Query{}, func(alert.Row) error { return nil })
			cancel()
			if _, fault := alert.FaultOf(err); fault || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: got %v, want ctx's own error", path, err)
			}
			synctest.Sleep(time.Minute) // a log-on under way ends by its own deadline
			w.consoles[0].Heal()
		}
		if s := w.client.Status()[0]; s.State != StateUnknown {
			t.Errorf("status is %+v", s)
		}
		w.mustPoll()
	})
}

func TestCallbacksErrorComesBackAsItIs(t *testing.T) {
	withOneConsole(t, func(t *testing.T, w *world) {
		w.group.Populate(100, time.Hour)
		stop := errors.New("stop")
		if _, err := w.client.Poll(t.Context(), alert.Query{}, func(alert.Row) error { return stop }); !errors.Is(err, stop) {
			t.Errorf("got %v", err)
		}
		w.mustPoll()
	})
}

func TestRefusedCriteriaHaveTheirOwnClass(t *testing.T) {
	for _, status := range []int{400, 500} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, scomtest.Options{BadCriteriaStatus: status}, single, nil)
			con := w.client.consoles[0]
			s, err := con.sessions.getOrLogOn(t.Context(), nil)
			if err != nil {
				t.Fatal(err)
			}
			_, err = con.querier(s).sendQuery(t.Context(), "LastModified > yesterday", alert.Query{}, skipRow)
			f, ok := errors.AsType[*rest.Failure](err)
			if !ok || f.Class != alert.FaultCriteria || !strings.Contains(f.Error(), "The criteria could not be parsed") {
				t.Errorf("status %d: got %v", status, err)
			}
		})
	}
}

// A console in front of which a proxy dates, compresses or misspells is not what scomtest offers;
// this one answers by a function.
func serveFunc(t *testing.T, w *world, host string, f http.HandlerFunc) {
	t.Helper()
	l, err := w.net.Listen(host + ":80")
	if err != nil {
		t.Fatal(err)
	}
	srv := &http.Server{Handler: f}
	done := make(chan struct{})
	go func() { defer close(done); srv.Serve(l) }()
	t.Cleanup(func() { srv.Close(); <-done })
}

func TestPollsAndCloseMayMeet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, scomtest.Options{}, []scomtest.ConsoleOptions{{}, {}}, nil)
		w.consoles[0].SetFaults(scomtest.Faults{Latency: time.Second})
		var wg sync.WaitGroup
		for range 4 {
			wg.Go(func() {
				for range 5 {
					_, err := w.client.Poll(t.Context(), alert.Query{}, func(alert.Row) error { return nil })
					if _, fault := alert.FaultOf(err); err != nil && !fault && !errors.Is(err, ErrClosed) {
						t.Error(err)
					}
				}
			})
		}
		synctest.Sleep(3500 * time.Millisecond)
		w.client.Close()
		wg.Wait()
	})
}
