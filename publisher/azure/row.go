package azure

import (
	"strconv"

	"scomconnector/publisher/normalise"
)

// Shape is a row of a table.
var Shape = &normalise.Shape{
	Append: appendRow, Omits: []int{normalise.AgentLocation, normalise.Agent, normalise.Manager}, HasNotes: true,
	KeyField: "AlertId", NameField: "AlertName", HostField: "Computer", ObjectField: "Details.Object", PathField: "Path", FixedKey: true, AlertsOnly: true,
}

// appendRow appends a row of Azure's table ScomAlerts_CL. Without an alert it is an empty one, which is
// never stored.
func appendRow(dst []byte, e *normalise.Event) []byte {
	a := e.Alert
	if a == nil {
		return append(dst, "{}"...)
	}
	if e.Config().Events {
		return appendEntryRow(dst, e)
	}
	dst = normalise.AppendTime(append(dst, `{"LastModified":`...), a.LastModified)
	dst = normalise.AppendTime(append(dst, `,"TimeRaised":`...), a.TimeAdded)
	dst = append(e.ID.Append(append(dst, `,"AlertId":"`...)), '"')
	dst = normalise.AppendString(append(dst, `,"AlertName":`...), e.Text[normalise.Type])
	dst = normalise.AppendString(append(dst, `,"Description":`...), e.OwnDescription(a.Name))
	dst = normalise.AppendString(append(dst, `,"Severity":`...), a.Severity.String())
	dst = strconv.AppendInt(append(dst, `,"Priority":`...), int64(a.Priority.Number()), 10)
	dst = strconv.AppendInt(append(dst, `,"ResolutionState":`...), int64(a.ResolutionState), 10)
	dst = normalise.AppendString(append(dst, `,"Category":`...), e.Text[normalise.Class])
	dst = normalise.AppendString(append(dst, `,"Computer":`...), e.Text[normalise.Source])
	dst = normalise.AppendString(append(dst, `,"Path":`...), e.Text[normalise.Path])
	dst = normalise.AppendString(append(dst, `,"ManagementGroup":`...), e.Config().ManagementGroup)
	dst = strconv.AppendInt(append(dst, `,"RepeatCount":`...), a.RepeatCount, 10)
	dst = normalise.AppendString(append(dst, `,"Owner":`...), e.Text[normalise.Owner])
	dst = normalise.AppendString(append(dst, `,"TicketId":`...), e.Text[normalise.TicketID])
	dst = strconv.AppendBool(append(dst, `,"IsMonitorAlert":`...), a.IsMonitorAlert)
	dst = strconv.AppendBool(append(dst, `,"InMaintenance":`...), a.InMaintenance)
	dst = normalise.AppendString(append(dst, `,"Node":`...), e.Config().Node)
	dst = normalise.AppendString(append(dst, `,"Details":{"ObjectId":`...), e.Text[normalise.SourceID])
	dst = normalise.AppendString(append(dst, `,"Object":`...), e.Text[normalise.Object])
	dst = e.AppendUnlessMapped(dst, "Link", e.Link())
	return append(e.AppendNotes(e.AppendCustom(dst)), "}}"...)
}

// appendEntryRow appends a row of Azure's table ScomEvents_CL.
func appendEntryRow(dst []byte, e *normalise.Event) []byte {
	l := normalise.EntryOf(e.Alert)
	dst = normalise.AppendTime(append(dst, `{"TimeAdded":`...), e.Alert.LastModified)
	dst = normalise.AppendTime(append(dst, `,"TimeLogged":`...), l.Generated)
	dst = append(e.ID.Append(append(dst, `,"EventId":"`...)), '"')
	dst = strconv.AppendInt(append(dst, `,"Number":`...), l.Number, 10)
	dst = normalise.AppendString(append(dst, `,"Source":`...), normalise.Clip(l.Publisher, normalise.MaxLabel))
	dst = normalise.AppendString(append(dst, `,"Channel":`...), e.Text[normalise.Class])
	dst = normalise.AppendString(append(dst, `,"Level":`...), l.Level.String())
	dst = normalise.AppendString(append(dst, `,"Description":`...), e.OwnDescription(normalise.EventName(l)))
	dst = normalise.AppendString(append(dst, `,"Computer":`...), e.Text[normalise.Source])
	dst = normalise.AppendString(append(dst, `,"User":`...), normalise.Clip(l.User, normalise.MaxLabel))
	dst = normalise.AppendString(append(dst, `,"Path":`...), e.Text[normalise.Path])
	dst = normalise.AppendString(append(dst, `,"ManagementGroup":`...), e.Config().ManagementGroup)
	dst = normalise.AppendString(append(dst, `,"Node":`...), e.Config().Node)
	dst = normalise.AppendString(append(dst, `,"Details":{"ObjectId":`...), e.Text[normalise.SourceID])
	dst = normalise.AppendString(append(dst, `,"Object":`...), e.Text[normalise.Object])
	dst = normalise.AppendString(append(dst, `,"RuleId":`...), l.RuleID)
	dst = normalise.AppendString(append(dst, `,"Data":`...), e.Text[normalise.EventData])
	return append(e.AppendNotes(e.AppendCustom(dst)), "}}"...)
}
