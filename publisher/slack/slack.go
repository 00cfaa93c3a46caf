// Package slack posts alerts to a channel through an incoming webhook of Slack.
package slack

import (
	"bytes"
	"encoding/json"
	"net/http"
	"regexp"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/publisher"
	"scomconnector/publisher/chat"
	"scomconnector/publisher/normalise"
)

// The causes of failures that are specific to Slack.
const (
	CauseAddress alert.Cause = "Slack: address"
	CauseChannel alert.Cause = "Slack: channel"
)

const (
	// maxSlackBytes stays below the 40,000 characters at which Slack truncates a text.
	maxSlackBytes = 39_000
	// maxBlocksBytes stays below the size at which Slack is reported to reject a message's blocks,
	// about 13,000 characters.
	maxBlocksBytes = 12_000
	// maxBlockText is the limit of one text object, in characters.
	maxBlockText = 3000
)

// object is a JSON object within a message.
type object = map[string]any

// Webhook is the Kind for an incoming webhook. The webhook's address is its secret.
var Webhook = &chat.Kind{
	MaxListBytes: maxSlackBytes,
	RenderList:   slackList,
	RenderBlocks: slackBlocks,
	Classify:     classify,
	Probe: publisher.ProbeRequest{
		Body:            "{}",
		RejectionStatus: http.StatusBadRequest,
		SuccessText:     "it knows the address. This check posts no message",
	},
}

// Workflow is the Kind for a trigger of Slack's Workflow Builder, which accepts only flat
// variables. It has no probe, because every POST runs the workflow.
var Workflow = &chat.Kind{
	MaxListBytes: maxSlackBytes,
	RenderList:   workflowList,
	RenderBlocks: workflowBlocks,
	TestsByGet:   true,
	Classify:     classify,
}

// slackEscaper replaces the characters with which a text could notify a channel, or hide a link
// behind a label.
var slackEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// slackPost returns a message with the given text. It turns off formatting, for which Slack has no
// escapes.
func slackPost(text string) object {
	return object{"text": text, "mrkdwn": false, "unfurl_links": false, "unfurl_media": false}
}

// slackText returns the notices as text with full addresses, because a workflow or a relay may show
// it unformatted.
func slackText(notices []chat.Notice) string {
	texts := make([]string, len(notices))
	for i, n := range notices {
		separator := "\n"
		if n.Text == "" {
			separator = " "
		}
		texts[i] = slackEscaper.Replace(human.Join(separator, n.Title, n.Text, n.Link.Address))
	}
	return strings.Join(texts, "\n")
}

func workflowList(notices []chat.Notice) []byte {
	return publisher.CompactJSON(slackPost(slackText(notices)))
}

func workflowBlocks(notices []chat.Notice) (body []byte, fits bool) {
	body = workflowList(notices)
	return body, len(body) <= maxSlackBytes
}

// slackLink returns a link in Slack's markup, or "" if it has no address.
func slackLink(l chat.Link) string {
	if l.Address == "" {
		return ""
	}
	return "<" + slackEscaper.Replace(strings.ReplaceAll(l.Address, "|", "%7C")) + "|" + l.Label + ">"
}

var (
	// mention matches the @ at the beginning of a word. Its group is the character before the @.
	mention          = regexp.MustCompile(`(^|[^\pL\pN])@+`)
	addressOrMention = regexp.MustCompile(`\bhttps?://[\w.~:/?#@%&;=+-]+|` + mention.String())
)

// withoutMentions puts a zero-width space after the @ of each @name. Mattermost accepts Slack's
// posts, but shows their text in place of the blocks, and notifies whoever that text names.
func withoutMentions(text string) string {
	return addressOrMention.ReplaceAllStringFunc(text, func(match string) string {
		if strings.HasPrefix(match, "http") {
			return mention.ReplaceAllString(match, "${1}%40") // a zero-width space would break the link
		}
		return match + "\u200B"
	})
}

// slackList returns a message without blocks, because Slack allows only 50. maxSlackBytes holds
// about 180 alerts. Slack may split the list into messages of about 4,000 characters.
func slackList(notices []chat.Notice) []byte {
	lines := make([]string, len(notices))
	for i, n := range notices {
		title := withoutMentions(slackEscaper.Replace(n.TitleWithEmoji()))
		lines[i] = human.Join(" ", title, slackLink(n.Link))
	}
	return publisher.CompactJSON(slackPost(strings.Join(lines, "\n")))
}

// slackBlocks returns a message with blocks. Slack shows the blocks in the channel, and uses the
// text only for the notification. Attachments would allow a coloured bar, but Slack would show the
// text above them, and so each alert twice.
func slackBlocks(notices []chat.Notice) (body []byte, fits bool) {
	var blocks []object
	fits = true
	for i, n := range notices {
		if i > 0 {
			blocks = append(blocks, object{"type": "divider"})
		}
		for _, text := range []string{n.TitleWithEmoji(), n.Text} {
			text = slackEscaper.Replace(text)
			if text != "" {
				blocks = append(blocks, object{
					"type": "section",
					"text": object{"type": "plain_text", "text": text, "emoji": false},
				})
				fits = fits && normalise.ClipChars(text, maxBlockText) == text
			}
		}
		var links []object
		for _, l := range n.Links() {
			text := slackLink(l)
			links = append(links, object{"type": "mrkdwn", "text": text, "verbatim": true})
			fits = fits && len(text) <= maxBlockText
		}
		if len(links) > 0 {
			blocks = append(blocks, object{"type": "context", "elements": links})
		}
	}

	encoded := publisher.CompactJSON(blocks)
	post := slackPost(withoutMentions(slackText(notices)))
	post["blocks"] = json.RawMessage(encoded)
	return publisher.CompactJSON(post), fits && len(encoded) <= maxBlocksBytes
}

func classify(res publisher.Response) publisher.Classification {
	text := string(bytes.TrimSpace(res.Body))
	aboutChannel := strings.Contains(text, "channel") || text == "action_prohibited"
	var workflow struct{ OK bool }
	isWebhookReceipt := res.Status == http.StatusOK && text == "ok"
	switch {
	case isWebhookReceipt, res.Status/100 == 2 && json.Unmarshal(res.Body, &workflow) == nil && workflow.OK:
		return publisher.Classification{Accepted: true}
	case res.Status/100 == 4 && res.IsPlainText && aboutChannel:
		return publisher.Classification{
			RejectsAll: true,
			Summary:    "cannot post into the webhook's channel",
			Cause:      CauseChannel,
		}
	case res.DeniesAccess(), res.Status == http.StatusBadRequest && text == "invalid_token":
		return publisher.Classification{
			RejectsAll: true,
			Summary:    "does not accept the webhook's address",
			Cause:      CauseAddress,
		}
	}
	return chat.ClassifyNoReceipt(res, "Slack", CauseAddress)
}
