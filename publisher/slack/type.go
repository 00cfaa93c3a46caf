package slack

import (
	"regexp"

	"scomconnector/poller/kit/redact"
	"scomconnector/publisher"
	"scomconnector/publisher/chat"
)

// Type declares an incoming webhook.
var Type = newType()

const defaultURL = "https://hooks.slack.com"

// These patterns match the host and path of an address.
var (
	workflowAddress = regexp.MustCompile(`(?i)^hooks\.slack(-gov)?\.com/(triggers|workflows)/`)
	endsBeforeKey   = regexp.MustCompile(`^hooks\.slack\.com(/+[^/]+){1,2}/*$`)
)

func newType() publisher.Type {
	t := chat.Service{
		Name: "slack", Product: "Slack", AddressLabel: "webhook URL", DefaultURL: defaultURL, MaxRequestsPerMinute: 60,
	}.Type()
	t.Open = open
	t.CheckSecrets = warnOfWorkflow
	checkChat := t.Check
	t.Check = func(c *publisher.Checker) {
		checkChat(c)
		if endsBeforeKey.MatchString(chat.Address(c.Entry)) && c.URL != defaultURL+redact.HiddenPath {
			c.Require(publisher.URLSecret, "is missing: slack needs it")
		}
	}
	return t
}

func open(e publisher.Entry) publisher.Kind {
	if workflowAddress.MatchString(chat.Address(e)) {
		return Workflow
	}
	return Webhook
}

// warnOfWorkflow reports no fault, because a workflow's address can work.
func warnOfWorkflow(c *publisher.Checker) {
	if workflowAddress.MatchString(chat.Address(c.Entry)) {
		c.Warn(publisher.URLSecret.Name,
			"starts a Slack workflow, which shows alerts only if it posts a variable named text: use an incoming webhook (/services/...)")
	}
}
