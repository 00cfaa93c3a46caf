package simulated

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cmd/daemon"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// inPairWithOwnConsoles runs f in a pair whose nodes reach different consoles at the same
// address, so that a fault of SCOM can hit one node alone.
func inPairWithOwnConsoles(t *testing.T, s site, f func(w *world, consoleOf map[string]*scomtest.Console)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s.consoles = 2
		w := newWorld(t, s)
		defer w.close()
		consoleOf := map[string]*scomtest.Console{"primary": w.consoles[0], "secondary": w.consoles[1]}
		w.consoles = w.consoles[:1] // the settings name only scom1
		defer func() { w.consoles = append(w.consoles, consoleOf["secondary"]) }()
		w.adjust = func(opts *daemon.Options) {
			if opts.Node.NodeID != "secondary" {
				return
			}
			dial := opts.Dial
			opts.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
				return dial(ctx, network, strings.Replace(addr, "scom1", "scom2", 1))
			}
		}

		w.start("primary")
		w.start("secondary")
		w.formed()
		f(w, consoleOf)
	})
}

// wantFailovers checks the causes of all changes of the leader, oldest first.
func (w *world) wantFailovers(want ...string) {
	w.t.Helper()
	var got []string
	for _, change := range slices.Backward(w.status(w.leader()).Changes) {
		got = append(got, change.Cause)
	}
	if got = got[1:]; !slices.Equal(got, want) {
		w.t.Errorf("got the failovers %q, want %q", got, want)
	}
}

func TestThePairFailsOverBeforeItPages(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for name, c := range map[string]struct {
		begin  func(w *world)
		within time.Duration
	}{
		"connections are reset": {func(w *world) { w.shutDown("SCOM") }, 80 * time.Second},
		"packets are dropped":   {func(w *world) { w.sever("primary", "scom1") }, 110 * time.Second},
		"the console hangs":     {func(w *world) { w.consoles[0].SetFaults(scomtest.Faults{Hang: true}) }, 110 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inPairWithOwnConsoles(t, newPair(), func(w *world, _ map[string]*scomtest.Console) {
				c.begin(w)
				w.raise(1)
				w.pass(59 * time.Second)
				w.wantFailovers()
				w.awaitDelivered(c.within - 59*time.Second)
				w.pass(6 * time.Minute)
				w.wantFailovers("work")

				w.restore("primary", "scom1")
				w.boot("SCOM")
				w.checkMorning(nil)
				w.wantFailovers("work", "failback")
			})
		})
	}
}

func TestLeadershipStaysIfSCOMFailsBothNodesAlike_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for name, faults := range map[string]scomtest.Faults{
		"down":                     {Down: true},
		"hangs":                    {Hang: true},
		"hangs after the headers":  {HangBody: true},
		"queries take 45 s":        {Latency: 45 * time.Second, Path: "data/alert"},
		"every request takes 45 s": {Latency: 45 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, newPair(), func(w *world) {
				w.formed()
				w.consoles[0].SetFaults(faults)
				w.raise(1)
				w.pass(20 * time.Minute)
				w.consoles[0].Heal()
				w.awaitDelivered(2 * time.Minute)
				w.pass(2 * time.Minute)
				w.wantFailovers()
			})
		})
	}
}

func TestQueriesThatHangForTheLeaderLeadToALogonAndAFailover_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inPairWithOwnConsoles(t, newPair(), func(w *world, _ map[string]*scomtest.Console) {
		w.raise(1)
		w.awaitDelivered(time.Minute)
		w.consoles[0].SetFaults(scomtest.Faults{Hang: true, Path: "data/alert"})
		w.raise(1)
		w.awaitDelivered(4 * time.Minute)
		if n := w.consoles[0].Counters().Logons; n < 2 {
			t.Errorf("the Primary has logged on %d times, want a second logon", n)
		}
		w.pass(8 * time.Minute)
		w.wantFailovers("work")
		w.consoles[0].Heal()
		w.checkMorning(nil)
		w.wantFailovers("work", "failback")
	})
}

func TestQueriesThatHangForBothNodesCauseEverFewerFailovers_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, newPair(), func(w *world) {
		w.formed()
		w.consoles[0].SetFaults(scomtest.Faults{Hang: true, Path: "data/alert"})
		w.raise(1)
		w.pass(30 * time.Minute)
		w.wantFailovers("work", "work") // after 4 and 14 minutes; the next would be after 34
		w.consoles[0].Heal()
		w.checkMorning(map[string][]int{"scom-outage": {5, 0}})
	})
}

