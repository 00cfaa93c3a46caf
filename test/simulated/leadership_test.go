package simulated

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// shapes are those in which another node can take over.
var shapes = map[string]int{"pair": 2, "pair and witness": 3}

// inShapes runs f once in each.
func inShapes(t *testing.T, s site, f func(w *world)) {
	for name, nodes := range shapes {
		t.Run(name, func(t *testing.T) {
			s := s
			s.nodes = nodes
			inWorld(t, s, f)
		})
	}
}

// formed waits until the Primary leads and every node is ready to take over.
func (w *world) formed() {
	w.t.Helper()
	w.await("the Primary leads", 10*time.Second, func() bool { return w.leader() == "primary" })
	w.raise(5)
	w.awaitDelivered(15 * time.Second)
	w.awaitVoters()
}

// during raises alerts steadily until do has returned, and for so long after, and returns the longest that one of them took.
func (w *world) during(after time.Duration, do func() error) (slowest time.Duration) {
	w.t.Helper()
	before := len(w.lams[0].Received())
	done := make(chan error, 1)
	go func() { done <- do() }()
	var end time.Time
	for end.IsZero() || time.Now().Before(end) {
		select {
		case err := <-done:
			if err != nil {
				w.t.Error(err)
			}
			end = time.Now().Add(after)
		default:
		}
		w.raise(1)
		w.pass(250 * time.Millisecond)
	}
	w.awaitDelivered(15 * time.Second)
	return slices.Max(w.latencies(before))
}

// maintain orders maintenance through a node.
func (w *world) maintain(via, node, action string, sticky bool) (v1.Leadership, error) {
	return w.operator(via).Maintain(context.Background(), v1.MaintenanceOrder{Node: node, Action: action, Sticky: sticky})
}

func (w *world) lastChange(via string) v1.Change { return w.status(via).Changes[0] }

// seenBy is a member as a node sees it.
func (w *world) seenBy(via, node string) v1.Member {
	all := w.status(via).Members
	return all[slices.IndexFunc(all, func(m v1.Member) bool { return m.Node == node })]
}

// Maintenance of the leader hands over under flow: nothing is lost, nothing comes twice, no alert waits much longer than always. The
// node stays out until it has been stopped and started, and then the Primary leads again by itself.
//
// In a pair with claims the node that comes back finds a higher epoch, and starts from nothing.
func TestMaintenanceUnderFlow_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	inShapes(t, site{settings: quick}, maintenanceUnderFlow)
	t.Run("pair with claims", func(t *testing.T) {
		node := fmt.Sprintf(`"PairTakeover": "claim", "ClaimDir": %q,`, t.TempDir())
		inWorld(t, site{settings: quick, nodes: 2, node: node}, maintenanceUnderFlow)
	})
}

func maintenanceUnderFlow(w *world) {
	t := w.t
	w.formed()
	slowest := w.during(5*time.Second, func() error {
		l, err := w.maintain("secondary", "primary", "enter", false)
		if err == nil && (l.Leader != "secondary" || !slices.Equal(l.Maintenance, []string{"primary"})) {
			err = fmt.Errorf("answered %+v, want that secondary leads and primary is in maintenance", l)
		}
		return err
	})
	if slowest > 3*time.Second {
		t.Errorf("an alert took %v over the handover, want at most 3 s: a poll was missed", slowest)
	}
	if c := w.lastChange("primary"); c.Node != "secondary" || c.Cause != "maintenance" || !strings.Contains(c.Reason, "maintenance of primary") {
		t.Errorf("the change was recorded as %+v", c)
	}
	if m := w.seenBy("secondary", "primary"); !m.Maintenance || m.Sticky {
		t.Errorf("secondary sees primary as %+v, want it in maintenance", m)
	}
	_, err := w.operator("primary").Maintain(context.Background(), v1.MaintenanceOrder{Node: "secondary", Action: "enter", Force: true})
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != 409 || !strings.Contains(e.Hint, "leave primary") {
		t.Errorf("maintenance of the second node, with force: got %v, want 409 and what to do", err)
	}
	w.pass(3 * time.Minute)
	if l := w.leader(); l != "secondary" {
		t.Errorf("%s leads after three minutes of the Primary's maintenance, want secondary", l)
	}
	w.stop("primary")
	w.raise(5)
	w.awaitDelivered(15 * time.Second)
	w.start("primary")
	back := time.Now()
	w.await("the maintenance has ended", 15*time.Second, func() bool { return len(w.status("secondary").Maintenance) == 0 })
	w.await("the page says when the Primary takes over", 20*time.Second, func() bool {
		return contains(w.status("secondary").Verdict.Text, wording.FailbackDue.Fill(wording.Facts{Node: "primary", Time: anyText}))
	})
	w.await("the Primary leads again", 90*time.Second, func() bool { return w.leader() == "primary" })
	if took := time.Since(back); took < 60*time.Second {
		t.Errorf("the Primary took over %v after it came back, want at least FailbackDelay, 60 s", took)
	}
	if c := w.lastChange("primary"); c.Cause != "failback" || c.Reason == "" {
		t.Errorf("the change was recorded as %+v", c)
	}
	w.checkWell(0)
}

