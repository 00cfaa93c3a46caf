package publishertest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The default limits of an ntfy server.
const (
	ntfyMessageBytes   = 4096 // a message of this size is already an attachment
	ntfyBodyBytes      = 2 * ntfyMessageBytes
	ntfyBurst          = 60
	ntfyRefillInterval = 5 * time.Second
)

// NtfySetup configures a simulated ntfy server. The zero value has ntfy's default settings.
type NtfySetup struct {
	Token      string // required as "Authorization: Bearer TOKEN"; if empty, anybody may publish
	DailyLimit int    // messages in a UTC day, 250 at ntfy.sh without a paid plan; 0 means no limit
}

// Ntfy simulates an ntfy server without attachments, which accepts JSON at its root. It allows a
// burst of 60 requests, and then one every 5 seconds. It is safe for concurrent use.
type Ntfy struct {
	*Receiver
	eventsOnly
	setup NtfySetup

	limitsMu  sync.Mutex // guards the fields below
	fullAt    time.Time  // when the token bucket for requests will be full again
	day       time.Time  // the day that sentToday counts
	sentToday int
}

// Notification is a message as the subscribers of an ntfy topic receive it.
type Notification struct {
	Topic    string    `json:"topic"`
	Title    string    `json:"title"`
	Message  string    `json:"message"`
	Priority int       `json:"priority"` // from 1 to 5
	Tags     []string  `json:"tags"`
	Click    string    `json:"click"`
	Markdown bool      `json:"markdown"` // without it, the message is plain text
	At       time.Time `json:"-"`
}

// NewNtfy returns a simulated server. Call Serve to start it.
func NewNtfy(setup NtfySetup) *Ntfy {
	n := &Ntfy{setup: setup}
	n.Receiver = New(Options{dialect: n, path: "/", maxBodyBytes: ntfyBodyBytes})
	return n
}

// Notifications lists the messages of all topics, oldest first.
func (n *Ntfy) Notifications() []Notification {
	var all []Notification
	for _, event := range n.Received() {
		path, _, _ := strings.Cut(event.Target, "?")
		notification, _ := ReadNotification(path, event.Body) // scanAt has accepted it
		notification.At = event.At
		all = append(all, notification)
	}
	return all
}

func (n *Ntfy) checkAccess(r *http.Request) (int, string) {
	authorization := r.Header.Get("Authorization")
	scheme, _, _ := strings.Cut(authorization, " ")
	hasCredentials := scheme == "Bearer" || scheme == "Basic"
	authorized := n.setup.Token == "" || authorization == "Bearer "+n.setup.Token
	switch {
	case hasCredentials && !authorized:
		return http.StatusUnauthorized, "40101 wrong credentials"
	case !n.allowRequest():
		return http.StatusTooManyRequests, "42901 too many requests"
	case !authorized:
		return http.StatusForbidden, "40301 no access to the topic"
	}
	return 0, ""
}

// allowRequest takes a token from the bucket, and reports whether there was one.
func (n *Ntfy) allowRequest() bool {
	n.limitsMu.Lock()
	defer n.limitsMu.Unlock()
	timeToFill := max(time.Until(n.fullAt), 0) + ntfyRefillInterval
	if timeToFill > ntfyBurst*ntfyRefillInterval {
		return false
	}
	n.fullAt = time.Now().Add(timeToFill)
	return true
}

// allowMessage counts a message, and reports whether it is within the daily limit.
func (n *Ntfy) allowMessage() bool {
	n.limitsMu.Lock()
	defer n.limitsMu.Unlock()
	if today := time.Now().Truncate(24 * time.Hour); !today.Equal(n.day) {
		n.day = today
		n.sentToday = 0
	}
	n.sentToday++
	return n.setup.DailyLimit == 0 || n.sentToday <= n.setup.DailyLimit
}

func (n *Ntfy) scan(body []byte) ([]scannedEvent, error) { return n.scanAt(&url.URL{Path: "/"}, body) }

func (n *Ntfy) scanAt(target *url.URL, body []byte) ([]scannedEvent, error) {
	if _, err := ReadNotification(target.EscapedPath(), body); err != nil {
		return nil, err
	}
	if !n.allowMessage() {
		return nil, &rejection{status: http.StatusTooManyRequests, message: "42908 the daily limit is reached"}
	}
	return singleEvent(body, ""), nil
}

var ntfyTopic = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// ReadNotification parses and validates a request, ignoring unknown fields. At a topic's own path,
// the whole body is the message's text, even if it is JSON.
func ReadNotification(path string, body []byte) (Notification, error) {
	var n Notification
	switch topic := strings.TrimPrefix(path, "/"); {
	case ntfyTopic.MatchString(topic):
		n = Notification{Topic: topic, Message: string(body)}
	case topic != "":
		return n, &rejection{status: http.StatusNotFound, message: "40401 no such page"}
	case json.Unmarshal(body, &n) != nil:
		return n, &rejection{status: http.StatusBadRequest, message: "40024 the body is not valid JSON"}
	}

	switch {
	case !ntfyTopic.MatchString(n.Topic):
		return n, &rejection{status: http.StatusBadRequest, message: "40009 the topic is invalid"}
	case n.Priority < 0, n.Priority > 5:
		return n, &rejection{status: http.StatusBadRequest, message: "40007 the priority is invalid"}
	case len(n.Message) >= ntfyMessageBytes:
		return n, &rejection{status: http.StatusBadRequest, message: "40014 attachments are turned off"}
	}
	n.Message = strings.TrimSpace(cmp.Or(n.Message, "triggered"))
	n.Priority = cmp.Or(n.Priority, 3)
	return n, nil
}

// writeResponse takes ntfy's error code from the first word of message. It never sends Retry-After.
func (n *Ntfy) writeResponse(w http.ResponseWriter, status int, message string) int {
	if status == http.StatusOK {
		id := fmt.Sprintf("%012d", n.Counts().Events)
		return respondJSON(w, status, object{"id": id, "time": time.Now().Unix(), "event": "message"})
	}

	firstWord, text, _ := strings.Cut(message, " ")
	code, err := strconv.Atoi(firstWord)
	if err != nil {
		// The message comes from the Receiver, and has no ntfy code.
		code = status * 100
		text = message
	}
	return respondJSON(w, status, object{"code": code, "http": status, "error": text})
}
