package bench

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"scomconnector/cmd/daemon"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/logging"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

// slowDisk makes this test binary a node whose every write to the store takes so much longer; see
// TestSlowDiskNode. The product has no switch for that.
const slowDisk = "SCOMCONNECTOR_TEST_SLOW_DISK"

// TestSlowDiskNode is no test: it is the body of a process that BenchmarkThroughput starts.
func TestSlowDiskNode(t *testing.T) {
	delay, err := time.ParseDuration(os.Getenv(slowDisk))
	if err != nil {
		return // an ordinary run of the tests
	}
	dir := os.Getenv(slowDisk + "_DIR")
	node, faults := settings.LoadNode(filepath.Join(dir, "node.json"))
	if err := faults.Err(); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(dir, settings.ClusterFileName))
	if err != nil {
		t.Fatal(err)
	}
	log, err := logging.Open(logging.Config{Level: "WARN"}, os.Stderr)
	if err != nil {
		t.Fatal(err)
	}
	told, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM) // so that the profiles are written
	defer stop()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	context.AfterFunc(told, func() {
		defer cancel()
		if err := profileHeap(); err != nil {
			t.Error(err)
		}
	})
	err = daemon.Run(ctx, daemon.Options{
		Node: node, ClusterText: text, Version: "bench", Log: log.Logger(), Audit: log.Audit(), LogLevels: log,
		BeforeWrite: func(string) error {
			if delay > 0 {
				<-time.After(delay)
			}
			return nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
}

// profiles is where the leader and the simulators leave their profiles; empty: nowhere.
var profiles = flag.String("profiles", "",
	"folder for leader.pprof, memory.pprof and simulators.pprof of the benchmarks Throughput, LoadOnSCOM and Idle")

// profileHeap writes the profile of memory, if one is wanted. The flag -test.memprofile would show a node that has stopped and holds nothing.
func profileHeap() error {
	if *profiles == "" {
		return nil
	}
	f, err := os.Create(filepath.Join(*profiles, "memory.pprof"))
	if err != nil {
		return err
	}
	runtime.GC() // the profile is as of the last collection
	return errors.Join(pprof.WriteHeapProfile(f), f.Close())
}

// fsync measures the disk under the benchmark: the median of small synced writes. It is fdatasync and a little
// more, and the same on every platform.
func fsync(b testing.TB, dir string) time.Duration {
	f, err := os.Create(filepath.Join(dir, "fsync"))
	if err != nil {
		b.Fatal(err)
	}
	defer os.Remove(f.Name())
	defer f.Close()
	var took []time.Duration
	for range 100 {
		if _, err := f.Write(make([]byte, 4096)); err != nil {
			b.Fatal(err)
		}
		start := time.Now()
		if err := f.Sync(); err != nil {
			b.Fatal(err)
		}
		took = append(took, time.Since(start))
	}
	slices.Sort(took)
	return took[len(took)/2]
}

// BenchmarkThroughput is an outage's backlog drained by real processes, SCOM and the LAM on the same machine: one
// answer with so many alerts, of about 741 bytes each as SCOM sends them, until the last is committed.
func BenchmarkThroughput(b *testing.B) {
	for _, nodes := range []int{1, 3} {
		for _, delay := range []time.Duration{0, 5 * time.Millisecond} {
			b.Run(fmt.Sprintf("nodes=%d/disk+%v", nodes, delay), func(b *testing.B) {
				// On a machine that others keep busy a leader must not lose an election over it.
				o := backlog{nodes: nodes, node: rig.DefaultTiming, alerts: backlogOf, destinations: 1, delay: delay}
				benchDrains(b, func() drained { return drain(b, o) })
			})
		}
	}
}

// benchDrains reports the mean speed and the highest memory of the runs.
func benchDrains(b *testing.B, run func() drained) {
	var sum drained
	for range b.N {
		d := run()
		sum.perSecond += d.perSecond
		sum.perCPU += d.perCPU
		sum.simulated += d.simulated
		sum.rss = max(sum.rss, d.rss)
		sum.fsync = d.fsync
	}
	sum.perSecond /= float64(b.N)
	sum.perCPU /= float64(b.N)
	sum.simulated /= float64(b.N)
	sum.report(b)
}

// backlog is what an outage has left to deliver, and who delivers it.
type backlog struct {
	nodes        int
	node         string // further keys of each node.json
	alerts       int
	destinations int           // each gets all alerts
	delay        time.Duration // of each write to the store; only for the program that is tested
	program      string        // another program than the one that is tested
}

// drained is how fast a backlog was delivered. An alert counts once for each destination.
type drained struct {
	perSecond float64       // alerts
	perCPU    float64       // alerts for each second of the leader's processor time
	simulated float64       // alerts for each second that the simulators take, which have the same processors
	rss       float64       // of the leader, in MB
	fsync     time.Duration // of the disk
}

func (d drained) report(b *testing.B) {
	b.ReportMetric(d.perSecond, "alerts/s")
	b.ReportMetric(d.perCPU, "alerts/cpu-s")
	b.ReportMetric(d.simulated, "simulated/cpu-s")
	b.ReportMetric(d.rss, "MB")
	b.ReportMetric(milliseconds(d.fsync), "fsync-ms")
	b.ReportMetric(0, "ns/op")
}

// backlogged is a SCOM whose rows are read once each: to keep them would only take time from the node.
var backlogged = scomtest.Options{NoVersionLog: true, DuplicateEvery: -1, CacheBytes: -1, BufferResponses: true}

// drain lets new nodes deliver a backlog.
func drain(b *testing.B, o backlog) drained {
	b.Helper()
	// SCOM and the LAM are not measured: what they can do before the clock runs, they do then.
	light := publishertest.Options{Lightweight: true, ExpectedEvents: o.alerts}
	p := rig.NewTestbed(b, rig.TestbedOptions{Nodes: o.nodes, NodeSettings: o.node, SCOM: backlogged, Receiver: light})
	defer p.Close()
	lams := withLAMs(p, o.destinations, light)
	d := drained{fsync: fsync(b, p.Dir)}
	rig.RaiseTypical(p.Group, o.alerts)
	p.Console.SetFaults(scomtest.Faults{Down: true}) // nothing is read before the clock runs
	for _, pr := range p.Procs {
		pr.Executable = o.program
		if o.delay == 0 && *profiles == "" {
			pr.Start()
			continue
		}
		startHere(pr, o.delay)
	}
	rig.Await(b, "a leader", time.Minute, p.Procs[0].IsLeader)
	profiled := profileSimulators(b)
	p.Console.Heal()
	d.measure(b, lams, p.Procs[0], o.alerts)
	profiled()
	if *profiles != "" {
		p.Procs[0].Stop()
	}
	for _, lam := range lams {
		if n := lam.Counts().Duplicates; n > 0 {
			b.Errorf("%d duplicates", n)
		}
	}
	return d
}

// measure waits until so many alerts are at each LAM. The time runs from the first at any of them to the last.
func (d *drained) measure(b *testing.B, lams []*publishertest.Receiver, pr *rig.Process, alerts int) {
	b.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	// The simulators hold the whole backlog. Collecting their garbage would take a processor from the measured program.
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	arrived := make(chan error, len(lams))
	for _, lam := range lams {
		go func() { arrived <- lam.WaitFor(ctx, 1) }()
	}
	first := <-arrived
	begun, before, simulators := time.Now(), cpuOf(b, pr), ticksOf(b, "self", 2)
	err := awaitIDs(lams, alerts)
	took := time.Since(begun)
	if first != nil || err != nil {
		b.Fatal(first, err)
	}
	events := float64(alerts * len(lams))
	d.perSecond = events / took.Seconds()
	d.perCPU = events / (cpuOf(b, pr) - before).Seconds()
	d.simulated = events / (ticksOf(b, "self", 2) - simulators).Seconds()
	d.rss = rig.ResidentMB(b, pr)
}

// startProfiled starts the program, or with -profiles a node that writes them when it is stopped.
func startProfiled(pr *rig.Process) {
	if *profiles == "" {
		pr.Start()
		return
	}
	startHere(pr, 0)
}

// startHere runs the node in another process of this test binary: with a slower disk, and with a profile if one is wanted.
func startHere(pr *rig.Process, delay time.Duration) {
	args := []string{"-test.run", "^TestSlowDiskNode$", "-test.timeout", "10m"}
	if *profiles != "" && pr == pr.Testbed.Procs[0] {
		args = append(args, "-test.cpuprofile", filepath.Join(*profiles, "leader.pprof"), "-profiles", *profiles, "-test.memprofilerate", "65536")
	}
	cmd := exec.Command(os.Args[0], args...)
	cmd.Env = append(os.Environ(), slowDisk+"="+delay.String(), slowDisk+"_DIR="+pr.Dir)
	pr.StartCommand(cmd)
}

// profileSimulators begins the profile of this process, if one is wanted; the result ends it.
func profileSimulators(b *testing.B) func() {
	if *profiles == "" {
		return func() {}
	}
	f, err := os.Create(filepath.Join(*profiles, "simulators.pprof"))
	if err == nil {
		err = pprof.StartCPUProfile(f)
	}
	if err != nil {
		b.Fatal(err)
	}
	return func() {
		pprof.StopCPUProfile()
		f.Close()
	}
}

// BenchmarkSteady is a thousand new alerts a second for half a minute: what the node costs, and how long an alert takes.
func BenchmarkSteady(b *testing.B) {
	const perSecond, seconds = 1000, 30
	for range b.N {
		p := rig.NewTestbed(b, rig.TestbedOptions{SCOM: scomtest.Options{NoVersionLog: true}})
		p.Procs[0].Start()
		rig.Await(b, "a leader", 30*time.Second, p.Procs[0].IsLeader)
		before := cpuOf(b, p.Procs[0])
		tick := time.NewTicker(100 * time.Millisecond)
		for range seconds * 10 {
			<-tick.C
			rig.RaiseTypical(p.Group, perSecond/10)
		}
		tick.Stop()
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		err := p.Receiver.WaitUntil(ctx, func(_ publishertest.Counts, ids int) bool { return ids >= perSecond*seconds })
		cancel()
		if err != nil {
			b.Fatal(err)
		}
		var took []time.Duration
		for _, e := range p.Receiver.Received() {
			if at, err := time.Parse(time.RFC3339Nano, e.LastModified); err == nil {
				took = append(took, e.At.Sub(at))
			}
		}
		slices.Sort(took)
		b.ReportMetric(took[len(took)/2].Seconds(), "median-s")
		b.ReportMetric(took[len(took)*99/100].Seconds(), "p99-s")
		b.ReportMetric(rig.ResidentMB(b, p.Procs[0]), "MB")
		b.ReportMetric(100*(cpuOf(b, p.Procs[0])-before).Seconds()/seconds, "%core")
		b.ReportMetric(0, "ns/op")
		p.Close()
	}
}

// BenchmarkIdle is what a node costs that has nothing to do but poll an empty SCOM.
func BenchmarkIdle(b *testing.B) {
	for _, nodes := range []int{1, 2, 3} {
		b.Run(fmt.Sprintf("nodes=%d", nodes), func(b *testing.B) {
			for range b.N {
				var p *rig.Testbed
				if nodes == 3 {
					p = rig.NewTestbedFromInit(b) // with TLS between them
				} else {
					p = rig.NewTestbed(b, rig.TestbedOptions{Nodes: nodes, NodeSettings: `"Timing": "lan",`})
				}
				for _, pr := range p.Procs {
					startProfiled(pr)
				}
				rig.Await(b, "a leader", 30*time.Second, p.Procs[0].IsLeader)
				<-time.After(5 * time.Second) // what a start costs is not meant
				before := make([]time.Duration, nodes)
				for i, pr := range p.Procs {
					before[i] = cpuOf(b, pr)
				}
				start := time.Now()
				<-time.After(30 * time.Second)
				for i, pr := range p.Procs {
					b.ReportMetric(100*(cpuOf(b, pr)-before[i]).Seconds()/time.Since(start).Seconds(), fmt.Sprintf("%%core-n%d", i+1))
					b.ReportMetric(rig.ResidentMB(b, pr), fmt.Sprintf("MB-n%d", i+1))
				}
				b.ReportMetric(0, "ns/op")
				if *profiles != "" {
					p.Procs[0].Stop()
				}
				p.Close()
			}
		})
	}
}

// cpuOf is the processor time that a node has used.
func cpuOf(b testing.TB, pr *rig.Process) time.Duration {
	b.Helper()
	return ticksOf(b, strconv.Itoa(pr.Cmd.Process.Pid), 2)
}

// ticksOf is the processor time of a process by proc(5): its own, in the kernel, and the same two of its children that have ended.
func ticksOf(b testing.TB, pid string, counters int) time.Duration {
	b.Helper()
	stat, err := os.ReadFile("/proc/" + pid + "/stat")
	if err != nil {
		b.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(stat), ") ")
	fields := strings.Fields(rest)
	if len(fields) < 15 {
		b.Fatalf("/proc/%s/stat has another form: %s", pid, stat)
	}
	return sumTicks(b, fields[11:11+counters])
}

func sumTicks(b testing.TB, fields []string) time.Duration {
	b.Helper()
	var ticks int64
	for _, f := range fields {
		n, err := strconv.ParseInt(f, 10, 64)
		if err != nil {
			b.Fatal(err)
		}
		ticks += n
	}
	return time.Duration(ticks) * 10 * time.Millisecond // USER_HZ is 100 on every Linux
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
