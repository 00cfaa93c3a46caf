// Package chat posts alerts as messages into a channel of Slack or Microsoft Teams.
package chat

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/human"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// LifeCycle is that of a channel, in which people read each opening and each end.
var LifeCycle = decide.LifeCycle{OnlyNews: true, ReadsEnds: true, Escalates: true}

const (
	// detailed is how many alerts a message may tell with their descriptions. More are listed, one in a line.
	detailed = 5
	// In a list, these many characters of a name and a host keep a storm within a few messages.
	listedName, listedHost = 100, 64
)

// notice is what a chat is told of one event. All of it is plain text.
type notice struct {
	title, text, link string
}

// noticeOf reads an event of Shape.
func noticeOf(e *alert.Event, listed bool) notice {
	var f struct{ Name, Source, Severity, Text, Link string }
	if json.Unmarshal(e.Body, &f) != nil || f.Name == "" { // parked under another Type
		f.Name, f.Source = "alert "+e.ID.String(), "unknown"
	}
	if listed {
		f.Name, f.Source, f.Text = human.Clip(f.Name, listedName), human.Clip(f.Source, listedHost), ""
	}
	title := f.Name + " on " + f.Source
	if e.Kind == alert.KindProbe {
		return notice{"Test: " + title, f.Text, f.Link}
	}
	if f.Severity == "" {
		return notice{"Closed: " + title, f.Text, f.Link}
	}
	return notice{whatHappened(e) + ": " + title + " (" + f.Severity + ")", f.Text, f.Link}
}

func whatHappened(e *alert.Event) string {
	switch {
	case e.Logged:
		return "Event"
	case !e.Follows:
		return "New"
	case e.Escalated:
		return "Escalated"
	case e.State == e.Previous:
	case e.State == alert.StateAcknowledged:
		return "Acknowledged"
	case e.State == alert.StateResolved:
		return "Resolved"
	}
	return "Changed"
}

// Kind is one chat service. It puts several alerts into one message, since a chat takes few messages.
type Kind struct {
	limit   int                   // bytes of a body
	message func([]notice) []byte // its length grows by the same amount for a notice, whatever the others are
	judge   func(publisher.Answer) publisher.Judgement
	trial   publisher.Trial
}

// Form is part of publisher.Kind.
func (k *Kind) Form() publisher.Form { return publisher.Form{Strict: true, Trial: k.trial} }

// Open is part of publisher.Kind.
func (k *Kind) Open(publisher.Way) (publisher.Session, error) {
	return publisher.NewSession(k.judge, nil), nil
}

// noReceipt pauses after an unknown 2xx, since people may have seen the message. A firewall's page or an explicit failure may concern
// a single alert, and must not hold up the others.
func noReceipt(a publisher.Answer, service string, why alert.Cause) publisher.Judgement {
	j := publisher.WrongAddress(a, service, why)
	j.Pause = j.Everything && a.Status/100 == 2
	return j
}

func notices(events []alert.Event, listed bool) []notice {
	all := make([]notice, len(events))
	for i := range events {
		all[i] = noticeOf(&events[i], listed)
	}
	return all
}

// Fit is part of publisher.Composer.
func (k *Kind) Fit(events []alert.Event) int {
	first := noticeOf(&events[0], true)
	one := len(k.message([]notice{first}))
	size := one
	for i := 1; i < len(events); i++ {
		if size += len(k.message([]notice{first, noticeOf(&events[i], true)})) - one; size > k.limit {
			return i
		}
	}
	return len(events)
}

// Compose is part of publisher.Composer.
func (k *Kind) Compose(events []alert.Event) [][]byte {
	if len(events) <= detailed {
		if body := k.message(notices(events, false)); len(body) <= k.limit {
			return [][]byte{body}
		}
	}
	return [][]byte{k.message(notices(events, true))}
}

