// Package chat has what the types of destination for chats share: their settings, their events, and
// the combining of several alerts into one message. A chat's own package supplies the layout. Start
// with type.go and chat.go.
package chat

import (
	"scomconnector/poller/alert"
	"scomconnector/publisher"
)

const (
	// maxDetailedAlerts is how many alerts a message can show as blocks with descriptions. A
	// message with more alerts lists them, one on each line.
	maxDetailedAlerts = 5
	// minDescriptionChars is the shortest description that is worth a block.
	minDescriptionChars = 40
)

// Kind is the publisher.Kind for one chat service. It combines several alerts into one message,
// because chats have low rate limits.
type Kind struct {
	// MaxListBytes limits a body of RenderList.
	MaxListBytes int
	// RenderList returns a message with one line for each notice. A notice must add the same number
	// of bytes regardless of the other notices.
	RenderList func([]Notice) []byte
	// RenderBlocks returns a message with one block for each notice, and reports whether it is
	// within the service's limits.
	RenderBlocks func([]Notice) (body []byte, fits bool)
	// Classify interprets a response. It ends with ClassifyNoReceipt.
	Classify func(publisher.Response) publisher.Classification
	// Probe is empty if the service has no request that leaves no trace.
	Probe publisher.ProbeRequest
	// TestsByGet is set if, without a Probe, the response to a GET shows a wrong address.
	TestsByGet bool
}

// RequestFormat implements publisher.Kind.
func (k *Kind) RequestFormat() publisher.RequestFormat {
	return publisher.RequestFormat{Strict: true, Probe: k.Probe, NoGet: !k.TestsByGet}
}

// Open implements publisher.Kind.
func (k *Kind) Open(publisher.SessionConfig) (publisher.Session, error) {
	return publisher.NewSession(k.Classify, nil), nil
}

// CauseAddress is the cause of a failure for which the operator must copy the webhook's address again.
const CauseAddress alert.Cause = "chat: address"

// WrongAddress classifies a response which says that the webhook is unknown or revoked.
var WrongAddress = publisher.Classification{
	RejectsAll: true,
	Summary:    "does not accept the webhook's address",
	Cause:      CauseAddress,
}

// ClassifyNoReceipt classifies a response that is not the service's receipt. An unknown 2xx causes
// a pause, because people may have seen the message and each retry would repeat it. A firewall's
// page or an explicit failure does not, because it may concern a single alert and must not delay
// the others.
func ClassifyNoReceipt(res publisher.Response, service string, cause alert.Cause) publisher.Classification {
	class := publisher.ClassifyWrongAddress(res, service, cause)
	class.Pause = class.RejectsAll && res.Status/100 == 2
	return class
}

// CountFitting implements publisher.Composer.
func (k *Kind) CountFitting(events []alert.Event) int {
	first := parseNotice(&events[0], true)
	firstSize := len(k.RenderList([]Notice{first}))
	size := firstSize
	for i := 1; i < len(events); i++ {
		size += len(k.RenderList([]Notice{first, parseNotice(&events[i], true)})) - firstSize
		if size > k.MaxListBytes {
			return i
		}
	}
	return len(events)
}

// Compose implements publisher.Composer. For a few events, it shortens the longest descriptions
// until the blocks fit. Otherwise it returns a list.
func (k *Kind) Compose(events []alert.Event) []publisher.Request {
	if len(events) <= maxDetailedAlerts {
		notices := parseNotices(events, false)
		for limit := maxText + len("\n") + maxFields; limit >= minDescriptionChars; limit = limit * 3 / 4 {
			for i := range notices {
				notices[i].shorten(limit)
			}
			if body, fits := k.RenderBlocks(notices); fits {
				return []publisher.Request{{Body: body}}
			}
		}
	}
	return []publisher.Request{{Body: k.RenderList(parseNotices(events, true))}}
}
