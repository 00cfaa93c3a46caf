package jira

import (
	"encoding/json"
	"net/url"
	"slices"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/publisher"
)

// Jira keeps one open alert for each alias in the whole site. Another create with that alias only
// raises a counter: it pages no other team, and changes neither the priority nor the text. So an
// alias is SIGNATURE::RECEIVER::SEVERITY. RECEIVER is the checksum of the address and the key, which
// survives a rename.

const maxSignature = maxAlias - len("::1a2b3c4d::critical")

var severityNames = map[alert.Severity]string{alert.Information: "info", alert.Warning: "warning", alert.Error: "critical"}

// aliasesOf returns an alias for each receiver and severity.
func aliasesOf(signature string, receivers []string, severities ...alert.Severity) (aliases []string) {
	for _, receiver := range receivers {
		for _, severity := range severities {
			aliases = append(aliases, signature+"::"+receiver+"::"+severityNames[severity])
		}
	}
	return aliases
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

	severity := severityOf(e, fields)
	own := []string{k.receiver}
	current := aliasesOf(signature, own, severity)
	fields["alias"] = publisher.CompactJSON(current[0])
	body := publisher.CompactJSON(fields)
	requestsFor := func(action string, aliases ...[]string) []publisher.Request {
		return lists.Map(slices.Concat(aliases...), func(alias string) publisher.Request {
			return publisher.Request{Body: body, Subpath: "/" + url.PathEscape(alias) + "/" + action + "?identifierType=alias"}
		})
	}

	// A fall in severity changes nothing at Jira, so the alert may be open with any severity. Only
	// Information is ruled out where possible, because each alias costs a request.
	severities := []alert.Severity{alert.Warning, alert.Error}
	if e.Kind == "" && min(severity, e.PreviousSeverity) <= alert.Information {
		severities = append(severities, alert.Information)
	}
	// A webhook or the previous release may have opened the alert under the bare signature.
	possible := append(aliasesOf(signature, own, severities...), signature)
	// A new key may belong to another team, which must be paged, or to the same team, which must not
	// keep a copy that never closes.
	former := aliasesOf(signature, e.FormerReceivers, severities...)
	var outranked []string
	if e.Escalated {
		outranked = aliasesOf(signature, own, lists.Filter(severities, func(s alert.Severity) bool { return s < severity })...)
	}

	// The create comes first, so that a failure leaves an open alert.
	replace := append([]publisher.Request{{Body: body}}, requestsFor("close", outranked, former)...)
	isNewlyAcknowledged := e.State == alert.StateAcknowledged && e.PreviousState != e.State
	switch {
	case e.Kind == publisher.KindTest, e.Kind == alert.KindProbe:
		return requestsFor("close", current)
	case publisher.IsClose(e):
		return requestsFor("close", former, possible)
	case e.Pages, !e.IsUpdate && !isNewlyAcknowledged:
		return replace
	case !e.IsUpdate:
		return append(replace, requestsFor("acknowledge", current)...)
	case isNewlyAcknowledged:
		return requestsFor("acknowledge", possible)
	}
	return nil
}

// severityOf returns the severity in SCOM. An alarm or a stored event has none, so its priority decides.
func severityOf(e *alert.Event, fields map[string]json.RawMessage) alert.Severity {
	switch {
	case e.Facts.Severity != alert.SeverityUnknown:
		return e.Facts.Severity
	case string(fields["priority"]) == `"P1"`:
		return alert.Error
	}
	return alert.Warning
}
