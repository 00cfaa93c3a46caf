package normalise

import (
	"cmp"
	"strconv"
)

// The events of destinations that are no LAM. Mapping has changed e already, so it works for them, too.

// Apex is an event of APEX AIOps.
var Apex = &Shape{Append: encodeApex, Omits: []int{SourceID, Agent}, KeyField: "deduplication_key"}

// Row is a row of a table.
var Row = &Shape{Append: encodeRow, Omits: []int{AgentLocation, Agent, Manager}, HasNotes: true, KeyField: "AlertId", FixedKey: true, AlertsOnly: true}

// apexSeverities are Moogsoft's severities in the words of its cloud.
var apexSeverities = [...]string{"clear", "unknown", "warning", "minor", "major", "critical"}

// maxApexText is the longest source and description that APEX AIOps accepts.
const maxApexText = 32_500

// encodeApex appends an event of APEX AIOps. Its tags are flat, and all of them are text.
func encodeApex(dst []byte, e *Event) []byte {
	a := e.Alert
	dst = AppendString(append(dst, `{"source":`...), Clip(cmp.Or(e.Text[Source], "unknown"), maxApexText))
	dst = AppendString(append(dst, `,"check":`...), cmp.Or(e.Text[Type], "SCOM alert"))
	dst = AppendString(append(dst, `,"severity":`...), apexSeverities[e.Severity])
	dst = AppendString(append(dst, `,"description":`...), Clip(cmp.Or(e.WholeDescription(), "no description"), maxApexText))
	dst = e.AppendSignature(append(dst, `,"deduplication_key":`...))
	dst = strconv.AppendInt(append(dst, `,"time":`...), e.AgentTime, 10)
	dst = AppendString(append(dst, `,"manager":`...), e.Text[Manager])
	dst = AppendString(append(dst, `,"manager_id":`...), e.Text[AgentLocation])
	dst = AppendString(append(dst, `,"class":`...), e.Text[Class])
	dst = AppendString(append(dst, `,"tags":{"connector":`...), e.Config().ConnectorAddress)
	dst = AppendString(append(dst, `,"node":`...), e.Config().Node)
	if a != nil && e.Config().Events {
		dst = appendEntryTags(dst, e)
	} else if a != nil {
		dst = e.AppendExternalID(append(dst, `,"scomAlertId":`...))
		if !a.LastModified.IsZero() { // null would be no text
			dst = AppendTime(append(dst, `,"lastModified":`...), a.LastModified)
		}
		dst = append(strconv.AppendInt(append(dst, `,"resolutionState":"`...), int64(a.ResolutionState), 10), '"')
		dst = AppendString(append(dst, `,"scomSeverity":`...), a.Severity.String())
		dst = AppendString(append(dst, `,"path":`...), e.Text[Path])
		dst = AppendString(append(dst, `,"owner":`...), e.Text[Owner])
		dst = AppendString(append(dst, `,"ticketId":`...), e.Text[TicketID])
	}
	for _, c := range e.Custom {
		dst = append(AppendString(append(dst, ','), c.Name), ':')
		dst = AppendString(dst, c.Text())
	}
	return append(dst, "}}"...)
}

