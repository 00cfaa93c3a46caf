package normalise

import (
	"strconv"

	"scomconnector/poller/alert"
)

// PagerDuty's limits, in characters.
const (
	maxPagerSummary = 1024
	maxPagerKey     = 255
	maxPagerLabel   = 255
)

// encodePagerDuty appends an event of the Events API v2, without the routing key. Its action stands for the alert's state: the
// publisher knows whether there is an incident already, and chooses the requests.
func (n *Normaliser) encodePagerDuty(dst []byte, e *event, a *alert.Alert) []byte {
	dst = appendString(append(dst, `{"event_action":`...), n.pagerAction(e, a))
	dst = appendString(append(dst, `,"dedup_key":`...), n.key(e, maxPagerKey))
	dst = appendFields(append(dst, `,"payload":`...), n.pagerPayload(e, a))
	dst = append(dst[:len(dst)-1], `,"custom_details":`...)
	dst = appendFields(dst, append(n.pagerDetails(e, a), e.mappedFields(MaxEventBytes)...))
	dst = append(dst, `},"client":"SCOM"`...)
	if link := n.link(a); link != "" {
		dst = appendString(append(dst, `,"client_url":`...), link)
		dst = append(appendFields(append(dst, `,"links":[`...), []field{{"href", link}, {"text", "Open in SCOM"}}), ']')
	}
	return append(dst, '}')
}

func (n *Normaliser) pagerAction(e *event, a *alert.Alert) string {
	switch {
	case n.ends(e, a), a != nil && a.ResolutionState == alert.StateResolved:
		return "resolve"
	case a != nil && a.ResolutionState == alert.StateAcknowledged:
		return "acknowledge"
	}
	return "trigger"
}

func (n *Normaliser) pagerPayload(e *event, a *alert.Alert) []field {
	where := " on " + e.host()
	summary, object := clipChars(e.name(a), maxPagerSummary-len(where))+where, ""
	if a == nil { // its name says nothing
		summary = clipChars(summary+": "+oneLine(e.details(a)), maxPagerSummary)
	} else {
		object = a.ObjectDisplayName
	}
	return []field{
		{"summary", summary}, {"source", e.host()}, {"severity", severityWords[e.severity]}, {"timestamp", e.timeAs(isoSeconds)},
		{"class", clipChars(e.name(a), maxPagerLabel)}, {"component", clipChars(object, maxPagerLabel)}, {"group", clipChars(e.text[class], maxPagerLabel)},
	}
}

func (n *Normaliser) pagerDetails(e *event, a *alert.Alert) []field {
	all := []field{{"description", e.details(a)}, {"managementGroup", n.cfg.ManagementGroup}}
	if a == nil || n.cfg.Events {
		return all
	}
	return append(all,
		field{"scomAlertId", e.id.String()}, field{"resolutionState", strconv.Itoa(int(a.ResolutionState))},
		field{"path", e.text[path]}, field{"owner", e.text[owner]}, field{"ticketId", e.text[ticketID]},
	)
}
