package chat

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// PlainText returns the text of the message for one event, without any service's layout.
func PlainText(e *alert.Event) string {
	n := parseNotice(e, false)
	return human.Join("\n", n.Title, n.Text, n.Link.Address)
}
