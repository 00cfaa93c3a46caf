package publishertest

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"
)

// PagerDutyPath is where the Events API v2 takes events.
const PagerDutyPath = "/v2/enqueue"

// PagerDuty is the Events API v2 with one integration, which takes 120 events a minute.
// The same address serves the part of the REST API that reads log entries, incidents and alerts.
type PagerDuty struct {
	*LAM
	account
	key       string
	quota     quota
	readQuota quota

	// Guarded by account.state.
	setup      PagerSetup
	incidents  []*pagerIncident
	entries    []pagerEntry
	newest     map[string]*pagerAlert // of the integration, by key
	alertCount int
}

// Incident is what a responder sees. Each was a page. Key, payload and links are those of its first alert.
type Incident struct {
	Number      int
	Key, Status string // triggered, acknowledged or resolved
	PagerPayload
	Links []string
}

// PagerPayload describes the alert of an incident.
type PagerPayload struct {
	Summary, Source, Severity, Timestamp string
	Component, Group, Class              string
	Details                              map[string]any `json:"custom_details"`
}

type pagerEvent struct {
	RoutingKey string `json:"routing_key"`
	Action     string `json:"event_action"`
	Key        string `json:"dedup_key"`
	Payload    PagerPayload
	Links      []struct{ Href string }
}

// NewPagerDuty makes one whose integration has this key.
func NewPagerDuty(routingKey string) *PagerDuty {
	p := &PagerDuty{key: routingKey, quota: quota{requests: 120, period: time.Minute}, readQuota: quota{requests: 960, period: time.Minute}}
	p.LAM = New(Options{as: p, path: PagerDutyPath, most: 512 << 10})
	p.account = account{inbox: p.LAM, process: p.processEvent, runJobs: func() {}}
	p.newest = map[string]*pagerAlert{}
	return p
}

func (p *PagerDuty) admit(r *http.Request) (int, string) {
	switch {
	case r.URL.Path != PagerDutyPath:
		return http.StatusNotFound, "Not Found"
	case !p.quota.take():
		return http.StatusTooManyRequests, "Requests for this service are arriving too quickly"
	}
	return 0, ""
}

// unknownRoutingKey marks the fault that is answered as plain text.
const unknownRoutingKey = "routing key"

func (p *PagerDuty) scan(body []byte) ([]scanned, error) {
	var e pagerEvent
	err := decode(body, &e)
	switch {
	case err != nil:
	case len(e.RoutingKey) != 32:
		err = errors.New("the length of 'routing_key' is incorrect")
	case e.RoutingKey != p.key:
		err = errors.New(unknownRoutingKey)
	case e.Action == "trigger":
		err = e.checkTrigger()
	case e.Action != "acknowledge" && e.Action != "resolve":
		err = errors.New("'event_action' is invalid")
	case e.Key == "":
		err = errors.New("'dedup_key' is missing")
	}
	return single(body, e.Key), errors.Join(err, within("dedup_key", e.Key, 255))
}

func (e pagerEvent) checkTrigger() error {
	_, badTime := time.Parse(time.RFC3339Nano, e.Payload.Timestamp)
	switch {
	case e.Payload.Summary == "", e.Payload.Source == "":
		return errors.New("'payload.summary' or 'payload.source' is missing or blank")
	case !slices.Contains([]string{"critical", "error", "warning", "info"}, e.Payload.Severity):
		return errors.New("'payload.severity' is invalid")
	case e.Payload.Timestamp != "" && badTime != nil:
		return errors.New("'payload.timestamp' is invalid")
	case slices.ContainsFunc(e.Links, func(l struct{ Href string }) bool { return !strings.HasPrefix(l.Href, "http") }):
		return errors.New("a link has no 'href'")
	}
	return within("payload.summary", e.Payload.Summary, 1024)
}

func (p *PagerDuty) say(w http.ResponseWriter, status int, message string) int {
	switch {
	case status == http.StatusOK:
		return sayJSON(w, http.StatusAccepted, map[string]any{"status": "success", "message": "Event processed"})
	case strings.HasSuffix(message, unknownRoutingKey):
		http.Error(w, "Invalid routing key", status)
		return status
	}
	return sayJSON(w, status, map[string]any{"status": "invalid event", "errors": []string{message}})
}
