package publishertest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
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

// eventsOnly is embedded in dialects that serve nothing but events.
type eventsOnly struct{}

func (eventsOnly) serveOther(http.ResponseWriter, *http.Request) bool { return false }

// singleEvent returns the whole body as one event, with key as its external id.
func singleEvent(body []byte, key string) []scannedEvent {
	return []scannedEvent{{raw: body, externalID: []byte(key), resolutionState: -1, severity: -1}}
}

// targetScanner is a dialect in which a request's path or query is part of the event.
type targetScanner interface {
	scanAt(target *url.URL, body []byte) ([]scannedEvent, error)
}

// scanRequest splits a request into events. Only a targetScanner sees the target.
func scanRequest(d dialect, target *url.URL, body []byte) ([]scannedEvent, error) {
	scanner, ok := d.(targetScanner)
	if !ok {
		return d.scan(body)
	}
	events, err := scanner.scanAt(target, body)
	for i := range events {
		events[i].target = target.RequestURI()
	}
	return events, err
}

// rejection is an error from scan that sets the status and message of the response.
type rejection struct {
	status  int
	message string
}

func (r *rejection) Error() string { return fmt.Sprintf("status %d: %s", r.status, r.message) }
