package v1

import (
	"strings"
	"time"
)

// RefusedSender is a client address whose close requests were rejected.
type RefusedSender struct {
	Address string `json:"address"`
	Count   int    `json:"count"` // rejected requests
	// Node and Cause describe the rejection that set Blocked, or else the last rejection.
	Node  string       `json:"node"`
	Cause CloseRefusal `json:"cause"`
	Last  time.Time    `json:"last"` // time of the last rejection
	// Blocked is set if the client has named an open alert without the right token, and none of its
	// requests was accepted since. This degrades the status. While the nodes' callback tokens
	// differ, only a request that Node accepts clears Blocked.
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
	// The request names another management group, or CloseUnknownIds rejects it.
	RefusedUnknownAlert CloseRefusal = "unknown_alert"
	RefusedOutboxFull   CloseRefusal = "outbox_full"
	RefusedUnavailable  CloseRefusal = "unavailable" // there is no leader, or the node is busy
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
