package normalise

import (
	"cmp"
	"strconv"
	"time"

	"scomconnector/poller/alert"
)

// This file converts SCOM's events, which are the log entries that SCOM's rules collect. They have
// no state and are never closed. So their signature need not identify a single entry, and Moogsoft
// merges entries with the same channel, source, number and host.

// EventIDPrefix begins the external_id of a SCOM event.
const EventIDPrefix = "event::"

// MaxLabelLength limits the channel, source and user of a SCOM event, in bytes, where they are sent
// as additional fields.
const MaxLabelLength = 512

// entryFields is the environment of a Filter on SCOM events.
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
}

// entryMappingFields is the environment of a Mapping on SCOM events.
type entryMappingFields struct {
	entryFields
	Event eventFields `expr:"event"`
}

// emptyLogEntry stands in for a missing LogEntry. Events that come from SCOM always have one.
var emptyLogEntry alert.LogEntry

// LogEntryOf returns the log entry of a SCOM event. It never returns nil.
func LogEntryOf(a *alert.Alert) *alert.LogEntry {
	if a.LogEntry == nil {
		return &emptyLogEntry
	}
	return a.LogEntry
}

func entryFieldsOf(a *alert.Alert, host, group string) entryFields {
	entry := LogEntryOf(a)
	return entryFields{
		ID:              a.ID.String(),
		Number:          int(entry.Number),
		Channel:         entry.Channel,
		Source:          entry.Publisher,
		Level:           entry.Level.String(),
		User:            entry.User,
		Description:     a.Description,
		Data:            entry.Data,
		Host:            host,
		Computer:        a.PrincipalName,
		ObjectID:        a.ObjectID,
		DisplayName:     a.ObjectDisplayName,
		Path:            a.ObjectPath,
		RuleID:          entry.RuleID,
		ManagementGroup: group,
		TimeAdded:       a.LastModified.UTC(),
		TimeGenerated:   entry.Generated.UTC(),
	}
}

// EventName returns the usual name of a SCOM event: its source and number.
func EventName(entry *alert.LogEntry) string {
	return cmp.Or(entry.Publisher, "event") + " " + strconv.FormatInt(entry.Number, 10)
}

// defaultLogEvent builds the Event for a SCOM event, before Mapping is applied.
func (n *Normaliser) defaultLogEvent(a *alert.Alert) Event {
	entry := LogEntryOf(a)
	host, rule := rawHostOf(a)
	name := EventName(entry)
	eventTime := entry.Generated
	if eventTime.IsZero() {
		eventTime = a.LastModified
	}

	e := Event{
		normaliser:      n,
		Alert:           a,
		ID:              a.ID,
		hostRule:        rule,
		Severity:        n.severities.ofEvent(a.Severity),
		AgentTime:       unixSeconds(eventTime),
		descriptionTail: a.Description,
	}
	number := strconv.FormatInt(entry.Number, 10)
	e.Text = [textCount]string{
		TextSignature: boundedSignature(n.signaturePrefix + EventIDPrefix + entry.Channel + "::" + entry.Publisher +
			"::" + number + "::" + host),
		TextExternalID:    EventIDPrefix + a.ID.String(),
		TextSource:        host,
		TextSourceID:      a.ObjectID,
		TextManager:       "SCOM",
		TextAgent:         "SCOM",
		TextAgentLocation: n.cfg.ManagementGroup,
		TextClass:         entry.Channel,
		TextType:          name,
		TextDescription:   name,
		TextPath:          a.ObjectPath,
		TextObject:        objectName(a),
		TextEventData:     entry.Data,
	}
	return e
}

// appendLogEntry appends custom_info.scomEvent.
func appendLogEntry(dst []byte, e *Event) []byte {
	entry := LogEntryOf(e.Alert)
	dst = AppendTime(append(dst, `,"scomEvent":{"timeAdded":`...), e.Alert.LastModified)
	dst = AppendTime(append(dst, `,"timeGenerated":`...), entry.Generated)
	dst = strconv.AppendInt(append(dst, `,"number":`...), entry.Number, 10)
	dst = AppendString(append(dst, `,"source":`...), ClipEscaped(entry.Publisher, MaxLabelLength))
	dst = AppendString(append(dst, `,"channel":`...), ClipEscaped(entry.Channel, MaxLabelLength))
	dst = append(append(append(dst, `,"level":"`...), entry.Level.String()...), '"')
	dst = appendOrNull(append(dst, `,"user":`...), ClipEscaped(entry.User, MaxLabelLength))
	dst = AppendString(append(dst, `,"path":`...), e.Text[TextPath])
	dst = append(append(append(dst, `,"hostRule":"`...), e.hostRule...), '"')
	dst = AppendString(append(dst, `,"managementGroup":`...), e.normaliser.cfg.ManagementGroup)
	dst = appendOrNull(append(dst, `,"ruleId":`...), entry.RuleID)
	dst = appendOrNull(append(dst, `,"data":`...), e.Text[TextEventData])
	dst = appendOrNull(append(dst, `,"object":`...), e.Text[TextObject])
	return append(e.AppendNotes(dst), '}')
}
