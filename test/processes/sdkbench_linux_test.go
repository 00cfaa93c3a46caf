package test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
	"scomconnector/publisher/publishertest"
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
				p := newPlant(b, plantOptions{nodes: nodes, node: `"Timing": "relaxed",`, scom: scomtest.Options{NoRecord: true}, lam: publishertest.Options{Light: true}})
				service := sdktest.Serve(b, p.group)
				all := p.procs
				if nodes == 1 {
					p.throughSDK(built, `{"ScomAddressHost": "`+service.Host+`", "Api": "sdk", `+asAccount+`}`, 0)
				} else {
					gateway := p.gateway(built, service)
					p.procs = all
					p.throughSDK(built, `{`+gateway.server()+`}`)
					p.procs = append(p.procs, gateway)
					gateway.start()
				}
				for _, n := range all {
					n.start()
				}
				await(b, "a leader", 30*time.Second, all[0].leads)
				raiseOf741(p.group, 1)
				p.awaitAll(30 * time.Second)
				asked := service.Asked("alerts")
				start := time.Now()
				raiseOf741(p.group, alerts)
				await(b, "the next poll", 30*time.Second, func() bool { return service.Asked("alerts") > asked })
				polled := time.Since(start)
				ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
				first := p.lam.WaitUntil(ctx, func(_ publishertest.Counts, ids int) bool { return ids > 1 })
				begun := time.Since(start)
				err := p.lam.WaitUntil(ctx, func(_ publishertest.Counts, ids int) bool { return ids > alerts })
				cancel()
				if first != nil || err != nil {
					b.Fatal(first, err)
				}
				took := time.Since(start)
				b.Logf("asked after %v, the first event after %v, all after %v", polled, begun, took)
				worst = max(worst, took)
				b.ReportMetric(worst.Seconds(), "s-worst")
				b.ReportMetric(rssOf(b, all[0]), "MB")
				b.ReportMetric(0, "ns/op")
				p.end()
			}
		})
	}
}
