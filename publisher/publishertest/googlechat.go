package publishertest

import (
	"cmp"
	jsonv2 "encoding/json/v2"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	googleChatSpace = "spaces/AAAAsimulated"
	googleChatKey   = "simulatedGoogleKey"
	googleChatToken = "simulatedGoogleToken="

	// GoogleChatPath is the secret part of the simulated webhook's address, with its query.
	GoogleChatPath = "/v1/" + googleChatSpace + "/messages?key=" + googleChatKey + "&token=simulatedGoogleToken%3D"
	// GoogleChatReplies must be appended to the query, or a thread's key is ignored.
	GoogleChatReplies = "&messageReplyOption=REPLY_MESSAGE_FALLBACK_TO_NEW_THREAD"
)

// Google Chat's limits. The limit on the text is not in Google's API reference, but users have
// reported it.
const (
	googleChatMessageBytes   = 32_000
	googleChatTextChars      = 4096
	googleChatThreadKeyChars = 4000
)

// GoogleChat simulates the incoming webhook of a space. It accepts one text message per second, and
// no cards. It is safe for concurrent use.
type GoogleChat struct {
	*Receiver
	eventsOnly
	quota quota
}

// NewGoogleChat returns a simulated webhook. Call Serve to start it.
func NewGoogleChat() *GoogleChat {
	g := &GoogleChat{quota: quota{maxRequests: 1, period: time.Second}}
	g.Receiver = New(Options{dialect: g, path: GoogleChatPath})
	return g
}

// Messages lists the space's messages, oldest first. Code appears verbatim, and does not count as
// Markup.
func (g *GoogleChat) Messages() []Message {
	var all []Message
	threadCount := 0
	threads := map[string]int{} // by key
	for _, event := range g.Received() {
		// Neither call can fail, because scanAt has accepted the request.
		target, _ := url.ParseRequestURI(event.Target)
		post, _ := parseGoogleChatPost(target.Query(), event.Body)

		key := post.Thread.Key
		if key == "" || threads[key] == 0 {
			threadCount++
			threads[key] = threadCount
		}
		message := renderGoogleChatText(post.Text)
		message.Thread = threads[key]
		message.At = event.At
		all = append(all, message)
	}
	return all
}

// ReadGoogleChatPost validates a request's body, and returns the message that it would show.
func ReadGoogleChatPost(body []byte) (Message, error) {
	post, err := parseGoogleChatPost(nil, body)
	return renderGoogleChatText(post.Text), err
}

func (g *GoogleChat) checkAccess(r *http.Request) (int, string) {
	query := r.URL.Query()
	switch {
	case r.URL.Path != "/v1/"+googleChatSpace+"/messages":
		return http.StatusNotFound, "No such space"
	case !query.Has("key"):
		return http.StatusUnauthorized, "The request has no credentials"
	case query.Get("key") != googleChatKey:
		return http.StatusBadRequest, "The API key is not valid"
	case query.Get("token") != googleChatToken:
		return http.StatusForbidden, "The token is not valid"
	case postsOtherThanJSON(r):
		return http.StatusBadRequest, "The body is not JSON"
	case !g.quota.allow():
		return http.StatusTooManyRequests, "The space's quota is used up"
	}
	return 0, ""
}

func (g *GoogleChat) scan(body []byte) ([]scannedEvent, error) { return g.scanAt(&url.URL{}, body) }

func (g *GoogleChat) scanAt(target *url.URL, body []byte) ([]scannedEvent, error) {
	post, err := parseGoogleChatPost(target.Query(), body)
	if err != nil {
		return nil, err
	}
	return singleEvent(body, post.Thread.Key), nil
}

type googleChatPost struct {
	Text   string `json:"text"`
	Thread struct {
		Key      string `json:"threadKey"`
		ProtoKey string `json:"thread_key"` // Google's APIs accept both spellings.
	} `json:"thread"`
}

// parseGoogleChatPost parses and validates a request, and rejects unknown fields. The result has a
// thread key only if the key takes effect.
func parseGoogleChatPost(query url.Values, body []byte) (googleChatPost, error) {
	var post googleChatPost
	if err := jsonv2.Unmarshal(body, &post, jsonv2.RejectUnknownMembers(true)); err != nil {
		return post, err
	}
	post.Thread.Key = cmp.Or(post.Thread.Key, post.Thread.ProtoKey, query.Get("threadKey"))

	option := query.Get("messageReplyOption")
	replies := slices.Contains([]string{"REPLY_MESSAGE_FALLBACK_TO_NEW_THREAD", "REPLY_MESSAGE_OR_FAIL"}, option)
	startsThread := option == "" || option == "MESSAGE_REPLY_OPTION_UNSPECIFIED"
	switch {
	case !replies && !startsThread:
		return post, fmt.Errorf("messageReplyOption %q is unknown", option)
	case strings.TrimSpace(post.Text) == "":
		return post, &rejection{status: http.StatusBadRequest, message: "The message is empty"}
	case len(body) > googleChatMessageBytes:
		return post, fmt.Errorf("the message has more than %d bytes", googleChatMessageBytes)
	case startsThread:
		post.Thread.Key = ""
	}
	return post, cmp.Or(
		checkLength("text", post.Text, googleChatTextChars),
		checkLength("threadKey", post.Thread.Key, googleChatThreadKeyChars),
	)
}

var (
	googleChatMention = regexp.MustCompile(`<users/([^<>\s]+)>`)
	googleChatLink    = regexp.MustCompile("<(https?://[^|<>\\s]+)(?:\\|([^<>]+))?>|https?://[^\\s`]+")
	googleChatCode    = regexp.MustCompile("(?s)```\n?(.+?)\n?```|`([^`\n]+)`")
	googleChatStyle   = regexp.MustCompile(`(?m)\B\*[^*\n]+\*\B|\b_[^_\n]+_\b|\B~[^~\n]+~\B|^ *[*-] `)
)

// renderGoogleChatText converts a text to the message that users see. It handles no escapes,
// because Google's API reference names none. It assumes that mentions and links also work inside
// code.
func renderGoogleChatText(text string) Message {
	var message Message
	for _, mention := range googleChatMention.FindAllStringSubmatch(text, -1) {
		message.Mentions = append(message.Mentions, mention[1])
	}
	text = googleChatMention.ReplaceAllString(text, "@$1")
	text = message.extractLinks(text, googleChatLink, 1, 2)

	prose := googleChatCode.ReplaceAllString(text, " ")
	prose = bareLink.ReplaceAllString(prose, "link")
	message.Markup = len(message.Mentions) > 0 || googleChatStyle.MatchString(prose)
	message.Text = googleChatCode.ReplaceAllString(text, "$1$2")
	return message
}

var googleStatusNames = map[int]string{
	http.StatusBadRequest:      "INVALID_ARGUMENT",
	http.StatusUnauthorized:    "UNAUTHENTICATED",
	http.StatusForbidden:       "PERMISSION_DENIED",
	http.StatusNotFound:        "NOT_FOUND",
	http.StatusTooManyRequests: "RESOURCE_EXHAUSTED",
}

// writeResponse sends no Retry-After, because Google's API reference only recommends a backoff.
func (g *GoogleChat) writeResponse(w http.ResponseWriter, status int, message string) int {
	if status == http.StatusOK {
		return respondJSON(w, status, object{"name": fmt.Sprintf("%s/messages/%d", googleChatSpace, g.Counts().Events)})
	}
	name := cmp.Or(googleStatusNames[status], "UNKNOWN")
	return respondJSON(w, status, object{"error": object{"code": status, "message": message, "status": name}})
}
