package processes

import (
	"fmt"
	"html"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/test/rig"
)

// Each node is suspended for 0.8 s, the leader three times. A busy machine can add to a pause what the lease has no room for, so only
// with -timed must the first round go by without a new term. With claim, a follower that loses its vote costs a term, too.
func TestPausesCauseNoChangeOfLeader_Slow(t *testing.T) {
	t.Parallel()
	pair := rig.TestbedOptions{
		Nodes:           2,
		ClusterSettings: rig.FastSettings,
		NodeSettings:    rig.DefaultTiming + fmt.Sprintf(`"PairTakeover": "claim", "ClaimDir": %q,`, t.TempDir()),
	}
	for shape, o := range map[string]rig.TestbedOptions{"pair with a witness": rig.ThreeNodesRelaxed, "pair": pair} {
		t.Run(shape, func(t *testing.T) {
			rig.ParallelLong(t)
			p := rig.NewTestbed(t, o)
			p.StartWithFlow()
			first := time.Now()
			rig.Await(t, "a round of pauses without a new term", 2*time.Minute, func() bool {
				leader, began := p.AwaitAssembled(), time.Now()
				for _, pr := range append([]*rig.Process{leader, leader}, p.Procs...) {
					sendSignal(pr, syscall.SIGSTOP)
					<-time.After(800 * time.Millisecond)
					sendSignal(pr, syscall.SIGCONT)
					resumed := time.Now()
					rig.Await(t, "a batch after the one in flight", 30*time.Second, func() bool { return len(p.Deliveries(resumed, nil)) > 1 })
				}
				terms := p.TermsSince(began)
				if t.Logf("%d new terms", terms); terms > 0 && *rig.Timed {
					t.Error("want none on an idle machine")
				}
				return terms == 0
			})
			p.StopFlowAndVerify(p.TermsSince(first) * rig.BatchSize)
		})
	}
}

// The manual's procedure, there and back: edit every node.json, then restart the witness, the standby and the leader.
func TestTimingIsChangedUnderAFlow_Slow(t *testing.T) {
	t.Parallel()
	for shape, nodes := range map[string]int{"pair with a witness": 3, "pair": 2} {
		t.Run(shape, func(t *testing.T) {
			rig.ParallelLong(t)
			p := rig.NewTestbed(t, rig.TestbedOptions{Nodes: nodes, NodeSettings: rig.DefaultTiming, ClusterSettings: rig.FastSettings})
			p.StartWithFlow()
			began := time.Now()
			for _, way := range [][2]string{{`"relaxed"`, `"lan"`}, {`"lan"`, `"relaxed"`}} {
				for _, pr := range p.Procs {
					p.WriteFile(filepath.Join(pr.Dir, "node.json"), strings.Replace(readFile(pr, "node.json"), way[0], way[1], 1))
				}
				leader := p.AwaitAssembled()
				order := slices.DeleteFunc(slices.Clone(p.Procs), func(pr *rig.Process) bool { return pr == leader })
				slices.Reverse(order)
				for _, pr := range append(order, leader) {
					if err := pr.Stop(); err != nil {
						t.Errorf("stop %s: %v", pr.ID, err)
					}
					pr.Start()
					rig.Await(t, pr.ID+" knows a leader", 30*time.Second, func() bool { s, err := pr.Status(); return err == nil && s.Leader != "" })
					p.AwaitAssembled()
				}
				rig.Await(t, "no node has another Timing than "+way[1], 30*time.Second, func() bool {
					s, err := p.AwaitAssembled().Status()
					return err == nil && !strings.Contains(s.Verdict.Text, "Timing is")
				})
			}
			checkGap(p, began, rig.MaxDeliveryGap)
			p.StopFlowAndVerify(max(0, p.TermsSince(began)-2) * rig.BatchSize) // two are handovers, which repeat nothing; a busy machine adds others
		})
	}
}

// readFile returns a file of the node's folder.
func readFile(pr *rig.Process, name string) string {
	pr.Testbed.T.Helper()
	text, err := os.ReadFile(filepath.Join(pr.Dir, name))
	if err != nil {
		pr.Testbed.T.Fatal(err)
	}
	return string(text)
}

// namesLeader reports whether a line of text says that the node is cut off from this leader.
func namesLeader(text string, leader *rig.Process) bool {
	return slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool {
		return wordingtest.HasExplanation(line, alert.CauseLeaderElsewhere) && strings.Contains(line, leader.ID)
	})
}

// The follower is cut off from a leader that goes on delivering, and sees that by the leader's API or by the witness.
func TestAFollowerThatIsCutOffSaysWhoLeads_Slow(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		nodes int
		cut   func(l *lan)
	}{
		"the cluster port of a pair": {2, func(l *lan) {
			for _, m := range l.machines {
				m.Run(l.t, "iptables -w -I INPUT -p tcp --dport 8086 -j DROP")
			}
		}},
		"both ports, with a witness": {3, func(l *lan) { l.cut(0, 1) }},
	} {
		t.Run(name, func(t *testing.T) {
			rig.ParallelLong(t)
			l := newLAN(t, c.nodes)
			p := newPlantOn(l, rig.TestbedOptions{Nodes: c.nodes, NodeSettings: rig.DefaultTiming, ClusterSettings: rig.FastSettings})
			leader, follower := p.StartWithFlow(), p.Procs[1]
			before := len(readFile(follower, "log"))
			c.cut(l)
			rig.Await(t, "the log says who leads", 30*time.Second, func() bool { return namesLeader(readFile(follower, "log")[before:], leader) })
			p.AwaitDeliveriesBy(leader)
			rig.Await(t, "the page and the command say so", 30*time.Second, func() bool {
				_, page, _ := follower.Get("/")
				_, out := runCommand(follower, "status")
				return namesLeader(html.UnescapeString(page), leader) && namesLeader(out, leader)
			})
			if log := readFile(follower, "log")[before:]; wordingtest.HasExplanation(log, wording.NotDelivering) {
				t.Errorf("while n1 delivers, the follower has logged\n%s", log)
			}
			l.heal()
			p.AwaitFollower(follower, leader)
			p.StopFlowAndVerify(0)
		})
	}
}
