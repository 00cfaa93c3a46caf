package processes

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/etcdrig"
	"scomconnector/test/rig"
)

const retiredNotice = "machine is retired, and delivers nothing"

var adviceToStart = regexp.MustCompile(`(?i)\bstart (it|them|the node|that node|n\d|primary|secondary)\b|service start|systemctl start`)

// onBothBackends runs a test with so many nodes on Raft, and on an etcd.
func onBothBackends(t *testing.T, nodes int, test func(*testing.T, rig.TestbedOptions)) {
	t.Parallel()
	t.Run("raft", func(t *testing.T) {
		rig.ParallelLong(t)
		test(t, rig.TestbedOptions{Nodes: nodes, NodeSettings: rig.DefaultTiming, ClusterSettings: rig.FastSettings})
	})
	t.Run("etcd", func(t *testing.T) {
		rig.ParallelLong(t)
		o := rig.EtcdPair(etcdrig.Installed.Start(t, 1), 5)
		o.Nodes = nodes
		test(t, o)
	})
}

// onNode is a command as it is typed on the node's machine.
func onNode(pr *rig.Process, args ...string) []string {
	return append(args, "--node", filepath.Join(pr.Dir, "node.json"))
}

// keepClosing raises alerts, and asks the addresses in turn to close each until one accepts. finish waits until SCOM has closed them all.
func (g *growing) keepClosing(urls ...string) (finish func()) {
	ctx, cancel := context.WithCancel(g.t.Context())
	var accepted []string
	var wg sync.WaitGroup
	g.t.Cleanup(wg.Wait)
	wg.Go(func() {
		sender := http.Client{Timeout: 10 * time.Second}
		id := g.Group.Raise(rig.NewAlert("closed at the destination"))
		for i := 0; retry.Sleep(ctx, 100*time.Millisecond); i++ {
			resp, err := sender.Post(urls[i%len(urls)]+"/event_post/", "application/json", strings.NewReader(`{"detail": "Closed", "id": "`+id+`"}`))
			if err != nil {
				continue
			}
			if resp.Body.Close(); resp.StatusCode/100 == 2 {
				accepted, id = append(accepted, id), g.Group.Raise(rig.NewAlert("closed at the destination"))
			}
		}
	})
	return func() {
		cancel()
		wg.Wait()
		g.t.Logf("%d closes", len(accepted))
		rig.Await(g.t, "all accepted closes are done", time.Minute, func() bool {
			isOpen := func(id string) bool { a, _ := g.Group.Get(id); return a.ResolutionState != scomtest.Closed }
			return len(accepted) > 0 && !slices.ContainsFunc(accepted, isOpen)
		})
	}
}

// snapshot copies a running machine. The copy is not started.
func (g *growing) snapshot(pr *rig.Process) *rig.Process {
	g.t.Helper()
	copied := &rig.Process{Testbed: g.Testbed, ID: pr.ID, URL: pr.URL, Dir: g.t.TempDir()}
	g.t.Cleanup(copied.Kill)
	g.must(pr.Cmd.Process.Signal(syscall.SIGSTOP))
	g.must(exec.Command("cp", "-a", pr.Dir+"/.", copied.Dir).Run())
	g.must(pr.Cmd.Process.Signal(syscall.SIGCONT))
	return copied
}

// leaves no longer counts a machine among the members. Its process continues.
func (g *growing) leaves(pr *rig.Process) {
	g.Procs = slices.DeleteFunc(g.Procs, func(other *rig.Process) bool { return other == pr })
	g.t.Cleanup(func() {
		if pr.Kill(); g.t.Failed() {
			log, _ := os.ReadFile(filepath.Join(pr.Dir, "log"))
			g.t.Logf("the last of the former %s's log:\n%s", pr.ID, log[max(0, len(log)-6000):])
		}
	})
}

// remove follows "Remove a node" in docs/high-availability.md.
func (g *growing) remove(gone *rig.Process) {
	g.t.Helper()
	g.leaves(gone)
	for _, pr := range g.Procs {
		g.RunCommand(onNode(pr, "members", "remove", gone.ID, "--yes")...)
	}
	g.restartAll()
}

func (g *growing) restartAll() {
	g.t.Helper()
	for _, pr := range g.Procs {
		g.restart(pr)
	}
	g.awaitOK()
}

// awaitOK waits until each node is OK with exactly the present members, and alerts flow.
func (g *growing) awaitOK() {
	g.t.Helper()
	var s v1.Status
	defer func() {
		if s.Verdict.Level != v1.OK {
			g.t.Log(s.Verdict.Sentence())
		}
	}()
	for _, pr := range g.Procs {
		rig.Await(g.t, pr.ID+" is OK", 0, func() bool {
			s, _ = pr.Status()
			return s.Verdict.Level == v1.OK && len(s.Members) == len(g.Procs)
		})
	}
	now := time.Now()
	rig.Await(g.t, "alerts flow", 0, func() bool { return len(g.Deliveries(now, nil)) > 0 })
}

func (g *growing) awaitRetired(pr *rig.Process) {
	g.t.Helper()
	rig.Await(g.t, pr.ID+" says that it is retired", 0, func() bool {
		code, body, _ := pr.Get("/healthz")
		return code == http.StatusServiceUnavailable && strings.Contains(body, retiredNotice)
	})
}

// sentBy lists the events since then that name the machine's address.
func (g *growing) sentBy(pr *rig.Process, since time.Time) []publishertest.Event {
	return slices.DeleteFunc(g.Receiver.Received(), func(e publishertest.Event) bool { return e.At.Before(since) || !bytes.Contains(e.Body, []byte(pr.URL)) })
}

// staysOut boots each of the old machines, and shuts it down again.
func (g *growing) staysOut(machines ...*rig.Process) {
	g.t.Helper()
	for _, pr := range machines {
		if pr.Cmd != nil {
			g.awaitRetired(pr)
			g.must(pr.Stop())
		}
		booted := time.Now()
		pr.Start()
		g.awaitRetired(pr)
		g.awaitOK()
		g.must(pr.Stop())
		for _, e := range g.sentBy(pr, booted) {
			if e.Severity != 0 || !strings.HasSuffix(e.ExternalID, "::stopped-"+pr.ID) { // to a node, a snapshot looks like a crash
				g.t.Errorf("the retired %s has sent %s", pr.ID, e.Body)
			}
		}
	}
}

// explains checks that the commands for a diagnosis say this on the machine, and that none advises a start.
func (g *growing) explains(pr *rig.Process, want string) {
	g.t.Helper()
	for _, command := range []string{"status", "members", "doctor"} {
		_, out := rig.RunProgram(g.t, nil, onNode(pr, command)...)
		if out = strings.Join(strings.Fields(out), " "); !strings.Contains(out, want) || adviceToStart.MatchString(out) {
			g.t.Errorf("%s on %s must say %q, and must not advise a start: %s", command, pr.ID, want, out)
		}
	}
}

// settledWithoutAlarm allows a repeated batch for each term, since a busy machine adds elections.
func (g *growing) settledWithoutAlarm() {
	g.t.Helper()
	g.StopFlowAndVerify(g.TermsSince(time.Time{}) * rig.BatchSize)
	for _, e := range g.Receiver.Received() {
		if strings.Contains(e.ExternalID, "::stopped-") && e.Severity > 0 {
			g.t.Errorf("got the alarm %s", e.Body)
		}
	}
}
