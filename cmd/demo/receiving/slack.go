package receiving

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"scomconnector/publisher/publishertest"
)

// Limits of the channel. More messages are kept than listed, so that the message of an open alert
// can still be found.
const (
	maxKeptMessages   = 100
	maxListedMessages = 20
)

// slackChannel keeps the latest messages of the simulated Slack. It is safe for concurrent use.
type slackChannel struct {
	mu       sync.Mutex // guards messages
	messages []message  // newest first
}

// message is one post in the channel.
type message struct {
	At    time.Time
	Parts []messagePart // separated by dividers, or by line breaks in a message without blocks
}

// messagePart is a section of a message, made of plain text and links.
type messagePart struct {
	Sign  string // colour of the emoji that the part begins with; empty if there is none
	Spans []span
}

// emojiTones maps the status emojis to colours, so that the page can draw them as Slack does.
// Servers often lack a font that has them.
var emojiTones = map[string]string{"🔴": "bad", "🟡": "warn", "🔵": "info", "✅": "closed"}

// span is a run of plain text, or a link.
type span struct {
	Text string
	URL  string // empty for plain text
}

func newSlackChannel(chat *publishertest.Slack) *slackChannel {
	c := &slackChannel{}
	chat.Watch(c.onEvent)
	return c
}

func (c *slackChannel) onEvent(e publishertest.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.messages = slices.Insert(c.messages, 0, message{At: e.At, Parts: parseParts(e.Body)})
	c.messages = c.messages[:min(len(c.messages), maxKeptMessages)]
}

func (c *slackChannel) newestFirst() []message {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.messages[:min(len(c.messages), maxListedMessages)])
}

// stateOf returns the alert's state in Slack: the label, such as New or Closed, of the latest
// message that links to the alert.
func (c *slackChannel) stateOf(id string) systemState {
	c.mu.Lock()
	defer c.mu.Unlock()
	linksToAlert := func(s span) bool { return strings.HasSuffix(s.URL, "/"+id) }
	for _, m := range c.messages {
		for _, p := range slices.Backward(m.Parts) {
			if slices.ContainsFunc(p.Spans, linksToAlert) {
				word, _, _ := strings.Cut(p.Spans[0].Text, ":")
				return systemState{System: "Slack", Text: word + " at " + m.At.Format(time.TimeOnly), Tone: p.Sign}
			}
		}
	}
	return systemState{System: "Slack", Text: "No recent message"}
}

// parseParts splits a post into its parts. As in Slack, the text of a post with blocks is only for
// the notification, and is not displayed.
func parseParts(body []byte) []messagePart {
	type textObject struct{ Text string }
	var post struct {
		Text   string
		Blocks []struct {
			Type     string
			Text     textObject
			Elements []textObject
		}
	}
	_ = json.Unmarshal(body, &post) // the simulator has already validated the body

	texts := strings.Split(post.Text, "\n")
	if len(post.Blocks) > 0 {
		texts = []string{""}
	}
	for _, b := range post.Blocks {
		if b.Type == "divider" {
			texts = append(texts, "")
		}
		for _, o := range append(b.Elements, b.Text) {
			if o.Text != "" {
				texts[len(texts)-1] += o.Text + "\n"
			}
		}
	}

	parts := make([]messagePart, len(texts))
	for i, text := range texts {
		if sign, rest, _ := strings.Cut(text, " "); emojiTones[sign] != "" {
			parts[i].Sign = emojiTones[sign]
			text = rest
		}
		parts[i].Spans = parseSpans(strings.TrimSuffix(text, "\n"))
	}
	return parts
}

var (
	// slackLink matches a link with a label, or a bare URL.
	slackLink     = regexp.MustCompile(`<(https?://[^|>]+)\|([^>]+)>|https?://\S+`)
	slackEntities = strings.NewReplacer("&amp;", "&", "&lt;", "<", "&gt;", ">")
)

func parseSpans(text string) []span {
	var spans []span
	for {
		found := slackLink.FindStringSubmatch(text)
		if found == nil {
			return append(spans, span{Text: slackEntities.Replace(text)})
		}
		address := found[1]
		name := found[2]
		if address == "" {
			address = found[0]
			name = found[0]
		}
		before, after, _ := strings.Cut(text, found[0])
		spans = append(spans, span{Text: slackEntities.Replace(before)}, span{
			Text: slackEntities.Replace(name),
			URL:  slackEntities.Replace(address),
		})
		text = after
	}
}
