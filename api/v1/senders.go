package v1

import (
	"strings"
	"time"
)

// RefusedSender is an address whose close requests were refused.
type RefusedSender struct {
	Address string `json:"address"`
	Count   int    `json:"count"`
	// Node and Cause are those of the refusal that has blocked it, or else of the last one.
	Node  string       `json:"node"`
	Cause CloseRefusal `json:"cause"`
	Last  time.Time    `json:"last"`
	// Blocked: it has named an open alert without the right token, and no request of it was accepted since. The status is degraded.
	// While the nodes' callback tokens differ, only a request that Node has accepted counts.
	Blocked bool `json:"blocked"`
}

// CloseRefusal is why a close request was not accepted. More may be added.
type CloseRefusal string

// The causes.
const (
	RefusedMissingToken CloseRefusal = "missing_token"
	RefusedWrongToken   CloseRefusal = "wrong_token"
	RefusedForeignPage  CloseRefusal = "foreign_page" // a browser sent it for another site
	RefusedMalformed    CloseRefusal = "malformed"
	RefusedTooLarge     CloseRefusal = "too_large"
	RefusedUnknownAlert CloseRefusal = "unknown_alert" // it names another management group, or CloseUnknownIds refuses it
	RefusedOutboxFull   CloseRefusal = "outbox_full"
	RefusedUnavailable  CloseRefusal = "unavailable" // there is no leader, or the node is busy
)

// CloseRefusals are all causes.
func CloseRefusals() []CloseRefusal {
	return []CloseRefusal{
		RefusedMissingToken, RefusedWrongToken, RefusedForeignPage, RefusedMalformed, RefusedTooLarge, RefusedUnknownAlert, RefusedOutboxFull, RefusedUnavailable,
	}
}

// Words is the cause for people.
func (c CloseRefusal) Words() string { return strings.ReplaceAll(string(c), "_", " ") }
