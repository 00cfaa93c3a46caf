package bench

import (
	"fmt"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
)

// These cases of BenchmarkStorm count pages. SCOM's clock skips the minutes in which nothing happens.

// deliveryTime is enough for a poll, and for ten requests under PagerDuty's limit.
const deliveryTime = 8 * time.Second

// deadServers lets 300 servers fail, of which 3 stay down.
func deadServers(b *testing.B, node *stormNode, pager *slowPager) {
	ids := node.failServers(300)
	node.skip(3 * time.Minute)
	node.closeAlerts(ids[:297]) // the others are normally held back, and page in the end
	node.skip(10 * time.Minute)
	reportPages(b, pager)
}

// flappingMonitor lets one monitor fail 40 times.
func flappingMonitor(b *testing.B, node *stormNode, pager *slowPager) {
	for range 40 {
		ids := node.failServers(1)
		<-time.After(2 * time.Second)
		node.closeAlerts(ids)
	}
	node.skip(time.Hour)
	reportPages(b, pager)
}

// failingSwitch lets 300 servers fail every 15 minutes, six times.
func failingSwitch(b *testing.B, node *stormNode, pager *slowPager) {
	for range 6 {
		ids := node.failServers(300)
		node.skip(3 * time.Minute)
		node.closeAlerts(ids)
		node.skip(12 * time.Minute)
	}
	reportPages(b, pager)
}

func (n *stormNode) failServers(count int) (ids []string) {
	alerts := webServerAlerts(count, scomtest.Error)
	for i := range alerts {
		alerts[i].ObjectID = scomtest.GroupID(fmt.Sprint("server ", i))
	}
	return n.Group.RaiseAll(alerts)
}

func (n *stormNode) closeAlerts(ids []string) {
	for _, id := range ids {
		n.Group.SetState(id, scomtest.Closed, "System")
	}
}

// skip moves SCOM's clock forward, and lets the node deliver what is due before and after that.
func (n *stormNode) skip(d time.Duration) {
	<-time.After(deliveryTime)
	n.Group.StepClock(d)
	<-time.After(deliveryTime / 2)
}

func reportPages(b *testing.B, pager *slowPager) {
	b.ReportMetric(float64(len(pager.pagesFor(webServerAlertName))), "pages")
}
