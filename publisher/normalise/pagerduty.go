package normalise

import (
	"strconv"
	"time"

	"scomconnector/poller/alert"
)

// PagerDuty is an event of the Events API v2.
var PagerDuty = &Shape{Append: encodePagerDuty, KeyField: "dedup_key", ForPeople: true}

// PagerDuty's limits, in characters.
const (
	maxPagerSummary = 1024
	maxPagerKey     = 255
	maxPagerLabel   = 255
)

// encodePagerDuty appends an event of the Events API v2, without the routing key. Its action stands for the alert's state: the
// publisher knows whether there is an incident already, and chooses the requests.
func encodePagerDuty(dst []byte, e *Event) []byte {
	dst = AppendString(append(dst, `{"event_action":`...), pagerAction(e))
	dst = AppendString(append(dst, `,"dedup_key":`...), e.Key(maxPagerKey))
	dst = AppendFields(append(dst, `,"payload":`...), pagerPayload(e))
	dst = append(dst[:len(dst)-1], `,"custom_details":`...)
	dst = AppendFields(dst, append(pagerDetails(e), e.MappedFields(MaxEventBytes)...))
	dst = append(dst, `},"client":"SCOM"`...)
	if link := e.Link(); link != "" {
		dst = AppendString(append(dst, `,"client_url":`...), link)
		dst = append(AppendFields(append(dst, `,"links":[`...), []Field{{"href", link}, {"text", "Open in SCOM"}}), ']')
	}
	return append(dst, '}')
}

func pagerAction(e *Event) string {
	switch {
	case e.Ends(), e.Alert != nil && e.Alert.ResolutionState == alert.StateResolved:
		return "resolve"
	case e.Alert != nil && e.Alert.ResolutionState == alert.StateAcknowledged:
		return "acknowledge"
	}
	return "trigger"
}

func pagerPayload(e *Event) []Field {
	where := " on " + e.Host()
	summary, object := ClipChars(e.Name(), maxPagerSummary-len(where))+where, ""
	if e.Alert == nil { // its name says nothing
		summary = ClipChars(summary+": "+OneLine(e.Details()), maxPagerSummary)
	} else {
		object = e.Alert.ObjectDisplayName
	}
	return []Field{
		{"summary", summary}, {"source", e.Host()}, {"severity", e.SeverityWord()}, {"timestamp", e.TimeAs(time.RFC3339)},
		{"class", ClipChars(e.Name(), maxPagerLabel)}, {"component", ClipChars(object, maxPagerLabel)}, {"group", ClipChars(e.Text[Class], maxPagerLabel)},
	}
}

func pagerDetails(e *Event) []Field {
	all := []Field{{"description", e.Details()}, {"managementGroup", e.Config().ManagementGroup}}
	if e.Alert == nil || e.Config().Events {
		return all
	}
	return append(all,
		Field{"scomAlertId", e.ID.String()}, Field{"resolutionState", strconv.Itoa(int(e.Alert.ResolutionState))},
		Field{"path", e.Text[Path]}, Field{"owner", e.Text[Owner]}, Field{"ticketId", e.Text[TicketID]},
	)
}
