package pipeline

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// flow changes alerts every step for a while: raise, repeat, close.
func (r *rig) flow(d, step time.Duration) {
	for n := 0; d > 0; n++ {
		state := uint8(0)
		if n%3 == 2 {
			state = 255
		}
		r.scom.set(n/3, state, time.Duration(n%31)*time.Second)
		r.pass(step)
		d -= step
	}
}

func TestConsoleFaultsLoseNothing(t *testing.T) {
	for _, c := range []struct {
		what  string
		class alert.FaultClass
		cut   int
		all   bool
	}{
		{"down", alert.FaultTransport, 0, true},
		{"cut in the middle of an answer", alert.FaultTransport, 7, true},
		{"hanging", alert.FaultTimeout, 0, true},
		{"hanging, and another one is left", alert.FaultTimeout, 0, false},
		{"log-on refused", alert.FaultAuth, 0, true},
		{"criteria refused", alert.FaultCriteria, 0, true},
	} {
		runInBubble(t, c.what, func(t *testing.T) {
			r := newRig(t, nil)
			r.begin()
			r.flow(time.Minute, time.Second)
			r.scom.cut = c.cut
			r.scom.setFault(func(alert.Query) error {
				return &alert.Fault{Class: c.class, Console: "scom1", AllConsolesFailed: c.all, Err: errors.New("switched off")}
			})
			r.flow(time.Hour, 5*time.Second)
			if s := r.p.Status(); !s.ConsolesDown || !strings.Contains(s.LastError, "scom1") || s.Lag < 59*time.Minute {
				t.Errorf("while SCOM is away the status says %+v", s)
			}
			r.scom.setFault(nil)
			r.pass(8 * time.Minute)
			if s := r.p.Status(); s.ConsolesDown || s.LastError != "" || s.Phase != PhaseIdle || s.Lag != 0 {
				t.Errorf("after the outage the status says %+v", s)
			}
			r.end()
			r.delivered()
			r.wantOwn("scom-outage 5", "scom-outage 0")
			r.all()
		})
	}
}

func TestAlarmAfterAmountOfTimeouts(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.AmountOfTimeouts, c.OutageAlertAfter = 3, time.Hour })
		r.begin()
		r.pass(10 * time.Second)
		r.scom.setFault(faultAll(alert.FaultTransport))
		r.pass(3 * time.Minute)
		r.wantOwn("scom-outage 5")
		r.end()
		// Another leader clears what this one has raised.
		r.scom.setFault(nil)
		r.begin()
		r.pass(5 * time.Second)
		r.end()
		r.wantOwn("scom-outage 5", "scom-outage 0")
	})
}

func TestRetryAfterIsTheLeastPause(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.scom.setFault(func(alert.Query) error {
			return &alert.Fault{Class: alert.FaultTransport, Console: "scom1", AllConsolesFailed: true, RetryAfter: 7 * time.Minute, Err: errors.New("503")}
		})
		r.begin()
		r.pass(r.cfg.UpperBackoff - time.Second)
		if r.asked() != 1 {
			t.Errorf("asked %d times although the console wanted 7 minutes of rest", r.asked())
		}
		r.pass(2 * time.Second)
		if r.asked() != 2 {
			t.Errorf("asked %d times after UpperTimeoutBound, want that bound to end the console's wish", r.asked())
		}
		r.end()
	})
}

func TestLAMFaultsLoseNothing(t *testing.T) {
	for _, c := range []struct {
		what  string
		set   func(l *fakeLAM)
		unset func(l *fakeLAM)
		twice bool
	}{
		{"down for hours", func(l *fakeLAM) { l.away = true }, func(l *fakeLAM) { l.away = false }, false},
		{"every third request a 502", func(l *fakeLAM) { l.every = 3 }, func(l *fakeLAM) { l.every = 0 }, false},
		{"slow", func(l *fakeLAM) { l.slow = 25 * time.Second }, func(l *fakeLAM) { l.slow = 0 }, false},
	} {
		runInBubble(t, c.what, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.MaxBatchEvents = 5 })
			r.begin()
			r.flow(time.Minute, time.Second)
			r.lam.set(c.set)
			r.flow(3*time.Hour, 20*time.Second)
			r.lam.set(c.unset)
			r.pass(10 * time.Minute)
			if s := r.p.Status(); s.RetriesPosts() || s.LastError != "" || s.Undelivered != 0 {
				t.Errorf("after the outage the status says %+v", s)
			}
			r.end()
			r.delivered()
			if c.what != "slow" { // a change that a later one has replaced during an outage is left out
				clear(r.scom.shown)
			}
			r.all()
		})
	}
}

