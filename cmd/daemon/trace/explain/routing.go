package explain

import (
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/ledger"
)

// withoutRouting drops the lines of the destinations that do not select an alert, if another
// destination does. That is no fault, but how alerts are routed to teams.
func withoutRouting(lines []v1.TracedAlert) []v1.TracedAlert {
	if len(lines) == 0 || lines[0].Fate == v1.TracedHeld { // see lineOrder
		return lines
	}
	return lists.Filter(lines, func(a v1.TracedAlert) bool { return a.Fate != v1.TracedHeld })
}

// hasNoPager reports whether an alert is Critical, and each destination that pages has left it out.
// It is false at a site without such a destination.
func hasNoPager(traces []*alertTrace) bool {
	if len(traces) == 0 || traces[0].facts.Severity != alert.Error || traces[0].stream != streamAlerts || traces[0].id.IsSummary() {
		return false
	}
	pagers := lists.Filter(traces, func(s *alertTrace) bool { return s.dest.Pages })
	others := lists.Filter(pagers, func(s *alertTrace) bool { return !s.isLeftOut() })
	if len(others) == 0 {
		return len(pagers) > 0
	}
	// A pager that was added later does not close the gap. But people are assumed to know of an alert that
	// is older than all pagers.
	wasPaging := func(s *alertTrace) bool { return s.isLeftOut() && s.raisedAt >= s.dest.Floor }
	return slices.ContainsFunc(pagers, wasPaging) && lists.Count(others, (*alertTrace).isSkippedAsOlder) == len(others)
}

// isSkippedAsOlder reports whether FirstStart keeps the alert from the destination.
func (s *alertTrace) isSkippedAsOlder() bool {
	entry := s.Entry(s.dest.Pipeline, s.id)
	isOlder := entry.Baseline.Kind == ledger.BaselineOlder || s.latest.LastModified < s.dest.Floor
	return isOlder && !s.dest.SendsSkipped && !entry.Last.Exists() && s.firstReceipt == nil && s.sendRequest == nil
}

// isLeftOut reports whether the destination's selection has kept the alert from it. Maintenance mode
// does not count, because the alert is sent when that mode ends.
func (s *alertTrace) isLeftOut() bool {
	switch {
	case s.firstReceipt != nil, s.queued, s.sendRequest != nil:
		return false
	case s.lastDecision == nil:
		return s.isOutsideGroups() && !s.Entry(s.dest.Pipeline, s.id).Last.Exists()
	case s.lastDecision.Outcome != alert.OutcomeFiltered:
		return false
	}
	byComputers, conditions := parseFilterReason(s.lastDecision)
	awaitsEndOfMaintenance := !byComputers && onlyMaintenance(conditions)
	return !awaitsEndOfMaintenance && !s.Entry(s.dest.Pipeline, s.id).Last.IsConfirmed()
}

// usualPollTime is how long before its end a poll is assumed to have begun.
const usualPollTime = 30 * time.Second

// isOutsideGroups reports whether a destination that has no entry for the alert would have read it
// by now, if it were in its Groups.
func (s *alertTrace) isOutsideGroups() bool {
	if len(s.dest.Groups) == 0 || s.latest.LastModified < s.dest.Floor {
		return false
	}
	// The cursor moves only with the alerts of the groups, which may be quiet for days.
	hasPolledSince := len(s.allEntries) > 0 && s.dest.LastPoll.Sub(s.allEntries[0].At) > usualPollTime
	return s.raisedAt <= s.dest.Cursor || hasPolledSince && s.blocker(s.dest) == ""
}

// selectsLine reports whether the query's destination and outcome select a line.
func (s *alertTrace) selectsLine(line *v1.TracedAlert) bool {
	switch wanted := s.raw.Destination; {
	case wanted != "" && wanted != line.Destination():
		return false
	case s.raw.What == v1.TracedNoPager:
		return line.NoPager
	case wanted != "" && s.raw.What == "": // most alerts of a site with teams are for other destinations
		return line.Fate != v1.TracedHeld || len(s.words) > 0
	}
	arrived := line.Word == v1.WordDelivered || line.Word == v1.WordReminded
	wantsArrived := arrived && s.raw.What == v1.TracedDelivered
	return wantsArrived || s.matchesOutcome(line.Fate)
}

// maySelectEntry applies the query's severity and destination while the record is searched, so that
// other alerts do not use up the limit on a result.
func (t *tracer) maySelectEntry(e *record.Entry) bool {
	switch {
	case t.raw.Severity != "" && t.raw.Severity != e.Severity.String():
		return false
	case t.raw.What == v1.TracedNoPager:
		return e.Severity == alert.Error
	case t.raw.Destination == "":
		return true
	case t.raw.What == "" && len(t.words) > 0: // the destination may have no entry, and the search must say why
		return true
	case t.raw.What == "" && e.Outcome == alert.OutcomeFiltered:
		return false
	}
	return destinationName(t.currentName(e.Pipeline, e.SettingsVersion)) == t.raw.Destination
}
