package normalise

import (
	"strconv"
	"time"

	"scomconnector/poller/alert"
)

// ServiceNow's limits, in characters.
const (
	maxNowLabel = 100
	maxNowText  = 4000 // of description, and of additional_info
	maxNowKey   = 1024
	maxNowValue = 1000 // ours, of one value in additional_info
)

// encodeServiceNow appends a record of Event Management.
func (n *Normaliser) encodeServiceNow(dst []byte, e *event, a *alert.Alert) []byte {
	severity, state := 6-e.severity, "New" // 1 is its worst
	if n.ends(e, a) || e.severity == 0 || a != nil && a.ResolutionState == alert.StateResolved {
		severity, state = 0, "Closing"
	}
	object := ""
	if a != nil {
		object = a.ObjectDisplayName
	}
	label := func(s string) string { return clipChars(s, maxNowLabel) }
	return appendFields(dst, []field{
		{"node", label(e.host())}, {"metric_name", label(e.name(a))}, {"source", label(e.text[manager])}, {"event_class", label(e.text[agentLocation])},
		{"resource", label(object)}, {"type", label(e.text[class])}, {"message_key", n.key(e, maxNowKey)},
		{"severity", strconv.Itoa(severity)}, {"resolution_state", state}, {"description", clipChars(e.wholeDescription(), maxNowText)},
		{"time_of_event", e.timeAs(time.DateTime)}, {"additional_info", n.additionalInfo(e, a)},
	})
}

// additionalInfo is a text of JSON. ServiceNow would cut a longer one and then not understand it, so fields that do not fit are left out.
func (n *Normaliser) additionalInfo(e *event, a *alert.Alert) string {
	var all []field
	if a != nil && !n.cfg.Events {
		all = []field{
			{"scomAlertId", e.id.String()}, {"scomLink", n.link(a)}, {"scomSeverity", a.Severity.String()},
			{"resolutionState", strconv.Itoa(int(a.ResolutionState))}, {"lastModified", unquoted(string(appendTime(nil, a.LastModified)))},
			{"path", clipChars(e.text[path], maxNowValue)}, {"owner", e.text[owner]}, {"ticketId", e.text[ticketID]},
		}
	}
	all = append(all, e.mappedFields(maxNowValue)...)
	for {
		if info := string(appendFields(nil, all)); clipChars(info, maxNowText) == info {
			return info
		}
		all = all[:len(all)-1]
	}
}
