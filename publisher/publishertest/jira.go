package publishertest

import (
	"cmp"
	jsonv2 "encoding/json/v2"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// JiraPath is where Jira Service Management creates alerts.
	JiraPath = "/jsm/ops/integration/v2/alerts"
	// JiraKey is the API key of the simulated integration. The header is "Authorization: GenieKey KEY".
	JiraKey = "5107a7ed-0000-4000-8000-00000000c0de"
	// JiraDelay is the default time between the response to a request and its effect.
	JiraDelay = time.Second
)

// jiraRequestsPerMinute is an assumption, because the real limit depends on the customer's plan.
const jiraRequestsPerMinute = 120

// Jira simulates the API integrations of a site of Jira Service Management, which create, acknowledge
// and close alerts. All teams share the aliases and the rate limit. It responds with 202 and processes
// the request later, so a client never learns that processing failed. In Received, ExternalID is the
// alias, and Target distinguishes the other requests from a create.
// Jira is safe for concurrent use.
type Jira struct {
	*Receiver
	eventsOnly
	quota quota

	stateMu  sync.Mutex // guards the fields below
	setup    JiraSetup
	queued   int       // how many of the Receiver's events have entered the queue
	queue    []jiraJob // the earliest first
	alerts   []*JiraAlert
	open     map[string]*JiraAlert // by alias
	failures []JiraFailure
}

// NewJira returns a simulated integration that accepts JiraKey. Call Serve to start it.
func NewJira() *Jira {
	j := &Jira{
		quota: quota{maxRequests: jiraRequestsPerMinute, period: time.Minute},
		open:  map[string]*JiraAlert{},
	}
	j.Receiver = New(Options{dialect: j, path: JiraPath})
	return j
}

// CloseURL returns the URL that closes an alert, with the placeholder {alias}.
func (j *Jira) CloseURL() string { return j.URL() + "/{alias}/close?identifierType=alias" }

// Take adds a request that a test's own server has accepted, regardless of faults, key and quota.
func (j *Jira) Take(target *url.URL, body []byte) error {
	events, err := scanRequest(j, target, body)
	if err != nil {
		return err
	}
	j.record(envelope{events: events}, len(body))
	return nil
}

var jiraKeyFormat = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

func (j *Jira) checkAccess(r *http.Request) (int, string) {
	key, hasScheme := strings.CutPrefix(r.Header.Get("Authorization"), "GenieKey ")
	switch {
	case hasScheme && !jiraKeyFormat.MatchString(key):
		return http.StatusUnprocessableEntity, "The key has the wrong format"
	case !hasScheme, !j.acceptsKey(key):
		return http.StatusUnauthorized, "Authentication failed"
	case postsOtherThanJSON(r):
		return http.StatusUnsupportedMediaType, "The content type is not supported"
	case !j.quota.allow():
		return http.StatusTooManyRequests, "Too many requests"
	}
	return 0, ""
}

func (j *Jira) acceptsKey(key string) bool {
	j.stateMu.Lock()
	defer j.stateMu.Unlock()
	return key == JiraKey || slices.Contains(j.setup.OtherKeys, key)
}

func (j *Jira) scan(body []byte) ([]scannedEvent, error) {
	return j.scanAt(&url.URL{Path: JiraPath}, body)
}

func (j *Jira) scanAt(target *url.URL, body []byte) ([]scannedEvent, error) {
	request, err := parseJiraRequest(target, body)
	if err != nil {
		return nil, err
	}
	return singleEvent(body, cmp.Or(request.identifier, request.fields.Alias)), nil
}

// jiraFieldErrorPrefix begins the message of a rejection that names a field: "field NAME: REASON".
const jiraFieldErrorPrefix = "field "

func (j *Jira) writeResponse(w http.ResponseWriter, status int, message string) int {
	response := object{"took": 0.004, "requestId": fmt.Sprintf("00000000-0000-4000-8000-%012d", j.Counts().Requests)}
	if status == http.StatusOK {
		response["result"] = "Request will be processed"
		return respondJSON(w, http.StatusAccepted, response)
	}

	response["message"] = message
	if detail, ok := strings.CutPrefix(message, jiraFieldErrorPrefix); ok {
		field, reason, _ := strings.Cut(detail, ": ")
		response["message"] = "The body cannot be processed"
		response["errors"] = object{field: reason}
	}
	if status == http.StatusTooManyRequests {
		// Jira's API reference recommends a backoff, and names no Retry-After.
		w.Header().Set("X-RateLimit-State", "THROTTLED")
		w.Header().Set("X-RateLimit-Period-In-Sec", "60")
	}
	return respondJSON(w, status, response)
}

// JiraFields are the fields of a request that creates an alert.
type JiraFields struct {
	Message     string            `json:"message"`
	Alias       string            `json:"alias"`
	Description string            `json:"description"`
	Priority    string            `json:"priority"`
	Entity      string            `json:"entity"`
	Source      string            `json:"source"`
	User        string            `json:"user"`
	Note        string            `json:"note"`
	Tags        []string          `json:"tags"`
	Actions     []string          `json:"actions"`
	Details     map[string]string `json:"details"`
}

