package normalise

import (
	"cmp"
	"strconv"
	"time"

	"scomconnector/poller/alert"
)

// Events of SCOM's, which rules collect from logs. They have no state: nothing closes them, so their
// signature need not name one, and Moogsoft folds those that say the same.

// EventPrefix begins the external_id of an event of SCOM's.
const EventPrefix = "event::"

// maxLabel bounds channel, source and user where an event names them next to its own fields.
const maxLabel = 512

// entryFields is what an expression sees of an event.
type entryFields struct {
	ID              string    `expr:"id"`
	Number          int       `expr:"number"`
	Channel         string    `expr:"channel"`
	Source          string    `expr:"source"`
	Level           string    `expr:"level"`
	User            string    `expr:"user"`
	Description     string    `expr:"description"`
	Data            string    `expr:"data"`
	Host            string    `expr:"host"`
	Computer        string    `expr:"computer"`
	ObjectID        string    `expr:"objectId"`
	DisplayName     string    `expr:"displayName"`
	Path            string    `expr:"path"`
	RuleID          string    `expr:"ruleId"`
	ManagementGroup string    `expr:"managementGroup"`
	TimeAdded       time.Time `expr:"timeAdded"`
	TimeGenerated   time.Time `expr:"timeGenerated"`

	budget *budget
}

type entryMappingFields struct {
	entryFields
	Event eventFields `expr:"event"`
}

// noEntry is that of an alert without one, which no answer of SCOM's has.
var noEntry alert.LogEntry

func entryOf(a *alert.Alert) *alert.LogEntry {
	if a.Logged == nil {
		return &noEntry
	}
	return a.Logged
}

func entryFieldsOf(a *alert.Alert, host, group string) entryFields {
	l := entryOf(a)
	return entryFields{
		ID: a.ID.String(), Number: int(l.Number), Channel: l.Channel, Source: l.Publisher, Level: l.Level.String(), User: l.User,
		Description: a.Description, Data: l.Data, Host: host, Computer: a.PrincipalName, ObjectID: a.ObjectID, DisplayName: a.ObjectDisplayName,
		Path: a.ObjectPath, RuleID: l.RuleID, ManagementGroup: group, TimeAdded: a.LastModified.UTC(), TimeGenerated: l.Generated.UTC(),
	}
}

// EventName is what people call an event: its source and number.
func EventName(l *alert.LogEntry) string {
	return cmp.Or(l.Publisher, "event") + " " + strconv.FormatInt(l.Number, 10)
}

// eventOfEntry is the event without a mapping.
func (n *Normaliser) eventOfEntry(a *alert.Alert) event {
	l := entryOf(a)
	host, rule := hostOf(a)
	name := EventName(l)
	at := l.Generated
	if at.IsZero() {
		at = a.LastModified
	}
	e := event{id: a.ID, hostRule: rule, severity: n.severity.ofEvent(a.Severity), agentTime: unixSeconds(at), tail: a.Description}
	number := strconv.FormatInt(l.Number, 10)
	e.text = [texts]string{
		signature:  bounded(n.signature + EventPrefix + l.Channel + "::" + l.Publisher + "::" + number + "::" + host),
		externalID: EventPrefix + a.ID.String(), source: host, sourceID: a.ObjectID, manager: "SCOM", agent: "SCOM",
		agentLocation: n.cfg.ManagementGroup, class: l.Channel, typ: name, description: name, path: a.ObjectPath, eventData: l.Data,
	}
	return e
}

// encodeEntry appends custom_info.scomEvent.
func (n *Normaliser) encodeEntry(dst []byte, e *event, a *alert.Alert) []byte {
	l := entryOf(a)
	dst = appendTime(append(dst, `,"scomEvent":{"timeAdded":`...), a.LastModified)
	dst = appendTime(append(dst, `,"timeGenerated":`...), l.Generated)
	dst = strconv.AppendInt(append(dst, `,"number":`...), l.Number, 10)
	dst = appendString(append(dst, `,"source":`...), clip(l.Publisher, maxLabel))
	dst = appendString(append(dst, `,"channel":`...), clip(l.Channel, maxLabel))
	dst = append(append(append(dst, `,"level":"`...), l.Level.String()...), '"')
	dst = appendOrNull(append(dst, `,"user":`...), clip(l.User, maxLabel))
	dst = appendString(append(dst, `,"path":`...), e.text[path])
	dst = append(append(append(dst, `,"hostRule":"`...), e.hostRule...), '"')
	dst = appendString(append(dst, `,"managementGroup":`...), n.cfg.ManagementGroup)
	dst = appendOrNull(append(dst, `,"ruleId":`...), l.RuleID)
	dst = appendOrNull(append(dst, `,"data":`...), e.text[eventData])
	return append(e.appendNotes(dst), '}')
}

// appendEntryTags appends the tags of an event in APEX AIOps.
func appendEntryTags(dst []byte, e *event, a *alert.Alert) []byte {
	l := entryOf(a)
	dst = appendExternalID(append(dst, `,"scomEventId":`...), e)
	if !a.LastModified.IsZero() {
		dst = appendTime(append(dst, `,"timeAdded":`...), a.LastModified)
	}
	dst = append(strconv.AppendInt(append(dst, `,"number":"`...), l.Number, 10), '"')
	dst = appendString(append(dst, `,"level":`...), l.Level.String())
	dst = appendString(append(dst, `,"user":`...), clip(l.User, maxLabel))
	return appendString(append(dst, `,"path":`...), e.text[path])
}

// encodeEntryRow appends a row of Azure's table ScomEvents_CL.
func (n *Normaliser) encodeEntryRow(dst []byte, e *event, a *alert.Alert) []byte {
	l := entryOf(a)
	dst = appendTime(append(dst, `{"TimeAdded":`...), a.LastModified)
	dst = appendTime(append(dst, `,"TimeLogged":`...), l.Generated)
	dst = append(e.id.Append(append(dst, `,"EventId":"`...)), '"')
	dst = strconv.AppendInt(append(dst, `,"Number":`...), l.Number, 10)
	dst = appendString(append(dst, `,"Source":`...), clip(l.Publisher, maxLabel))
	dst = appendString(append(dst, `,"Channel":`...), e.text[class])
	dst = appendString(append(dst, `,"Level":`...), l.Level.String())
	dst = appendString(append(dst, `,"Description":`...), e.ownDescription(EventName(l)))
	dst = appendString(append(dst, `,"Computer":`...), e.text[source])
	dst = appendString(append(dst, `,"User":`...), clip(l.User, maxLabel))
	dst = appendString(append(dst, `,"Path":`...), e.text[path])
	dst = appendString(append(dst, `,"ManagementGroup":`...), n.cfg.ManagementGroup)
	dst = appendString(append(dst, `,"Node":`...), n.cfg.Node)
	dst = appendString(append(dst, `,"Details":{"ObjectId":`...), e.text[sourceID])
	dst = appendString(append(dst, `,"Object":`...), a.ObjectDisplayName)
	dst = appendString(append(dst, `,"RuleId":`...), l.RuleID)
	dst = appendString(append(dst, `,"Data":`...), e.text[eventData])
	return e.endRow(dst)
}
