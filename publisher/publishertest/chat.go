package publishertest

import (
	"bytes"
	"encoding/json"
	"time"
)

// Message is what the members of a channel see.
type Message struct {
	Text  string // of a named link, it has only the name
	Links []string
	// Markup: a part of the text was taken for formatting or a mention.
	Markup bool
	At     time.Time
}

func (m *Message) addLine(text string) {
	if m.Text != "" {
		m.Text += "\n"
	}
	m.Text += text
}

// decodeKnown refuses a member that into lacks, as the chats' schemas do.
func decodeKnown(text []byte, into any) error {
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.DisallowUnknownFields()
	return dec.Decode(into)
}
