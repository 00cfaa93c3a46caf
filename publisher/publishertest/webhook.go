package publishertest

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
)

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
