package processes

import (
	"bytes"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// tripwire is a proxy between a node and the LAM. It kills the node when it is told to, at the one
// instant that matters most: the LAM has accepted a batch, and the node does not know it yet. It
// counts what the LAM had accepted before: after a kill SCOM shows the batch again, in another order
// and among new rows, so that a repeated batch does not look like the first.
type tripwire struct {
	lam http.Handler

	mu       sync.Mutex
	kill     func() // called once, after the next batch is accepted
	accepted map[string]bool
	repeats  int // events that were accepted before
	batches  int
}

// versionOf finds what names one version of an alert in an event's text.
var versionOf = regexp.MustCompile(`"external_id":"([0-9a-f-]{36})"[^\n]*?"lastModified":"([^"]+)","resolutionState":([0-9]+)`)

func (w *tripwire) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	rec := httptest.NewRecorder()
	w.lam.ServeHTTP(rec, r)
	w.mu.Lock()
	if rec.Code == http.StatusOK {
		w.note(body)
	}
	kill := w.kill
	w.kill = nil
	w.mu.Unlock()
	if kill != nil {
		kill()
		panic(http.ErrAbortHandler)
	}
	maps.Copy(rw.Header(), rec.Header())
	rw.WriteHeader(rec.Code)
	rw.Write(rec.Body.Bytes())
}

// note is called with mu held.
func (w *tripwire) note(body []byte) {
	w.batches++
	for event := range bytes.SplitSeq(body, []byte(`{"signature":`)) {
		if m := versionOf.FindSubmatch(event); m != nil {
			key := string(bytes.Join(m[1:], []byte("|")))
			if w.accepted[key] {
				w.repeats++
			}
			w.accepted[key] = true
		}
	}
}

func (w *tripwire) arm(kill func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.kill = kill
}

// The real program is killed again and again under a steady flow, half of the times between the
// LAM's acceptance and its own commit. Nothing is lost, and at most one batch comes twice per kill.
func TestKillNineLosesNothing_Slow(t *testing.T) {
	rig.ParallelLong(t)
	const batch = 20
	kills := testmain.Size(12, 100)
	wire := &tripwire{accepted: map[string]bool{}}
	p := rig.NewTestbed(t, rig.TestbedOptions{
		WrapReceiver:    func(lam http.Handler) http.Handler { wire.lam = lam; return wire },
		ClusterSettings: `"MinPollCycleTime": 0.5, "MaxBatchEvents": ` + strconv.Itoa(batch) + `, "LowerTimeoutBound": 0.1, "UpperTimeoutBound": 0.5,`,
	})
	rnd := rand.New(rand.NewPCG(1, 1))
	stopFlow := rig.StartFlow(p.Group)
	node := p.Procs[0]
	for i := range kills {
		node.Start()
		rig.Await(t, "the node leads", 30*time.Second, node.IsLeader)
		if i%2 == 0 {
			killed := make(chan struct{})
			wire.arm(func() { node.Cmd.Process.Kill(); close(killed) })
			select {
			case <-killed:
			case <-time.After(rig.WaitLimit(30 * time.Second)):
				t.Fatal("no batch arrives")
			}
		} else {
			<-time.After(time.Duration(rnd.Int64N(int64(1500 * time.Millisecond))))
		}
		node.Kill()
	}
	stopFlow()
	node.Start()
	p.AwaitAllDelivered(60 * time.Second)
	wire.mu.Lock()
	defer wire.mu.Unlock()
	t.Logf("%d kills, %d batches, %d versions, %d of them twice", kills, wire.batches, len(wire.accepted), wire.repeats)
	if wire.repeats > kills*batch {
		t.Errorf("%d events came twice in %d kills, want at most a batch of %d for each", wire.repeats, kills, batch)
	}
	if wire.batches < kills/2 {
		t.Errorf("only %d batches: the flow was too thin to prove anything", wire.batches)
	}
}

// SIGTERM ends the real program in good order: within ten seconds, with nothing sent twice.
func TestStopAndStartSendsNothingTwice(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: `"MinPollCycleTime": 0.5,`})
	stopFlow := rig.StartFlow(p.Group)
	node := p.Procs[0]
	for range 5 {
		node.Start()
		rig.Await(t, "the node leads", 30*time.Second, node.IsLeader)
		n := p.Receiver.Counts().Events
		rig.Await(t, "alerts flow", 30*time.Second, func() bool { return p.Receiver.Counts().Events > n+20 })
		if err := node.Stop(); err != nil {
			t.Fatalf("stop: %v", err)
		}
	}
	stopFlow()
	node.Start()
	p.AwaitAllDelivered(60 * time.Second)
	if d := p.Receiver.Counts().Duplicates; d != 0 {
		t.Errorf("%d events arrived twice over five planned stops, want none", d)
	}
	rig.Await(t, "the total of all restarts is what the LAM counts", 30*time.Second, func() bool {
		s, err := node.Status()
		return err == nil && s.Totals.Processed == uint64(p.Receiver.Counts().Events)
	})
}

// The leader of three real nodes is killed again and again under a steady flow: another one goes on,
// the killed one comes back as a voter, nothing is lost.
func TestKillingLeadersOfThreeLosesNothing_Slow(t *testing.T) {
	rig.ParallelLong(t)
	const kills, batch = 5, 50
	p := rig.NewTestbed(t, rig.TestbedOptions{
		Nodes:           3,
		ClusterSettings: `"MinPollCycleTime": 0.5, "MaxBatchEvents": ` + strconv.Itoa(batch) + `, "LowerTimeoutBound": 0.1, "UpperTimeoutBound": 0.5,`,
	})
	for _, n := range p.Procs {
		n.Start()
	}
	stopFlow := rig.StartFlow(p.Group)
	var leader *rig.Process
	for range kills {
		rig.Await(t, "a node leads", 30*time.Second, func() bool {
			for _, n := range p.Procs {
				if n.Cmd != nil && n.IsLeader() {
					leader = n
					return true
				}
			}
			return false
		})
		rig.AwaitVoters(t, leader, 3)
		n := p.Receiver.Counts().Events
		rig.Await(t, "alerts flow", 30*time.Second, func() bool { return p.Receiver.Counts().Events > n+10 })
		leader.Kill()
		dead := leader
		rig.Await(t, "another node leads", 30*time.Second, func() bool {
			for _, n := range p.Procs[:2] { // a witness never does
				if n != dead && n.IsLeader() {
					return true
				}
			}
			return false
		})
		dead.Start()
	}
	stopFlow()
	p.AwaitAllDelivered(60 * time.Second)
	if d := p.Receiver.Counts().Duplicates; d > kills*batch {
		t.Errorf("%d events came twice in %d kills, want at most a batch of %d for each", d, kills, batch)
	}
}
