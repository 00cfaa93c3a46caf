package bench

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/freeport"
	"scomconnector/test/rig"
)

const (
	pagerLatency   = 200 * time.Millisecond
	pagerDutyLimit = 120 // requests a minute
	routingKey     = "simulatedRoutingKey0123456789abc"
	// stormTimeout ends the wait for a page. A result of this length means "or more".
	stormTimeout = 2 * time.Minute
)

// stormCase is one scenario of BenchmarkStorm.
type stormCase struct {
	name           string
	limit          int // requests a minute that the pager accepts; 0 is unlimited
	summariseAfter int // the node's setting SummariseAfter; 0 turns summaries off
	// Exactly one of these is set. A case that needs SCOM or the connector's API cannot be compared.
	compared func(b *testing.B, sender alertSender, pager *slowPager)
	oursOnly func(b *testing.B, node *stormNode, pager *slowPager)
}

var stormCases = []stormCase{
	{name: "limited", limit: pagerDutyLimit, compared: criticalAfterWarnings},
	{name: "unlimited", compared: criticalAndLastWarning},
	{name: "released", limit: pagerDutyLimit, oursOnly: criticalAfterAMute},
	{name: "dead-servers", limit: pagerDutyLimit, summariseAfter: 10, oursOnly: deadServers},
	{name: "flaps", limit: pagerDutyLimit, summariseAfter: 10, oursOnly: flappingMonitor},
	{name: "switch", limit: pagerDutyLimit, summariseAfter: 10, oursOnly: failingSwitch},
}

// BenchmarkStorm compares a real node with a real Alertmanager. Each sends a storm to a PagerDuty of
// its own, which responds after 200 ms. They run one after the other, so that they do not compete for
// the processors. A page counts from the arrival of its request.
func BenchmarkStorm(b *testing.B) {
	for _, c := range stormCases {
		b.Run(c.name+"/ours", func(b *testing.B) {
			pager := newSlowPager(b, c.limit)
			node := startStormNode(b, pager, c.summariseAfter)
			if c.oursOnly != nil {
				c.oursOnly(b, node, pager)
			} else {
				c.compared(b, node, pager)
			}
			pager.report(b)
		})
		if c.compared == nil {
			continue
		}
		b.Run(c.name+"/alertmanager", func(b *testing.B) {
			pager := newSlowPager(b, c.limit)
			c.compared(b, startAlertmanager(b, pagingRoute(pager)), pager)
			pager.report(b)
		})
	}
}

const stormWarnings = 1000

// criticalAfterWarnings raises a Critical alert 5 s after a storm of warnings.
func criticalAfterWarnings(b *testing.B, sender alertSender, pager *slowPager) {
	sender.raise(b, webServerAlerts(stormWarnings, scomtest.Warning))
	measureCritical(b, sender, pager)
}

// criticalAndLastWarning is criticalAfterWarnings, and also waits for all warnings.
func criticalAndLastWarning(b *testing.B, sender alertSender, pager *slowPager) {
	began := time.Now()
	criticalAfterWarnings(b, sender, pager)
	b.ReportMetric(pager.awaitPages(webServerAlertName, stormWarnings).Sub(began).Seconds(), "last-warning-s")
}

// criticalAfterAMute raises a Critical alert 5 s after a mute has released 2,000 of the same severity.
func criticalAfterAMute(b *testing.B, node *stormNode, pager *slowPager) {
	api := client.New(node.Procs[0].URL, "")
	mute, err := api.Mute(b.Context(), v1.MuteOrder{MuteSelection: v1.MuteSelection{Host: "web*"}, Seconds: 3600})
	if err != nil {
		b.Fatal(err)
	}
	node.raise(b, webServerAlerts(2000, scomtest.Error))
	<-time.After(10 * time.Second)
	if _, err := api.EndMute(b.Context(), mute.ID); err != nil {
		b.Fatal(err)
	}
	measureCritical(b, node, pager)
	if len(pager.pagesFor(webServerAlertName)) == 0 {
		b.Error("the mute has released no alert")
	}
}

