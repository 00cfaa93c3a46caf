// Package jira creates and closes alerts through an API integration of Jira Service Management.
package jira

import (
	"bytes"
	"net/http"
	"regexp"
	"strings"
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
	Check:       check,
}

func check(c *publisher.Checker) {
	c.CheckMappedConstant("priority", priorities)
	if _, err := closeURL(c.URL); err != nil {
		c.Fault("Url", "such as https://api.atlassian.com", "%s", err.Error())
	}
}

// closeURL returns the address that closes an alert. base may be the server, or the whole address
// that creates alerts.
func closeURL(base string) (*publisher.CloseURL, error) {
	base = strings.TrimRight(base, "/")
	if strings.EqualFold(base, publisher.Origin(base)) {
		base += alertsPath
	}
	return publisher.ParseCloseURL(base + "/{alias}/close?identifierType=alias")
}

// kind is a webhook that knows Jira's path and responses.
type kind struct {
	publisher.Webhook
}

func open(e publisher.Entry) publisher.Kind {
	closes, _ := closeURL(e.URL) // check has accepted it
	return kind{Webhook: publisher.Webhook{
		Body:     publisher.BodyObject,
		Headers:  map[string]string{"Authorization": e.Text(apiKey)},
		CloseURL: closes,
		Skips:    publisher.SkipsUpdates,
	}}
}

// RequestFormat implements publisher.Kind.
func (k kind) RequestFormat() publisher.RequestFormat {
	format := k.Webhook.RequestFormat()
	format.QuotesReceipts = false
	format.Probe = publisher.ProbeRequest{
		Body:            "{}",
		RejectionStatus: http.StatusUnprocessableEntity,
		SuccessText:     "it does not reject the key. Only an alert shows whether the integration is turned on",
		AcceptsAnyKey:   true,
	}
	return format
}

// Open implements publisher.Kind.
func (k kind) Open(cfg publisher.SessionConfig) (publisher.Session, error) {
	publisher.SetDefaultPath(cfg.URL, alertsPath)
	return publisher.NewSession(classify, k.Headers), nil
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
