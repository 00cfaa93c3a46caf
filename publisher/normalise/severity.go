package normalise

import (
	"fmt"
	"maps"
	"slices"

	"scomconnector/poller/alert"
)

// severityTable is the compiled SeverityMap.
type severityTable struct {
	closed      int
	resolved    int
	hasResolved bool      // if false, a resolved alert gets the severity of an open one
	open        [4][3]int // by SCOM's severity and priority number
}

// defaultSeverities is the default SeverityMap. Error is split by priority, because SCOM's consoles
// rank alerts by both. Unknown is Moogsoft's "minor", so that such an alert is still seen.
// Information is not 0, which would clear the alert.
var defaultSeverities = map[string]int{
	"Closed": 0, "Information": 1, "Warning": 2, "Error+Low": 3, "Error+Normal": 4, "Error+High": 5, "Unknown": 3,
}

// SeverityKeys returns the sorted keys of SeverityMap.
func SeverityKeys() []string {
	keys := slices.AppendSeq([]string{"Resolved"}, maps.Keys(defaultSeverities))
	slices.Sort(keys)
	return keys
}

func compileSeverities(overrides map[string]int) (severityTable, []error) {
	byKey := maps.Clone(defaultSeverities)
	var faults []error
	for _, key := range slices.Sorted(maps.Keys(overrides)) {
		severity := overrides[key]
		if !slices.Contains(SeverityKeys(), key) {
			faults = append(faults, &Fault{Key: "SeverityMap." + key, Err: unknownNameError("key", key, SeverityKeys())})
			continue
		}
		if severity < 0 || severity > 5 {
			faults = append(faults, &Fault{
				Key: "SeverityMap." + key,
				Err: fmt.Errorf("%d is not a severity (accepted: 0-5)", severity),
			})
			continue
		}
		byKey[key] = severity
	}

	table := severityTable{closed: byKey["Closed"]}
	table.resolved, table.hasResolved = byKey["Resolved"]
	for priority := range 3 {
		table.open[alert.SeverityUnknown][priority] = byKey["Unknown"]
		table.open[alert.Information][priority] = byKey["Information"]
		table.open[alert.Warning][priority] = byKey["Warning"]
	}
	table.open[alert.Error] = [3]int{byKey["Error+Low"], byKey["Error+Normal"], byKey["Error+High"]}
	return table, faults
}

// ofEvent returns the severity for a SCOM event, which has no priority and is never closed.
func (s *severityTable) ofEvent(severity alert.Severity) int {
	return s.open[severity][alert.Normal.Number()]
}

// ofState returns the severity of an alert whose resolution state alone decides it.
func (s *severityTable) ofState(a *alert.Alert) (severity int, decided bool) {
	if a.Closed() {
		return s.closed, true
	}
	return s.resolved, s.hasResolved && a.ResolutionState == alert.StateResolved
}

func (s *severityTable) ofAlert(a *alert.Alert) int {
	if severity, decided := s.ofState(a); decided {
		return severity
	}
	severity := a.Severity
	priority := a.Priority.Number()
	if int(severity) >= len(s.open) {
		severity = alert.SeverityUnknown
	}
	return s.open[severity][min(max(priority, 0), 2)]
}
