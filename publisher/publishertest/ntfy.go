package publishertest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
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
	ntfyMessageBytes    = 4096 // a message of this size is already an attachment
	ntfyBodyBytes       = 2 * ntfyMessageBytes
	ntfyBurst           = 60
	ntfyRefillInterval  = 5 * time.Second
	ntfyFailedLogons    = 30
	ntfyForgiveInterval = time.Minute
)

// NtfySetup configures a simulated ntfy server. The zero value has ntfy's default settings.
type NtfySetup struct {
	// Tokens has the topic to which each token may publish. Without any, everybody may publish.
	Tokens     map[string]string
	DailyLimit int // messages in a UTC day, 250 at ntfy.sh without a paid plan; 0 means no limit
}

// Ntfy simulates an ntfy server without attachments, which accepts JSON at its root. It allows
// each client address a burst of 60 requests, and then one every 5 seconds. It also allows it 30 failed
// logons, and then one a minute. Beyond that, even its valid tokens get 429. It is safe for concurrent use.
type Ntfy struct {
	*Receiver
	eventsOnly

	limitsMu         sync.Mutex // guards the fields below
	setup            NtfySetup
	requests, logons ntfyLimit
	failedLogons     int
	day              time.Time // the day that sentToday counts
	sentToday        int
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
	setup.Tokens = maps.Clone(setup.Tokens)
	n := &Ntfy{
		setup:    setup,
		requests: ntfyLimit{burst: ntfyBurst, interval: ntfyRefillInterval, fullAt: map[string]time.Time{}},
		logons:   ntfyLimit{burst: ntfyFailedLogons, interval: ntfyForgiveInterval, fullAt: map[string]time.Time{}},
	}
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

// SetToken lets a token publish to a topic. An empty topic revokes the token.
func (n *Ntfy) SetToken(token, topic string) {
	n.limitsMu.Lock()
	defer n.limitsMu.Unlock()
	n.setup.Tokens[token] = topic
}

// FailedLogons returns the number of requests with an unknown or revoked token.
func (n *Ntfy) FailedLogons() int {
	n.limitsMu.Lock()
	defer n.limitsMu.Unlock()
	return n.failedLogons
}

// checkAccess checks the token before the body, and the right to the topic after it.
func (n *Ntfy) checkAccess(r *http.Request) (int, string) {
	body, _ := io.ReadAll(r.Body) // a broken body is invalid
	r.Body = io.NopCloser(bytes.NewReader(body))
	notification, invalid := ReadNotification(r.URL.EscapedPath(), body)
	client, _, _ := net.SplitHostPort(r.RemoteAddr)
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")

	n.limitsMu.Lock()
	defer n.limitsMu.Unlock()
	hasUsers := len(n.setup.Tokens) > 0
	logsOn := hasUsers && (scheme == "Bearer" || scheme == "Basic")
	switch {
	case logsOn && !n.logons.allows(client):
		return http.StatusTooManyRequests, "42909 too many failed logons"
	case logsOn && n.setup.Tokens[token] == "":
		n.logons.take(client)
		n.failedLogons++
		return http.StatusUnauthorized, "40101 wrong credentials"
	case !n.requests.allows(client):
		return http.StatusTooManyRequests, "42901 too many requests"
	}
	n.requests.take(client)
	if hasUsers && invalid == nil && n.setup.Tokens[token] != notification.Topic {
		return http.StatusForbidden, "40301 no access to the topic"
	}
	return 0, ""
}

// ntfyLimit is a token bucket for each client address.
type ntfyLimit struct {
	burst    int
	interval time.Duration        // in which one token returns
	fullAt   map[string]time.Time // when the client's bucket will be full again
}

func (l ntfyLimit) allows(client string) bool {
	return time.Until(l.fullAt[client]) <= time.Duration(l.burst-1)*l.interval
}

func (l ntfyLimit) take(client string) {
	l.fullAt[client] = time.Now().Add(max(time.Until(l.fullAt[client]), 0) + l.interval)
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
