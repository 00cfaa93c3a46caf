package publisher

import (
	"bytes"
	"net/http"

	"scomconnector/poller/alert"
)

// Causes of Microsoft Teams.
const (
	CauseTeamsAddress alert.Cause = "Teams: address"
	CauseTeamsAccess  alert.Cause = "Teams: access"
)

// Teams is a workflow that posts cards into a channel or a chat. Its address is the key.
type Teams struct{}

// teamsChat stays below the 28 KB of a message. A larger one would get 202 as well, and fail in the workflow.
var teamsChat = chat{limit: 27_000, message: teamsMessage}

func (Teams) Fit(events []alert.Event) int          { return teamsChat.Fit(events) }
func (Teams) Compose(events []alert.Event) [][]byte { return teamsChat.Compose(events) }

// Form is part of Kind. It has no Trial, since every POST runs the workflow.
func (Teams) Form() Form { return Form{Strict: true} }

// Open is part of Kind.
func (Teams) Open(Way) (Session, error) { return NewSession(judgeTeams, nil), nil }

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
	return Compact(object{"type": "message", "attachments": []object{attachment}})
}

func judgeTeams(a Answer) Judgement {
	switch {
	case a.Status == http.StatusAccepted && !a.Page && a.Denial == "", a.Status == http.StatusOK && len(a.Body) == 0:
		return Judgement{Accepted: true}
	case a.DeniesAccess():
		return Judgement{Everything: true, What: "does not accept the signature in the workflow's address", Why: CauseTeamsAccess}
	case a.Status == http.StatusBadRequest && bytes.Contains(a.Body, []byte("WorkflowTriggerIsNotEnabled")):
		return Judgement{Everything: true, What: "has a workflow that is switched off", Why: CauseTeamsAddress}
	}
	return WrongAddress(a, "a workflow", CauseTeamsAddress)
}
