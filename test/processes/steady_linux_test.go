package test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
)

// asInitWrites is the Timing of a new cluster.
const asInitWrites = `"Timing": "relaxed",`

var relaxed3 = plantOptions{nodes: 3, node: asInitWrites, more: haste}

// termsSince counts the terms that have begun since then, once the cluster is whole.
func (p *plant) termsSince(since time.Time) (terms int) {
	p.t.Helper()
	await(p.t, "the leader's status", time.Minute, func() bool {
		s, err := p.assembled().status()
		terms = len(slices.DeleteFunc(s.Changes, func(c v1.Change) bool { return c.At.Before(since) }))
		return err == nil
	})
	return terms
}

// Each node is suspended for 0.8 s, the leader three times. A busy machine can add to a pause what the lease has no room for, so only
// with -timed must the first round go by without a new term. With claim, a follower that loses its vote costs a term, too.
func TestPausesCauseNoChangeOfLeader(t *testing.T) {
	t.Parallel()
	pair := plantOptions{nodes: 2, more: haste, node: asInitWrites + fmt.Sprintf(`"PairTakeover": "claim", "ClaimDir": %q,`, t.TempDir())}
	for shape, o := range map[string]plantOptions{"pair with a witness": relaxed3, "pair": pair} {
		t.Run(shape, func(t *testing.T) {
			long(t)
			p := newPlant(t, o)
			p.works()
			first := time.Now()
			await(t, "a round of pauses without a new term", 2*time.Minute, func() bool {
				leader, began := p.assembled(), time.Now()
				for _, pr := range append([]*process{leader, leader}, p.procs...) {
					pr.signal(syscall.SIGSTOP)
					<-time.After(800 * time.Millisecond)
					pr.signal(syscall.SIGCONT)
					resumed := time.Now()
					await(t, "a batch after the one in flight", 30*time.Second, func() bool { return len(p.deliveries(resumed, nil)) > 1 })
				}
				terms := p.termsSince(began)
				if t.Logf("%d new terms", terms); terms > 0 && *timed {
					t.Error("want none on an idle machine")
				}
				return terms == 0
			})
			p.settled(p.termsSince(first) * batch)
		})
	}
}

// The manual's procedure, there and back: edit every node.json, then restart the witness, the standby and the leader.
func TestTimingIsChangedUnderAFlow(t *testing.T) {
	t.Parallel()
	for shape, nodes := range map[string]int{"pair with a witness": 3, "pair": 2} {
		t.Run(shape, func(t *testing.T) {
			long(t)
			p := newPlant(t, plantOptions{nodes: nodes, node: asInitWrites, more: haste})
			p.works()
			began := time.Now()
			for _, way := range [][2]string{{`"relaxed"`, `"lan"`}, {`"lan"`, `"relaxed"`}} {
				for _, pr := range p.procs {
					p.put(filepath.Join(pr.dir, "node.json"), strings.Replace(pr.read("node.json"), way[0], way[1], 1))
				}
				leader := p.assembled()
				order := slices.DeleteFunc(slices.Clone(p.procs), func(pr *process) bool { return pr == leader })
				slices.Reverse(order)
				for _, pr := range append(order, leader) {
					if err := pr.stop(); err != nil {
						t.Errorf("stop %s: %v", pr.id, err)
					}
					pr.start()
					await(t, pr.id+" knows a leader", 30*time.Second, func() bool { s, err := pr.status(); return err == nil && s.Leader != "" })
					p.assembled()
				}
				await(t, "no node has another Timing than "+way[1], 30*time.Second, func() bool {
					s, err := p.assembled().status()
					return err == nil && !strings.Contains(s.Verdict.Text, "Timing is")
				})
			}
			p.checkGap(began, gapLimit)
			p.settled(max(0, p.termsSince(began)-2) * batch) // two are handovers, which repeat nothing; a busy machine adds others
		})
	}
}

