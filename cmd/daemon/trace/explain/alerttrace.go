package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/publisher/normalise"
)

// alertHistory is the data about one alert that all destinations share.
type alertHistory struct {
	id            alert.ID
	stream        string
	allEntries    []record.Entry // of all pipelines, under their current names, oldest first
	closeRequests []record.Entry // they belong to no destination
	facts         alert.Facts    // of the newest version that has a name or host
	newest        alert.Version  // the newest version that SCOM has returned
	raisedAt      alert.Millis
	object        string // the last known object, since a leader of an earlier release records none
}

// alertTrace explains what happened to one alert at one destination. It produces one line of the
// result.
type alertTrace struct {
	*tracer
	*alertHistory
	dest          Destination
	entries       []record.Entry // this destination's entries, oldest first
	firstReceipt  *record.Entry
	newestReceipt *record.Entry // the receipt of the newest accepted version
	lastDecision  *record.Entry // the last entry about the newest version that has entries
	sendRequest   *record.Entry // an operator's request to send the alert, if it has no result yet
	queued        bool          // a version without a receipt is in the pipeline's queue
	awaitsLookup  bool          // the queued version waits for the look-up of its rule
	// alertHistory.newest, a newer queued version, or this pipeline's close of a vanished alert.
	latest alert.Version

	// explainOutcome sets these.
	reason   string // why the destination lacks the alert, as a short clause; empty if unknown
	excluded bool   // a filter, FirstStart, a mute or an acknowledgement keeps it from being sent
}

// linesFor returns an alert's lines that the query selects, the most urgent first. With
// AllDestinations, the alert's other lines follow.
func (t *tracer) linesFor(a record.Alert, lookup LookupResult) []v1.TracedAlert {
	traces := t.tracesFor(a, lookup)
	if t.raw.Open && slices.ContainsFunc(traces, (*alertTrace).isNotOpen) {
		return nil
	}
	if len(traces) > 0 && t.raw.Severity != "" && t.raw.Severity != traces[0].facts.Severity.String() {
		return nil
	}

	noPager := hasNoPager(traces)
	link := ""
	if t.WebConsole != "" && !a.ID.IsSummary() {
		link = normalise.AlertLink(t.WebConsole, a.ID)
	}
	lines := make([]v1.TracedAlert, 0, len(traces))
	var others []v1.TracedAlert
	for _, s := range traces {
		line := s.buildLine()
		if s.stream == streamAlerts {
			line.Link = link
		}
		line.NoPager = noPager
		if s.selectsLine(&line) {
			lines = append(lines, line)
		} else {
			others = append(others, line)
		}
	}
	if len(lines) == 0 {
		return nil
	}

	slices.SortStableFunc(lines, func(a, b v1.TracedAlert) int { return rankIn(lineOrder, &a) - rankIn(lineOrder, &b) })
	if _, byID := t.alertID(); byID && streamOf(lines[0].Pipeline) == streamAlerts {
		details := t.lookUpDetails(a.ID)
		lines[0].About = human.Join("; ", lines[0].About, describeRule(details))
		lines[0].Description = details.Description
	}
	if t.raw.AllDestinations {
		return append(lines, others...)
	}
	return lines
}

// lookUpDetails queries SCOM for an alert's rule and description, which the record does not keep.
// The search does not wait for a SCOM that is down.
func (t *tracer) lookUpDetails(id alert.ID) LookupResult {
	if t.Leaderless ||
		slices.ContainsFunc(t.DownServers, func(n v1.NextTry) bool { return n.What == v1.TrySCOM && !n.OnlyGroups }) {
		return LookupResult{}
	}
	return t.LookupWithRule(id)
}

// describeRule names an alert's rule and management pack by the fields of a Filter.
func describeRule(lookup LookupResult) string {
	switch w := lookup.Workflow; {
	case w != nil && w.ManagementPack+w.RuleName+w.Rule == "":
		return "SCOM does not show its rule"
	case w != nil:
		return fmt.Sprintf("managementPack %q, ruleName %q, rule %q", w.ManagementPack, w.RuleName, w.Rule)
	case lookup.FailureReason != "":
		return withReason("its rule was not looked up", lookup.FailureReason)
	}
	return ""
}

// tracesFor returns an alert's trace for each configured destination of its stream, and for each
// removed destination that has entries.
func (t *tracer) tracesFor(a record.Alert, lookup LookupResult) []*alertTrace {
	history := t.newAlertHistory(a, lookup)
	destinations := t.destinationsOf(history.stream)
	for _, e := range history.allEntries {
		if !slices.ContainsFunc(destinations, func(d Destination) bool { return d.Pipeline == e.Pipeline }) {
			destinations = append(destinations, Destination{Pipeline: e.Pipeline, removed: len(t.Destinations) > 0})
		}
	}

	traces := lists.Map(destinations, func(d Destination) *alertTrace { return t.newAlertTrace(history, d) })
	if a.ID.IsSummary() { // it belongs to one destination
		return lists.Filter(traces, func(s *alertTrace) bool { return len(s.entries) > 0 || s.queued })
	}
	return traces
}

