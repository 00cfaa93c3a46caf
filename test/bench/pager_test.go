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

// BenchmarkPageAfterAStorm is how long a new error takes to PagerDuty when a storm of 2,000 has just closed, 10 s after it was raised.
// The manual's entry allows 120 requests a minute, so most of the storm has not been sent by then. It also counts the triggers that
// arrive over 2 s after their alert's close, until the storm's last incident is resolved.
func BenchmarkPageAfterAStorm(b *testing.B) {
	const (
		storm, lasting = 2000, 10 * time.Second
		grace          = 2 * time.Second // for the poll that shows the closes
		limit          = time.Minute     // sending the whole storm would take half an hour
	)
	for range b.N {
		p, pager := pagingNode(b)
		ids := p.Group.RaiseAll(slices.Repeat([]scomtest.Alert{rig.AlertOf("storm")}, storm))
		<-time.After(lasting)
		for _, id := range ids {
			p.Group.SetState(id, scomtest.Closed, "System")
		}
		closed := time.Now()
		fresh := strings.ToLower(p.Group.Raise(rig.AlertOf("after the storm")))

		var paged []time.Time
		var stale, open int
		rig.Await(b, "the limit has passed", 2*limit, func() bool {
			triggers, statuses := pager.Triggers(), pager.Statuses()
			paged, stale, open = triggers[fresh], 0, 0
			for _, id := range ids {
				id = strings.ToLower(id)
				stale += len(slices.DeleteFunc(triggers[id], func(at time.Time) bool { return at.Sub(closed) <= grace }))
				if slices.Contains(statuses[id], "triggered") {
					open++
				}
			}
			return len(paged) > 0 && open == 0 || time.Since(closed) > limit
		})
		if len(paged) == 0 || open > 0 {
			b.Fatalf("after %v the new error has %d triggers, %d incidents of the storm are open, and %d triggers came for closed alerts",
				limit, len(paged), open, stale)
		}
		rig.CheckDuration(b, "the new error's page", paged[0].Sub(closed), 5*time.Second)
		b.ReportMetric(paged[0].Sub(closed).Seconds(), "page-s")
		b.ReportMetric(float64(stale), "stale-triggers")
		b.ReportMetric(0, "ns/op")
		p.End()
	}
}

// pagingNode is a node whose pager has had its first read, before which it skips alerts.
func pagingNode(b *testing.B) (*rig.Plant, *rig.Pager) {
	pager := rig.NewPager(b)
	p := rig.NewPlant(b, rig.PlantOptions{Node: rig.AsInitWrites, More: `"Destinations": [` + pager.Entry + "],"})
	p.Procs[0].Start()
	rig.Await(b, "the status is OK", time.Minute, func() bool {
		s, err := p.Procs[0].Status()
		return err == nil && s.Verdict.Level == v1.OK
	})
	return p, pager
}
