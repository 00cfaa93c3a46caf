package publishertest

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// SlackPath is the secret part of the simulated webhook's address.
const SlackPath = "/services/T0SIMULATED/B0SIMULATED/simulatedSlackSecret0000"

// Slack simulates an incoming webhook that accepts one message per second, with bursts of three.
type Slack struct {
	*Receiver
	eventsOnly
	Archived atomic.Bool // the channel is archived
	quota    quota
}

// NewSlack returns a simulated webhook. Call Serve to start it.
func NewSlack() *Slack {
	s := &Slack{quota: quota{maxRequests: 3, period: 3 * time.Second}}
	s.Receiver = New(Options{dialect: s, path: SlackPath})
	return s
}

// Messages lists the channel's messages, oldest first.
func (s *Slack) Messages() []Message {
	var all []Message
	for _, e := range s.Received() {
		m, _ := ReadSlackPost(e.Body) // scan has accepted it
		m.At = e.At
		all = append(all, m)
	}
	return all
}

// Slack's limits. The limit on all blocks together is not documented, but users have reported it.
const (
	slackTextChars     = 40_000
	slackObjectChars   = 3000
	slackAllBlockChars = 13_000
	slackBlocks        = 50
	slackContextItems  = 10
)

// ReadSlackPost returns the message that a channel displays for a request. Blocks replace the text.
// The text of an error is Slack's error code.
func ReadSlackPost(body []byte) (m Message, err error) {
	var post struct {
		Text   string
		Mrkdwn any
		Blocks json.RawMessage
	}
	if decodeUTF8(body, &post) != nil {
		return m, errors.New("invalid_payload")
	}
	if post.Text == "" && post.Blocks == nil {
		return m, errors.New("no_text")
	}

	text := []rune(post.Text)
	m.addSlackText(string(text[:min(len(text), slackTextChars)]), post.Mrkdwn != false)
	if post.Blocks == nil {
		return m, nil
	}

	m = Message{Markup: m.Markup} // a mention in the text still notifies
	var blocks []slackBlock
	if decodeStrict(post.Blocks, &blocks) != nil || len(blocks) > slackBlocks ||
		checkLength("blocks", string(post.Blocks), slackAllBlockChars) != nil {
		return m, errors.New("invalid_blocks")
	}
	for _, b := range blocks {
		if !m.addSlackBlock(b) {
			return m, errors.New("invalid_blocks")
		}
	}
	return m, nil
}

type slackBlock struct {
	Type     string
	Text     *slackObject
	Elements []slackObject
}

type slackObject struct {
	Type, Text      string
	Emoji, Verbatim *bool
}

func (o slackObject) isInvalid() bool {
	plain := o.Type == "plain_text" && o.Verbatim == nil
	styled := o.Type == "mrkdwn" && o.Emoji == nil
	known := plain || styled
	return !known || o.Text == "" || checkLength("text", o.Text, slackObjectChars) != nil
}

// addSlackBlock appends the block's texts, and reports whether the block is valid.
func (m *Message) addSlackBlock(b slackBlock) bool {
	texts := b.Elements
	switch {
	case b.Type == "divider" && b.Text == nil && b.Elements == nil:
	case b.Type == "section" && b.Text != nil && b.Elements == nil:
		texts = []slackObject{*b.Text}
	case b.Type == "context" && b.Text == nil && len(texts) > 0 && len(texts) <= slackContextItems:
	default:
		return false
	}
	for _, o := range texts {
		if o.Type == "plain_text" {
			m.addSlackPlainText(o.Text)
		} else {
			m.addSlackText(o.Text, true)
		}
	}
	return !slices.ContainsFunc(texts, slackObject.isInvalid)
}

var (
	slackControl  = regexp.MustCompile(`<[^>]*>`)
	slackStyle    = regexp.MustCompile("\\*[^*\n]+\\*|_[^_\n]+_|~[^~\n]+~|`[^`]+`")
	slackLink     = regexp.MustCompile(`<(https?://[^|>]+)\|([^>]+)>|https?://\S+`)
	slackEntities = strings.NewReplacer("&amp;", "&", "&lt;", "<", "&gt;", ">")
)

// addSlackPlainText appends a plain_text object, in which Slack does not turn URLs into links.
func (m *Message) addSlackPlainText(text string) {
	m.Markup = m.Markup || slackControl.MatchString(text)
	m.addLine(slackEntities.Replace(text))
}

// addSlackText appends a text, with each named link replaced by its name.
func (m *Message) addSlackText(text string, styled bool) {
	text = slackLink.ReplaceAllStringFunc(text, func(link string) string {
		address := link
		shown := link
		if parts := slackLink.FindStringSubmatch(link); parts[1] != "" {
			address = parts[1]
			shown = parts[2]
		}
		m.Links = append(m.Links, slackEntities.Replace(address))
		return shown
	})
	hasStyle := styled && slackStyle.MatchString(text)
	m.Markup = m.Markup || hasStyle || slackControl.MatchString(text)
	m.addLine(slackEntities.Replace(text))
}

func (s *Slack) checkAccess(r *http.Request) (int, string) {
	switch team := SlackPath[:strings.LastIndex(SlackPath, "/")+1]; {
	case !strings.HasPrefix(r.URL.Path, team):
		return http.StatusNotFound, "no_service"
	case r.URL.Path != SlackPath:
		return http.StatusForbidden, "invalid_token"
	case s.Archived.Load():
		return http.StatusGone, "channel_is_archived"
	case !s.quota.allow():
		return http.StatusTooManyRequests, "rate_limited"
	}
	return 0, ""
}

func (s *Slack) scan(body []byte) ([]scannedEvent, error) {
	if _, err := ReadSlackPost(body); err != nil {
		return nil, err
	}
	return singleEvent(body, ""), nil
}

// writeResponse responds with a single word, which Slack labels as HTML.
func (s *Slack) writeResponse(w http.ResponseWriter, status int, message string) int {
	w.Header().Set("Content-Type", "text/html")
	switch status {
	case http.StatusOK:
		message = "ok"
	case http.StatusTooManyRequests:
		w.Header().Set("Retry-After", "1")
	}
	w.WriteHeader(status)
	io.WriteString(w, message[strings.LastIndex(message, " ")+1:])
	return status
}
