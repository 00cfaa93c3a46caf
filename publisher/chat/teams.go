package chat

import (
	"bytes"
	"net/http"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
)

// Causes of Microsoft Teams.
const (
	CauseTeamsAddress alert.Cause = "Teams: address"
	CauseTeamsAccess  alert.Cause = "Teams: access"
)

// Teams is a workflow that posts cards into a channel or a chat. Its address is the key. It has no trial, since every POST runs the workflow.
// The limit is below the 28 KB of a message: a larger one would get 202 as well, and fail in the workflow.
var Teams = &Kind{limit: 27_000, message: teamsMessage, judge: judgeTeams}

// teamsMessage uses text runs, since a TextBlock is Markdown. All are in one block, which leaves more room for alerts.
func teamsMessage(all []notice) []byte {
	type object = map[string]any
	var runs []object
	for i, n := range all {
		if i > 0 {
			n.title = "\n" + n.title
		}
		title := object{"type": "TextRun", "text": n.title}
		if n.link != "" {
			title["selectAction"] = object{"type": "Action.OpenUrl", "url": n.link}
		}
		if runs = append(runs, title); n.text != "" {
			title["weight"] = "Bolder"
			runs = append(runs, object{"type": "TextRun", "text": "\n" + n.text})
		}
	}
	card := object{"type": "AdaptiveCard", "version": "1.4", "msteams": object{"width": "Full"}, "body": []object{{"type": "RichTextBlock", "inlines": runs}}}
	attachment := object{"contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": nil, "content": card}
	return publisher.Compact(object{"type": "message", "attachments": []object{attachment}})
}

func judgeTeams(a publisher.Answer) publisher.Judgement {
	switch {
	case a.Status == http.StatusAccepted && !a.Page && a.Denial == "", a.Status == http.StatusOK && len(a.Body) == 0:
		return publisher.Judgement{Accepted: true}
	case a.DeniesAccess():
		return publisher.Judgement{Everything: true, What: "does not accept the signature in the workflow's address", Why: CauseTeamsAccess}
	case a.Status == http.StatusBadRequest && bytes.Contains(a.Body, []byte("WorkflowTriggerIsNotEnabled")):
		return publisher.Judgement{Everything: true, What: "has a workflow that is switched off", Why: CauseTeamsAddress}
	}
	return publisher.WrongAddress(a, "a workflow", CauseTeamsAddress)
}
