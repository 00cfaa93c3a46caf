package chat

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/publisher"
)

// Preview returns the text of the message for one event, without any service's layout.
func Preview(e alert.Event) publisher.Message {
	n := NoticeOf(&e)
	return publisher.Message{Chat: human.Join("\n", n.Title, n.Text, n.Link.Address)}
}