// encodeRow appends a row of Azure's table ScomAlerts_CL. Without an alert it is an empty one, which is
// never stored.
func encodeRow(dst []byte, e *Event) []byte {
	a := e.Alert
	if a == nil {
		return append(dst, "{}"...)
	}
	if e.Config().Events {
		return appendEntryRow(dst, e)
	}
	dst = AppendTime(append(dst, `{"LastModified":`...), a.LastModified)
	dst = AppendTime(append(dst, `,"TimeRaised":`...), a.TimeAdded)
	dst = append(e.ID.Append(append(dst, `,"AlertId":"`...)), '"')
	dst = AppendString(append(dst, `,"AlertName":`...), e.Text[Type])
	dst = AppendString(append(dst, `,"Description":`...), e.OwnDescription(a.Name))
	dst = AppendString(append(dst, `,"Severity":`...), a.Severity.String())
	dst = strconv.AppendInt(append(dst, `,"Priority":`...), int64(a.Priority.Number()), 10)
	dst = strconv.AppendInt(append(dst, `,"ResolutionState":`...), int64(a.ResolutionState), 10)
	dst = AppendString(append(dst, `,"Category":`...), e.Text[Class])
	dst = AppendString(append(dst, `,"Computer":`...), e.Text[Source])
	dst = AppendString(append(dst, `,"Path":`...), e.Text[Path])
	dst = AppendString(append(dst, `,"ManagementGroup":`...), e.Config().ManagementGroup)
	dst = strconv.AppendInt(append(dst, `,"RepeatCount":`...), a.RepeatCount, 10)
	dst = AppendString(append(dst, `,"Owner":`...), e.Text[Owner])
	dst = AppendString(append(dst, `,"TicketId":`...), e.Text[TicketID])
	dst = strconv.AppendBool(append(dst, `,"IsMonitorAlert":`...), a.IsMonitorAlert)
	dst = strconv.AppendBool(append(dst, `,"InMaintenance":`...), a.InMaintenance)
	dst = AppendString(append(dst, `,"Node":`...), e.Config().Node)
	dst = AppendString(append(dst, `,"Details":{"ObjectId":`...), e.Text[SourceID])
	dst = AppendString(append(dst, `,"Object":`...), a.ObjectDisplayName)
	return append(e.AppendNotes(e.AppendCustom(dst)), "}}"...)
}

// appendEntryTags appends the tags of an event in APEX AIOps.
func appendEntryTags(dst []byte, e *Event) []byte {
	l := EntryOf(e.Alert)
	dst = e.AppendExternalID(append(dst, `,"scomEventId":`...))
	if !e.Alert.LastModified.IsZero() {
		dst = AppendTime(append(dst, `,"timeAdded":`...), e.Alert.LastModified)
	}
	dst = append(strconv.AppendInt(append(dst, `,"number":"`...), l.Number, 10), '"')
	dst = AppendString(append(dst, `,"level":`...), l.Level.String())
	dst = AppendString(append(dst, `,"user":`...), Clip(l.User, MaxLabel))
	return AppendString(append(dst, `,"path":`...), e.Text[Path])
}

// appendEntryRow appends a row of Azure's table ScomEvents_CL.
func appendEntryRow(dst []byte, e *Event) []byte {
	l := EntryOf(e.Alert)
	dst = AppendTime(append(dst, `{"TimeAdded":`...), e.Alert.LastModified)
	dst = AppendTime(append(dst, `,"TimeLogged":`...), l.Generated)
	dst = append(e.ID.Append(append(dst, `,"EventId":"`...)), '"')
	dst = strconv.AppendInt(append(dst, `,"Number":`...), l.Number, 10)
	dst = AppendString(append(dst, `,"Source":`...), Clip(l.Publisher, MaxLabel))
	dst = AppendString(append(dst, `,"Channel":`...), e.Text[Class])
	dst = AppendString(append(dst, `,"Level":`...), l.Level.String())
	dst = AppendString(append(dst, `,"Description":`...), e.OwnDescription(EventName(l)))
	dst = AppendString(append(dst, `,"Computer":`...), e.Text[Source])
	dst = AppendString(append(dst, `,"User":`...), Clip(l.User, MaxLabel))
	dst = AppendString(append(dst, `,"Path":`...), e.Text[Path])
	dst = AppendString(append(dst, `,"ManagementGroup":`...), e.Config().ManagementGroup)
	dst = AppendString(append(dst, `,"Node":`...), e.Config().Node)
	dst = AppendString(append(dst, `,"Details":{"ObjectId":`...), e.Text[SourceID])
	dst = AppendString(append(dst, `,"Object":`...), e.Alert.ObjectDisplayName)
	dst = AppendString(append(dst, `,"RuleId":`...), l.RuleID)
	dst = AppendString(append(dst, `,"Data":`...), e.Text[EventData])
	return append(e.AppendNotes(e.AppendCustom(dst)), "}}"...)
}
