package bench

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

// BenchmarkPageAfterAStorm is how long a new error takes to PagerDuty when a storm of 2,000 has just stopped needing anybody, 10 s after it
// was raised. The manual's entry allows 120 requests a minute, so most of the storm has not been sent by then.
//
// It also counts the late incidents: those that the storm opens afterwards. A request may be sent before the next poll, so a few are
// unavoidable. No poll shows maintenance mode, so that takes longer to notice, and it leaves the storm's incidents as they are.
func BenchmarkPageAfterAStorm(b *testing.B) {
	const acknowledged = 249
	for _, c := range []struct {
		name string
		aim  time.Duration
		calm func(g *scomtest.Group, id string)
	}{
		{"closed", 5 * time.Second, func(g *scomtest.Group, id string) { g.SetState(id, scomtest.Closed, "System") }},
		{"acknowledged", 5 * time.Second, func(g *scomtest.Group, id string) { g.SetState(id, acknowledged, "operator") }},
		{"maintenance", 30 * time.Second, func(g *scomtest.Group, id string) {
			a, _ := g.Get(id)
			a.InMaintenance = true
			g.Raise(a) // unlike Update, this keeps LastModified, as SCOM does
		}},
	} {
		b.Run(c.name, func(b *testing.B) {
			var took time.Duration
			var late int
			for range b.N {
				d, n := pageAfterAStorm(b, c.calm)
				rig.CheckDuration(b, "the new error's page", d, c.aim)
				took, late = took+d, late+n
			}
			b.ReportMetric(took.Seconds()/float64(b.N), "page-s")
			b.ReportMetric(float64(late)/float64(b.N), "late-incidents")
			b.ReportMetric(0, "ns/op")
		})
	}
}

func pageAfterAStorm(b *testing.B, calm func(g *scomtest.Group, id string)) (took time.Duration, late int) {
	const (
		storm, lasting = 2000, 10 * time.Second
		limit          = 2 * time.Minute // sending the whole storm would take over a quarter of an hour
	)
	p, pager := pagingNode(b)
	defer p.Close()
	ids := p.Group.RaiseAll(slices.Repeat([]scomtest.Alert{rig.NewAlert("storm")}, storm))
	<-time.After(lasting)
	for _, id := range ids {
		calm(p.Group, id)
	}
	calmed := time.Now()
	fresh := strings.ToLower(p.Group.Raise(rig.NewAlert("after the storm")))

	rig.Await(b, "the new error pages", limit, func() bool { return len(pager.Triggers()[fresh]) > 0 })
	rig.Await(b, "only incidents of New alerts are still triggered", limit, func() bool {
		statuses := pager.Statuses()
		return !slices.ContainsFunc(ids, func(id string) bool {
			a, _ := p.Group.Get(id)
			return a.ResolutionState != 0 && slices.Contains(statuses[strings.ToLower(id)], "triggered")
		})
	})
	triggers := pager.Triggers()
	for _, id := range ids {
		if times := triggers[strings.ToLower(id)]; len(times) > 0 && times[0].After(calmed) {
			late++
		}
	}
	return triggers[fresh][0].Sub(calmed), late
}

// pagingNode is a node that has polled a few times. It knows SCOM's clock only to a second, so an alert that is raised at once may count
// as one from before the start. The pager would skip that, or get its resolve as a precaution.
func pagingNode(b *testing.B) (*rig.Testbed, *rig.Pager) {
	pager := rig.NewPager(b)
	entry := pager.EntryWithoutSummaries()
	p := rig.NewTestbed(b, rig.TestbedOptions{NodeSettings: rig.DefaultTiming, ClusterSettings: `"Destinations": [` + entry + "],"})
	p.Procs[0].Start()
	awaitPagerPolls(b, p)
	return p, pager
}

func awaitPagerPolls(b *testing.B, p *rig.Testbed) {
	rig.Await(b, "the pager has had four polls", time.Minute, func() bool {
		s, err := p.Procs[0].Status()
		return err == nil && slices.ContainsFunc(s.Pipelines, func(p v1.Pipeline) bool { return p.Destination() == "pagerduty" && p.Flow.Polls.Count >= 4 })
	})
}
