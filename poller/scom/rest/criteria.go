package rest

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
)

// Criteria are filter expressions in the syntax of the SDK's MonitoringAlertCriteria. As in
// Microsoft's examples, property names keep their case, and numbers are quoted. Each OR is in
// brackets, because SCOM's web console may append conditions of its own to the expression.

// The formats of dates in criteria. A client tries them in turn (see DateForms). DatesUS is the
// last resort, since a server may swap its day and month.
const (
	DatesISO   = "iso"   // 2026-01-02T03:04:05Z
	DatesSpace = "space" // 2026-01-02 03:04:05
	DatesUS    = "us"    // 01/02/2026 03:04:05, which Moogsoft's connector sends
)

// DateForms returns all date formats in the order in which they are tried, beginning with the given
// format.
func DateForms(first string) []string {
	return append([]string{first},
		slices.DeleteFunc([]string{DatesISO, DatesSpace, DatesUS}, func(f string) bool { return f == first })...)
}

// Criteria returns the filter expression that selects the alerts of the query, ignoring q.IDs,
// q.Group and q.Watchers.
//
// It is not documented whether SCOM understands fractions of a second, so both bounds are rounded
// outwards to whole seconds. Adjacent time ranges thus overlap by up to a second, and never leave a
// gap.
func Criteria(q alert.Query, dateForm string) string {
	var bounds []string
	if q.From != 0 {
		bounds = append(bounds, "(LastModified >= '"+formatCriteriaTime(q.From.Time().Truncate(time.Second), dateForm)+"')")
	}
	if q.To != 0 {
		up := q.To.Time().Add(time.Second - time.Millisecond).Truncate(time.Second)
		bounds = append(bounds, "(LastModified < '"+formatCriteriaTime(up, dateForm)+"')")
	}

	const open = "(ResolutionState <> '255')"
	changed := strings.Join(bounds, " AND ")
	switch {
	case q.Closed:
		return strings.Join(append([]string{"(ResolutionState = '255')"}, bounds...), " AND ")
	case !q.Open && changed == "", q.Open && q.OpenOrChanged && changed == "":
		return "(ResolutionState >= '0')" // matches all alerts
	case !q.Open:
		return changed
	case changed == "":
		return open
	case q.OpenOrChanged:
		return "(" + open + " OR (" + changed + "))"
	}
	return open + " AND " + changed
}

// StateCriteria selects the alerts that entered the resolution state between from and to. Both
// bounds are rounded down to seconds, and a zero bound is omitted.
func StateCriteria(state uint8, from, to alert.Millis, dateForm string) string {
	text := "(ResolutionState = '" + strconv.Itoa(int(state)) + "')"
	if from != 0 {
		text += " AND (TimeResolutionStateLastModified >= '" + formatCriteriaTime(from.Time(), dateForm) + "')"
	}
	if to != 0 {
		text += " AND (TimeResolutionStateLastModified < '" + formatCriteriaTime(to.Time(), dateForm) + "')"
	}
	return text
}

func formatCriteriaTime(t time.Time, form string) string {
	switch form {
	case DatesSpace:
		return t.Format("2006-01-02 15:04:05")
	case DatesUS:
		return t.Format("01/02/2006 15:04:05")
	}
	return t.Format("2006-01-02T15:04:05Z")
}

// WatchersCriteria selects the alerts of all Health Service Watchers, the objects through which
// SCOM monitors its own agents. It can safely be appended with AND to an expression from the
// function Criteria, because such an expression has no OR outside brackets.
const WatchersCriteria = "(MonitoringObjectPath LIKE '" + alert.WatchersPathPrefix + "%" + alert.WatchersPathSuffix + "')"

// NoAlertsCriteria matches no alert. It uses only syntax that Microsoft's examples show.
const NoAlertsCriteria = "(ResolutionState < '0')"

// IDCriteria selects the alerts with these ids that also match extraCriteria, which may be empty.
func IDCriteria(ids []alert.ID, extraCriteria string) string {
	quoted := lists.Map(ids, func(id alert.ID) string { return "'" + id.String() + "'" })
	text := "Id IN (" + strings.Join(quoted, ",") + ")"
	if extraCriteria != "" {
		text = "(" + text + ") AND " + extraCriteria
	}
	return text
}