// A transfer under flow loses nothing, repeats nothing, and the next poll is the new leader's at once.
func TestTransferUnderFlow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	inShapes(t, site{settings: quick + `"Failback": "manual",`}, func(w *world) {
		w.formed()
		for i, to := range []string{"secondary", "primary", "secondary"} {
			slowest := w.during(5*time.Second, func() error {
				l, err := w.operator(w.members[len(w.members)-1]).Transfer(context.Background(), v1.TransferOrder{})
				if err == nil && l.Leader != to {
					err = fmt.Errorf("transfer %d: %s leads, want %s", i, l.Leader, to)
				}
				return err
			})
			if slowest > 3*time.Second {
				w.t.Errorf("transfer %d: an alert took %v, want at most 3 s: a poll was missed", i, slowest)
			}
			if c := w.lastChange(to); c.Cause != "transfer" || !strings.Contains(c.Reason, "requested by") {
				w.t.Errorf("transfer %d was recorded as %+v", i, c)
			}
		}
		w.pass(3 * time.Minute)
		if l := w.leader(); l != "secondary" {
			w.t.Errorf("%s leads, although fail-back is manual", l)
		}
		if s := w.status("secondary"); !slices.ContainsFunc(s.Warnings, func(s string) bool { return strings.Contains(s, "Failback is manual") }) {
			w.t.Errorf("the leader's page does not say that fail-back is manual: %q", s.Warnings)
		}
		w.checkWell(0)
	})
}

// A leader that has not reached SCOM, or no LAM, for a minute hands over to a node that does; once it could work again for
// long enough the Primary takes over again.
func TestLeaderThatCannotWorkHandsOver_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for what, link := range map[string]string{"SCOM": "scom1", "a LAM": "lam1"} {
		t.Run(what, func(t *testing.T) {
			inShapes(t, site{settings: quick}, func(w *world) {
				w.formed()
				w.sever("primary", link)
				w.raise(5)
				w.pass(59 * time.Second)
				if l := w.leader(); l != "primary" {
					w.t.Fatalf("%s leads before the minute is over", l)
				}
				w.await("the Secondary leads", time.Minute, func() bool { return w.leader() == "secondary" })
				w.awaitDelivered(15 * time.Second)
				if c := w.lastChange("secondary"); c.Cause != "work" || !strings.Contains(c.Reason, "primary cannot reach") {
					w.t.Errorf("the change was recorded as %+v", c)
				}
				w.pass(3 * time.Minute)
				if l := w.leader(); l != "secondary" {
					w.t.Errorf("%s leads, although the Primary still cannot work", l)
				}
				if s := w.status("secondary"); !slices.ContainsFunc(s.Warnings, func(s string) bool { return strings.Contains(s, "back to primary is postponed") }) {
					w.t.Errorf("the leader's page does not say what holds the fail-back: %q", s.Warnings)
				}
				w.restore("primary", link)
				w.await("the Primary leads again", 2*time.Minute, func() bool { return w.leader() == "primary" })
				w.raise(5)
				w.awaitDelivered(15 * time.Second)
			})
		})
	}
}

// If nobody reaches SCOM the leader keeps its term: another one could do no better.
func TestNobodyHandsOverWhenNobodyCanWork_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		w.sever("primary", "scom1")
		w.sever("secondary", "scom1")
		w.pass(12 * time.Minute)
		if c := w.status("primary").Changes; len(c) != 1 || w.leader() != "primary" {
			w.t.Errorf("leadership went to and fro: %+v", c)
		}
		w.restore("secondary", "scom1")
		w.await("the Secondary leads", time.Minute, func() bool { return w.leader() == "secondary" })
	})
}

// A console that refuses the account, or fails for everybody, is no lack of work: two nodes would lock the account.
func TestRefusedLogOnIsNoReasonToHandOver_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, settings: quick, password: "plain:wrong"}, func(w *world) {
		w.await("the Primary leads", 10*time.Second, func() bool { return w.leader() == "primary" })
		w.awaitVoters()
		w.pass(15 * time.Minute)
		if c := w.status("primary").Changes; len(c) != 1 || w.leader() != "primary" {
			w.t.Errorf("leadership changed for a refused log-on: %+v", c)
		}
	})
}