// jiraRequest is a valid request.
type jiraRequest struct {
	action     string // "close" or "acknowledge"; empty for a create
	identifier string // of the action's alert
	byAlias    bool   // the identifier is an alias, and not one of Jira's ids
	fields     JiraFields
}

// parseJiraRequest returns an error for a request that Jira rejects at once. Names are
// case-sensitive, and unknown fields are ignored.
func parseJiraRequest(target *url.URL, body []byte) (jiraRequest, error) {
	if target.EscapedPath() == JiraPath {
		return parseJiraCreate(body)
	}
	return parseJiraAction(target, body)
}

func parseJiraCreate(body []byte) (jiraRequest, error) {
	var fields JiraFields
	if err := jsonv2.Unmarshal(body, &fields); err != nil {
		return jiraRequest{}, rejectJiraField("body", err.Error())
	}
	// An absent priority has a default, but an empty one is invalid.
	var given struct {
		Priority *string `json:"priority"`
	}
	if jsonv2.Unmarshal(body, &given) == nil && given.Priority == nil {
		fields.Priority = "P3"
	}

	switch {
	case strings.TrimSpace(fields.Message) == "":
		return jiraRequest{}, rejectJiraField("message", "must not be empty")
	case !slices.Contains([]string{"P1", "P2", "P3", "P4", "P5"}, fields.Priority):
		return jiraRequest{}, rejectJiraField("priority", "must be P1, P2, P3, P4 or P5")
	}
	return jiraRequest{fields: fields}, fields.checkLimits()
}

var jiraActionPath = regexp.MustCompile(`^` + JiraPath + `/([^/]+)/(close|acknowledge)$`)

func parseJiraAction(target *url.URL, body []byte) (jiraRequest, error) {
	match := jiraActionPath.FindStringSubmatch(target.EscapedPath())
	if match == nil {
		return jiraRequest{}, &rejection{status: http.StatusNotFound, message: "No such path"}
	}
	identifier, err := url.PathUnescape(match[1])
	if err != nil {
		return jiraRequest{}, err
	}
	identifierType := target.Query().Get("identifierType")
	if !slices.Contains([]string{"", "id", "tiny", "alias"}, identifierType) {
		return jiraRequest{}, rejectJiraField("identifierType", "must be id, tiny or alias")
	}

	var known struct {
		Source string `json:"source"`
		User   string `json:"user"`
		Note   string `json:"note"`
	}
	if err := jsonv2.Unmarshal(body, &known); err != nil {
		return jiraRequest{}, rejectJiraField("body", err.Error())
	}
	request := jiraRequest{
		action:     match[2],
		identifier: identifier,
		byAlias:    identifierType == "alias",
		fields:     JiraFields{Source: known.Source, User: known.User, Note: known.Note},
	}
	return request, request.fields.checkLimits()
}

// checkLimits rejects a field that is too long. It is unconfirmed whether the real service
// truncates such a field instead.
func (f JiraFields) checkLimits() error {
	details := slices.AppendSeq(slices.Collect(maps.Keys(f.Details)), maps.Values(f.Details))
	for _, limit := range []struct {
		field              string
		texts              []string
		maxTexts, maxChars int
	}{
		{field: "message", texts: []string{f.Message}, maxTexts: 1, maxChars: 130},
		{field: "alias", texts: []string{f.Alias}, maxTexts: 1, maxChars: 512},
		{field: "description", texts: []string{f.Description}, maxTexts: 1, maxChars: 15_000},
		{field: "entity", texts: []string{f.Entity}, maxTexts: 1, maxChars: 512},
		{field: "source", texts: []string{f.Source}, maxTexts: 1, maxChars: 100},
		{field: "user", texts: []string{f.User}, maxTexts: 1, maxChars: 100},
		{field: "note", texts: []string{f.Note}, maxTexts: 1, maxChars: 25_000},
		{field: "details", texts: []string{strings.Join(details, "")}, maxTexts: 1, maxChars: 8000},
		{field: "tags", texts: f.Tags, maxTexts: 20, maxChars: 50},
		{field: "actions", texts: f.Actions, maxTexts: 10, maxChars: 50},
	} {
		if len(limit.texts) > limit.maxTexts {
			return rejectJiraField(limit.field, fmt.Sprintf("may have %d items", limit.maxTexts))
		}
		for _, text := range limit.texts {
			if err := checkLength("the text", text, limit.maxChars); err != nil {
				return rejectJiraField(limit.field, err.Error())
			}
		}
	}
	return nil
}

func rejectJiraField(field, reason string) error {
	return &rejection{status: http.StatusUnprocessableEntity, message: jiraFieldErrorPrefix + field + ": " + reason}
}