func TestALongOutageOfTheLAMIsToldAfterwards(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.begin()
		r.pass(10 * time.Second)
		r.lam.set(func(l *fakeLAM) { l.away = true })
		r.flow(20*time.Minute, 10*time.Second)
		if s := r.p.Status(); !s.RetriesPosts() || s.Phase != PhaseDestinationDown || !strings.Contains(s.LastError, "502") || s.Lag < 19*time.Minute {
			t.Errorf("while the LAM is away the status says %+v", s)
		}
		r.pass(10 * time.Minute)
		r.lam.set(func(l *fakeLAM) { l.away = false })
		r.pass(10 * time.Minute)
		r.end()
		r.delivered()
		r.wantOwn("lam-outage 5", "lam-outage 0")
	})
}

// While the LAM is away a console's connection must not hang with it.
func TestRowsThatNobodyTakesAreCountedAndReadAgain(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		for n := range 5000 {
			r.scom.set(n, 0, 0)
		}
		r.lam.away = true
		r.begin()
		r.pass(time.Hour)
		if asked, answered := r.scom.questions(); asked > answered+1 {
			t.Errorf("%d questions, %d of them answered to the end", asked, answered)
		}
		if n := len(r.p.queuedChanges()); n > 3*r.cfg.MaxBatchEvents {
			t.Errorf("%d events are held in memory, more than %d batches", n, 3)
		}
		r.scom.set(5000, 0, 0)
		r.pass(2 * time.Second)
		if s := r.p.Status(); s.Undelivered != 5001 || s.MoreWaiting || len(r.p.Waiting()) != 5001 {
			t.Errorf("%d wait (or more: %t), and %d are listed; want exactly 5001", s.Undelivered, s.MoreWaiting, len(r.p.Waiting()))
		}
		r.lam.set(func(l *fakeLAM) { l.away = false })
		for end := time.Now().Add(10 * time.Minute); len(r.lam.taken()) < 5001 && time.Now().Before(end); {
			r.pass(time.Second)
		}
		r.pass(time.Second)
		r.end()
		r.delivered()
		r.all()
	})
}

// A LAM that is slow, but takes events, must not have SCOM asked for the same rows again and again.
func TestASlowLAMCostsSCOMNothing(t *testing.T) {
	for _, slow := range []time.Duration{6 * time.Second, 25 * time.Second} {
		runInBubble(t, slow.String(), func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.MaxBatchEvents, c.ReconcileInterval = 50, 0 })
			for n := range 1000 {
				r.scom.setAt(n, 0, r.scom.now().Add(-time.Hour), 0)
			}
			r.scom.setAt(1000, 0, r.scom.now().Add(-time.Minute), 0) // polls overlap only with this one
			r.scom.perPoll = time.Second
			r.lam.slow = slow
			r.begin()
			r.pass(1000 / 50 * slow)
			if used := r.scom.meter.take(); used.rows > 1100 {
				t.Errorf("SCOM has served %d rows", used.rows)
			}
			r.pass(2 * time.Minute)
			r.end()
			r.delivered()
			r.all()
		})
	}
}

// The rest of a storm does not wait for ten times as long as the answer with its beginning took.
func TestAStormInTwoAnswersArrivesWithinFiveSeconds(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.scom.perRow = 100 * time.Microsecond
		r.begin()
		r.pass(time.Minute)
		for part := range 2 {
			for n := range 7500 {
				r.scom.set(part*7500+n, 0, 0)
			}
			r.pass(time.Second)
		}
		r.pass(4 * time.Second)
		r.delivered()
		r.end()
		r.all()
	})
}

func TestFifteenThousandRowsInOneAnswer(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.scom.twice = true
		r.begin()
		r.pass(10 * time.Second)
		for n := range 15000 {
			r.scom.set(n, 0, 0)
		}
		r.pass(time.Minute)
		r.end()
		r.delivered()
		r.all()
	})
}

func TestHeartbeatsStopWhileThePipelineDoesNotWork(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.HeartbeatInterval, c.OutageAlertAfter = time.Minute, time.Hour })
		r.begin()
		r.pass(10*time.Minute + 30*time.Second)
		beats := len(r.lam.owns())
		if beats < 10 || beats > 11 {
			t.Errorf("%d heartbeats in ten minutes", beats)
		}
		r.scom.setFault(faultAll(alert.FaultTransport))
		r.pass(10 * time.Minute)
		if n := len(r.lam.owns()); n > beats+1 {
			t.Errorf("%d heartbeats while SCOM cannot be read", n-beats)
		}
		r.end()
	})
}