// measureCritical waits for 5 s, raises a Critical alert, and reports how long its page takes.
func measureCritical(b *testing.B, sender alertSender, pager *slowPager) {
	const name = "Database is offline"
	<-time.After(5 * time.Second)
	raised := time.Now()
	sender.raise(b, []scomtest.Alert{rig.NewAlert(name)})
	b.ReportMetric(pager.awaitPages(name, 1).Sub(raised).Seconds(), "critical-s")
}

const webServerAlertName = "Web site is slow"

// webServerAlerts returns an alert for each of n servers.
func webServerAlerts(n int, severity int) []scomtest.Alert {
	alerts := make([]scomtest.Alert, n)
	for i := range alerts {
		alerts[i] = scomtest.Alert{
			Name:           webServerAlertName,
			Severity:       severity,
			IsMonitorAlert: true,
			PrincipalName:  fmt.Sprintf("web%04d.contoso.com", i),
		}
	}
	return alerts
}

// alertSender is a program that pages for alerts.
type alertSender interface {
	raise(b *testing.B, alerts []scomtest.Alert)
}

// stormNode is a real node with a new cluster's timing, and a simulated SCOM.
type stormNode struct{ *rig.Testbed }

func startStormNode(b *testing.B, pager *slowPager, summariseAfter int) *stormNode {
	return startNodeWith(b, "pagerduty", fmt.Sprintf(`"Type": "pagerduty", "Url": %q, "RoutingKey": "plain:%s",
		"MaxRequestsPerMinute": %d, "SummariseAfter": %d`, pager.url, routingKey, pager.limit, summariseAfter))
}

// startNodeWith starts a node with one more destination. It returns once the node has polled a few
// times; pagingNode says why.
func startNodeWith(b *testing.B, name, keys string) *stormNode {
	entry := fmt.Sprintf(`{"Name": %q, %s}`, name, keys)
	p := rig.NewTestbed(b, rig.TestbedOptions{NodeSettings: rig.DefaultTiming, ClusterSettings: `"Destinations": [` + entry + "],"})
	p.Procs[0].Start()
	awaitPolls(b, p, name)
	return &stormNode{Testbed: p}
}

func (n *stormNode) raise(_ *testing.B, alerts []scomtest.Alert) { n.Group.RaiseAll(alerts) }

// pagingRoute returns the settings with which Alertmanager opens an incident for each alert, as a node
// does. Its group_wait equals a node's shortest poll cycle.
func pagingRoute(pager *slowPager) string {
	return fmt.Sprintf(`route: {receiver: pager, group_by: ['...'], group_wait: 1s}
receivers: [{name: pager, pagerduty_configs: [{url: %q, routing_key: %s, description: '{{.CommonLabels.alertname}}'}]}]
`, pager.url, routingKey)
}

// alertmanager is a real Alertmanager.
type alertmanager struct {
	address string
	process *rig.Process
}

func startAlertmanager(b *testing.B, route string) *alertmanager {
	program, err := exec.LookPath("prometheus-alertmanager")
	rig.Require(b, err == nil, "prometheus-alertmanager")
	address := freeport.Reserve(b)
	p := &rig.Testbed{T: b, Dir: b.TempDir()}
	process := &rig.Process{Testbed: p, ID: "alertmanager", Dir: p.Dir}
	p.Procs = append(p.Procs, process)
	b.Cleanup(p.Close)

	settings := p.Path("config.yml")
	p.WriteFile(settings, route)
	process.StartCommand(exec.Command(program,
		"--config.file", settings, "--storage.path", p.Dir, "--web.listen-address", address, "--cluster.listen-address="))
	rig.Await(b, "Alertmanager responds", time.Minute, func() bool {
		_, responds := rig.FiringAlerts(address)
		return responds
	})
	return &alertmanager{address: address, process: process}
}

