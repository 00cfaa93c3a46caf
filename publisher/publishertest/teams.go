package publishertest

import (
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The secret part of the simulated workflow's address.
const (
	TeamsPath      = "/powerautomate/automations/direct/workflows/0123456789abcdef0123456789abcdef/triggers/manual/paths/invoke"
	TeamsSignature = "simulatedTeamsSignature"
	TeamsQuery     = "?api-version=1&sp=%2Ftriggers%2Fmanual%2Frun&sv=1.0&sig=" + TeamsSignature
)

// Teams simulates a workflow that posts cards. It responds with 202 to any JSON. A card is lost
// afterwards if it is invalid, is larger than 28 KB, or exceeds the 25 that the bot may post in
// five minutes.
type Teams struct {
	*Receiver
	eventsOnly
}

// NewTeams returns a simulated workflow. Call Serve to start it.
func NewTeams() *Teams {
	t := &Teams{}
	t.Receiver = New(Options{dialect: t, path: TeamsPath + TeamsQuery})
	return t
}

// Messages lists the channel's messages, oldest first.
func (t *Teams) Messages() []Message {
	var all []Message
	for _, e := range t.Received() {
		m, ok := ReadTeamsCard(e.Body)
		m.At = e.At
		withinQuota := len(all) < 25 || e.At.Sub(all[len(all)-25].At) >= 5*time.Minute
		if ok && withinQuota {
			all = append(all, m)
		}
	}
	return all
}

var teamsMarkdown = regexp.MustCompile(`\*[^*\n]+\*|_[^_\n]+_|\[[^\]]*\]\([^)]*\)`)

// fitsTeams reports whether a card is within 28 KB in both forms that Teams is reported to measure:
// quoted inside another message, and as UTF-16.
func fitsTeams(body []byte) bool {
	const limit = 28 << 10
	return len(strconv.Quote(string(body))) <= limit && checkLength("the card", string(body), limit/2) == nil
}

// ReadTeamsCard returns the message that Teams displays for a request, and whether it displays
// anything.
func ReadTeamsCard(body []byte) (m Message, ok bool) {
	var post struct {
		Type        string
		Attachments []struct {
			ContentType string
			Content     struct {
				Type, Version string
				Body          json.RawMessage
			}
		}
	}
	if decodeUTF8(body, &post) != nil || !fitsTeams(body) || post.Type != "message" || len(post.Attachments) != 1 {
		return m, false
	}

	card := post.Attachments[0]
	var elements []cardElement
	isCard := card.ContentType == "application/vnd.microsoft.card.adaptive" && card.Content.Type == "AdaptiveCard" &&
		card.Content.Version != ""
	ok = isCard && decodeStrict(card.Content.Body, &elements) == nil && m.addElements(elements)
	return m, ok && m.Text != ""
}

// cardElement has the members of Adaptive Cards 1.4 that the simulator supports. A card with any
// other member is invalid.
type cardElement struct {
	Type, Text, Style string
	Wrap              bool
	Items             []cardElement
	Inlines           []textRun
	Actions           []cardAction
}

type textRun struct {
	Type, Text, Weight string
	SelectAction       *cardAction
}

type cardAction struct{ Type, Title, URL string }

var (
	containerStyles = []string{"", "default", "emphasis", "good", "attention", "warning", "accent"}
	fontWeights     = []string{"", "default", "lighter", "bolder"}
)

// addElements appends the texts and links of the elements, and reports whether all are valid.
func (m *Message) addElements(elements []cardElement) bool {
	for _, e := range elements {
		valid := false
		switch e.Type {
		case "Container":
			valid = e.Items != nil && slices.Contains(containerStyles, strings.ToLower(e.Style)) && m.addElements(e.Items)
		case "TextBlock":
			valid = e.Text != ""
			m.Markup = m.Markup || teamsMarkdown.MatchString(e.Text)
			m.addLine(e.Text)
		case "RichTextBlock":
			valid = e.Inlines != nil && m.addRuns(e.Inlines)
		case "ActionSet":
			valid = e.Actions != nil
			for _, a := range e.Actions {
				valid = valid && m.addLink(a)
				m.addLine(a.Title)
			}
		}
		if !valid {
			return false
		}
	}
	return true
}

func (m *Message) addRuns(runs []textRun) bool {
	var line strings.Builder
	for _, run := range runs {
		badLink := run.SelectAction != nil && !m.addLink(*run.SelectAction)
		if badLink || run.Type != "TextRun" || !slices.Contains(fontWeights, strings.ToLower(run.Weight)) {
			return false
		}
		line.WriteString(run.Text)
	}
	m.addLine(line.String())
	return true
}

func (m *Message) addLink(a cardAction) bool {
	m.Links = append(m.Links, a.URL)
	return a.Type == "Action.OpenUrl" && a.URL != ""
}

func (t *Teams) checkAccess(r *http.Request) (int, string) {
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

func (t *Teams) scan(body []byte) ([]scannedEvent, error) {
	return singleEvent(body, ""), decodeUTF8(body, new(any))
}

func (t *Teams) writeResponse(w http.ResponseWriter, status int, message string) int {
	if status == http.StatusOK {
		w.WriteHeader(http.StatusAccepted)
		return http.StatusAccepted
	}
	return respondJSON(w, status, map[string]any{"error": map[string]string{"code": message}})
}