// Shape is what a chat is told of an alert. It finds no alert again, and Mapping cannot change the link.
var Shape = &normalise.Shape{
	Append: appendEvent, KeyField: "link", FixedKey: true, KeepsClose: true, ForPeople: true, HasSummary: true,
	NameField: "name", HostField: "source", ObjectField: "object",
}

// The limits of one alert in a chat, in characters. Together they fit into a message of Slack and of Teams.
const (
	maxName   = 255
	maxText   = 2000
	maxFields = 1000
)

// appendEvent appends what a chat is told of an alert; Compose makes messages of it. A close has no severity.
func appendEvent(dst []byte, e *normalise.Event) []byte {
	severity, text := e.SeverityWord(), normalise.ClipChars(e.Details(), maxText)
	switch ends := e.Ends(); {
	case ends && e.Alert != nil && !e.Alert.TimeAdded.IsZero(): // the channel has the description already
		severity, text = "", ""
	case ends:
		severity = ""
	default:
		text = human.Join("\n", text, normalise.ClipChars(fieldLines(e), maxFields))
	}
	return normalise.AppendFields(dst, []normalise.Field{
		{"name", normalise.ClipChars(e.Summary(), maxName)}, {"source", e.Host()}, {"severity", severity}, {"text", text}, {"link", e.Link()},
		{"object", e.Object()},
	})
}

// fieldLines are the lines below the description.
func fieldLines(e *normalise.Event) string {
	fields, lines := e.MappedFields(maxFields), ""
	if e.Alert != nil && e.Alert.ObjectDisplayName != e.Text[normalise.Source] {
		fields = append([]normalise.Field{{"Object", normalise.ClipChars(e.Alert.ObjectDisplayName, maxName)}}, fields...)
	}
	for _, f := range fields {
		if f.Text != "" {
			lines = human.Join("\n", lines, f.Name+": "+f.Text)
		}
	}
	return lines
}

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

// SlackWorkflow is a trigger of Slack's Workflow Builder. It has no trial, since every POST runs the workflow.
var SlackWorkflow = &Kind{limit: Slack.limit, message: slackMessage, judge: judgeSlack}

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
	var workflow struct{ OK bool }
	switch {
	case a.Status == http.StatusOK && word == "ok", a.Status/100 == 2 && json.Unmarshal(a.Body, &workflow) == nil && workflow.OK:
		return publisher.Judgement{Accepted: true}
	case a.Status/100 == 4 && a.Text && (strings.Contains(word, "channel") || word == "action_prohibited"):
		return publisher.Judgement{Everything: true, What: "cannot post into the webhook's channel", Why: CauseSlackChannel}
	case a.DeniesAccess(), a.Status == http.StatusBadRequest && word == "invalid_token":
		return publisher.Judgement{Everything: true, What: "does not accept the webhook's address", Why: CauseSlackAddress}
	}
	return noReceipt(a, "Slack", CauseSlackAddress)
}

// Causes of Microsoft Teams.
const (
	CauseTeamsAddress alert.Cause = "Teams: address"
	CauseTeamsAccess  alert.Cause = "Teams: access"
)

// Teams is a workflow that posts cards into a channel or a chat. Its address is the key. It has no trial, since every POST runs the workflow.
// The limit is half the 28 KB of a message, since Teams measures a larger form of its own. Too large a card gets 202 as well, and is lost.
var Teams = &Kind{limit: 14_000, message: teamsMessage, judge: judgeTeams}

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
	case a.Status == http.StatusOK && string(bytes.TrimSpace(a.Body)) == "1": // an Office 365 connector, whose errors also come with 200
		return publisher.Judgement{Accepted: true}
	case a.DeniesAccess():
		return publisher.Judgement{Everything: true, What: "does not accept the signature in the workflow's address", Why: CauseTeamsAccess}
	case a.Status == http.StatusBadRequest && bytes.Contains(a.Body, []byte("WorkflowTriggerIsNotEnabled")):
		return publisher.Judgement{Everything: true, What: "has a workflow that is switched off", Why: CauseTeamsAddress}
	}
	return noReceipt(a, "a workflow", CauseTeamsAddress)
}
