package api

import (
	"context"
	"fmt"
	"net/http"
	"time"

	v1 "scomconnector/api/v1"
)

// CloseSubmitter accepts close requests on any node, and tracks their results. It must be safe for
// concurrent use.
type CloseSubmitter interface {
	// Submit commits the request to the outbox and returns its id. If no leader is found before ctx
	// is done, it returns ErrNoLeader. Other errors include ErrOutboxFull, ErrOtherGroup,
	// ErrInvalid, a *MisdirectedError and, if the settings reject unknown alerts, ErrUnknownAlert.
	// After ErrUnknownOutcome, the request may have been committed.
	Submit(ctx context.Context, r CloseRequest) (id string, err error)
	// AwaitResult waits for SCOM's result. If ctx is done first, settled is false.
	AwaitResult(ctx context.Context, id string) (verdict v1.CloseVerdict, settled bool)
	// Rules returns the settings for close requests. known is false until the node has settings.
	Rules() (r CloseRules, known bool)
	// Outbox lists the pending requests, oldest first, and the most recently completed requests.
	Outbox() v1.OutboxList
	// ParkedRequests lists the requests that SCOM has rejected permanently, newest first.
	ParkedRequests() []v1.ParkedRequest
	// Retry puts a parked request back into the outbox, or returns ErrNotFound.
	Retry(ctx context.Context, id string) error
	// Discard deletes a parked request, or returns ErrNotFound.
	Discard(ctx context.Context, id string) error
}

// CloseRequest is a validated request to change an alert's resolution state or fields in SCOM.
type CloseRequest struct {
	Alert          string // GUID, lower case, without braces
	Group          string // SCOM's management group, if the request named the alert as GROUP::ID
	State          uint8  // the resolution state to set
	KeepState      bool   // change only Fields
	Comment        string
	Fields         map[string]string // TicketId, Owner, CustomField1...
	IdempotencyKey string            // from the Idempotency-Key header
	From           string            // describes the sender
	// IsFromPage is set for an order about an alert that the connector has shown. No destination knows
	// of the change, so all are sent it.
	IsFromPage bool

	// A sender that serves several connectors sets these conditions. They are checked only if this
	// connector does not remember having sent the alert.
	OnlyForGroup string // if set, reject the request if this connector is known to read another group
	OnlyIfSent   bool   // if set, reject the request in any case
}

// MisdirectedError rejects a request whose conditions do not hold, so that its sender tries another
// connector.
type MisdirectedError struct {
	Reason    string
	Addresses []string // the addresses of all nodes of this connector
}

func (m *MisdirectedError) Error() string { return fmt.Sprintf("%v: %s", errMisdirected, m.Reason) }
func (m *MisdirectedError) Unwrap() error { return errMisdirected }

var errMisdirected = newStatusError(http.StatusMisdirectedRequest, "the alert may belong to another connector",
	"nothing was accepted; send it to the connector of the alert's management group")

// CloseRules are the settings that apply to a close request before it is submitted.
type CloseRules struct {
	Actions       map[string]int // maps a request's "detail" to a resolution state
	LeaderTimeout time.Duration  // how long to wait for a leader
}

// Errors of CloseSubmitter.
var (
	// ErrOutboxFull means that too many requests are already waiting for SCOM.
	ErrOutboxFull = newStatusError(http.StatusTooManyRequests, "too many close requests are waiting",
		"nothing was accepted; /api/v1/outbox shows why they are waiting; send it again when SCOM accepts them")
	// ErrOtherGroup means that the signature names another management group. If the request were
	// accepted, SCOM would not find the alert, and the request would count as done.
	ErrOtherGroup = newStatusError(http.StatusNotFound, "the signature belongs to another management group",
		"nothing was accepted; send it to the connector of that management group")
	// ErrUnknownAlert means that this cluster has no record of sending the alert, and the settings
	// reject such requests.
	ErrUnknownAlert = newStatusError(http.StatusNotFound, "no such alert is known",
		`nothing was accepted; check the id, or set CloseUnknownIds to "accept"`)
)
