package rest

import (
	"encoding/json/v2"
	"maps"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/alert"
)

// PathEvents queries events. Only this program's gateway to SCOM's SDK serves it. SCOM's web
// console does not provide events.
const PathEvents = "/data/event"

// HeaderEvents in a logon request tells the gateway that the session will query events.
const HeaderEvents = "Scomconnector-Events"

// eventColumnNames maps SCOM's name of each event column that this program uses to its column
// constant.
var eventColumnNames = map[string]column{
	"id":                          colID,
	"number":                      colNumber,
	"channel":                     colChannel,
	"publishername":               colPublisher,
	"loggingcomputer":             colPrincipalName,
	"levelid":                     colLevel,
	"user":                        colUser,
	"description":                 colDescription,
	"eventdata":                   colEventData,
	"timeadded":                   colTimeAdded,
	"timegenerated":               colTimeGenerated,
	"monitoringobjectid":          colObjectID,
	"monitoringobjectdisplayname": colObjectDisplayName,
	"monitoringobjectpath":        colObjectPath,
	"monitoringruleid":            colRuleID,
}

var eventColumns = slices.Sorted(maps.Keys(eventColumnNames))

// EventRequest returns the body of a request to PathEvents. group is the id or name of a SCOM group
// of monitored objects, or empty for all events.
func EventRequest(criteria, group string) ([]byte, error) {
	return json.Marshal(struct {
		GroupID  string   `json:"groupId,omitempty"`
		Criteria string   `json:"criteria"`
		Columns  []string `json:"displayColumns"`
	}{group, criteria, eventColumns})
}

// EventCriteria returns the criteria that select the events for q. It compares the time at which
// SCOM added an event, since a computer's clock may be wrong, and its events may arrive hours late.
// Events have no resolution state, so q.Open is ignored.
func EventCriteria(q alert.Query, dateForm string) string {
	if len(q.IDs) > 0 {
		return IDCriteria(q.IDs, "")
	}
	q.Open = false
	q.OpenOrChanged = false
	if q.From == 0 && q.To == 0 {
		return "(Number >= '0')"
	}
	return strings.ReplaceAll(Criteria(q, dateForm), "(LastModified ", "(TimeAdded ")
}

// useEvents switches between decoding events and alerts. A switch clears the cached column names.
func (d *rowDecoder) useEvents(events bool) {
	if d.decodesEvents != events {
		d.decodesEvents = events
		d.cachedNames = d.cachedNames[:0]
	}
}

// bindEventFields points d.textTargets at the fields that receive the text columns of events.
func (d *rowDecoder) bindEventFields() {
	entry := &d.logEntry
	d.textTargets[colChannel] = &entry.Channel
	d.textTargets[colPublisher] = &entry.Publisher
	d.textTargets[colUser] = &entry.User
	d.textTargets[colEventData] = &entry.Data
	d.textTargets[colRuleID] = &entry.RuleID
}

// beginEvent prepares the decoder for a row that is an event. An event has no resolution state, and
// counts as a closed alert.
func (d *rowDecoder) beginEvent() {
	d.logEntry = alert.LogEntry{}
	d.stateErr = nil
	d.alert.LogEntry = &d.logEntry
	d.alert.ResolutionState = alert.StateClosed
	d.alert.Severity = alert.LevelUnknown.Severity()
}

// setEventColumn stores the value of a non-text column that only events have.
func (d *rowDecoder) setEventColumn(col column, v []byte) {
	switch col {
	case colNumber:
		d.logEntry.Number, _ = parseInt(v)
	case colLevel:
		if n, ok := parseInt(v); ok && 0 < n && n <= int64(alert.LevelAuditFailure) {
			d.logEntry.Level = alert.Level(n)
			d.alert.Severity = d.logEntry.Level.Severity()
		}
	case colTimeGenerated:
		if at, ok := parseTime(v); ok && at.After(time.Unix(0, 0)) {
			d.logEntry.Generated = at
		}
	}
}
