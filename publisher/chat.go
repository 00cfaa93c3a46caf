package publisher

import (
	"encoding/json"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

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

// noticeOf reads an event of the shape normalise.Chat.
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

// chat puts several alerts into one message, since a chat takes few messages.
type chat struct {
	limit   int                   // bytes of a body
	message func([]notice) []byte // its length grows by the same amount for a notice, whatever the others are
}

func notices(events []alert.Event, listed bool) []notice {
	all := make([]notice, len(events))
	for i := range events {
		all[i] = noticeOf(&events[i], listed)
	}
	return all
}

func (c chat) Fit(events []alert.Event) int {
	first := noticeOf(&events[0], true)
	one := len(c.message([]notice{first}))
	size := one
	for i := 1; i < len(events); i++ {
		if size += len(c.message([]notice{first, noticeOf(&events[i], true)})) - one; size > c.limit {
			return i
		}
	}
	return len(events)
}

func (c chat) Compose(events []alert.Event) [][]byte {
	if len(events) <= detailed {
		if body := c.message(notices(events, false)); len(body) <= c.limit {
			return [][]byte{body}
		}
	}
	return [][]byte{c.message(notices(events, true))}
}