// newAlertHistory combines an alert's entries with its queued changes, its pending close requests
// and SCOM's current version, if that was looked up.
func (t *tracer) newAlertHistory(a record.Alert, lookup LookupResult) *alertHistory {
	history := &alertHistory{id: a.ID, stream: streamAlerts, allEntries: make([]record.Entry, 0, len(a.Entries))}
	history.observeVersion(lookup.Version, lookup.Facts)

	lastByPipeline := map[string]*record.Entry{}
	// replaced holds the versions that were superseded by a version with an earlier time. A slow
	// destination may still get them afterwards.
	var replaced []alert.Version
	for i, e := range a.Entries {
		if e.Outcome == alert.OutcomeClosed || e.Outcome == alert.OutcomeCloseRejected {
			history.closeRequests = append(history.closeRequests, e)
			continue
		}
		e.Pipeline = t.currentName(e.Pipeline, e.SettingsVersion)
		history.allEntries = append(history.allEntries, e)
		history.stream = streamOf(e.Pipeline)
		if e.Outcome != alert.OutcomeSendRequested { // a send request has its own time in place of a version
			if before := lastByPipeline[e.Pipeline]; before != nil && followsClockSetBack(&e, before) {
				history.newest = alert.Version{}
				replaced = append(replaced, before.Version)
			}
			lastByPipeline[e.Pipeline] = &a.Entries[i]
			if !slices.Contains(replaced, e.Version) {
				history.observeVersion(e.Version, e.Facts)
			}
		}
	}

	for i := range t.Waiting {
		if w := &t.Waiting[i]; w.Version.ID == a.ID {
			history.stream = streamOf(w.Pipeline)
			history.observeVersion(w.Version, w.Facts)
		}
	}
	for i := range t.CloseRequests {
		if t.CloseRequests[i].ID == a.ID {
			history.closeRequests = append(history.closeRequests, t.CloseRequests[i])
		}
	}
	return history
}

// followsClockSetBack reports whether e is the later version although it has the earlier time. A
// pipeline accepts such a row only if SCOM still returns it after two minutes, which means that
// SCOM's clock was set back. Here it is enough that e was read a minute or more after before.
func followsClockSetBack(e, before *record.Entry) bool {
	return e.LastModified < before.LastModified && e.Outcome != alert.OutcomeFiltered &&
		e.ReadAt.Sub(cmp.Or(before.ReadAt, before.At)) >= time.Minute
}

// observeVersion updates the history with a version that SCOM has returned.
func (h *alertHistory) observeVersion(v alert.Version, facts alert.Facts) {
	if facts.Vanished {
		return
	}
	h.raisedAt = cmp.Or(h.raisedAt, facts.RaisedAt)
	h.object = cmp.Or(facts.Object, h.object)
	if v.LastModified < h.newest.LastModified {
		return
	}
	h.newest = v
	if facts.Name != "" || facts.Host != "" {
		h.facts = facts
	}
}

func (t *tracer) newAlertTrace(history *alertHistory, d Destination) *alertTrace {
	s := &alertTrace{tracer: t, alertHistory: history, dest: d, latest: history.newest}
	for i := range history.allEntries {
		if history.allEntries[i].Pipeline == d.Pipeline {
			s.entries = append(s.entries, history.allEntries[i])
		}
	}
	s.findKeyEntries()
	s.applyQueuedChanges()
	return s
}

// findKeyEntries finds the receipts, the last decision and any pending send request among the
// destination's entries.
func (s *alertTrace) findKeyEntries() {
	for i := range s.entries {
		e := &s.entries[i]
		if e.Outcome == alert.OutcomeSendRequested {
			s.sendRequest = e
			continue
		}
		if e.Outcome == alert.OutcomeUnanswered { // it decides nothing
			continue
		}
		filteredOrMuted := e.Outcome == alert.OutcomeFiltered || isMuted(e)
		if !filteredOrMuted {
			s.sendRequest = nil
		}

		if e.IsReceipt() && isAtLeastAsNew(e, s.newestReceipt) {
			s.firstReceipt = cmp.Or(s.firstReceipt, e)
			s.newestReceipt = e
		}

		// After a rewind, a changed Filter or a mute may exclude a version that the destination has.
		newer := isAtLeastAsNew(e, s.lastDecision)
		arrivedAnyway := filteredOrMuted && s.hasReceipt(e.Version)
		if newer && !arrivedAnyway {
			s.lastDecision = e
		}
	}
	if s.lastDecision == nil || s.lastDecision.LastModified < s.latest.LastModified {
		return
	}
	// A Resolved alert whose rule has failed again counts as open at only some destinations.
	isOwnView := s.latest.State != alert.StateClosed && s.lastDecision.LastModified == s.latest.LastModified
	if s.lastDecision.Vanished || isOwnView {
		s.latest = s.lastDecision.Version
	}
}

