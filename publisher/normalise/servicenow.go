package normalise

import (
	"strconv"
	"time"

	"scomconnector/poller/alert"
)

// ServiceNow is a record of Event Management.
var ServiceNow = &Shape{Append: encodeServiceNow, KeyField: "message_key", KeepsClose: true, ForPeople: true}

// ServiceNow's limits, in characters.
const (
	maxNowLabel = 100
	maxNowText  = 4000 // of description, and of additional_info
	maxNowKey   = 1024
	maxNowValue = 1000 // ours, of one value in additional_info
)

// encodeServiceNow appends a record of Event Management.
func encodeServiceNow(dst []byte, e *Event) []byte {
	severity, state := 6-e.Severity, "New" // 1 is its worst
	if e.Ends() || e.Severity == 0 || e.Alert != nil && e.Alert.ResolutionState == alert.StateResolved {
		severity, state = 0, "Closing"
	}
	object := ""
	if e.Alert != nil {
		object = e.Alert.ObjectDisplayName
	}
	label := func(s string) string { return ClipChars(s, maxNowLabel) }
	return AppendFields(dst, []Field{
		{"node", label(e.Host())}, {"metric_name", label(e.Name())}, {"source", label(e.Text[Manager])}, {"event_class", label(e.Text[AgentLocation])},
		{"resource", label(object)}, {"type", label(e.Text[Class])}, {"message_key", e.Key(maxNowKey)},
		{"severity", strconv.Itoa(severity)}, {"resolution_state", state}, {"description", ClipChars(e.WholeDescription(), maxNowText)},
		{"time_of_event", e.TimeAs(time.DateTime)}, {"additional_info", additionalInfo(e)},
	})
}

// additionalInfo is a text of JSON. ServiceNow would cut a longer one and then not understand it, so fields that do not fit are left out.
func additionalInfo(e *Event) string {
	var all []Field
	if e.Alert != nil && !e.Config().Events {
		all = []Field{
			{"scomAlertId", e.ID.String()}, {"scomLink", e.Link()}, {"scomSeverity", e.Alert.Severity.String()},
			{"resolutionState", strconv.Itoa(int(e.Alert.ResolutionState))}, {"lastModified", e.LastModified()},
			{"path", ClipChars(e.Text[Path], maxNowValue)}, {"owner", e.Text[Owner]}, {"ticketId", e.Text[TicketID]},
		}
	}
	all = append(all, e.MappedFields(maxNowValue)...)
	for {
		if info := string(AppendFields(nil, all)); ClipChars(info, maxNowText) == info {
			return info
		}
		all = all[:len(all)-1]
	}
}
