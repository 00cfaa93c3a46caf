package api

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
)

// SenderTracker records which clients had close requests accepted or rejected. Its methods may be
// called concurrently and must not block.
type SenderTracker interface {
	// RecordRejected records a rejection. named holds the alerts that the request mentions, if it
	// lacked a valid token or was malformed.
	RecordRejected(address string, cause v1.CloseRefusal, named []alert.ID)
	RecordAccepted(address string, id alert.ID)
}

// errWrongCallbackToken has the same status and hint as errNoCallbackToken.
var errWrongCallbackToken = fmt.Errorf("%w, and the one that was sent does not match", errNoCallbackToken)

// recordRejection reports a rejected close request to Deps.Senders. id is zero if none was read. It
// returns the alerts that the request mentions, if it lacked a valid token or was malformed.
func (s *server) recordRejection(w http.ResponseWriter, r *http.Request, id alert.ID, err error) (named []alert.ID) {
	cause := v1.RefusedUnavailable
	switch {
	case errors.Is(err, errMisdirected): // not a fault: a sender that serves several connectors tries each
		return nil
	case errors.Is(err, errWrongCallbackToken):
		cause = v1.RefusedWrongToken
		named = scanAlertIDs(w, r)
	case errors.Is(err, errNoCallbackToken), errors.Is(err, errCloseNotLocal):
		cause = v1.RefusedMissingToken
		named = scanAlertIDs(w, r)
	case errors.Is(err, errForeignPage):
		cause = v1.RefusedForeignPage
	case errors.Is(err, errMalformed):
		cause = v1.RefusedMalformed
		named = []alert.ID{id}
	case errors.Is(err, errTooLarge):
		cause = v1.RefusedTooLarge
	case errors.Is(err, ErrUnknownAlert), errors.Is(err, ErrOtherGroup):
		cause = v1.RefusedUnknownAlert
	case errors.Is(err, ErrOutboxFull):
		cause = v1.RefusedOutboxFull
	}
	// Behind a load balancer, all senders have the balancer's address.
	s.deps.Senders.RecordRejected(hostOf(r.RemoteAddr), cause, named)
	return named
}

// Limits on reading the body of a close request that has no valid token.
const (
	maxUnauthenticatedBytes    = 4 << 10
	unauthenticatedReadTimeout = 2 * time.Second
)

var guidPattern = regexp.MustCompile(`[[:xdigit:]]{8}(-?[[:xdigit:]]{4}){3}-?[[:xdigit:]]{12}`)

// scanAlertIDs returns the GUIDs at the start of the body. It does not parse the JSON, because it
// may read only part of it.
func scanAlertIDs(w http.ResponseWriter, r *http.Request) []alert.ID {
	// This fails only for a writer without a connection, which needs no deadline.
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(unauthenticatedReadTimeout))
	// After a read error, the bytes that have arrived are still searched.
	start, _ := io.ReadAll(io.LimitReader(r.Body, maxUnauthenticatedBytes))
	var ids []alert.ID
	for _, text := range guidPattern.FindAll(start, -1) {
		if id, err := alert.ParseID(string(text)); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}
