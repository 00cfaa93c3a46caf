package publisher

import (
	"bytes"
	"net/http"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// Causes of Slack.
const (
	CauseSlackAddress alert.Cause = "Slack: address"
	CauseSlackChannel alert.Cause = "Slack: channel"
)

// Slack is an incoming webhook. Its address is the key.
type Slack struct{}

// slackChat stays below the 40,000 characters at which Slack cuts a text.
var slackChat = chat{limit: 39_000, message: slackMessage}

func (Slack) Fit(events []alert.Event) int          { return slackChat.Fit(events) }
func (Slack) Compose(events []alert.Event) [][]byte { return slackChat.Compose(events) }

// Form is part of Kind.
func (Slack) Form() Form {
	return Form{Strict: true, Trial: Trial{Body: "{}", Refusal: http.StatusBadRequest, Shows: "it knows the address. No message was posted"}}
}

// Open is part of Kind.
func (Slack) Open(Way) (Session, error) { return NewSession(judgeSlack, nil), nil }

// slackEscaper replaces the characters with which a text could notify a channel, or hide a link behind a label.
var slackEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// slackMessage switches off the rest of the markup, which has no escapes. Slack makes links of bare addresses.
func slackMessage(all []notice) []byte {
	texts := make([]string, len(all))
	for i, n := range all {
		separator := "\n"
		if n.text == "" {
			separator = " "
		}
		texts[i] = slackEscaper.Replace(human.Join(separator, n.title, n.text, n.link))
	}
	return Compact(map[string]any{"text": strings.Join(texts, "\n"), "mrkdwn": false, "unfurl_links": false, "unfurl_media": false})
}

func judgeSlack(a Answer) Judgement {
	word := string(bytes.TrimSpace(a.Body))
	switch {
	case a.Status == http.StatusOK && word == "ok":
		return Judgement{Accepted: true}
	case a.Status/100 == 4 && a.Text && (strings.Contains(word, "channel") || word == "action_prohibited"):
		return Judgement{Everything: true, What: "cannot post into the webhook's channel", Why: CauseSlackChannel}
	case a.DeniesAccess(), a.Status == http.StatusBadRequest && word == "invalid_token":
		return Judgement{Everything: true, What: "does not accept the webhook's address", Why: CauseSlackAddress}
	}
	return WrongAddress(a, "Slack", CauseSlackAddress)
}
