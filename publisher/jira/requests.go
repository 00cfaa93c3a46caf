package jira

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/url"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/publisher"
)

// Jira keeps one open alert for each alias in the whole site. Another create with that alias only
// raises a counter: it pages no other team, and changes neither the priority nor the text. So an
// alias is the event's signature, followed by the team's mark, and by criticalSuffix while the alert
// is Critical.

const (
	markLength     = len("::1a2b3c4d")
	criticalSuffix = "::critical"
	maxSignature   = maxAlias - markLength - len(criticalSuffix)
)

// teamMark returns the part of an alias that distinguishes the integration with this key. It needs
// no stored state, survives a rename, and does not reveal the key.
func teamMark(key string) string {
	sum := sha256.Sum256([]byte("alias " + key))
	return ("::" + hex.EncodeToString(sum[:]))[:markLength]
}

// CountFitting implements publisher.Composer.
func (k kind) CountFitting([]alert.Event) int { return 1 }

// Compose implements publisher.Composer.
func (k kind) Compose(events []alert.Event) []publisher.Request {
	e := &events[0]
	var fields map[string]json.RawMessage
	var signature string
	if json.Unmarshal(e.Body, &fields) != nil || json.Unmarshal(fields["alias"], &signature) != nil {
		// The event was parked while the destination had another Type; let Jira report the error.
		return []publisher.Request{{Body: e.Body}}
	}

	// An alarm, or a stored event, has no severity in SCOM.
	isUrgent := e.Facts.Severity == alert.SeverityUnknown && string(fields["priority"]) == `"P1"`
	alias, otherAlias := signature+k.mark, signature+k.mark+criticalSuffix
	isCritical := isUrgent || e.Facts.Severity == alert.Error
	if isCritical {
		alias, otherAlias = otherAlias, alias
	}
	fields["alias"] = publisher.CompactJSON(alias)
	body := publisher.CompactJSON(fields)
	requestsFor := func(action string, aliases ...string) []publisher.Request {
		return lists.Map(aliases, func(alias string) publisher.Request {
			return publisher.Request{Body: body, Subpath: "/" + url.PathEscape(alias) + "/" + action + "?identifierType=alias"}
		})
	}

	// The alert may be open under any of these aliases: a fall in severity changes nothing at Jira,
	// and a webhook or the previous release may have opened it under the bare signature.
	possible := []string{alias, otherAlias, signature}
	create := []publisher.Request{{Body: body}}
	isNewlyAcknowledged := e.State == alert.StateAcknowledged && e.PreviousState != e.State
	switch {
	case e.Kind == publisher.KindTest, e.Kind == alert.KindProbe:
		return requestsFor("close", alias)
	case publisher.IsClose(e):
		return requestsFor("close", possible...)
	case e.Escalated && isCritical: // the page comes first, so that a failure leaves an open alert
		return append(create, requestsFor("close", otherAlias)...)
	case e.Pages, !e.IsUpdate && !isNewlyAcknowledged:
		return create
	case !e.IsUpdate:
		return append(create, requestsFor("acknowledge", alias)...)
	case isNewlyAcknowledged:
		return requestsFor("acknowledge", possible...)
	}
	return nil
}