// The survivor of a pair takes over by itself only if it can do the work; until then it says in Moogsoft and on its page what is the matter.
func TestSurvivorTakesOverOnceItCanWork(t *testing.T) {
	inWorld(t, site{nodes: 2, settings: quick}, func(w *world) {
		w.formed()
		w.sever("secondary", "scom1")
		w.net.Freeze(host("primary"))
		defer w.net.Thaw(host("primary"))
		w.pass(12 * time.Second)
		away, due := wording.NodesDown.Fill(wording.Facts{Node: "primary (127.0.0.1)", Count: 1}), cluster.ImpasseTakeoverDue.Cause()
		if v := w.status("secondary").Verdict; v.Level != v1.Stopped || !contains(v.Text, away) || !wordingtest.HasAction(v.Do, due) {
			w.t.Errorf("while it is patient the survivor's page says %+v", v)
		}
		w.pass(330 * time.Second)
		if w.leads("secondary") {
			w.t.Fatal("the survivor took over although it does not reach SCOM")
		}
		if got := w.own("noleader"); !slices.Equal(got, []int{5}) {
			w.t.Errorf("Moogsoft has got %v, want one alarm", got)
		}
		alarm := alert.CauseNoLeader.Wording().Alarm.Fill(wording.Facts{
			Time: anyText, Node: anyText, Advice: anyText, Detail: anyText + away + anyText,
		})
		events := w.lams[0].Received()
		if text := string(events[len(events)-1].Body); !contains(text, alarm+" Status page: http://127.0.0.2") {
			w.t.Errorf("the alarm does not say %q: %s", alarm, text)
		}
		takeOverHere := action(cluster.ImpasseLeaderLost.Cause(), wording.Facts{Away: "primary (127.0.0.1)", URL: "http://127.0.0.2:8085/maintenance"})
		if s := w.status("secondary"); !s.Takeover.Possible || !contains(s.Verdict.Do, takeOverHere) {
			w.t.Errorf("the survivor's page says %+v and offers %+v", s.Verdict, s.Takeover)
		}
		w.restore("secondary", "scom1")
		w.await("the survivor leads", 30*time.Second, func() bool { return w.leads("secondary") })
		w.raise(5)
		w.awaitDelivered(15 * time.Second)
		w.await("the alarm is cleared", time.Minute, func() bool { return slices.Equal(w.own("noleader"), []int{5, 0}) })
		alone := explanation(alert.CauseMemberDown, wording.Facts{Node: "primary" + anyText, Alone: true})
		if v := w.status("secondary").Verdict; v.Level != v1.Degraded || !contains(v.Text, alone) {
			w.t.Errorf("the survivor's page says %+v, want that it is alone", v)
		}
	})
}

// A pair without a witness says on its page what a cut link would do, and the cure.
func TestPairSaysThatItHasNoWitness(t *testing.T) {
	inWorld(t, site{nodes: 2, settings: quick}, func(w *world) {
		w.formed()
		if s := w.status("primary"); !slices.ContainsFunc(s.Warnings, func(s string) bool { return strings.Contains(s, "no witness") && strings.Contains(s, "Role Witness") }) {
			w.t.Errorf("the leader's page says nothing of a witness: %q", s.Warnings)
		}
	})
}

// A leader that is stopped hands over although its LAM hangs, and ends in time although nobody is there to take over.
func TestStopOfTheLeaderIsBounded(t *testing.T) {
	t.Run("the LAM hangs", func(t *testing.T) {
		inShapes(t, site{settings: quick}, func(w *world) {
			w.formed()
			w.lams[0].SetFaults(publishertest.Faults{Hang: true})
			w.raise(5)
			w.pass(5 * time.Second)
			w.stop("primary") // which demands that it takes ten seconds at most
			w.await("the Secondary leads", time.Second, func() bool { return w.leader() == "secondary" })
			if c := w.lastChange("secondary"); c.Cause != "stop" {
				w.t.Errorf("the change was recorded as %+v, want a planned stop", c)
			}
			w.lams[0].SetFaults(publishertest.Faults{})
			w.awaitDelivered(time.Minute)
		})
	})
	t.Run("the other node has just died", func(t *testing.T) {
		inShapes(t, site{settings: quick}, func(w *world) {
			w.formed()
			w.net.Freeze(host("secondary"))
			defer w.net.Thaw(host("secondary"))
			w.pass(300 * time.Millisecond) // this node does not know yet
			w.stop("primary")
		})
	})
}