func (a *alertmanager) raise(b *testing.B, alerts []scomtest.Alert) {
	body, err := json.Marshal(lists.Map(alerts, func(x scomtest.Alert) map[string]any {
		return map[string]any{
			"labels":      map[string]string{"alertname": x.Name, "instance": x.PrincipalName},
			"annotations": map[string]string{"description": x.Description},
		}
	}))
	if err != nil {
		b.Fatal(err)
	}
	res, err := http.Post("http://"+a.address+"/api/v2/alerts", "application/json", bytes.NewReader(body))
	if err != nil {
		b.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		b.Fatalf("Alertmanager responds to alerts with %s", res.Status)
	}
}

// slowPager stands for PagerDuty's Events API. Unlike rig.Pager, it has any rate limit or none, and
// does little work, so that it can take a thousand requests at once. It is safe for concurrent use.
type slowPager struct {
	url   string
	limit int // requests in any minute; 0 is unlimited

	mu          sync.Mutex // guards the fields below
	acceptedAt  []time.Time
	rateLimited int
	pages       []page
	isOpen      map[string]bool // by dedup_key
}

// page is a trigger that has opened an incident.
type page struct {
	summary string
	at      time.Time
}

func newSlowPager(b *testing.B, limit int) *slowPager {
	listener := rig.Listen(b)
	pager := &slowPager{url: "http://" + listener.Addr().String() + "/v2/enqueue", limit: limit, isOpen: map[string]bool{}}
	server := &http.Server{Handler: pager, ReadHeaderTimeout: time.Minute}
	go server.Serve(listener)
	b.Cleanup(func() { server.Close() })
	return pager
}

// pagerEvent is the part of a request that slowPager reads.
type pagerEvent struct {
	Action  string `json:"event_action"`
	Key     string `json:"dedup_key"`
	Payload struct{ Summary string }
}

func (p *slowPager) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var event pagerEvent
	if err := json.NewDecoder(r.Body).Decode(&event); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	status := p.receive(event)
	<-time.After(pagerLatency)
	w.WriteHeader(status)
}

// receive applies the event unless it exceeds the rate limit, and returns the response's status.
func (p *slowPager) receive(event pagerEvent) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.acceptedAt); p.limit > 0 && n >= p.limit && time.Since(p.acceptedAt[n-p.limit]) < time.Minute {
		p.rateLimited++
		return http.StatusTooManyRequests
	}

	p.acceptedAt = append(p.acceptedAt, time.Now())
	switch {
	case event.Action == "resolve":
		delete(p.isOpen, event.Key)
	case event.Action == "trigger" && !p.isOpen[event.Key]:
		p.isOpen[event.Key] = true
		p.pages = append(p.pages, page{summary: event.Payload.Summary, at: time.Now()})
	}
	return http.StatusAccepted
}

// pagesFor returns the pages whose summary has this text, oldest first.
func (p *slowPager) pagesFor(text string) []page {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.pages), func(x page) bool { return !strings.Contains(x.summary, text) })
}

// awaitPages returns when the nth page with this text has arrived, or the time at which stormTimeout
// has ended the wait.
func (p *slowPager) awaitPages(text string, n int) time.Time {
	for deadline := time.Now().Add(stormTimeout); time.Now().Before(deadline); <-time.After(100 * time.Millisecond) {
		if pages := p.pagesFor(text); len(pages) >= n {
			return pages[n-1].at
		}
	}
	return time.Now()
}

// report adds the figures that every case has.
func (p *slowPager) report(b *testing.B) {
	p.mu.Lock()
	defer p.mu.Unlock()
	b.ReportMetric(float64(p.rateLimited), "429s")
	b.ReportMetric(0, "ns/op")
}

func awaitPolls(b *testing.B, p *rig.Testbed, destination string) {
	rig.Await(b, "the destination has had four polls", time.Minute, func() bool {
		s, err := p.Procs[0].Status()
		return err == nil && slices.ContainsFunc(s.Pipelines, func(p v1.Pipeline) bool { return p.Destination() == destination && p.Flow.Polls.Count >= 4 })
	})
}
