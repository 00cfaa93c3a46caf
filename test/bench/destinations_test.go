package bench

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

// usualGap is the time between two new alerts at a usual site: about 40 a minute. With exactly 1.5 s, alerts would be raised at only
// two points of the one-second poll cycle, and the measured latency would depend on when the run began.
const usualGap = 1515 * time.Millisecond

// BenchmarkLoadOnSCOM runs a site with one destination next to one with 32, each with 3,000 open alerts and 40 new ones a minute. It
// counts what their consoles are asked until the open alerts are delivered, and in the 100 s after that, which include the first reconcile.
func BenchmarkLoadOnSCOM(b *testing.B) {
	const lasting = 100 * time.Second
	for range b.N {
		one, many := newLoadedSite(b, 1), newLoadedSite(b, 32)
		one.Procs[0].Start()
		startProfiled(many.Procs[0])
		sites := []*loadedSite{one, many}
		for _, s := range sites {
			s.awaitOpenAlerts(b)
		}
		for _, s := range sites {
			s.start, s.flow = loadOf(s.Console), startTrickle(b, s.Group)
		}
		<-time.After(lasting)
		for _, s := range sites {
			s.later = loadOf(s.Console).minus(s.start)
			s.flow.stop()
		}
		for _, s := range sites {
			s.report(b, lasting)
		}
		b.ReportMetric(many.start.requests/one.start.requests, "times-start-requests")
		b.ReportMetric(many.start.rows/one.start.rows, "times-start-rows")
		b.ReportMetric(many.later.requests/one.later.requests, "times-requests")
		b.ReportMetric(many.later.rows/one.later.rows, "times-rows")
		b.ReportMetric(0, "ns/op")
		if err := many.Procs[0].Stop(); err != nil { // so that its profiles are written
			b.Error(err)
		}
		one.Close()
	}
}

// loadedOpen is how many alerts are open at a site of BenchmarkLoadOnSCOM.
const loadedOpen = 3000

// loadedSite is one site of BenchmarkLoadOnSCOM.
type loadedSite struct {
	*rig.Testbed
	lams         []*publishertest.Receiver
	flow         *trickle
	start, later load
}

func newLoadedSite(b *testing.B, destinations int) *loadedSite {
	light := publishertest.Options{Lightweight: true}
	p := rig.NewTestbed(b, rig.TestbedOptions{NodeSettings: rig.DefaultTiming, SCOM: scomtest.Options{NoVersionLog: true, DuplicateEvery: -1}, Receiver: light})
	rig.RaiseSince(p.Group, loadedOpen, time.Now().Add(-60*24*time.Hour))
	return &loadedSite{Testbed: p, lams: withLAMs(p, destinations, light)}
}

func (s *loadedSite) awaitOpenAlerts(b *testing.B) {
	if err := awaitIDs(s.lams, loadedOpen); err != nil {
		b.Fatal(err)
	}
}

func (s *loadedSite) report(b *testing.B, lasting time.Duration) {
	metric := func(value float64, unit string) { b.ReportMetric(value, fmt.Sprintf("d%d-%s", len(s.lams), unit)) }
	waits := s.flow.waits(b, s.lams...)
	metric(s.start.requests, "start-requests")
	metric(s.start.rows, "start-rows")
	metric(s.later.requests/lasting.Seconds(), "requests/s")
	metric(s.later.rows, "rows")
	metric(median(waits), "median-s")
	metric(slices.Max(waits), "worst-s")
	metric(peakMB(b, s.Procs[0]), "peak-MB")
	if s.later.rows < loadedOpen {
		b.Errorf("%d destinations: SCOM sent %.0f rows, so no reconcile was measured", len(s.lams), s.later.rows)
	}
}

// load is what a console was asked.
type load struct{ requests, rows float64 }

func loadOf(c *scomtest.Console) load {
	counters := c.Counters()
	l := load{rows: float64(counters.Rows)}
	for _, n := range counters.Requests {
		l.requests += float64(n)
	}
	return l
}

func (l load) minus(before load) load {
	return load{l.requests - before.requests, l.rows - before.rows}
}

// withLAMs gives a plant's nodes so many destinations, and returns their LAMs, the plant's own first.
func withLAMs(p *rig.Testbed, destinations int, o publishertest.Options) []*publishertest.Receiver {
	const list = `"MoogServers": [`
	lams, entries := []*publishertest.Receiver{p.Receiver}, list
	for len(lams) < destinations {
		lam := publishertest.New(o)
		lam.Serve(rig.Listen(p.T))
		p.T.Cleanup(lam.Close)
		lams = append(lams, lam)
		entries += fmt.Sprintf(`{"MoogUrl": %q, "Destination": "lam%d"}, `, lam.URL(), len(lams))
	}
	for _, pr := range p.Procs {
		p.EditFile(filepath.Join(pr.Dir, settings.ClusterFileName), list, entries)
	}
	return lams
}

// awaitIDs waits until each of the LAMs has so many alerts.
func awaitIDs(lams []*publishertest.Receiver, alerts int) error {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	for _, lam := range lams {
		if err := lam.WaitUntil(ctx, func(_ publishertest.Counts, ids int) bool { return ids >= alerts }); err != nil {
			return err
		}
	}
	return nil
}

// trickle raises alerts at a fixed pace. It does not wait for their arrival, which would count a long stall as one slow alert.
type trickle struct {
	stop   func()
	raised map[string]time.Time // by id; to be read after stop
}

func startTrickle(b *testing.B, g *scomtest.Group) *trickle {
	ctx, cancel := context.WithCancel(b.Context())
	var raising sync.WaitGroup
	t := &trickle{raised: map[string]time.Time{}, stop: func() { cancel(); raising.Wait() }}
	b.Cleanup(t.stop)
	raising.Go(func() {
		for tick := time.Tick(usualGap); ctx.Err() == nil; {
			now := time.Now()
			t.raised[strings.ToLower(g.Raise(rig.NewAlert("new")))] = now
			select {
			case <-tick:
			case <-ctx.Done():
			}
		}
	})
	return t
}

// waits are the seconds that each alert took to each LAM.
func (t *trickle) waits(b *testing.B, lams ...*publishertest.Receiver) (seconds []float64) {
	for _, lam := range lams {
		for id := range t.raised {
			rig.Await(b, "a new alert arrives", time.Minute, func() bool { _, there := lam.Latest(id); return there })
		}
		seen := map[string]bool{}
		for _, e := range lam.Received() {
			if at, ours := t.raised[e.ExternalID]; ours && !seen[e.ExternalID] {
				seen[e.ExternalID] = true
				seconds = append(seconds, e.At.Sub(at).Seconds())
			}
		}
	}
	return seconds
}

// peakMB is the most resident memory that a process has had.
func peakMB(b *testing.B, pr *rig.Process) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pr.Cmd.Process.Pid))
	m := regexp.MustCompile(`VmHWM:\s*(\d+) kB`).FindSubmatch(status)
	if m == nil {
		b.Fatalf("no VmHWM in the status of %s: %v", pr.ID, err)
	}
	kB, _ := strconv.ParseFloat(string(m[1]), 64) // digits only
	return kB / 1024
}
