package v1

import (
	"strings"
	"time"
)

// RefusedSender is a client address whose close requests were rejected.
type RefusedSender struct {
	Address string `json:"address"`
	Count   int    `json:"count"` // rejected requests
	// Node is the node that rejected a request, and Cause is its reason. They refer to the
	// rejection that set Blocked, or else to the last rejection.
	Node  string       `json:"node"`
	Cause CloseRefusal `json:"cause"`
	Last  time.Time    `json:"last"` // time of the last rejection
	// Blocked is set if the client appears to be a real sender that is locked out: it has named an
	// open alert without the right callback token, and none of its requests was accepted since. The
	// status is then Degraded. While the nodes have different callback tokens, only a request that
	// Node accepts clears Blocked. It also expires an hour after the last rejection.
	Blocked bool `json:"blocked"`
}

// CloseRefusal is the reason why a close request was not accepted. Later releases may add values.
type CloseRefusal string

// The values of CloseRefusal.
const (
	RefusedMissingToken CloseRefusal = "missing_token"
	RefusedWrongToken   CloseRefusal = "wrong_token"
	RefusedForeignPage  CloseRefusal = "foreign_page" // a browser sent the request on behalf of another site
	RefusedMalformed    CloseRefusal = "malformed"
	RefusedTooLarge     CloseRefusal = "too_large"
	// The request names another SCOM management group, or an unknown alert that the setting
	// CloseUnknownIds rejects.
	RefusedUnknownAlert CloseRefusal = "unknown_alert"
	RefusedOutboxFull   CloseRefusal = "outbox_full" // too many requests are already waiting for SCOM
	RefusedUnavailable  CloseRefusal = "unavailable" // any other cause, such as no leader or a busy node
)

// CloseRefusals returns every value of CloseRefusal.
func CloseRefusals() []CloseRefusal {
	return []CloseRefusal{
		RefusedMissingToken, RefusedWrongToken, RefusedForeignPage, RefusedMalformed, RefusedTooLarge, RefusedUnknownAlert,
		RefusedOutboxFull, RefusedUnavailable,
	}
}

// Words returns the cause for display.
func (c CloseRefusal) Words() string { return strings.ReplaceAll(string(c), "_", " ") }
