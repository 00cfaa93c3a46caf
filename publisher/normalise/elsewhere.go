package normalise

import (
	"cmp"
	"strconv"

	"scomconnector/poller/alert"
)

// The events of destinations that are no LAM. Mapping has changed e already, so it works for them, too.

// apexSeverities are Moogsoft's severities in the words of its cloud.
var apexSeverities = [...]string{"clear", "unknown", "warning", "minor", "major", "critical"}

// maxApexText is the longest source and description that APEX AIOps accepts.
const maxApexText = 32_500

// encodeApex appends an event of APEX AIOps. Its tags are flat, and all of them are text.
func (n *Normaliser) encodeApex(dst []byte, e *event, a *alert.Alert) []byte {
	dst = appendString(append(dst, `{"source":`...), clip(cmp.Or(e.text[source], "unknown"), maxApexText))
	dst = appendString(append(dst, `,"check":`...), cmp.Or(e.text[typ], "SCOM alert"))
	dst = appendString(append(dst, `,"severity":`...), apexSeverities[e.severity])
	dst = appendString(append(dst, `,"description":`...), clip(cmp.Or(e.wholeDescription(), "no description"), maxApexText))
	dst = n.appendSignature(append(dst, `,"deduplication_key":`...), e)
	dst = strconv.AppendInt(append(dst, `,"time":`...), e.agentTime, 10)
	dst = appendString(append(dst, `,"manager":`...), e.text[manager])
	dst = appendString(append(dst, `,"manager_id":`...), e.text[agentLocation])
	dst = appendString(append(dst, `,"class":`...), e.text[class])
	dst = appendString(append(dst, `,"tags":{"connector":`...), n.cfg.ConnectorAddress)
	dst = appendString(append(dst, `,"node":`...), n.cfg.Node)
	if a != nil && n.cfg.Events {
		dst = appendEntryTags(dst, e, a)
	} else if a != nil {
		dst = appendExternalID(append(dst, `,"scomAlertId":`...), e)
		if !a.LastModified.IsZero() { // null would be no text
			dst = appendTime(append(dst, `,"lastModified":`...), a.LastModified)
		}
		dst = append(strconv.AppendInt(append(dst, `,"resolutionState":"`...), int64(a.ResolutionState), 10), '"')
		dst = appendString(append(dst, `,"scomSeverity":`...), a.Severity.String())
		dst = appendString(append(dst, `,"path":`...), e.text[path])
		dst = appendString(append(dst, `,"owner":`...), e.text[owner])
		dst = appendString(append(dst, `,"ticketId":`...), e.text[ticketID])
	}
	for _, c := range e.custom {
		dst = append(appendString(append(dst, ','), c.name), ':')
		dst = appendString(dst, c.text+unquoted(c.raw))
	}
	return append(dst, "}}"...)
}

// encodeRow appends a row of Azure's table ScomAlerts_CL. Without an alert it is an empty one, which is
// never stored.
func (n *Normaliser) encodeRow(dst []byte, e *event, a *alert.Alert) []byte {
	if a == nil {
		return append(dst, "{}"...)
	}
	if n.cfg.Events {
		return n.encodeEntryRow(dst, e, a)
	}
	dst = appendTime(append(dst, `{"LastModified":`...), a.LastModified)
	dst = appendTime(append(dst, `,"TimeRaised":`...), a.TimeAdded)
	dst = append(e.id.Append(append(dst, `,"AlertId":"`...)), '"')
	dst = appendString(append(dst, `,"AlertName":`...), e.text[typ])
	dst = appendString(append(dst, `,"Description":`...), e.ownDescription(a.Name))
	dst = appendString(append(dst, `,"Severity":`...), a.Severity.String())
	dst = strconv.AppendInt(append(dst, `,"Priority":`...), int64(a.Priority.Number()), 10)
	dst = strconv.AppendInt(append(dst, `,"ResolutionState":`...), int64(a.ResolutionState), 10)
	dst = appendString(append(dst, `,"Category":`...), e.text[class])
	dst = appendString(append(dst, `,"Computer":`...), e.text[source])
	dst = appendString(append(dst, `,"Path":`...), e.text[path])
	dst = appendString(append(dst, `,"ManagementGroup":`...), n.cfg.ManagementGroup)
	dst = strconv.AppendInt(append(dst, `,"RepeatCount":`...), a.RepeatCount, 10)
	dst = appendString(append(dst, `,"Owner":`...), e.text[owner])
	dst = appendString(append(dst, `,"TicketId":`...), e.text[ticketID])
	dst = strconv.AppendBool(append(dst, `,"IsMonitorAlert":`...), a.IsMonitorAlert)
	dst = strconv.AppendBool(append(dst, `,"InMaintenance":`...), a.InMaintenance)
	dst = appendString(append(dst, `,"Node":`...), n.cfg.Node)
	dst = appendString(append(dst, `,"Details":{"ObjectId":`...), e.text[sourceID])
	dst = appendString(append(dst, `,"Object":`...), a.ObjectDisplayName)
	return e.endRow(dst)
}

// endRow ends a row with what Mapping adds to its Details.
func (e *event) endRow(dst []byte) []byte {
	for _, c := range e.custom {
		dst = append(appendString(append(dst, ','), c.name), ':')
		dst = c.appendValue(dst)
	}
	return append(e.appendNotes(dst), "}}"...)
}

// wholeDescription is the name and SCOM's text, as Moogsoft gets them.
func (e *event) wholeDescription() string {
	if e.text[description] != "" && e.tail != "" {
		return e.text[description] + ": " + e.tail
	}
	return e.text[description] + e.tail
}

// ownDescription is SCOM's text alone, where the name has a column of its own, unless Mapping has
// another one.
func (e *event) ownDescription(name string) string {
	if e.tail != "" || e.text[description] == name {
		return e.tail
	}
	return e.text[description]
}

// unquoted is raw JSON as text: a time is a string already.
func unquoted(raw string) string {
	if len(raw) > 1 && raw[0] == '"' {
		return raw[1 : len(raw)-1]
	}
	return raw
}
