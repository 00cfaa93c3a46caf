// Package chat posts alerts as messages to a channel in Slack or Microsoft Teams. cmd/settings uses
// its Kinds, Shape and LifeCycle, and cmd/daemon/delivery previews a message with PlainText. Start
// with chat.go.
package chat

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/publisher"
)

// LifeCycle describes a channel, where people read both the opening and the close of each alert.
var LifeCycle = decide.LifeCycle{Audience: decide.Chat}

const (
	// maxDetailedAlerts is how many alerts a message can show as blocks with descriptions. A
	// message with more alerts lists them, one on each line.
	maxDetailedAlerts = 5
	// minDescriptionChars is the shortest description that is worth a block.
	minDescriptionChars = 40
)

// object is a JSON object within a message.
type object = map[string]any

// Kind is the publisher.Kind for one chat service. It combines several alerts into one message,
// because chats have low rate limits.
type Kind struct {
	maxListBytes int
	// renderList returns a message with one line for each notice. A notice must add the same number
	// of bytes regardless of the other notices.
	renderList func([]notice) []byte
	// renderBlocks returns a message with one block for each notice, and reports whether it is
	// within the service's limits.
	renderBlocks func([]notice) (body []byte, fits bool)
	classify     func(publisher.Response) publisher.Classification
	probe        publisher.ProbeRequest
}

// RequestFormat implements publisher.Kind.
func (k *Kind) RequestFormat() publisher.RequestFormat {
	return publisher.RequestFormat{Strict: true, Probe: k.probe}
}

// Open implements publisher.Kind.
func (k *Kind) Open(publisher.SessionConfig) (publisher.Session, error) {
	return publisher.NewSession(k.classify, nil), nil
}

// classifyNoReceipt classifies a response that is not the service's receipt. An unknown 2xx causes
// a pause, because people may have seen the message and each retry would repeat it. A firewall's
// page or an explicit failure does not, because it may concern a single alert and must not delay
// the others.
func classifyNoReceipt(res publisher.Response, service string, cause alert.Cause) publisher.Classification {
	class := publisher.ClassifyWrongAddress(res, service, cause)
	class.Pause = class.RejectsAll && res.Status/100 == 2
	return class
}

// CountFitting implements publisher.Composer.
func (k *Kind) CountFitting(events []alert.Event) int {
	first := parseNotice(&events[0], true)
	firstSize := len(k.renderList([]notice{first}))
	size := firstSize
	for i := 1; i < len(events); i++ {
		size += len(k.renderList([]notice{first, parseNotice(&events[i], true)})) - firstSize
		if size > k.maxListBytes {
			return i
		}
	}
	return len(events)
}

// Compose implements publisher.Composer. For a few events, it shortens the longest descriptions
// until the blocks fit. Otherwise it returns a list.
func (k *Kind) Compose(events []alert.Event) [][]byte {
	if len(events) <= maxDetailedAlerts {
		notices := parseNotices(events, false)
		for limit := maxText + len("\n") + maxFields; limit >= minDescriptionChars; limit = limit * 3 / 4 {
			for i := range notices {
				notices[i].shorten(limit)
			}
			if body, fits := k.renderBlocks(notices); fits {
				return [][]byte{body}
			}
		}
	}
	return [][]byte{k.renderList(parseNotices(events, true))}
}
