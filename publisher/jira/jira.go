// Package jira creates, acknowledges and closes alerts through an API integration of Jira Service
// Management. Start with jira.go. event.go formats an alert, and requests.go chooses its requests.
package jira

import (
	"bytes"
	"net/http"
	"regexp"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/publisher"
)

const alertsPath = "/jsm/ops/integration/v2/alerts"

var apiKey = publisher.Key{
	Name:           publisher.APIKey.Name,
	Form:           publisher.FormToken,
	Label:          "API key of the integration",
	Scheme:         "GenieKey",
	Required:       true,
	SelectsAccount: true, // the key selects the team
}

// Type declares one API integration.
var Type = publisher.Type{
	Name:    "jira",
	Product: "Jira Service Management",
	Traits: publisher.Traits{
		LifeCycle:            decide.LifeCycle{Audience: decide.Pager},
		Shape:                shape,
		FirstStart:           "now",
		MaxRequestsPerMinute: 100,
		Remind:               time.Hour,
	},
	DefaultURL:  "https://api.atlassian.com",
	DefaultPath: alertsPath,
	Keys:        []publisher.Key{apiKey},
	Reminds:     true,
	Open:        open,
	Check:       func(c *publisher.Checker) { c.CheckPriority(shape) },
	Preview:     preview,
}

// kind is the publisher.Kind for one API integration.
type kind struct {
	key      string // the value of the header Authorization
	receiver string // see Entry.Receiver
}

func open(e publisher.Entry) publisher.Kind {
	return kind{key: e.Text(apiKey), receiver: e.Receiver}
}

func preview(e alert.Event) publisher.Message {
	e.Pages = true
	return publisher.Message{JSON: kind{receiver: "TEAM"}.Compose([]alert.Event{e})[0].Body}
}

// RequestFormat implements publisher.Kind.
func (k kind) RequestFormat() publisher.RequestFormat {
	return publisher.RequestFormat{MaxEvents: 1, Strict: true, Probe: publisher.ProbeRequest{
		Body:            "{}",
		RejectionStatus: http.StatusUnprocessableEntity,
		SuccessText:     "it does not reject the key. Only an alert shows whether the integration is turned on",
		AcceptsAnyKey:   true,
	}}
}

// Open implements publisher.Kind.
func (k kind) Open(cfg publisher.SessionConfig) (publisher.Session, error) {
	publisher.SetDefaultPath(cfg.URL, alertsPath)
	return session{publisher.NewSession(classify, map[string]string{"Authorization": k.key})}, nil
}

// malformedKey matches a message that has the same status as the rejection of an invalid alert.
var malformedKey = regexp.MustCompile(`(?i)"message":\s*"[^"]*\bkey\b[^"]*format`)

func classify(res publisher.Response) publisher.Classification {
	switch {
	case res.Status == http.StatusAccepted && bytes.Contains(res.Body, []byte(`"requestId"`)):
		return publisher.Classification{Accepted: true}
	case res.DeniesAccess(), res.Status == http.StatusUnprocessableEntity && malformedKey.Match(res.Body):
		return publisher.WrongAPIKey
	}
	return publisher.ClassifyWrongAddress(res, "Jira", alert.CauseEndpointPath)
}
