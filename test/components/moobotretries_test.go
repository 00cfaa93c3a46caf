package components

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/api"
	"scomconnector/test/rig"
)

// outage is a node without a leader, and a moogfarmd whose alerts it has sent.
type outage struct {
	*moogfarmd
	node *counter
	info string
}

func newOutage(t *testing.T, set ...string) outage {
	node := &counter{err: api.ErrNoLeader}
	return outage{load(t, moobot(t, set...)), node, sentBy(node.serve(t, ""))}
}

func (o outage) raiseNext() *moogAlert {
	return o.raise(fmt.Sprintf("5d0c6c2e-8d0f-4a27-9c36-%012d", len(o.alerts)), o.info)
}

// end lets the node accept requests, and checks that exactly these alerts arrive, each once.
func (o outage) end(alerts ...*moogAlert) {
	o.t.Helper()
	o.node.fail(nil)
	o.runJob()
	o.runJob()
	var got, want []string
	for _, r := range o.node.took {
		got = append(got, r.Alert)
	}
	for _, a := range alerts {
		want = append(want, a.fields["external_id"].(string))
		if !a.archived {
			o.expect(a, "successful")
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		o.t.Errorf("the connector got %q, want %q", got, want)
	}
}

// All threads close alerts while the job runs, and any of them may be interrupted before each use of what they share.
func TestMoobotLosesNoCloseHoweverThreadsInterleave(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			o := newOutage(t)
			var running []func() (struct{}, bool)
			run := func(work func()) {
				var pause func()
				next, stop := iter.Pull(func(yield func(struct{}) bool) {
					pause = func() { yield(struct{}{}); o.preempt = pause }
					o.preempt = pause
					work()
				})
				t.Cleanup(stop)
				running = append(running, next)
			}
			for _, th := range o.threads {
				first, second := o.raiseNext(), o.raiseNext()
				run(func() { o.closeIn(th, first); o.closeIn(th, second) })
			}
			run(func() {
				for i := range 6 {
					o.node.fail([]error{api.ErrNoLeader, nil}[i%2])
					o.runJob()
					o.node.fail(api.ErrNoLeader)
					o.preempt()
				}
			})
			for random := rand.New(rand.NewPCG(seed, 0)); len(running) > 0; {
				i := random.IntN(len(running))
				if _, more := running[i](); !more {
					running = slices.Delete(running, i, i+1)
				}
			}
			o.preempt = func() {}
			o.end(o.alerts...)
			for key, value := range o.constants {
				if strings.Contains(value, "payload") {
					t.Errorf("Constants still has the request %s", key)
				}
			}
		})
	}
}

func TestMoobotKeepsTheOutcomeOfARetryThatOvertakesTheFirstAttempt(t *testing.T) {
	o := newOutage(t)
	var runJobFirst func()
	runJobFirst = func() {
		o.preempt = func() {}
		o.node.fail(nil)
		o.runJob()
		o.preempt = runJobFirst
	}
	o.preempt = runJobFirst
	a := o.close(o.raiseNext())
	o.preempt = func() {}
	o.end(a)
}

func TestMoobotPromisesNoRetryWithoutScheduler(t *testing.T) {
	o := newOutage(t)
	o.start("alert_manager.conf")
	o.expect(o.close(o.raiseNext()), "failed")
	if len(o.constants) > 0 || !strings.Contains(o.log.String(), "retries are off") {
		t.Errorf("Constants has %v; log:\n%s", o.constants, o.log.String())
	}
}

func TestMoobotKeepsALimitedNumberOfRequests(t *testing.T) {
	o := newOutage(t, "RETRY_MOST", "2")
	for _, want := range []string{"waiting", "waiting", "failed"} { // while the job does not run
		a := o.raiseNext()
		a.fields["description"] = strings.Repeat("x", 60_000)
		o.expect(o.closeIn(o.threads[0], a), want)
	}
	if size := len(fmt.Sprint(o.constants)); size > 4000 {
		t.Errorf("two requests take %d bytes", size)
	}
	o.runJob()
	third := o.closeIn(o.threads[0], o.raiseNext())
	o.runJob()
	o.expect(third, "failed")
	o.end(o.alerts[:2]...)
}

func TestMoobotGivesUpAfterADay(t *testing.T) {
	o := newOutage(t)
	old := o.close(o.raiseNext())
	o.now = o.now.Add(23 * time.Hour)
	recent := o.close(o.raiseNext())
	o.runJob()
	o.expect(old, "waiting")
	o.now = o.now.Add(2 * time.Hour)
	o.end(recent)
	o.expect(old, "failed")
}

func TestMoobotRetriesTheCloseOfAnArchivedAlert(t *testing.T) {
	o := newOutage(t)
	o.close(o.raiseNext()).archived = true
	o.close(o.raiseNext())
	o.end(o.alerts...)
	if !strings.Contains(o.log.String(), "alert 1: Moogsoft has not stored custom_info.closedAtSource = successful") {
		t.Errorf("the log is:\n%s", o.log.String())
	}
}

func TestMoobotRetriesAfterRestarts(t *testing.T) {
	o := newOutage(t)
	lost := o.close(o.raiseNext())
	o.start("scheduler.conf", "alert_manager.conf")
	for _, moolet := range []string{"alert_manager.conf", "scheduler.conf", "alert_manager.conf"} {
		o.close(o.raiseNext())
		o.startMoolet(moolet)
	}
	o.end(o.alerts[1:]...)
	o.expect(lost, "waiting") // so that a filter finds it
}

func TestMoobotDoesNotRetryATicketThatWasReplaced(t *testing.T) {
	o := newOutage(t, "TICKET_KEY", `"ticket"`)
	a := o.raiseNext()
	a.info["ticket"] = "INC1"
	o.update(a)
	o.node.fail(nil)
	a.info["ticket"] = "INC2"
	o.update(a)
	o.runJob()
	if took := o.node.took; len(took) != 1 || took[0].Fields["TicketId"] != "INC2" {
		t.Errorf("the connector got %+v, want only INC2", took)
	}
}

// Moogfarmd's engine is Rhino, where values from Java are objects and threads are real.
func TestRealRhinoRunsTheMoobotInBothMoolets_Slow(t *testing.T) {
	rig.ParallelLong(t)
	rhino, err := exec.LookPath("rhino")
	rig.Require(t, err == nil, "rhino")
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, rhino, "testdata/moogfarmd.js", "../../deploy/moogsoft/AlertMgr.js").CombinedOutput()
	if want := "200 posts accepted, 200 alerts successful\n"; err != nil || !strings.HasSuffix(string(out), want) {
		t.Errorf("got %v and\n%s\nwant %s", err, out, want)
	}
}
