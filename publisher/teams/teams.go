// Package teams posts alerts as cards to a channel of Microsoft Teams, through a workflow.
package teams

import (
	"bytes"
	"cmp"
	"net/http"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/chat"
)

// The causes of failures that are specific to Microsoft Teams.
const (
	CauseAddress alert.Cause = "Teams: address"
	CauseAccess  alert.Cause = "Teams: access"
)

// maxCardBytes is half of the 28 KB that Teams allows, because Teams measures its own, larger form
// of the message. An oversized card also gets 202, and is lost.
const maxCardBytes = 14_000

// object is a JSON object within a message.
type object = map[string]any

// Workflow is the Kind for a workflow that posts cards to a channel or a chat. The workflow's address
// is its secret. It has no probe, because every POST runs the workflow. The workflow accepts a card
// before it posts it, so only its run history shows a lost card.
var Workflow = &chat.Kind{
	MaxListBytes: maxCardBytes,
	RenderList:   teamsList,
	RenderBlocks: teamsBlocks,
	Classify:     classify,
	TestsByGet:   true,
}

func cardMessage(body ...object) []byte {
	content := object{"type": "AdaptiveCard", "version": "1.4", "msteams": object{"width": "Full"}, "body": body}
	attachment := object{"contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": nil, "content": content}
	return publisher.CompactJSON(object{"type": "message", "attachments": []object{attachment}})
}

// richText returns a block that shows its runs verbatim, whereas a TextBlock would interpret
// Markdown.
func richText(runs ...object) object { return object{"type": "RichTextBlock", "inlines": runs} }

// teamsList returns a card with all titles in one block, each as a link. That leaves the most space
// for alerts.
func teamsList(notices []chat.Notice) []byte {
	runs := make([]object, len(notices))
	for i, n := range notices {
		line := n.TitleWithEmoji()
		if i > 0 {
			line = "\n" + line
		}
		runs[i] = object{"type": "TextRun", "text": line}
		if n.Link.Address != "" {
			runs[i]["selectAction"] = object{"type": "Action.OpenUrl", "url": n.Link.Address}
		}
	}
	return cardMessage(richText(runs...))
}

func teamsBlocks(notices []chat.Notice) (body []byte, fits bool) {
	containers := make([]object, len(notices))
	for i, n := range notices {
		items := []object{richText(object{"type": "TextRun", "text": n.TitleWithEmoji(), "weight": "bolder"})}
		if n.Text != "" {
			items = append(items, richText(object{"type": "TextRun", "text": n.Text}))
		}
		var buttons []object
		for _, l := range n.Links() {
			buttons = append(buttons, object{"type": "Action.OpenUrl", "title": l.Label, "url": l.Address})
		}
		if len(buttons) > 0 {
			items = append(items, object{"type": "ActionSet", "actions": buttons})
		}
		containers[i] = object{"type": "Container", "style": containerStyle(n.Severity), "items": items}
	}
	body = cardMessage(containers...)
	return body, len(body) <= maxCardBytes
}

func containerStyle(severity string) string {
	style := map[string]string{"": "good", "info": "accent", "warning": "warning"}[severity]
	return cmp.Or(style, "attention")
}

func classify(res publisher.Response) publisher.Classification {
	switch {
	case res.Status == http.StatusAccepted && !res.IsHTML && res.FailureMarker == "", res.Status == http.StatusOK &&
		len(res.Body) == 0:
		return publisher.Classification{Accepted: true}
		// An Office 365 connector, whose errors also come with 200.
	case res.Status == http.StatusOK && string(bytes.TrimSpace(res.Body)) == "1":
		return publisher.Classification{Accepted: true}
	case res.DeniesAccess():
		return publisher.Classification{
			RejectsAll: true,
			Summary:    "does not accept the signature in the workflow's address",
			Cause:      CauseAccess,
		}
	case res.Status == http.StatusBadRequest && bytes.Contains(res.Body, []byte("WorkflowTriggerIsNotEnabled")):
		return publisher.Classification{
			RejectsAll: true,
			Summary:    "has a workflow that is switched off",
			Cause:      CauseAddress,
		}
	}
	return chat.ClassifyNoReceipt(res, "a workflow", CauseAddress)
}