func TestMereRepeatCountsAreHeldBackIfNotWanted(t *testing.T) {
	for _, wanted := range []bool{true, false} {
		runInBubble(t, fmt.Sprint(wanted), func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.SendRepeatCounts = wanted })
			put := func(repeats int64, owner string, state uint8) {
				r.scom.put(alert.Alert{ID: id(1), LastModified: r.scom.now(), RepeatCount: repeats, Owner: owner, ResolutionState: state}, 0)
				r.pass(5 * time.Second)
			}
			r.begin()
			r.pass(10 * time.Second)
			put(0, "", 0)
			put(1, "", 0)
			put(2, "", 0)
			put(3, "anna", 0)
			put(4, "anna", 255)
			r.end()
			want := 5
			if !wanted {
				want = 3
			}
			if got := len(r.lam.taken()); got != want {
				t.Errorf("%d events, want %d", got, want)
			}
		})
	}
}

func TestACommitThatFailsForAnUnknownReasonIsRepeatedNotItsBatch(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.begin()
		r.pass(10 * time.Second)
		r.state.get(func(s *fakeState) { s.faults = 5 })
		r.scom.set(1, 0, 0)
		r.pass(4 * time.Second)
		if s := r.p.Status(); !strings.Contains(s.LastError, "does not record") || s.Phase != PhaseClusterDown {
			t.Errorf("the status says %s, %q", s.Phase, s.LastError)
		}
		r.pass(time.Minute)
		if s := r.p.Status(); s.Phase == PhaseClusterDown {
			t.Errorf("once commits succeed again it is %s", s.Phase)
		}
		if text := r.log.String(); strings.Count(text, "cannot be recorded") != 1 || strings.Count(text, "commits succeed again") != 1 {
			t.Errorf("five tries that failed in different words: the log has\n%s", text)
		}
		r.end()
		r.delivered()
		if r.repeated() > 0 || r.p.Status().LastError != "" {
			t.Errorf("%d versions twice, last error %q", r.repeated(), r.p.Status().LastError)
		}
	})
}

func TestTwoVersionsOfAnAlertInOneAnswerStayInOrder(t *testing.T) {
	version := func(at time.Time, state uint8) *alert.Alert {
		return &alert.Alert{ID: id(1), LastModified: at.Truncate(time.Millisecond), ResolutionState: state}
	}
	for _, newestFirst := range []bool{false, true} {
		runInBubble(t, fmt.Sprintf("newest first %v", newestFirst), func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
			r.lam.refuse = func(e alert.Event) bool { return e.ID == id(1) && e.State == 0 }
			first, second := version(r.scom.now(), 0), version(r.scom.now().Add(time.Second), 255)
			r.scom.broken = []alert.Row{{Alert: first, ID: first.ID}, {Alert: second, ID: first.ID}}
			if newestFirst {
				slices.Reverse(r.scom.broken)
			}
			r.begin()
			r.pass(time.Minute)
			want := 0 // the close waits behind the refused version
			if newestFirst {
				want = 1 // the older version is of no interest any more
			}
			if got := len(r.lam.taken()); got != want {
				t.Errorf("%d events, want %d", got, want)
			}
			r.scom.set(2, 0, 0)
			r.pass(10 * time.Second)
			r.end()
			if got := r.lam.taken(); len(got) != 2 || len(r.state.parked) != 0 {
				t.Errorf("%d taken and %d parked, want the close and the other alert, and no outdated entry", len(got), len(r.state.parked))
			}
		})
	}
}

// What ends an outage is not waited for until the end of a back-off, which grows to minutes in a long one.
func TestABackOffEndsWhenTheOtherSideIsBack(t *testing.T) {
	const hour = 60 * time.Minute
	runInBubble(t, "SCOM", func(t *testing.T) {
		r := newRig(t, nil)
		r.begin()
		r.pass(10 * time.Second)
		back := make(chan struct{})
		r.scom.setFault(func(alert.Query) error {
			return &alert.Fault{Console: "c1", AllConsolesFailed: true, Recovered: back, Err: errors.New("connection refused")}
		})
		r.pass(hour)
		r.scom.set(1, 0, 0)
		r.scom.setFault(nil)
		close(back)
		r.pass(5 * time.Second)
		r.end()
		r.delivered()
	})
	runInBubble(t, "LAM", func(t *testing.T) {
		r := newRig(t, nil)
		r.begin()
		r.pass(10 * time.Second)
		back := make(chan struct{})
		r.lam.set(func(l *fakeLAM) { l.away, l.back = true, back })
		r.scom.set(1, 0, 0)
		r.pass(hour)
		r.lam.set(func(l *fakeLAM) { l.away = false })
		close(back)
		r.pass(5 * time.Second)
		r.end()
		r.delivered()
	})
}
