package publishertest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"regexp"
	"time"
)

// Message is a chat message as the members of the channel see it.
type Message struct {
	Text  string // a named link appears as its name
	Links []string
	// Markup means that part of the text was interpreted as formatting or as a mention.
	Markup bool
	// Mentions lists who was notified. Only Google Chat and Mattermost set it.
	Mentions []string
	Thread   int // Google Chat only: the number of the message's thread, from 1
	At       time.Time
}

func (m *Message) addLine(text string) {
	if m.Text != "" {
		m.Text += "\n"
	}
	m.Text += text
}

// decodeStrict decodes JSON, and rejects unknown members, as the chats' schemas do.
func decodeStrict(text []byte, into any) error {
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.DisallowUnknownFields()
	return dec.Decode(into)
}

var bareLink = regexp.MustCompile(`https?://\S+`)

// extractLinks adds the URLs in text to Links, and returns text with each named link replaced by
// its name. addressGroup and nameGroup are the numbers of those groups in pattern. A match without
// them is a bare URL.
func (m *Message) extractLinks(text string, pattern *regexp.Regexp, addressGroup, nameGroup int) string {
	return pattern.ReplaceAllStringFunc(text, func(link string) string {
		groups := pattern.FindStringSubmatch(link)
		address := cmp.Or(groups[addressGroup], link)
		m.Links = append(m.Links, address)
		return cmp.Or(groups[nameGroup], address)
	})
}