// The probes may differ by chance here, so one failover is allowed.
func TestAConsoleThatHangsNowAndThenDoesNotSendLeadershipBackAndForth_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, newPair(), func(w *world) {
		w.formed()
		w.consoles[0].SetFaults(scomtest.Faults{Hang: true, Every: 2})
		w.pass(10 * time.Minute)
		if changes := w.status(w.leader()).Changes; len(changes) > 2 {
			t.Errorf("got the terms %+v, want at most one failover", changes)
		}
	})
}

func TestAConsoleThatHangsForWhicheverNodeLeadsCausesFewFailovers_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inPairWithOwnConsoles(t, newPair(), func(w *world, consoleOf map[string]*scomtest.Console) {
		stuck := ""
		hangFor := func(d time.Duration) {
			for end := time.Now().Add(d); time.Now().Before(end); w.pass(time.Second) {
				leader := w.leader()
				if leader == "" || leader == stuck {
					continue
				}
				if stuck != "" {
					consoleOf[stuck].Heal()
				}
				stuck = leader
				consoleOf[stuck].SetFaults(scomtest.Faults{Hang: true})
			}
		}

		hangFor(10 * time.Minute)
		w.wantFailovers("work")
		if !w.isFailbackPostponed("SCOM does not respond") {
			t.Errorf("the Secondary warns %q, want the reason why it stays", w.status("secondary").Warnings)
		}
		hangFor(20 * time.Minute)
		w.wantFailovers("work", "work")
	})
}

func TestANewLeaderThatIsCutOffHandsBackAsSoon(t *testing.T) {
	s := newPair()
	s.settings = `"Failback": "manual",`
	inWorld(t, s, func(w *world) {
		w.formed()
		w.sever("primary", "scom1")
		w.awaitLeader("secondary", 2*time.Minute)
		w.sever("secondary", "scom1")
		w.restore("primary", "scom1")
		w.awaitLeader("primary", 2*time.Minute)
	})
}

func TestAPatchNightInWhichSCOMReturnsForTheStandbyFirst_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for gap, want := range map[time.Duration][]string{15 * time.Second: nil, 3 * time.Minute: {"work", "failback"}} {
		for _, windows := range []bool{false, true} {
			t.Run(fmt.Sprintf("by %v/windows %t", gap, windows), func(t *testing.T) {
				inPairWithOwnConsoles(t, patchSite(windows), func(w *world, consoleOf map[string]*scomtest.Console) {
					w.shutDown("SCOM")
					consoleOf["secondary"].SetFaults(scomtest.Faults{Down: true})
					w.raise(1)
					w.pass(3 * time.Minute)
					consoleOf["secondary"].Heal()
					w.pass(gap)
					w.boot("SCOM")
					w.checkMorning(nil)
					w.wantFailovers(want...)
				})
			})
		}
	}
}

// The outage of another destination, which both nodes have, must not use up the minute.
func TestEachPipelineGetsItsMinuteBeforeAFailover_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	s := newPair()
	s.settings = `"Destinations": [{"Name": "gone", "Type": "webhook", "Url": "http://gone:80/"}],`
	inPairWithOwnConsoles(t, s, func(w *world, _ map[string]*scomtest.Console) {
		w.pass(2 * time.Minute)
		w.shutDown("SCOM")
		w.pass(59 * time.Second)
		w.wantFailovers()
		w.awaitLeader("secondary", 30*time.Second)
	})
}

func TestFailoversDoNotRepeatARejectedLogon(t *testing.T) {
	testmain.SkipUnlessReal(t)
	s := newPair()
	s.password = "plain:wrong"
	s.scom.LockAfter = 5
	inWorld(t, s, func(w *world) {
		w.awaitLeader("primary", 10*time.Second)
		w.pass(12 * time.Minute) // the fourth logon has failed, and a fifth would lock the account
		for range 2 {
			w.sever("primary", "scom1")
			w.awaitLeader("secondary", 3*time.Minute)
			w.restore("primary", "scom1")
			w.awaitLeader("primary", 5*time.Minute)
		}
		if w.group.Locked(scomtest.DefaultAccount.User) {
			t.Errorf("the account is locked after %d bad logons", w.group.BadLogons(scomtest.DefaultAccount.User))
		}
	})
}
