package normalise

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// The limits of one alert in a chat, in characters. Together they fit into a message of Slack and of Teams.
const (
	maxChatName   = 255
	maxChatText   = 2000
	maxChatFields = 1000
)

// encodeChat appends what a chat is told of an alert; the publisher makes messages of it. A close has no severity.
func (n *Normaliser) encodeChat(dst []byte, e *event, a *alert.Alert) []byte {
	severity, text := severityWords[e.severity], clipChars(e.details(a), maxChatText)
	switch ends := n.ends(e, a); {
	case ends && a != nil && !a.TimeAdded.IsZero(): // the channel has the description already
		severity, text = "", ""
	case ends:
		severity = ""
	default:
		text = human.Join("\n", text, clipChars(chatFields(e, a), maxChatFields))
	}
	return appendFields(dst, []field{
		{"name", clipChars(e.name(a), maxChatName)}, {"source", e.host()}, {"severity", severity}, {"text", text}, {"link", n.link(a)},
	})
}

// chatFields are the lines below the description.
func chatFields(e *event, a *alert.Alert) string {
	fields, lines := e.mappedFields(maxChatFields), ""
	if a != nil && a.ObjectDisplayName != e.text[source] {
		fields = append([]field{{"Object", clipChars(a.ObjectDisplayName, maxChatName)}}, fields...)
	}
	for _, f := range fields {
		if f.text != "" {
			lines = human.Join("\n", lines, f.name+": "+f.text)
		}
	}
	return lines
}
