package publishertest

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"
)

// PagerDutyPath is the path of the Events API v2.
const PagerDutyPath = "/v2/enqueue"

// maxPagerEventBytes is the size of the largest event that PagerDuty accepts.
const maxPagerEventBytes = 512 << 10

// PagerDuty simulates an account with the Events API v2, which accepts 120 events per minute for
// each integration. The same address serves the part of the REST API that reads log entries,
// incidents and alerts.
type PagerDuty struct {
	*Receiver
	*PagerService // the account's first service
	account
	accountNumber int // part of each id, so that the ids of several accounts differ

	// Guarded by account.stateMu.
	setup                              PagerSetup
	services                           map[string]*PagerService // by routing key
	otherAccounts                      map[string]*PagerDuty    // by API key
	incidents                          []*pagerIncident
	byID                               map[string]*pagerIncident
	byService                          map[string][]*pagerIncident
	byKey                              map[string][]*pagerAlert // by dedup_key
	entries                            []*pagerLogEntry         // the log entries of all incidents
	timers                             []pagerTimer             // the earliest first
	alertCount                         int
	incidentCount                      int
	entryCount                         int
	usage                              map[string]apiKeyUsage // by API key
	rateLimitedReads, maxReadsInMinute int
}

// Incident is an incident as a responder sees it. Each incident stands for one page. Its key,
// payload and links are those of its first alert.
type Incident struct {
	Number      int
	Key, Status string // Status is triggered, acknowledged or resolved
	Service     string // the service's id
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

// NewPagerDuty returns an account with one service, whose integration has this routing key. Call
// Serve to start it.
func NewPagerDuty(routingKey string) *PagerDuty { return newPagerAccount(0, routingKey) }

func newPagerAccount(number int, routingKey string) *PagerDuty {
	p := &PagerDuty{
		accountNumber: number,
		services:      map[string]*PagerService{},
		otherAccounts: map[string]*PagerDuty{},
		usage:         map[string]apiKeyUsage{},
		byID:          map[string]*pagerIncident{},
		byService:     map[string][]*pagerIncident{},
		byKey:         map[string][]*pagerAlert{},
	}
	p.Receiver = New(Options{dialect: p, path: PagerDutyPath, maxBodyBytes: maxPagerEventBytes})
	p.account = account{inbox: p.Receiver, process: p.processEvent, runJobs: p.runTimers}
	p.PagerService = p.AddService(routingKey)
	return p
}

// AddOtherAccount adds another customer's empty account at the same address. Reads with this API
// key go to that account, but no events do.
func (p *PagerDuty) AddOtherAccount(apiKey string) *PagerDuty {
	defer p.lockAndUpdate()()
	other := newPagerAccount(len(p.otherAccounts)+1, "")
	other.Configure(PagerSetup{APIKey: apiKey})
	p.otherAccounts[apiKey] = other
	return other
}

func (p *PagerDuty) checkAccess(r *http.Request) (int, string) {
	if r.URL.Path != PagerDutyPath {
		return http.StatusNotFound, "Not Found"
	}
	if s := p.serviceOf(peekRoutingKey(r)); s != nil && !s.quota.allow() {
		return http.StatusTooManyRequests, "Requests for this service are arriving too quickly"
	}
	return 0, ""
}

// peekRoutingKey returns the routing key in the request's body, and leaves the body readable. It
// ignores errors, which scan reports later.
func peekRoutingKey(r *http.Request) string {
	body, _ := io.ReadAll(io.LimitReader(r.Body, maxPagerEventBytes))
	r.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(body), r.Body), r.Body}
	var e struct {
		RoutingKey string `json:"routing_key"`
	}
	_ = decodeUTF8(body, &e)
	return e.RoutingKey
}

func (p *PagerDuty) serviceOf(routingKey string) *PagerService {
	p.stateMu.Lock()
	defer p.stateMu.Unlock()
	return p.services[routingKey]
}

// unknownRoutingKey is the error message for which writeResponse responds in plain text.
const unknownRoutingKey = "routing key"

func (p *PagerDuty) scan(body []byte) ([]scannedEvent, error) {
	var e pagerEvent
	err := decodeUTF8(body, &e)
	switch {
	case err != nil:
	case len(e.RoutingKey) != 32:
		err = errors.New("the length of 'routing_key' is incorrect")
	case p.serviceOf(e.RoutingKey) == nil:
		err = errors.New(unknownRoutingKey)
	case e.Action == "trigger":
		err = e.checkTrigger()
	case e.Action != "acknowledge" && e.Action != "resolve":
		err = errors.New("'event_action' is invalid")
	case e.Key == "":
		err = errors.New("'dedup_key' is missing")
	}
	return singleEvent(body, e.Key), errors.Join(err, checkLength("dedup_key", e.Key, 255))
}

func (e pagerEvent) checkTrigger() error {
	_, timeErr := time.Parse(time.RFC3339Nano, e.Payload.Timestamp)
	switch {
	case e.Payload.Summary == "", e.Payload.Source == "":
		return errors.New("'payload.summary' or 'payload.source' is missing or blank")
	case !slices.Contains([]string{"critical", "error", "warning", "info"}, e.Payload.Severity):
		return errors.New("'payload.severity' is invalid")
	case e.Payload.Timestamp != "" && timeErr != nil:
		return errors.New("'payload.timestamp' is invalid")
	case slices.ContainsFunc(e.Links, func(l struct{ Href string }) bool { return !strings.HasPrefix(l.Href, "http") }):
		return errors.New("a link has no 'href'")
	}
	return checkLength("payload.summary", e.Payload.Summary, 1024)
}

func (p *PagerDuty) writeResponse(w http.ResponseWriter, status int, message string) int {
	switch {
	case status == http.StatusOK:
		return respondJSON(w, http.StatusAccepted, map[string]any{"status": "success", "message": "Event processed"})
	case strings.HasSuffix(message, unknownRoutingKey):
		http.Error(w, "Invalid routing key", status)
		return status
	}
	return respondJSON(w, status, map[string]any{"status": "invalid event", "errors": []string{message}})
}