// isAtLeastAsNew reports whether e is about the same version as other, or a later one. other may be nil.
func isAtLeastAsNew(e, other *record.Entry) bool {
	return other == nil || e.LastModified >= other.LastModified || followsClockSetBack(e, other)
}

// applyQueuedChanges takes into account the alert's versions that wait in the destination's queue.
func (s *alertTrace) applyQueuedChanges() {
	for i := range s.Waiting {
		w := &s.Waiting[i]
		if w.Version.ID != s.id || s.currentName(w.Pipeline, 0) != s.dest.Pipeline || s.hasResponse(w.Version) {
			continue
		}
		s.queued = true
		s.awaitsLookup = s.awaitsLookup || w.AwaitsLookup
		if w.Version.Supersedes(s.latest) {
			s.latest = w.Version
		}
	}
}

// isNotOpen reports whether the trace is about a SCOM event, or an alert that is resolved, closed
// or no longer in SCOM.
func (s *alertTrace) isNotOpen() bool {
	return s.stream == streamEvents || s.latest.State >= alert.StateResolved
}

// matchesOutcome reports whether the query selects a line with this outcome. If the query's time
// range has an end, the outcome at that time matches too.
func (s *alertTrace) matchesOutcome(outcome string) bool {
	wanted := s.raw.What
	isLateDelivery := wanted == v1.TracedDelivered && outcome == v1.TracedLate
	if wanted == "" || wanted == outcome || isLateDelivery {
		return true
	}
	if s.to.IsZero() {
		return false
	}

	for _, e := range slices.Backward(s.entries) {
		if !e.At.Time().After(s.to) {
			hasDelay := wanted != v1.TracedLate || e.Delay > lateThreshold
			return slices.Contains(recordedOutcomes[wanted], e.Outcome) && !e.IsNotFound() && hasDelay
		}
	}
	return false
}

// heading returns a line that only names the alert and the destination.
func (s *alertTrace) heading() v1.TracedAlert {
	line := v1.TracedAlert{
		Alert:    s.id.String(),
		Pipeline: s.dest.Pipeline,
		Removed:  s.dest.removed,
		Name:     v1.OneLine(s.facts.Name),
		Host:     v1.OneLine(s.facts.Host),
		Object:   v1.OneLine(s.object),
		Latest:   tracedVersion(s.latest),
	}
	if s.facts != (alert.Facts{}) {
		line.Severity = s.facts.Severity.String()
	}
	return line
}

// buildLine returns the complete line, with its explanation and timeline.
func (s *alertTrace) buildLine() v1.TracedAlert {
	line := s.heading()
	if !s.omitsDetails {
		line.About = s.describeAlert()
		line.Steps = s.timeline()
	}
	s.explainOutcome(&line)
	if s.pagerGotOnlyResolves() {
		s.explainResolveOnly(&line)
	}

	if s.firstReceipt != nil && !s.pagerGotOnlyResolves() {
		line.ToldAt = s.firstReceipt.At.Time()
	}
	uncertainty := s.setDeliveryStatus(&line)
	line.Why = joinSentences(line.Why, s.describeLastReminder(), s.explainMissingReminder(), uncertainty)
	if s.firstReceipt != nil && (s.firstReceipt.NoWorkflow || s.newestReceipt.NoWorkflow) {
		line.Why = joinSentences(line.Why, noWorkflowText)
	}
	if s.dest.Vanished > 0 && s.firstReceipt != nil && s.latest.State != alert.StateClosed {
		line.Why = joinSentences(line.Why,
			fmt.Sprintf("SCOM no longer shows %d of this destination's open alerts, and this may be one of them.",
				s.dest.Vanished))
	}
	if n := len(s.closeRequests); n > 0 {
		line.Why = joinSentences(line.Why, human.Sentence("Last request: "+s.describeCloseRequest(&s.closeRequests[n-1])))
	}
	if s.dest.removed {
		line.Why = joinSentences(line.Why, "This destination is no longer in the settings.")
		line.Do = ""
	}
	return line
}

// describeAlert returns the severity, priority and state that are shown below the alert's name.
func (s *alertTrace) describeAlert() string {
	if s.facts == (alert.Facts{}) {
		return ""
	}
	if s.stream == streamEvents {
		text := fmt.Sprintf("an event, %s", s.facts.Severity)
		if s.raisedAt != 0 {
			text += ", logged " + s.formatShortTime(s.raisedAt)
		}
		return text
	}

	text := fmt.Sprintf("%s, priority %s", v1.SeverityWord(s.facts.Severity.String()), s.facts.Priority)
	if s.raisedAt != 0 {
		text += ", raised " + s.formatShortTime(s.raisedAt)
	}
	switch {
	case s.newest.State == alert.StateClosed:
		return text + ", closed as of " + s.formatShortTime(s.newest.LastModified)
	case s.latest.State == alert.StateClosed:
		return text + ", no longer in SCOM"
	}
	return text + ", open at the last poll"
}
