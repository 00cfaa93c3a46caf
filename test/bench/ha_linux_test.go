package bench

import (
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"scomconnector/test/rig"
)

// polls notes when SCOM is asked for alerts, to some milliseconds.
type polls struct {
	mu sync.Mutex // guards at
	at []time.Time
}

func watchPolls(p *rig.Testbed) *polls {
	w := &polls{}
	quit, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(2 * time.Millisecond)
		defer tick.Stop()
		asked := -1
		for {
			select {
			case <-quit:
				return
			case now := <-tick.C:
				n := p.Console.Counters().Requests["data/alert"]
				if n != asked && asked >= 0 {
					w.mu.Lock()
					w.at = append(w.at, now)
					w.mu.Unlock()
				}
				asked = n
			}
		}
	}()
	p.T.Cleanup(func() { close(quit); <-done })
	return w
}

// firstAfter waits for the first poll after a time and returns how long it took.
func (w *polls) firstAfter(t testing.TB, since time.Time) (took time.Duration) {
	t.Helper()
	rig.Await(t, "a poll", time.Minute, func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		i := slices.IndexFunc(w.at, since.Before)
		if i < 0 {
			return false
		}
		took = w.at[i].Sub(since)
		return true
	})
	return took
}

// spread reports the median and the worst of what was measured.
func spread(b *testing.B, what, unit string, each time.Duration, all []time.Duration) {
	b.Helper()
	slices.Sort(all)
	b.ReportMetric(float64(all[len(all)/2])/float64(each), what+"-median-"+unit)
	b.ReportMetric(float64(all[len(all)-1])/float64(each), what+"-worst-"+unit)
	b.ReportMetric(0, "ns/op")
}

// BenchmarkLeaderLost freezes the leader of two nodes and a witness. As with a lost machine, no connection is closed or refused. It
// measures until another node's term begins, until its first poll, and until the LAM has an alert that was raised just after the loss.
func BenchmarkLeaderLost(b *testing.B) {
	b.Run("relaxed", func(b *testing.B) { loseLeaders(b, rig.ThreeNodesRelaxed, 3*time.Second) })
	b.Run("lan", func(b *testing.B) { loseLeaders(b, rig.ThreeNodesLAN, rig.MaxDeliveryGap) })
}

// loseLeaders is BenchmarkLeaderLost with one Timing; the alert must arrive within the limit.
func loseLeaders(b *testing.B, o rig.TestbedOptions, limit time.Duration) {
	const losses = 30
	for range b.N {
		p := rig.NewTestbed(b, o)
		leader := p.StartWithFlow()
		w := watchPolls(p)
		var led, polled, delivered []time.Duration
		for range losses {
			p.AwaitDeliveriesBy(leader)
			lost := time.Now()
			if err := leader.Cmd.Process.Signal(syscall.SIGSTOP); err != nil {
				b.Fatal(err)
			}
			id := strings.ToLower(p.Group.Raise(rig.NewAlert("after the loss")))
			rig.Await(b, "the alert is at the LAM", time.Minute, func() bool { _, ok := p.Receiver.Latest(id); return ok })
			leader.Kill()
			next := p.AwaitNewLeader(leader)
			s, err := next.Status()
			if err != nil {
				b.Fatal(err)
			}
			term := s.Changes[0].At
			e, _ := p.Receiver.Latest(id)
			led, polled, delivered = append(led, term.Sub(lost)), append(polled, term.Sub(lost)+w.firstAfter(b, term)), append(delivered, e.At.Sub(lost))
			leader.Start()
			leader = next
			rig.AwaitVoters(b, leader, 3)
		}
		p.StopFlowAndVerify(losses * rig.BatchSize)
		spread(b, "term", "ms", time.Millisecond, led)
		spread(b, "poll", "ms", time.Millisecond, polled)
		spread(b, "alert", "ms", time.Millisecond, delivered)
		if worst := slices.Max(delivered); worst > limit {
			b.Errorf("an alert arrived %v after the loss, want at most %v", worst, limit)
		}
		p.Close()
	}
}
