package settings

import (
	"net/url"
	"regexp"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/redact"
	"scomconnector/publisher"
	"scomconnector/publisher/chat"
	"scomconnector/publisher/slack"
	"scomconnector/publisher/teams"
)

// The destination types for chats. A chat's address is also its secret.
const (
	TypeSlack = "slack" // an incoming webhook
	TypeTeams = "teams" // a workflow
)

func slackType() destinationType {
	t := chatType(TypeSlack, "Slack", "webhook URL", slack.Webhook, 60)
	t.defaultURL = "https://hooks.slack.com"
	t.kind = func(e *DestinationEntry, _ string) (publisher.Kind, error) {
		if e.postsTo(slackWorkflow) {
			return slack.Workflow, nil
		}
		return slack.Webhook, nil
	}
	return t
}

// teamsType limits the rate to 25 cards in five minutes, which is the limit of the bot that posts
// them. The workflow itself would accept more cards, and lose them.
func teamsType() destinationType { return chatType(TypeTeams, "Teams", "workflow URL", teams.Workflow, 5) }

func chatType(name, product, addressLabel string, kind publisher.Kind, perMinute int) destinationType {
	return destinationType{
		name: name, product: product, paging: NeverPages, shape: chat.Shape, usualSecret: "UrlSecret",
		labels:       map[string]string{"UrlSecret": addressLabel},
		sending:      SendPolicy{Changes: "open-close", FirstStart: "now", MaxRequestsPerMinute: perMinute, Remind: time.Hour},
		lifeCycle:    chat.LifeCycle,
		keys:         func(e *DestinationEntry) []key { return e.addressKeys(e.urlSecretKey(), e.remindKey()) },
		check:        (*DestinationEntry).checkChat,
		checkSecrets: (*DestinationEntry).checkChatAddress,
		kind:         func(*DestinationEntry, string) (publisher.Kind, error) { return kind, nil },
		message:      func(e alert.Event) Message { return Message{Chat: chat.PlainText(&e)} },
	}
}

// checkChat checks that the address has its secret part, in the path of Url or in UrlSecret.
func (e *DestinationEntry) checkChat(r *reader, path string) {
	u, err := url.Parse(e.Url)
	if err != nil {
		return
	}
	segments := len(pathSegments(u.Path))
	endsBeforeSlacksKey := u.Hostname() == "hooks.slack.com" && segments <= 2 && u.Path != redact.HiddenPath
	if segments == 0 || endsBeforeSlacksKey {
		e.requireKey(r, path, "UrlSecret", AcceptedSecretForms, !e.UrlSecret.IsZero())
	}
}

// These patterns match the host and path of addresses that are easily mistaken for Slack's incoming
// webhook, or for a Teams workflow.
var (
	slackWorkflow  = regexp.MustCompile(`(?i)^hooks\.slack(-gov)?\.com/(triggers|workflows)/`)
	teamsConnector = regexp.MustCompile(`(?i)^([^/]+\.webhook|outlook)\.office(365)?\.com/`)
)

// postsTo reports whether the entry's full address matches the pattern. It is false for an address
// that cannot be read, which is reported elsewhere.
func (e *DestinationEntry) postsTo(pattern *regexp.Regexp) bool {
	secret, _ := e.UrlSecret.Resolve()
	u, err := publisher.EndpointConfig{URL: e.Url, URLSecret: secret}.Target()
	return err == nil && pattern.MatchString(u.Hostname()+u.Path)
}

// checkChatAddress warns of a Slack workflow or an Office 365 connector. These are not faults,
// because such addresses can work.
func (e *DestinationEntry) checkChatAddress(c *Checker, path string) {
	switch {
	case e.postsTo(slackWorkflow):
		c.Warn(path+".UrlSecret",
			"starts a Slack workflow, which shows alerts only if it posts a variable named text: use an incoming webhook (/services/...)")
	case e.postsTo(teamsConnector):
		c.Warn(path+".Url",
			"is an Office 365 connector, which Microsoft is retiring: use the URL of a workflow from the Workflows app")
	}
}
