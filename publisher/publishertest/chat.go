package publishertest

import (
	"errors"
	"html"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// Message is what the members of a channel see.
type Message struct {
	Text  string
	Links []string
	// Markup: a part of the text was taken for formatting, a mention or a link with a label.
	Markup bool
	At     time.Time
}

// SlackPath is the secret part of the simulated webhook's address.
const SlackPath = "/services/T0SIMULATED/B0SIMULATED/simulatedSlackSecret0000"

// Slack is an incoming webhook that takes a message a second, and bursts of three.
type Slack struct {
	*LAM
	noFront
	Archived atomic.Bool // its channel is
	quota    quota
}

// NewSlack makes a webhook.
func NewSlack() *Slack {
	s := &Slack{quota: quota{requests: 3, period: 3 * time.Second}}
	s.LAM = New(Options{as: s, path: SlackPath})
	return s
}

type slackPost struct {
	Text   string
	Mrkdwn any
}

var (
	slackControl = regexp.MustCompile(`<[^>]*>`)
	slackStyle   = regexp.MustCompile("\\*[^*\n]+\\*|_[^_\n]+_|~[^~\n]+~|`[^`]+`")
	bareAddress  = regexp.MustCompile(`https?://\S+`)
)

// Messages lists the channel, oldest first.
func (s *Slack) Messages() []Message {
	var all []Message
	for _, e := range s.Received() {
		var p slackPost
		_ = decode(e.Body, &p) // scan has done so
		text := []rune(html.UnescapeString(p.Text))
		m := Message{Text: string(text[:min(len(text), 40_000)]), At: e.At}
		m.Links = bareAddress.FindAllString(m.Text, -1)
		m.Markup = slackControl.MatchString(p.Text) || p.Mrkdwn != false && slackStyle.MatchString(p.Text)
		all = append(all, m)
	}
	return all
}

func (s *Slack) admit(r *http.Request) (int, string) {
	switch team := SlackPath[:strings.LastIndex(SlackPath, "/")+1]; {
	case !strings.HasPrefix(r.URL.Path, team):
		return http.StatusNotFound, "no_service"
	case r.URL.Path != SlackPath:
		return http.StatusForbidden, "invalid_token"
	case s.Archived.Load():
		return http.StatusGone, "channel_is_archived"
	case !s.quota.take():
		return http.StatusTooManyRequests, "rate_limited"
	}
	return 0, ""
}

func (s *Slack) scan(body []byte) ([]scanned, error) {
	var p slackPost
	if decode(body, &p) != nil {
		return nil, errors.New("invalid_payload")
	}
	if p.Text == "" {
		return nil, errors.New("no_text")
	}
	return single(body, ""), nil
}

// say answers one word, labelled as a web page.
func (s *Slack) say(w http.ResponseWriter, status int, message string) int {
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

// The secret part of the simulated workflow's address.
const (
	TeamsPath      = "/powerautomate/automations/direct/workflows/0123456789abcdef0123456789abcdef/triggers/manual/paths/invoke"
	TeamsSignature = "simulatedTeamsSignature"
	TeamsQuery     = "?api-version=1&sp=%2Ftriggers%2Fmanual%2Frun&sv=1.0&sig=" + TeamsSignature
)

// Teams is a workflow that posts cards. It answers 202 to any JSON. A card that is faulty, larger than 28 KB, or beyond the 25 that the
// bot may post in five minutes is lost afterwards.
type Teams struct {
	*LAM
	noFront
}

// NewTeams makes a workflow.
func NewTeams() *Teams {
	t := &Teams{}
	t.LAM = New(Options{as: t, path: TeamsPath + TeamsQuery})
	return t
}

// Messages lists the channel, oldest first.
func (t *Teams) Messages() []Message {
	var all []Message
	for _, e := range t.Received() {
		m, ok := ReadCard(e.Body)
		if m.At = e.At; ok && (len(all) < 25 || e.At.Sub(all[len(all)-25].At) >= 5*time.Minute) {
			all = append(all, m)
		}
	}
	return all
}

type cardElement struct {
	Type, Text   string
	Inlines      []cardElement
	SelectAction *struct{ Type, URL string }
}

var markdown = regexp.MustCompile(`\*[^*\n]+\*|_[^_\n]+_|\[[^\]]*\]\([^)]*\)`)

// fitsTeams applies the limit of 28 KB to both forms that Teams is reported to measure: the card quoted in another message, and UTF-16.
func fitsTeams(body []byte) bool {
	const limit = 28 << 10
	return len(strconv.Quote(string(body))) <= limit && within("the card", string(body), limit/2) == nil
}

// ReadCard is what a workflow of Teams shows of a request, and whether it shows anything.
func ReadCard(body []byte) (m Message, ok bool) {
	var post struct {
		Type        string
		Attachments []struct {
			ContentType string
			Content     struct {
				Type, Version string
				Body          []cardElement
			}
		}
	}
	if decode(body, &post) != nil || !fitsTeams(body) || post.Type != "message" || len(post.Attachments) != 1 {
		return m, false
	}
	card := post.Attachments[0]
	ok = card.ContentType == "application/vnd.microsoft.card.adaptive" && card.Content.Type == "AdaptiveCard" && card.Content.Version != ""
	var blocks []string
	for _, block := range card.Content.Body {
		m.Markup = m.Markup || markdown.MatchString(block.Text)
		ok = ok && (block.Type == "TextBlock" || block.Type == "RichTextBlock")
		for _, run := range block.Inlines {
			block.Text, ok = block.Text+run.Text, ok && run.Type == "TextRun"
			if a := run.SelectAction; a != nil && a.Type == "Action.OpenUrl" {
				m.Links = append(m.Links, a.URL)
			}
		}
		blocks = append(blocks, block.Text)
	}
	m.Text = strings.Join(blocks, "\n")
	return m, ok && m.Text != ""
}

func (t *Teams) admit(r *http.Request) (int, string) {
	switch {
	case r.URL.Path != TeamsPath:
		return http.StatusNotFound, "WorkflowNotFound"
	case r.URL.Query().Get("sig") != TeamsSignature, r.Header.Get("Authorization") != "":
		return http.StatusUnauthorized, "AuthorizationFailed for " + r.URL.RawQuery
	case r.Method != http.MethodPost:
		return http.StatusBadRequest, "TriggerRequestMethodNotValid"
	case postsOtherThanJSON(r):
		return http.StatusBadRequest, "TriggerInputSchemaMismatch"
	}
	return 0, ""
}

func (t *Teams) scan(body []byte) ([]scanned, error) {
	return single(body, ""), decode(body, new(any))
}

func (t *Teams) say(w http.ResponseWriter, status int, message string) int {
	if status == http.StatusOK {
		w.WriteHeader(http.StatusAccepted)
		return http.StatusAccepted
	}
	return sayJSON(w, status, map[string]any{"error": map[string]string{"code": message}})
}
