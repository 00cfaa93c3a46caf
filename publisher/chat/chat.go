// Package chat posts alerts as messages into a channel of Slack or Microsoft Teams.
package chat

import (
	"encoding/json"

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
var Shape = &normalise.Shape{Append: appendEvent, KeyField: "link", NameField: "name", HostField: "source", FixedKey: true, KeepsClose: true, ForPeople: true}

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
		{"name", normalise.ClipChars(e.Name(), maxName)}, {"source", e.Host()}, {"severity", severity}, {"text", text}, {"link", e.Link()},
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
