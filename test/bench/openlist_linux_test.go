package bench

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
)

const (
	listedAlerts = 20_000
	listedHosts  = 4000
	browsers     = 50
)

// BenchmarkOpenList loads the list of 20,000 open alerts from a node, and then the same alerts, grouped
// by name, from a real Alertmanager. It also measures what 50 browsers cost that watch a storm.
func BenchmarkOpenList(b *testing.B) {
	var alerts []scomtest.Alert
	for _, destinations := range []int{3, 30} {
		b.Run(fmt.Sprint("destinations=", destinations), func(b *testing.B) {
			site := newEmptyTeamSite(b, destinations)
			site.raiseWeek(listedAlerts, listedHosts, 0)
			alerts = site.Group.Snapshot()
			startProfiled(site.node)
			rig.Await(b, "a leader", time.Minute, site.node.IsLeader)
			site.setMutes(usualMutes)
			site.startPolling()
			rig.Await(b, "a complete list", 5*time.Minute, func() bool {
				_, page, _ := site.node.GetWithin("/alerts", time.Minute)
				return strings.Contains(page, "Open alerts: 20,000") && !strings.Contains(page, `id="incomplete"`)
			})
			site.awaitIdle()

			measureList(b, site.node, site.node.URL+"/alerts")
			alone := site.stormLoad(0)
			b.ReportMetric(site.stormLoad(browsers)-alone, "browsers-%core")
		})
	}

	b.Run("alertmanager", func(b *testing.B) {
		peer := startAlertmanager(b, "route: {receiver: nobody, group_by: [alertname]}\nreceivers: [{name: nobody}]\n")
		peer.raise(b, alerts)
		measureList(b, peer.process, "http://"+peer.address+"/api/v2/alerts/groups?silenced=false&inhibited=false&active=true")
	})
}

// measureList reports the mean of ten requests. They are so far apart that none is served from a cache.
func measureList(b *testing.B, server *rig.Process, url string) {
	const requests = 10
	var waited, used time.Duration
	for range requests {
		<-time.After(5 * time.Second)
		began, before := time.Now(), cpuOf(b, server)
		if size, err := download(b.Context(), url); err != nil || size == 0 {
			b.Fatalf("GET %s: %d bytes, %v", url, size, err)
		}
		waited += time.Since(began)
		used += cpuOf(b, server) - before
	}
	b.ReportMetric(float64(waited.Milliseconds())/requests, "wait-ms")
	b.ReportMetric(float64(used.Milliseconds())/requests, "cpu-ms")
	b.ReportMetric(0, "ns/op")
}

// download reads a response to its end, and returns its size.
func download(ctx context.Context, url string) (int64, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return 0, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("HTTP %s", response.Status)
	}
	return io.Copy(io.Discard, response.Body)
}

// stormLoad returns the node's percentage of a core while 50 alerts a second arrive. The browsers watch
// the Overview, the list, and three filtered lists.
func (s *teamSite) stormLoad(browsers int) float64 {
	const period = 20 * time.Second
	pages := []string{"overview", "alerts", "alerts&severity=Error", "alerts&destination=team01", "alerts&text=srv01"}
	ctx, cancel := context.WithTimeout(s.b.Context(), period)
	defer cancel()
	before := cpuOf(s.b, s.node)

	var watching sync.WaitGroup
	var served atomic.Int64
	for i := range browsers {
		watching.Go(func() {
			<-time.After(time.Duration(i) * 60 * time.Millisecond) // people do not open their pages at once
			if size, _ := download(ctx, s.node.URL+"/api/v1/events?as=page&page="+pages[i%len(pages)]); size > 0 {
				served.Add(1)
			}
		})
	}
	if _, err := s.Group.RaiseStorm(s.b.Context(), 1000, period); err != nil {
		s.b.Fatal(err)
	}
	watching.Wait()
	if served.Load() != int64(browsers) {
		s.b.Fatalf("%d of %d browsers were served", served.Load(), browsers)
	}
	return 100 * (cpuOf(s.b, s.node) - before).Seconds() / period.Seconds()
}
