// Package ntfy publishes alerts as push notifications to a topic of an ntfy server.
package ntfy

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/publisher"
)

const topicForm = `[A-Za-z0-9_-]{1,64}`

var (
	// On a server without access control, anybody who knows the topic can read and send pages.
	topic = publisher.Key{
		Name:           "Topic",
		Form:           publisher.FormSecretName,
		Parse:          parseTopic,
		Pattern:        "|" + topicForm,
		Accepted:       "up to 64 letters, digits, _ and -",
		Label:          "topic",
		Hint:           "If the server needs an access token, repeat the command with --secret ApiKey.",
		Required:       true,
		SelectsAccount: true,
	}
	token = publisher.Key{Name: publisher.APIKey.Name, Form: publisher.FormToken, Label: "access token", Scheme: "Bearer"}
)

// Type declares one topic. It sends no reminders by default, because ntfy shows each one.
var Type = publisher.Type{
	Name:    "ntfy",
	Product: "ntfy",
	Traits: publisher.Traits{
		LifeCycle:            decide.LifeCycle{Audience: decide.Pager, Ends: decide.EndsShown, HasNoIncidents: true},
		Shape:                shape,
		FirstStart:           "now",
		MaxRequestsPerMinute: 12, // a server's default limit
	},
	URLLabel:     "server's URL",
	Keys:         []publisher.Key{topic, token},
	Reminds:      true,
	Open:         open,
	Check:        check,
	CheckSecrets: checkTopic,
}

var topicPattern = regexp.MustCompile("^(" + topicForm + ")?$")

func parseTopic(text string) (value, problem string) {
	if !topicPattern.MatchString(text) {
		return "", "is not the name of a topic"
	}
	return text, ""
}

// checkTopic checks a topic that the settings only refer to.
func checkTopic(c *publisher.Checker) {
	if _, problem := parseTopic(c.Text(topic)); problem != "" {
		c.Fault(topic.Name, "", problem+": that has "+topic.Accepted)
	}
}

func check(c *publisher.Checker) {
	c.CheckPriority(shape)
	// At a topic's own address, ntfy would show the JSON as the message.
	if u, err := url.Parse(c.URL); err == nil && strings.Trim(u.Path, "/") != "" {
		c.Fault("Url", "such as https://ntfy.contoso.com", "has a path: give only the server here, and the topic in Topic")
	}
}

// kind is a webhook that knows ntfy's responses.
type kind struct {
	publisher.Webhook
}

func open(e publisher.Entry) publisher.Kind {
	hook := publisher.Webhook{
		Body:   publisher.BodyObject,
		Fields: map[string]string{"topic": e.Text(topic)},
		Skips:  publisher.SkipsUpdates,
	}
	if e.Has(token) {
		hook.Headers = map[string]string{"Authorization": e.Text(token)}
	}
	return kind{Webhook: hook}
}

// RequestFormat implements publisher.Kind.
func (k kind) RequestFormat() publisher.RequestFormat {
	format := k.Webhook.RequestFormat()
	format.QuotesReceipts = false
	format.Probe = publisher.ProbeRequest{
		Body:            "{}",
		RejectionStatus: http.StatusBadRequest,
		SuccessText:     "it does not reject the token. Only a message shows whether the topic may be written",
		AcceptsAnyKey:   true,
	}
	return format
}

// Open implements publisher.Kind.
func (k kind) Open(publisher.SessionConfig) (publisher.Session, error) {
	return publisher.NewSession(classify, k.Headers), nil
}

var receipt = regexp.MustCompile(`"event":\s*"message"`)

func classify(res publisher.Response) publisher.Classification {
	switch {
	case res.Status == http.StatusOK && receipt.Match(res.Body):
		return publisher.Classification{Accepted: true}
	case res.DeniesAccess():
		return publisher.WrongAPIKey
	}
	return publisher.ClassifyWrongAddress(res, "ntfy", alert.CauseEndpointPath)
}
