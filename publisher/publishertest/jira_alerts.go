package publishertest

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"time"
)

// JiraAlert is an alert as a responder sees it. Each alert stands for one page. Its fields are
// those of the first create: a repeated create changes neither the message nor the priority, and
// pages nobody.
type JiraAlert struct {
	JiraFields
	Count          int  // number of creates while the alert was open
	Markup         bool // part of the message or description was interpreted as HTML
	CreatedAt      time.Time
	AcknowledgedBy string
	Closed         bool
	ClosedBy       string // the person; empty if a request closed the alert
}

// JiraFailure is a request that got 202 and then had no effect.
type JiraFailure struct {
	Alias  string
	Close  bool   // false for another request
	Reason string // JiraNoOpenAlert or JiraDisabled
}

// The reasons of a JiraFailure.
const (
	JiraNoOpenAlert = "no open alert has this identifier"
	JiraDisabled    = "the integration is turned off"
)

// JiraSetup configures how requests are accepted and processed.
type JiraSetup struct {
	OtherKeys []string      // of other teams, which are accepted besides JiraKey
	Delay     time.Duration // between the response and the effect; 0 means JiraDelay
	// CreateLag delays creates further, so that a close can overtake its create. Jira's API
	// reference promises no order.
	CreateLag time.Duration
	Disabled  bool // the integration is turned off: requests still get 202, and then fail
}

// jiraJob is an accepted request that waits to be processed.
type jiraJob struct {
	jiraRequest
	due time.Time
}

// Configure replaces the setup. Requests that already wait keep their delay.
func (j *Jira) Configure(setup JiraSetup) {
	defer j.lockAndUpdate()()
	j.setup = setup
}

// Alerts lists the open and closed alerts, oldest first.
func (j *Jira) Alerts() []JiraAlert {
	defer j.lockAndUpdate()()
	all := make([]JiraAlert, len(j.alerts))
	for i, alert := range j.alerts {
		all[i] = *alert
	}
	return all
}

// OpenAlerts lists the open alerts, acknowledged or not, oldest first.
func (j *Jira) OpenAlerts() []JiraAlert {
	return slices.DeleteFunc(j.Alerts(), func(alert JiraAlert) bool { return alert.Closed })
}

// Failures lists the requests that failed in processing, oldest first.
func (j *Jira) Failures() []JiraFailure {
	defer j.lockAndUpdate()()
	return slices.Clone(j.failures)
}

// Pending counts the requests that got 202 and are not processed yet.
func (j *Jira) Pending() int {
	defer j.lockAndUpdate()()
	return len(j.queue)
}

// Acknowledge has a person acknowledge the open alert with this alias, and reports whether there is
// one.
func (j *Jira) Acknowledge(alias, person string) bool {
	defer j.lockAndUpdate()()
	alert, ok := j.open[alias]
	if ok {
		alert.AcknowledgedBy = person
	}
	return ok
}

// CloseAlert has a person close the open alert with this alias, and reports whether there was one.
func (j *Jira) CloseAlert(alias, person string) bool {
	defer j.lockAndUpdate()()
	return j.closeAlert(alias, person)
}

// lockAndUpdate locks the alerts, and processes the requests that are due, so that Jira needs no
// goroutine.
func (j *Jira) lockAndUpdate() (unlock func()) {
	j.stateMu.Lock()
	j.enqueueReceived()
	for len(j.queue) > 0 && !j.queue[0].due.After(time.Now()) {
		j.process(j.queue[0])
		j.queue = j.queue[1:]
	}
	return j.stateMu.Unlock
}

func (j *Jira) enqueueReceived() {
	j.mu.Lock()
	received := j.store.full
	j.mu.Unlock()

	j.queued = min(j.queued, len(received)) // Reset empties the store
	for _, event := range received[j.queued:] {
		// Neither call can fail, because scanAt has accepted the request.
		target, _ := url.ParseRequestURI(event.Target)
		request, _ := parseJiraRequest(target, event.Body)

		delay := cmp.Or(j.setup.Delay, JiraDelay)
		if request.action == "" {
			delay += j.setup.CreateLag
		}
		j.queue = append(j.queue, jiraJob{jiraRequest: request, due: event.At.Add(delay)})
	}
	j.queued = len(received)
	slices.SortStableFunc(j.queue, func(a, b jiraJob) int { return a.due.Compare(b.due) })
}

func (j *Jira) process(job jiraJob) {
	switch {
	case j.setup.Disabled:
		j.recordFailure(job, JiraDisabled)
	case job.action == "":
		j.createAlert(job)
	case !job.byAlias, j.open[job.identifier] == nil: // a client of this simulator never learns Jira's own ids
		j.recordFailure(job, JiraNoOpenAlert)
	case job.action == "acknowledge":
		j.open[job.identifier].AcknowledgedBy = job.fields.Source
	default:
		j.closeAlert(job.identifier, "")
	}
}

func (j *Jira) recordFailure(job jiraJob, reason string) {
	alias := cmp.Or(job.identifier, job.fields.Alias)
	j.failures = append(j.failures, JiraFailure{Alias: alias, Close: job.action == "close", Reason: reason})
}

var htmlTag = regexp.MustCompile(`</?[A-Za-z][^>]*>`)

func (j *Jira) createAlert(job jiraJob) {
	if alert, ok := j.open[job.fields.Alias]; ok {
		alert.Count++
		return
	}

	alert := &JiraAlert{
		JiraFields: job.fields,
		Count:      1,
		Markup:     htmlTag.MatchString(job.fields.Message) || htmlTag.MatchString(job.fields.Description),
		CreatedAt:  job.due,
	}
	if alert.Alias == "" {
		alert.Alias = fmt.Sprintf("generated-alias-%d", len(j.alerts)+1)
	}
	j.alerts = append(j.alerts, alert)
	j.open[alert.Alias] = alert
}

func (j *Jira) closeAlert(alias, person string) bool {
	alert, ok := j.open[alias]
	if !ok {
		return false
	}
	alert.Closed = true
	alert.ClosedBy = person
	delete(j.open, alias)
	return true
}
