package publishertest

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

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
