package rig

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
	"scomconnector/publisher/publishertest"
)

// NewAlert returns a minimal alert with the given name.
func NewAlert(name string) scomtest.Alert {
	return scomtest.Alert{Name: name, Severity: scomtest.Error, Priority: 1, PrincipalName: "srv.contoso.com"}
}

// StartFlow raises, repeats and closes alerts until the returned function is called.
func StartFlow(g *scomtest.Group) (stop func()) {
	quit := make(chan struct{})
	done := make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(50 * time.Millisecond)
		defer tick.Stop()
		var ids []string
		for i := 0; ; i++ {
			select {
			case <-quit:
				return
			case <-tick.C:
			}
			ids = append(ids,
				g.Raise(scomtest.Alert{Name: "flow", Severity: scomtest.Warning, PrincipalName: "srv.contoso.com"}))
			if len(ids) > 10 {
				g.Repeat(ids[i%10])
				g.SetState(ids[len(ids)-10], scomtest.Closed, "System")
			}
		}
	}()
	return sync.OnceFunc(func() { close(quit); <-done })
}

// RaiseTypical raises n alerts of a typical size: each row has about 741 bytes on the wire.
func RaiseTypical(g *scomtest.Group, n int) { RaiseSince(g, n, time.Time{}) }

// RaiseSince raises n typical alerts, with LastModified times spread evenly from since to now. If
// since is zero, they all get the current time.
func RaiseSince(g *scomtest.Group, n int, since time.Time) {
	const chunkSize = 10_000
	for raised := 0; raised < n; raised += chunkSize {
		alerts := make([]scomtest.Alert, min(chunkSize, n-raised))
		for i := range alerts {
			host := fmt.Sprintf("srv%06d.emea.contoso.com", raised+i)
			alerts[i] = scomtest.Alert{
				Name:              "Health Service Heartbeat Failure",
				Severity:          scomtest.Error,
				Priority:          1,
				Category:          "StateCollection",
				IsMonitorAlert:    true,
				Description:       "The System Center Management Health Service on computer " + host + " failed to heartbeat.",
				PrincipalName:     host,
				NetbiosComputer:   host[:9],
				NetbiosDomain:     "EMEA",
				ObjectDisplayName: host,
				ObjectPath:        host,
				MonitorName:       "Health Service Heartbeat Failure",
				AlertSource:       host,
			}
			if !since.IsZero() {
				alerts[i].LastModified = since.Add(time.Since(since) / time.Duration(n) * time.Duration(raised+i))
			}
		}
		g.RaiseAll(alerts)
	}
}

// CloseEvery is how often a Churn closes an alert: one change in CloseEvery closes an alert and
// raises a new one. The other changes are repeats.
const CloseEvery = 100

// Churn changes open alerts in turn, and keeps their number constant.
type Churn struct {
	Group   *scomtest.Group
	Open    []string // IDs of the open alerts
	changes int      // made so far
}

// Change changes the next n alerts, and returns the number of events that a destination should get
// for that.
func (c *Churn) Change(n int) (events int) {
	for range n {
		c.changes++
		id := &c.Open[c.changes%len(c.Open)]
		if c.changes%CloseEvery != 0 {
			c.Group.Repeat(*id)
			continue
		}
		c.Group.SetState(*id, scomtest.Closed, "operator")
		*id = c.Group.Raise(NewAlert("Logical Disk Free Space is low"))
		events++
	}
	return events + n
}

// AddEvents adds n of SCOM's events to the service, and returns their IDs in lower case. The oldest
// event has the age ago, and the others are spread over the following minute.
func AddEvents(service *sdktest.Service, n int, ago time.Duration) []string {
	ids := make([]string, n)
	start := time.Now().Add(-ago)
	for i := range ids {
		ids[i] = strings.ToLower(service.AddEvent(sdktest.Event{
			Number:          1000 + i%7,
			Publisher:       "Application Error",
			Channel:         "Application",
			LoggingComputer: fmt.Sprintf("srv%02d.contoso.com", i%50),
			Level:           1 + i%2,
			Description:     "Faulting application name: w3wp.exe, version: 10.0.20348.1, time stamp: 0x4a5bc3b3",
			TimeAdded:       start.Add(time.Duration(i) * time.Minute / time.Duration(n)),
		}))
	}
	return ids
}

// OldLAMToken is the LAM's token, which the old connector has left in Moogsoft's alerts.
const OldLAMToken = "lam-t0ken-7731"

// OldConnector stands for Moogsoft's own connector, which a site has used so far.
type OldConnector struct {
	Group    *scomtest.Group
	Moogsoft *publishertest.Moogsoft
	URL      string // where it takes close requests
}

// Send raises an alert in SCOM, and stores it in Moogsoft with another signature and other fields
// than ours.
func (o OldConnector) Send(a scomtest.Alert) (id string) {
	a.PrincipalName, a.Category = "sql07.contoso.com", "Alert"
	id = o.Group.Raise(a)
	o.Moogsoft.Store(publishertest.Fields{
		"signature": "sql07.contoso.com::" + id, "external_id": id, "source": "sql07.contoso.com", "agent": "SCOM", "manager": "SCOM", "severity": 2,
		"class": "Alert", "type": a.Name, "description": a.Name,
		"custom_info": map[string]any{"MoogConnector": map[string]any{"ConnectorAddress": o.URL}, "overflow": map[string]any{"auth_token": OldLAMToken}},
	})
	return id
}
