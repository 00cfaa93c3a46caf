package v1

import "time"

// CloseAnswer is the response to a close request (POST /event_post/), with which a destination
// closes or changes an alert in SCOM. If Success is false, Error and Hint give the reason.
type CloseAnswer struct {
	Success bool   `json:"success"`
	ID      string `json:"id,omitempty"` // the alert's ID in SCOM's format; empty if the request has no readable ID
	// Status is empty if the request was not accepted. Otherwise it is one of:
	//   - "queued": the request is stored, and SCOM's result is not known yet
	//   - "closed", or "done" for a change other than a close
	//   - "already_closed" or "already_done": no change was needed, or the alert to close is not in
	//     SCOM
	//   - "refused": SCOM rejected the request, which is kept as a ParkedRequest
	//   - "skipped": the alert stays open, because its rule failed again while the request waited
	Status string `json:"status,omitempty"`
	// Reason says why the request was "refused" or "skipped". With "already_closed", it is set if
	// SCOM has no such alert.
	Reason string `json:"reason,omitempty"`
	// Request is the request's ID, as the outbox command lists it.
	Request string `json:"request,omitempty"`
	// Ignored lists up to 10 unknown keys of the request, which may be typing errors. It leaves out
	// the keys that Moogsoft's own script for close requests sends.
	Ignored []string `json:"ignored,omitempty"`
	Error   string   `json:"error,omitempty"`
	Hint    string   `json:"hint,omitempty"`
	// Addresses lists the addresses of all nodes of this cluster. It is sent with HTTP 421 (the
	// alert may belong to another cluster), so that a sender with several addresses can skip this
	// cluster's other nodes.
	Addresses []string `json:"addresses,omitempty"`
}

// CloseVerdict is SCOM's result for a close request.
type CloseVerdict struct {
	Status string    `json:"status"`           // as in CloseAnswer
	Reason string    `json:"reason,omitempty"` // as in CloseAnswer
	At     time.Time `json:"at"`
}

// OutboxEntry is an accepted close request that has not been completed yet.
type OutboxEntry struct {
	ID      string            `json:"id"`    // the request's ID
	Alert   string            `json:"alert"` // the alert's ID
	State   int               `json:"state"` // requested resolution state; -1 leaves it unchanged
	Comment string            `json:"comment,omitempty"`
	Fields  map[string]string `json:"fields,omitempty"` // alert fields to set in SCOM
	From    string            `json:"from"`             // who sent the request, and from where
	Node    string            `json:"node"`             // the node that accepted the request
	At      time.Time         `json:"at"`               // when the request was accepted
	// Stands is the request's state in words, such as "waiting for SCOM since ..." or "waiting
	// behind 3 of the same alert".
	Stands string `json:"stands"`
}

// SettledEntry is a completed close request. Its first five fields are as in OutboxEntry.
type SettledEntry struct {
	ID     string            `json:"id"`
	Alert  string            `json:"alert"`
	State  int               `json:"state"` // requested resolution state; -1 left it unchanged
	Fields map[string]string `json:"fields,omitempty"`
	From   string            `json:"from"`
	// Status is "closed", "already_closed", "refused" or "skipped". Reason says why a request
	// was skipped. For a change other than a close, "done" and "already_done" replace the first two
	// values.
	Status string    `json:"status"`
	Reason string    `json:"reason,omitempty"`
	Asked  time.Time `json:"asked"` // when the request was accepted
	At     time.Time `json:"at"`    // when the request was completed
}

// OutboxList is the response to GET /api/v1/outbox. The outbox holds the close requests that wait
// to be written to SCOM.
type OutboxList struct {
	Pending int            `json:"pending"`
	Oldest  time.Time      `json:"oldest,omitzero"` // when the oldest pending request was accepted
	Error   string         `json:"error"`           // why the requests are blocked; empty if they are not
	Entries []OutboxEntry  `json:"entries"`         // oldest first, at most 1,000
	Settled []SettledEntry `json:"settled"`         // completed requests, newest first, at most 100
}

// ParkedRequest is a close request that SCOM has rejected permanently.
type ParkedRequest struct {
	OutboxEntry
	Reason   string    `json:"reason"` // SCOM's message
	ParkedAt time.Time `json:"parkedAt"`
}

// ParkedRequestList is the response to GET /api/v1/parked-requests.
type ParkedRequestList struct {
	Count    int             `json:"count"`
	Requests []ParkedRequest `json:"requests"` // newest first
}
