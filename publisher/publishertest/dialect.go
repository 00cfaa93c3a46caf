package publishertest

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// dialect is the protocol of a receiver that is not a LAM. The Receiver applies Faults to every
// dialect.
type dialect interface {
	// serveOther handles a request that does not post events, such as a logon or a read, and
	// reports whether r was such a request.
	serveOther(w http.ResponseWriter, r *http.Request) bool
	// checkAccess returns the status and message with which to reject the request, or 0 if it may
	// post events.
	checkAccess(r *http.Request) (status int, message string)
	// scan splits a body into events. An error results in status 400, unless it is a *rejection.
	scan(body []byte) ([]scannedEvent, error)
	// writeResponse writes a response, and returns the status that it sent. For 200, the dialect
	// substitutes its own status of success. message is used for errors.
	writeResponse(w http.ResponseWriter, status int, message string) int
}

// Webhook configures a simulated webhook.
type Webhook struct {
	TLS            *tls.Config
	Headers        map[string]string // required in each request
	User, Password string            // for Basic authentication
	Body           string            // "list" (default), "object", or the name of the list in an object
	SuccessStatus  int               // status for accepted events; default 200
}

// ListenWebhook starts a simulated webhook, which is a generic receiver of JSON, on a TCP address.
func ListenWebhook(addr string, h Webhook) (*Receiver, error) { return Listen(addr, h.options()) }

// NewWebhook returns a simulated webhook. Call Serve to start it.
func NewWebhook(h Webhook) *Receiver { return New(h.options()) }

func (h Webhook) options() Options {
	if h.SuccessStatus == 0 {
		h.SuccessStatus = http.StatusOK
	}
	return Options{TLS: h.TLS, User: h.User, Password: h.Password, dialect: h}
}

func (h Webhook) serveOther(http.ResponseWriter, *http.Request) bool { return false }

func (h Webhook) checkAccess(r *http.Request) (int, string) {
	for name, value := range h.Headers {
		if r.Header.Get(name) != value {
			return http.StatusForbidden, fmt.Sprintf("wrong %s: %q", name, r.Header.Get(name))
		}
	}
	return 0, ""
}

func (h Webhook) scan(body []byte) ([]scannedEvent, error) {
	var rows []json.RawMessage
	var err error
	switch h.Body {
	case "", "list":
		err = json.Unmarshal(body, &rows)
	case "object":
		rows = []json.RawMessage{body}
	default:
		var wrapped map[string][]json.RawMessage
		err = json.Unmarshal(body, &wrapped)
		rows = wrapped[h.Body]
		if err == nil && rows == nil {
			err = fmt.Errorf("no list %q", h.Body)
		}
	}
	if err != nil {
		return nil, err
	}

	return scanRows(rows, func(raw []byte, e *scannedEvent) error {
		var event struct {
			ID   string `json:"external_id"`
			Info struct {
				SCOM struct {
					LastModified    string `json:"lastModified"`
					ResolutionState *int   `json:"resolutionState"`
				} `json:"scom"`
			} `json:"custom_info"`
		}
		err := json.Unmarshal(raw, &event)
		e.externalID = []byte(event.ID)
		e.lastModified = []byte(event.Info.SCOM.LastModified)
		if s := event.Info.SCOM.ResolutionState; s != nil {
			e.resolutionState = *s
		}
		return err
	})
}

func (h Webhook) writeResponse(w http.ResponseWriter, status int, message string) int {
	if status == http.StatusOK {
		w.WriteHeader(h.SuccessStatus)
		if h.SuccessStatus != http.StatusNoContent {
			io.WriteString(w, "ok")
		}
		return h.SuccessStatus
	}
	http.Error(w, message, status)
	return status
}

// scanRows converts each JSON object to an event, and calls read to fill in its fields.
func scanRows(rows []json.RawMessage, read func(raw []byte, e *scannedEvent) error) ([]scannedEvent, error) {
	all := make([]scannedEvent, len(rows))
	for i, raw := range rows {
		all[i] = scannedEvent{raw: raw, resolutionState: -1, severity: -1}
		if !bytes.HasPrefix(bytes.TrimSpace(raw), []byte("{")) {
			return nil, errors.New("an event is an object")
		}
		if err := read(raw, &all[i]); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Apex configures a simulated APEX AIOps Incident Management with one API key.
type Apex struct {
	TLS      *tls.Config
	Key      string
	MayWrite func() bool // reports whether the key may send events; nil means that it may
}

// ListenApex starts a simulated APEX AIOps on a TCP address.
func ListenApex(addr string, a Apex) (*Receiver, error) { return Listen(addr, a.options()) }

// NewApex returns a simulated APEX AIOps. Call Serve to start it.
func NewApex(a Apex) *Receiver { return New(a.options()) }

func (a Apex) options() Options { return Options{TLS: a.TLS, dialect: a, path: ApexPath} }

// ApexPath is the path to which events are posted.
const ApexPath = "/v1/integrations/events"

func (a Apex) serveOther(http.ResponseWriter, *http.Request) bool { return false }

func (a Apex) checkAccess(r *http.Request) (int, string) {
	switch {
	case r.Header.Get("apiKey") != a.Key:
		return http.StatusUnauthorized, "API Key required"
	case r.URL.Path != ApexPath, a.MayWrite != nil && !a.MayWrite():
		return http.StatusNotFound, "Not Found"
	}
	return 0, ""
}

// maxApexTextChars limits source and description.
const maxApexTextChars = 32_500

func (a Apex) scan(body []byte) ([]scannedEvent, error) {
	var rows []json.RawMessage
	if json.Unmarshal(body, &rows) != nil {
		rows = []json.RawMessage{body}
	}
	return scanRows(rows, func(raw []byte, e *scannedEvent) error {
		var event struct {
			Source, Check, Description string
			Severity                   any
			Key                        string `json:"deduplication_key"`
			Tags                       map[string]any
		}
		if err := json.Unmarshal(raw, &event); err != nil {
			return err
		}
		if event.Source == "" || event.Check == "" || event.Description == "" {
			return errors.New("source, check, severity and description are required")
		}
		if len([]rune(event.Source)) > maxApexTextChars || len([]rune(event.Description)) > maxApexTextChars {
			return fmt.Errorf("a text has more than %d characters", maxApexTextChars)
		}

		severity := strings.ToLower(fmt.Sprint(event.Severity))
		for n, name := range []string{"clear", "unknown", "warning", "minor", "major", "critical"} {
			if severity == name || severity == fmt.Sprint(n) {
				e.severity = n
			}
		}
		if e.severity < 0 {
			return fmt.Errorf("severity %v is not known", event.Severity)
		}

		for name, tag := range event.Tags {
			if _, isText := tag.(string); !isText && name != "labels" {
				return fmt.Errorf("tag %s is no text", name)
			}
		}

		e.externalID = []byte(event.Key)
		if id, ok := event.Tags["scomAlertId"].(string); ok {
			e.externalID = []byte(id)
		}
		if at, ok := event.Tags["lastModified"].(string); ok {
			e.lastModified = []byte(at)
		}
		if state, ok := event.Tags["resolutionState"].(string); ok {
			fmt.Sscan(state, &e.resolutionState)
		}
		return nil
	})
}

func (a Apex) writeResponse(w http.ResponseWriter, status int, message string) int {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	if status == http.StatusOK {
		io.WriteString(w, `{"data":{"message":"accepted"}}`)
		return status
	}
	json.NewEncoder(w).Encode(map[string]any{"status": "error", "message": message})
	return status
}
