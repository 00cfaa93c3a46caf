package chat

import (
	"bytes"
	"net/http"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/publisher"
)

// Causes of Slack.
const (
	CauseSlackAddress alert.Cause = "Slack: address"
	CauseSlackChannel alert.Cause = "Slack: channel"
)

// Slack is an incoming webhook. Its address is the key. The limit is below the 40,000 characters at which Slack cuts a text.
var Slack = &Kind{
	limit: 39_000, message: slackMessage, judge: judgeSlack,
	trial: publisher.Trial{Body: "{}", Refusal: http.StatusBadRequest, Shows: "it knows the address. No message was posted"},
}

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
	return publisher.Compact(map[string]any{"text": strings.Join(texts, "\n"), "mrkdwn": false, "unfurl_links": false, "unfurl_media": false})
}

func judgeSlack(a publisher.Answer) publisher.Judgement {
	word := string(bytes.TrimSpace(a.Body))
	switch {
	case a.Status == http.StatusOK && word == "ok":
		return publisher.Judgement{Accepted: true}
	case a.Status/100 == 4 && a.Text && (strings.Contains(word, "channel") || word == "action_prohibited"):
		return publisher.Judgement{Everything: true, What: "cannot post into the webhook's channel", Why: CauseSlackChannel}
	case a.DeniesAccess(), a.Status == http.StatusBadRequest && word == "invalid_token":
		return publisher.Judgement{Everything: true, What: "does not accept the webhook's address", Why: CauseSlackAddress}
	}
	return publisher.WrongAddress(a, "Slack", CauseSlackAddress)
}
