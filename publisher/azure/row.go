package azure

import (
	"strconv"

	"scomconnector/publisher/normalise"
)

// Shape formats an event as a table row.
var Shape = &normalise.Shape{
	Append:       appendRow,
	OmittedTexts: []int{normalise.TextAgentLocation, normalise.TextAgent, normalise.TextManager},
	HasNotes:     true,
	KeyField:     "AlertId",
	NameField:    "AlertName",
	HostField:    "Computer",
	ObjectField:  "Details.Object",
	PathField:    "Path",
	FixedKey:     true,
	AlertsOnly:   true,
}

// appendRow appends a row for the table ScomAlerts_CL, or for ScomEvents_CL if e is one of SCOM's
// events. The connector's own events, which have no alert, become an empty row that is never
// stored.
func appendRow(dst []byte, e *normalise.Event) []byte {
	a := e.Alert
	if a == nil {
		return append(dst, "{}"...)
	}
	if e.Config().ForSCOMEvents {
		return appendEntryRow(dst, e)
	}
	dst = normalise.AppendTime(append(dst, `{"LastModified":`...), a.LastModified)
	dst = normalise.AppendTime(append(dst, `,"TimeRaised":`...), a.TimeAdded)
	dst = append(e.ID.Append(append(dst, `,"AlertId":"`...)), '"')
	dst = normalise.AppendString(append(dst, `,"AlertName":`...), e.Text[normalise.TextType])
	dst = normalise.AppendString(append(dst, `,"Description":`...), e.DescriptionWithoutName(a.Name))
	dst = normalise.AppendString(append(dst, `,"Severity":`...), a.Severity.String())
	dst = strconv.AppendInt(append(dst, `,"Priority":`...), int64(a.Priority.Number()), 10)
	dst = strconv.AppendInt(append(dst, `,"ResolutionState":`...), int64(a.ResolutionState), 10)
	dst = normalise.AppendString(append(dst, `,"Category":`...), e.Text[normalise.TextClass])
	dst = normalise.AppendString(append(dst, `,"Computer":`...), e.Text[normalise.TextSource])
	dst = normalise.AppendString(append(dst, `,"Path":`...), e.Text[normalise.TextPath])
	dst = normalise.AppendString(append(dst, `,"ManagementGroup":`...), e.Config().ManagementGroup)
	dst = strconv.AppendInt(append(dst, `,"RepeatCount":`...), a.RepeatCount, 10)
	dst = normalise.AppendString(append(dst, `,"Owner":`...), e.Text[normalise.TextOwner])
	dst = normalise.AppendString(append(dst, `,"TicketId":`...), e.Text[normalise.TextTicketID])
	dst = strconv.AppendBool(append(dst, `,"IsMonitorAlert":`...), a.IsMonitorAlert)
	dst = strconv.AppendBool(append(dst, `,"InMaintenance":`...), a.InMaintenance)
	dst = normalise.AppendString(append(dst, `,"Node":`...), e.Config().Node)
	dst = normalise.AppendString(append(dst, `,"Details":{"ObjectId":`...), e.Text[normalise.TextSourceID])
	dst = normalise.AppendString(append(dst, `,"Object":`...), e.Text[normalise.TextObject])
	dst = e.AppendUnlessMapped(dst, "Link", e.Link())
	return append(e.AppendNotes(e.AppendCustom(dst)), "}}"...)
}

// appendEntryRow appends a row for the table ScomEvents_CL.
func appendEntryRow(dst []byte, e *normalise.Event) []byte {
	entry := normalise.LogEntryOf(e.Alert)
	dst = normalise.AppendTime(append(dst, `{"TimeAdded":`...), e.Alert.LastModified)
	dst = normalise.AppendTime(append(dst, `,"TimeLogged":`...), entry.Generated)
	dst = append(e.ID.Append(append(dst, `,"EventId":"`...)), '"')
	dst = strconv.AppendInt(append(dst, `,"Number":`...), entry.Number, 10)
	dst = normalise.AppendString(append(dst, `,"Source":`...),
		normalise.ClipEscaped(entry.Publisher, normalise.MaxLabelLength))
	dst = normalise.AppendString(append(dst, `,"Channel":`...), e.Text[normalise.TextClass])
	dst = normalise.AppendString(append(dst, `,"Level":`...), entry.Level.String())
	dst = normalise.AppendString(append(dst, `,"Description":`...), e.DescriptionWithoutName(normalise.EventName(entry)))
	dst = normalise.AppendString(append(dst, `,"Computer":`...), e.Text[normalise.TextSource])
	dst = normalise.AppendString(append(dst, `,"User":`...), normalise.ClipEscaped(entry.User, normalise.MaxLabelLength))
	dst = normalise.AppendString(append(dst, `,"Path":`...), e.Text[normalise.TextPath])
	dst = normalise.AppendString(append(dst, `,"ManagementGroup":`...), e.Config().ManagementGroup)
	dst = normalise.AppendString(append(dst, `,"Node":`...), e.Config().Node)
	dst = normalise.AppendString(append(dst, `,"Details":{"ObjectId":`...), e.Text[normalise.TextSourceID])
	dst = normalise.AppendString(append(dst, `,"Object":`...), e.Text[normalise.TextObject])
	dst = normalise.AppendString(append(dst, `,"RuleId":`...), entry.RuleID)
	dst = normalise.AppendString(append(dst, `,"Data":`...), e.Text[normalise.TextEventData])
	return append(e.AppendNotes(e.AppendCustom(dst)), "}}"...)
}
