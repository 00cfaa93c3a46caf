package test

import (
	"flag"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

var wholeDay = flag.Bool("whole-day", false, "TestABusyDay runs at full size, for 24 simulated hours")

// A site of ten times the usual size: 430,000 open alerts, 24 changes a second, which are two million a day, and in the middle a storm from
// 15,000 agents. Every change arrives once and soon, and the node remembers no more at the end than is open. Without -whole-day it is
// six minutes with a hundredth of the alerts.
func TestABusyDay(t *testing.T) {
	const quarters, perSecond = 4, 24
	open, storm, quarter := 4300, 150, 90*time.Second
	if *wholeDay {
		open, storm, quarter = 430_000, 15_000, 6*time.Hour
	}
	inWorld(t, site{settings: quick, scom: scomtest.Options{NoRecord: true}, lam: publishertest.Options{Light: true}}, func(w *world) {
		lam := w.lams[0]
		arrived := func(n int) {
			w.await("all changes are at the LAM", time.Minute, func() bool { return lam.Counts().Events >= n })
		}
		c := churn{group: w.group, open: w.raise(open)}
		sent := open
		arrived(sent)
		for q := range quarters {
			before := sent
			if q == quarters/2 {
				sent += len(w.raise(storm))
				open += storm
			}
			for range quarter / time.Second * perSecond {
				w.pass(time.Second / perSecond)
				sent += c.change(1)
			}
			arrived(sent)
			took := w.latencies(before)
			slices.Sort(took)
			median, worst, remembered := took[len(took)/2], took[len(took)-1], w.status("primary").Pipelines[0].Remembered
			w.t.Logf("%d changes took %v at the median and %v at worst; %d alerts are open, %d remembered", len(took), median, worst, open, remembered)
			if median > 600*time.Millisecond || worst > 2*time.Second {
				w.t.Error("want at most 0.6 s at the median, and 2 s at worst")
			}
			if lately := 200 * perSecond / closeEvery; remembered > open+lately {
				w.t.Errorf("want no more remembered than the open ones and the %d that were closed in the last 200 s", lately)
			}
		}
		if got := lam.Counts(); got.Events != sent || got.Duplicates != 0 {
			w.t.Errorf("got %d events, %d of them twice, want %d, each once", got.Events, got.Duplicates, sent)
		}
	})
}

// closeEvery: one change in so many closes an alert, and a new one is raised with it. The others are repeats.
const closeEvery = 100

// churn changes the open alerts in turn, and keeps their number.
type churn struct {
	group *scomtest.Group
	open  []string
	turn  int
}

// change changes the next n alerts, and returns how many events that makes.
func (c *churn) change(n int) (events int) {
	for range n {
		c.turn++
		id := &c.open[c.turn%len(c.open)]
		if c.turn%closeEvery != 0 {
			c.group.Repeat(*id)
			continue
		}
		c.group.SetState(*id, scomtest.Closed, "operator")
		*id = c.group.Raise(alertOf("Logical Disk Free Space is low"))
		events++
	}
	return events + n
}

// BenchmarkTwoMillionChanges gives a real process the changes of that day in a few minutes. Its last quarter should cost no more than
// those before, and the data folder should stay small.
func BenchmarkTwoMillionChanges(b *testing.B) {
	const open, quarter, step = 430_000, 500_000, 20_000
	for range b.N {
		p := newPlant(b, plantOptions{node: `"Timing": "relaxed",`, scom: backlogged, lam: publishertest.Options{Light: true}})
		raiseSince(p.group, open, time.Now().Add(-60*24*time.Hour))
		c := churn{group: p.group}
		for _, a := range p.group.Snapshot() {
			c.open = append(c.open, a.ID)
		}
		pr, sent := p.procs[0], open
		arrived := func() {
			await(b, "all changes are at the LAM", 3*time.Minute, func() bool { return p.lam.Counts().Events >= sent })
		}
		pr.start()
		arrived()
		for q := 1; q <= 4; q++ {
			before, most := cpuOf(b, pr), 0.0
			for range quarter / step {
				sent += c.change(step)
				arrived()
				most = max(most, rssOf(b, pr))
			}
			b.ReportMetric((cpuOf(b, pr) - before).Seconds(), fmt.Sprintf("cpu-s-q%d", q))
			b.ReportMetric(most, fmt.Sprintf("MB-q%d", q))
		}
		p.awaitAll(time.Minute)
		b.ReportMetric(float64(p.lam.Counts().Duplicates), "duplicates")
		b.ReportMetric(folderMB(b, filepath.Join(pr.dir, "data")), "MB-disk")
		b.ReportMetric(0, "ns/op")
		p.end()
	}
}

func folderMB(b *testing.B, dir string) (mb float64) {
	err := filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			mb += float64(info.Size()) / (1 << 20)
		}
		return err
	})
	if err != nil {
		b.Fatal(err)
	}
	return mb
}