// read returns a file of the node's folder.
func (pr *process) read(name string) string {
	pr.plant.t.Helper()
	text, err := os.ReadFile(filepath.Join(pr.dir, name))
	if err != nil {
		pr.plant.t.Fatal(err)
	}
	return string(text)
}

// The follower is cut off from a leader that goes on delivering, and sees that by the leader's API or by the witness.
func TestAFollowerThatIsCutOffSaysWhoLeads(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		nodes int
		cut   func(l *lan)
	}{
		"the cluster port of a pair": {2, func(l *lan) {
			for _, m := range l.machines {
				m.run(l.t, "iptables -w -I INPUT -p tcp --dport 8086 -j DROP")
			}
		}},
		"both ports, with a witness": {3, func(l *lan) { l.cut(0, 1) }},
	} {
		t.Run(name, func(t *testing.T) {
			long(t)
			l := newLAN(t, c.nodes)
			p := newPlantOn(l, plantOptions{nodes: c.nodes, node: asInitWrites, more: haste})
			leader, follower := p.works(), p.procs[1]
			before := len(follower.read("log"))
			c.cut(l)
			const says = "n1 leads, but this node is cut off"
			await(t, "the log says who leads", 30*time.Second, func() bool { return strings.Contains(follower.read("log")[before:], says) })
			p.flowsBy(leader)
			await(t, "the page and the command say so", 30*time.Second, func() bool {
				_, page, _ := follower.get("/")
				_, out := follower.tool("status")
				return strings.Contains(page, says) && strings.Contains(out, says)
			})
			if log := follower.read("log")[before:]; strings.Contains(log, "NOT DELIVERING") {
				t.Errorf("while n1 delivers, the follower has logged\n%s", log)
			}
			l.heal()
			p.follows(follower, leader)
			p.settled(0)
		})
	}
}

var overloadFor = flag.Duration("overload", 20*time.Second, "how long BenchmarkOverload keeps the machine busy")

// BenchmarkOverload runs clusters side by side under a steady flow, next to 25 busy processes for each core, and counts their changes
// of leader. With the Timing that init writes there must be none; lan is there to compare with.
func BenchmarkOverload(b *testing.B) {
	for range b.N {
		plants := map[string]*plant{
			"witness": newPlant(b, relaxed3), "pair": newPlant(b, plantOptions{nodes: 2, node: asInitWrites, more: haste}), "witness-lan": newPlant(b, lan3),
		}
		for _, p := range plants {
			p.works()
		}
		began := time.Now()
		overload(b, 25*runtime.NumCPU(), *overloadFor)
		for name, p := range plants {
			changes := p.termsSince(began)
			b.ReportMetric(float64(changes), name+"-changes")
			b.ReportMetric(p.gap(began).Seconds(), name+"-gap-s")
			b.ReportMetric(float64(p.lam.Counts().Duplicates), name+"-duplicates")
			if changes > 0 && p.node == asInitWrites {
				b.Errorf("%s: %d changes of leader, want none", name, changes)
			}
		}
		for _, p := range plants {
			p.stopFlow()
			p.awaitAll(time.Minute)
			p.end()
		}
		b.ReportMetric(0, "ns/op")
	}
}

// overload runs busy processes for so long. They end with this process at the latest.
func overload(b *testing.B, processes int, lasting time.Duration) {
	runtime.LockOSThread() // Pdeathsig is sent when the thread ends that has started them
	defer runtime.UnlockOSThread()
	ctx, cancel := context.WithTimeout(b.Context(), lasting)
	defer cancel()
	var busy []*exec.Cmd
	for range processes {
		cmd := exec.CommandContext(ctx, "sh", "-c", "while :; do :; done")
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		if err := cmd.Start(); err != nil {
			b.Fatal(err)
		}
		busy = append(busy, cmd)
	}
	for _, cmd := range busy {
		if err := cmd.Wait(); ctx.Err() == nil {
			b.Fatalf("a busy process has ended early: %v", err)
		}
	}
}
