package bench

import (
	"context"
	"fmt"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

// BenchmarkSDKAnswerOf15000 is a storm in one answer through SCOM's SDK, from the moment the alerts are there: at a node that has the SDK,
// and at a pair that asks a gateway. Half of the time or more is Mono's and the stand-in's.
func BenchmarkSDKAnswerOf15000(b *testing.B) {
	const alerts = 15_000
	for _, nodes := range []int{1, 2} {
		b.Run(fmt.Sprintf("nodes=%d", nodes), func(b *testing.B) {
			built := sdktest.Build(b)
			var worst time.Duration
			for range b.N {
				p := rig.NewPlant(b, rig.PlantOptions{
					Nodes: nodes, Node: `"Timing": "relaxed",`, SCOM: scomtest.Options{NoRecord: true}, LAM: publishertest.Options{Light: true},
				})
				service := sdktest.Serve(b, p.Group)
				all := p.Procs
				if nodes == 1 {
					p.ThroughSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+rig.SCOMAccount+`}`, 0)
				} else {
					gateway := p.Gateway(built, service)
					p.Procs = all
					p.ThroughSDK(built, `{`+gateway.Server()+`}`)
					p.Procs = append(p.Procs, gateway)
					gateway.Start()
				}
				for _, n := range all {
					n.Start()
				}
				rig.Await(b, "a leader", 30*time.Second, all[0].Leads)
				rig.RaiseOf741(p.Group, 1)
				p.AwaitAll(30 * time.Second)
				asked := service.Asked("alerts")
				start := time.Now()
				rig.RaiseOf741(p.Group, alerts)
				rig.Await(b, "the next poll", 30*time.Second, func() bool { return service.Asked("alerts") > asked })
				polled := time.Since(start)
				ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
				first := p.LAM.WaitUntil(ctx, func(_ publishertest.Counts, ids int) bool { return ids > 1 })
				begun := time.Since(start)
				err := p.LAM.WaitUntil(ctx, func(_ publishertest.Counts, ids int) bool { return ids > alerts })
				cancel()
				if first != nil || err != nil {
					b.Fatal(first, err)
				}
				took := time.Since(start)
				b.Logf("asked after %v, the first event after %v, all after %v", polled, begun, took)
				worst = max(worst, took)
				b.ReportMetric(worst.Seconds(), "s-worst")
				b.ReportMetric(rig.RSSOf(b, all[0]), "MB")
				b.ReportMetric(0, "ns/op")
				p.End()
			}
		})
	}
}
