package normalise

import "scomconnector/poller/kit/human"

// Chat is what a chat is told of an alert. It finds no alert again, and Mapping cannot change the link.
var Chat = &Shape{Append: encodeChat, KeyField: "link", FixedKey: true, KeepsClose: true, ForPeople: true}

// The limits of one alert in a chat, in characters. Together they fit into a message of Slack and of Teams.
const (
	maxChatName   = 255
	maxChatText   = 2000
	maxChatFields = 1000
)

// encodeChat appends what a chat is told of an alert; the publisher makes messages of it. A close has no severity.
func encodeChat(dst []byte, e *Event) []byte {
	severity, text := e.SeverityWord(), ClipChars(e.Details(), maxChatText)
	switch ends := e.Ends(); {
	case ends && e.Alert != nil && !e.Alert.TimeAdded.IsZero(): // the channel has the description already
		severity, text = "", ""
	case ends:
		severity = ""
	default:
		text = human.Join("\n", text, ClipChars(chatFields(e), maxChatFields))
	}
	return AppendFields(dst, []Field{
		{"name", ClipChars(e.Name(), maxChatName)}, {"source", e.Host()}, {"severity", severity}, {"text", text}, {"link", e.Link()},
	})
}

// chatFields are the lines below the description.
func chatFields(e *Event) string {
	fields, lines := e.MappedFields(maxChatFields), ""
	if e.Alert != nil && e.Alert.ObjectDisplayName != e.Text[Source] {
		fields = append([]Field{{"Object", ClipChars(e.Alert.ObjectDisplayName, maxChatName)}}, fields...)
	}
	for _, f := range fields {
		if f.Text != "" {
			lines = human.Join("\n", lines, f.Name+": "+f.Text)
		}
	}
	return lines
}
