package test

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/sdk/sdktest"
	"scomconnector/publisher/publishertest"
)

// BenchmarkEvents is a backlog of SCOM's events that comes through the real scomsdk.exe in one answer, while an alert is raised each
// half second: how many events arrive in a second, and how long the alerts take.
func BenchmarkEvents(b *testing.B) {
	const backlog = 100_000
	built := sdktest.Build(b)
	for range b.N {
		p := newPlant(b, plantOptions{lam: publishertest.Options{Light: true}, node: `"Timing": "relaxed",`, more: `"IsActiveEventPolling": true,`})
		service := sdktest.Serve(b, p.group)
		p.throughSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+asAccount+`}`, 0)
		p.group.Raise(alertOf("before"))
		logged(service, backlog, time.Minute)
		p.procs[0].start()
		await(b, "the first events are there", time.Minute, func() bool { return p.lam.IDs() > 1000 })

		first, start := p.lam.IDs(), time.Now()
		var waits []time.Duration
		for p.lam.IDs() < 1+backlog+len(waits) {
			raised := time.Now()
			id := strings.ToLower(p.group.Raise(alertOf("among events")))
			await(b, "the alert arrives", time.Minute, func() bool { _, there := p.lam.Latest(id); return there })
			waits = append(waits, time.Since(raised))
			<-time.After(max(500*time.Millisecond-waits[len(waits)-1], 0))
		}
		rows := float64(backlog - first)
		took := time.Since(start)
		slices.Sort(waits)
		b.ReportMetric(rows/took.Seconds(), "events/s")
		b.ReportMetric(waits[len(waits)/2].Seconds(), "median-alert-s")
		b.ReportMetric(waits[len(waits)-1].Seconds(), "slowest-alert-s")
		load, _ := os.ReadFile("/proc/loadavg")
		b.Logf("%d alerts among the events; load of the machine: %s", len(waits), strings.TrimSpace(string(load)))
	}
}
