package publishertest

import (
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"
)

// MattermostPath is the secret part of the simulated webhook's address.
const MattermostPath = "/hooks/simulatedmattermostsecret0"

// mattermostPostChars is the length at which Mattermost splits a text into several posts.
const mattermostPostChars = 16_383

// Mattermost simulates an incoming webhook that accepts a text, and no attachments. It ignores
// unknown fields, including Slack's blocks and mrkdwn. Like a default installation, it has no rate
// limit. It is safe for concurrent use.
type Mattermost struct {
	*Receiver
	eventsOnly
}

// NewMattermost returns a simulated webhook. Call Serve to start it.
func NewMattermost() *Mattermost {
	m := &Mattermost{}
	m.Receiver = New(Options{dialect: m, path: MattermostPath})
	return m
}

// Messages lists the channel's messages, oldest first. Code appears verbatim, and does not count as
// Markup.
func (m *Mattermost) Messages() []Message {
	var all []Message
	for _, event := range m.Received() {
		text, _ := parseMattermostPost(event.Body) // scan has accepted it
		all = append(all, renderMattermostPosts(text, event.At)...)
	}
	return all
}

// ReadMattermostPost validates a request's body, and returns the message that it would show. A text
// that Mattermost would split is an error.
func ReadMattermostPost(body []byte) (Message, error) {
	text, err := parseMattermostPost(body)
	if err != nil {
		return Message{}, err
	}
	posts := renderMattermostPosts(text, time.Time{})
	if len(posts) > 1 {
		return Message{}, fmt.Errorf("the text is split into %d posts", len(posts))
	}
	return posts[0], nil
}

// checkAccess rejects a wrong secret with 400, the same status as for an invalid body.
func (m *Mattermost) checkAccess(r *http.Request) (int, string) {
	switch {
	case !strings.HasPrefix(r.URL.Path, "/hooks/"):
		return http.StatusNotFound, "No such page"
	case r.URL.Path != MattermostPath:
		return http.StatusBadRequest, "The webhook is unknown"
	}
	return 0, ""
}

func (m *Mattermost) scan(body []byte) ([]scannedEvent, error) {
	if _, err := parseMattermostPost(body); err != nil {
		return nil, err
	}
	return singleEvent(body, ""), nil
}

func parseMattermostPost(body []byte) (text string, err error) {
	// The fields besides Text are only checked for their types.
	var post struct {
		Text, Username, Channel string
		Props, Priority         map[string]any
	}
	if err := json.Unmarshal(body, &post); err != nil {
		return "", err
	}
	if post.Text == "" {
		return "", &rejection{status: http.StatusBadRequest, message: "The post has no text"}
	}
	return post.Text, nil
}

func (m *Mattermost) writeResponse(w http.ResponseWriter, status int, message string) int {
	if status != http.StatusOK {
		return respondJSON(w, status, object{
			"id":          "web.incoming_webhook.general.app_error",
			"message":     message,
			"status_code": status,
		})
	}
	w.Header().Set("Content-Type", "text/plain")
	w.WriteHeader(status)
	io.WriteString(w, "ok")
	return status
}

var (
	slackAnnouncement = regexp.MustCompile(`<!(channel|here|all)>`)
	slackNamedLink    = regexp.MustCompile(`<([^<|>\n]+)\|([^|>\n]+)>`)
)

// renderMattermostPosts first translates Slack's syntax, also inside code. It then splits a long text
// regardless of its Markdown, so that the rest of a code block becomes prose.
func renderMattermostPosts(text string, at time.Time) []Message {
	text = slackAnnouncement.ReplaceAllString(text, "@$1")
	text = slackNamedLink.ReplaceAllString(text, "[$2]($1)")

	var posts []Message
	for part := range slices.Chunk([]rune(text), mattermostPostChars) {
		post := renderMarkdown(string(part))
		post.At = at
		posts = append(posts, post)
	}
	return posts
}

var (
	// markdownCode matches a fenced block, an escape or a code span. An escaped backtick opens no span.
	markdownCode   = regexp.MustCompile("(?ms)^```[^`\n]*\n(.*?)(?:\n``` *$|\\z)|\\\\[[:punct:]]|`([^`\n]+)`")
	markdownEscape = regexp.MustCompile(`\\([[:punct:]])`)
	markdownLink   = regexp.MustCompile(`\[([^\]\n]+)\]\(([^)\s]+)\)|https?://\S+`)
	markdownStyle  = regexp.MustCompile(
		`(?m)\*[^*\s][^*\n]*\*|\b__?[^_\n]+__?\b|~~[^~\n]+~~|!\[|^ *(#{1,6} |>|[*+-] |\d+\. |[-=]{3,}$)`)
	atMention = regexp.MustCompile(`(?:^|[^\pL\pN@])@([\pL\pN]+(?:[._-][\pL\pN]+)*)`)
)

// renderMarkdown converts Markdown to the message that users see. It handles only the common
// syntax, and in doubt reports markup.
func renderMarkdown(text string) Message {
	var message Message
	proseStart := 0
	for _, match := range markdownCode.FindAllStringIndex(text, -1) {
		start := match[0]
		end := match[1]
		if text[start] == '\\' {
			continue
		}
		message.addMarkdownProse(text[proseStart:start])
		message.Text += markdownCode.ReplaceAllString(text[start:end], "$1$2")
		proseStart = end
	}
	message.addMarkdownProse(text[proseStart:])
	return message
}

// addMarkdownProse appends text that is not code. It searches for mentions after resolving escapes
// and entities, so neither can prevent a mention.
func (m *Message) addMarkdownProse(prose string) {
	syntax := markdownEscape.ReplaceAllString(prose, "x")
	syntax = bareLink.ReplaceAllString(syntax, "link")

	shown := m.extractLinks(prose, markdownLink, 2, 1)
	shown = html.UnescapeString(markdownEscape.ReplaceAllString(shown, "$1"))
	for _, mention := range atMention.FindAllStringSubmatch(shown, -1) {
		m.Mentions = append(m.Mentions, strings.ToLower(mention[1]))
	}

	m.Markup = m.Markup || len(m.Mentions) > 0 || markdownStyle.MatchString(syntax)
	m.Text += shown
}
