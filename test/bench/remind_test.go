package bench

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

// BenchmarkReminders is how long a new error takes to PagerDuty while the hourly reminders of many monitors' alerts are due at once.
// It also reports the busiest minute at PagerDuty, and how long a round of all reminders takes at the measured rate.
func BenchmarkReminders(b *testing.B) {
	const (
		newErrors = 30
		pause     = 3700 * time.Millisecond // out of step with polls and turns
	)
	for _, monitors := range []int{2000, 20_000} {
		b.Run(fmt.Sprint(monitors), func(b *testing.B) {
			p, pager := remindingNode(b, monitors)
			defer p.Close()
			began := time.Now()
			tick := time.NewTicker(pause)
			defer tick.Stop()
			var waits []float64
			for range newErrors * b.N {
				<-tick.C
				raised := time.Now()
				id := strings.ToLower(p.Group.Raise(rig.NewAlert("a new error")))
				rig.Await(b, "the new error pages", time.Minute, func() bool { return len(pager.Triggers()[id]) > 0 })
				took := pager.Triggers()[id][0].Sub(raised)
				rig.CheckDuration(b, "the new error's page", took, 5*time.Second)
				waits = append(waits, took.Seconds())
				if s, err := p.Procs[0].Status(); err != nil || s.Verdict.Level != v1.OK {
					b.Fatalf("got %+v and the error %v, want the status OK", s.Verdict, err)
				}
			}
			perMinute := float64(len(pager.Received())-len(waits)) / time.Since(began).Minutes()
			b.ReportMetric(median(waits), "median-s")
			b.ReportMetric(slices.Max(waits), "worst-s")
			b.ReportMetric(float64(busiestMinute(pager)), "most-requests/min")
			b.ReportMetric(float64(monitors)/perMinute, "round-min")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// remindingNode has just sent its first reminder. At PagerDuty's rate, the first triggers would take hours, so they go to another address.
func remindingNode(b *testing.B, monitors int) (*rig.Testbed, *rig.Pager) {
	const setUp = 90 * time.Second
	var accepted atomic.Int64
	unlimited := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		accepted.Add(1)
		w.WriteHeader(http.StatusAccepted)
	}))
	defer unlimited.Close()
	first := fmt.Sprintf(`{"Name": "pagerduty", "Type": "pagerduty", "Url": %q, "RoutingKey": "plain:%032d",
		"FirstStart": "open", "MaxRequestsPerMinute": 0, "SummariseAfter": 0}`, unlimited.URL, 0)
	p := rig.NewTestbed(b, rig.TestbedOptions{NodeSettings: rig.DefaultTiming, ClusterSettings: `"Destinations": [` + first + "],"})
	old := rig.NewAlert("a lasting fault")
	old.IsMonitorAlert = true
	old.TimeAdded = time.Now().Add(setUp - time.Hour)
	old.LastModified = old.TimeAdded
	p.Group.RaiseAll(slices.Repeat([]scomtest.Alert{old}, monitors))
	node := p.Procs[0]
	node.Start()
	rig.Await(b, "all alerts are sent", setUp, func() bool { return accepted.Load() >= int64(monitors) })

	pager := rig.NewPager(b)
	file := filepath.Join(node.Dir, settings.ClusterFileName)
	p.EditFile(file, first, pager.EntryWithoutSummaries())
	if _, err := client.New(node.URL, "").ApplySettings(b.Context(), p.ReadFile(file), 1, 0); err != nil {
		b.Fatal(err)
	}
	rig.Await(b, "the reminders begin", 2*setUp, func() bool { return len(pager.Triggers()) > 0 })
	return p, pager
}

func busiestMinute(pager *rig.Pager) (most int) {
	all := pager.Received()
	from := 0
	for i, e := range all {
		for e.At.Sub(all[from].At) >= time.Minute {
			from++
		}
		most = max(most, i+1-from)
	}
	return most
}
