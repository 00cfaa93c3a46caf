package rig

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"scomconnector/publisher/publishertest"
)

// Pager is a simulated PagerDuty on loopback.
type Pager struct {
	*publishertest.PagerDuty
	Entry string // the manual's example of a PagerDuty destination, with the simulator's address and key
}

// NewPager starts a Pager, which runs until the test ends.
func NewPager(t testing.TB) *Pager {
	t.Helper()
	const key = "simulatedRoutingKey0123456789abc"
	pager := publishertest.NewPagerDuty(key)
	ln := Listen(t)
	pager.Serve(ln)
	t.Cleanup(pager.Close)
	entry := strings.Replace(DestinationEntry(t, "pagerduty"), "file:pagerduty-key", "plain:"+key, 1)
	return &Pager{PagerDuty: pager, Entry: strings.Replace(entry, "{", fmt.Sprintf(`{"Url": "http://%s", `, ln.Addr()), 1)}
}

// EntryWithoutReminders returns Entry with RemindMinutes 0, so that a rule's repeat pages only after
// the quiet interval.
func (p *Pager) EntryWithoutReminders() string {
	return strings.Replace(p.Entry, "{", `{"RemindMinutes": 0, `, 1)
}

// Triggers returns the arrival times of the triggers, by SCOM's alert ID in lower case. It leaves
// out the connector's own alarms.
func (p *Pager) Triggers() map[string][]time.Time {
	all := map[string][]time.Time{}
	for _, received := range p.Received() {
		var e struct {
			Action  string `json:"event_action"`
			Payload publishertest.PagerPayload
		}
		_ = json.Unmarshal(received.Body, &e) // the simulator has already accepted the body
		if id := scomAlertID(e.Payload); id != "" && e.Action == "trigger" {
			all[id] = append(all[id], received.At)
		}
	}
	return all
}

// Statuses returns the statuses of each alert's incidents, oldest first, by SCOM's alert ID in
// lower case.
func (p *Pager) Statuses() map[string][]string {
	all := map[string][]string{}
	for _, i := range p.Incidents() {
		if id := scomAlertID(i.PagerPayload); id != "" {
			all[id] = append(all[id], i.Status)
		}
	}
	return all
}

func scomAlertID(payload publishertest.PagerPayload) string {
	id, _ := payload.Details["scomAlertId"].(string)
	return strings.ToLower(id)
}
