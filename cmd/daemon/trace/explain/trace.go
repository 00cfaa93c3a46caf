// Package explain explains what happened to alerts, in sentences that the pages and the command line
// share. Package trace calls it with the results of a search in the record. Start with trace.go.
//
// ParseQuery parses a typed search, and Explain returns one line for each alert and destination. A
// line first states whether the alert was delivered (confirmation.go). A delivery is confirmed only
// by a receipt, which is a recorded acceptance by the destination. Without one it is unconfirmed
// if a post got no response or the record has a gap since the alert was raised, and otherwise denied.
//
// The cause (causes.go) comes from a recorded entry, or from the current state and settings of a
// pipeline. It is never a guess, and is stated before any uncertainty.
package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// maxListedAlerts limits the alerts in a result. Each comes with all its lines.
const maxListedAlerts = 20

// SearchFunc searches the record.
type SearchFunc func(record.Query) record.SearchResult

// tracer holds one query and the data from which its result is built.
type tracer struct {
	Query
	Inputs
	found record.SearchResult
	// omitsDetails leaves out the costly texts of lines, while the alerts are only ranked and counted.
	// A search can find 500 alerts at 32 destinations, and lists few of them.
	omitsDetails bool
}

// Explain runs a search, and explains what happened to each alert that it finds.
func Explain(q Query, inputs Inputs, search SearchFunc) v1.Trace {
	t := &tracer{Query: q, Inputs: inputs}
	t.find(search)
	result := v1.Trace{
		Query:    q.raw.Text,
		Now:      t.describeBlockers(),
		Alerts:   []v1.TracedAlert{},
		Since:    t.found.Coverage.Since.UTC(),
		Searched: t.describeCoverage(),
	}
	if id, _ := t.alertID(); id.IsSummary() {
		result.Summarised = t.Summarised(id)
	}

	t.omitsDetails = len(t.found.Alerts) > maxListedAlerts
	var alerts [][]v1.TracedAlert
	for _, a := range t.found.Alerts {
		if lines := t.linesFor(a, LookupResult{}); len(lines) > 0 {
			alerts = append(alerts, lines)
		}
	}
	if len(alerts) == 0 {
		t.explainNoMatch(search, &result)
		result.Summary = joinSentences(result.Summary, t.openSearchNote())
		return result
	}

	slices.SortStableFunc(alerts, func(a, b []v1.TracedAlert) int {
		return rankIn(alertOrder, &a[0]) - rankIn(alertOrder, &b[0])
	})
	listed := alerts[:min(len(alerts), maxListedAlerts)]
	if t.omitsDetails {
		t.addDetails(listed)
	}
	result.Summary = joinSentences(t.summarize(alerts), t.openSearchNote())
	result.Searched = joinSentences(result.Searched, t.skippedAlertsNote())
	result.Alerts = slices.Concat(listed...)
	result.More = len(alerts) - len(listed)
	return result
}

// addDetails replaces the lines of each alert by complete lines.
func (t *tracer) addDetails(alerts [][]v1.TracedAlert) {
	t.omitsDetails = false
	for _, a := range t.found.Alerts {
		id := a.ID.String()
		if i := slices.IndexFunc(alerts, func(lines []v1.TracedAlert) bool { return lines[0].Alert == id }); i >= 0 {
			alerts[i] = t.linesFor(a, LookupResult{})
		}
	}
}

// find searches the record for the query's alerts. If the query admits waiting alerts, it includes
// the queued alerts that have no entry yet.
func (t *tracer) find(search SearchFunc) {
	query := t.recordQuery()
	query.Where = t.maySelectEntry
	wantsWaiting := t.raw.What == v1.TracedWaiting
	if wantsWaiting || t.raw.What == "" {
		for _, w := range t.Waiting {
			if query.To == 0 || w.Version.LastModified <= query.To {
				query.ExtraIDs = append(query.ExtraIDs, w.Version.ID)
			}
		}
	}

	t.found = search(query)
	found := &t.found
	if len(query.ExtraIDs) > 0 && t.MoreWaiting {
		found.Truncated = true
	}
	if !wantsWaiting || len(t.Destinations) < 2 {
		return
	}

	// The changes that one destination has not read yet appear only in the entries of the others.
	slowest := slices.MinFunc(t.Destinations, func(a, b Destination) int { return cmp.Compare(a.Cursor, b.Cursor) })
	query.From = max(query.From, slowest.Cursor)
	query.Outcomes = nil
	query.ExtraIDs = nil
	query.Where = nil
	more := search(query)
	for _, a := range more.Alerts {
		if !slices.ContainsFunc(found.Alerts, func(b record.Alert) bool { return a.ID == b.ID }) {
			found.Alerts = append(found.Alerts, a)
		}
	}
	found.Truncated = found.Truncated || more.Truncated
	found.StoppedAt = max(found.StoppedAt, more.StoppedAt)
	found.CorruptBlocks = max(found.CorruptBlocks, more.CorruptBlocks)
}

// alertOrder is the order of a result's alerts, by the outcome of their first line. Outcomes that
// need attention come first.
var alertOrder = []string{v1.TracedNoPager, v1.TracedParked, v1.TracedWaiting, v1.TracedMuted, v1.TracedSummarised,
	v1.TracedHeld, skippedOpen, v1.TracedLate, v1.TracedDelivered, v1.TracedQuiet, v1.TracedNone}

// lineOrder is the order of one alert's lines. A Filter that excludes the alert comes after the
// destinations that select it, because that is how alerts are routed to teams.
var lineOrder = []string{v1.TracedParked, v1.TracedWaiting, v1.TracedMuted, v1.TracedSummarised, skippedOpen,
	v1.TracedLate, v1.TracedDelivered, v1.TracedQuiet, v1.TracedHeld, v1.TracedNone}

// skippedOpen stands in these orders for an alert that was skipped, and is still open.
const skippedOpen = "skipped"

// rankIn returns the line's position in the order. A removed destination comes last.
func rankIn(order []string, line *v1.TracedAlert) int {
	switch {
	case line.Removed:
		return len(order)
	case line.NoPager && slices.Contains(order, v1.TracedNoPager):
		return slices.Index(order, v1.TracedNoPager)
	case line.Fate == v1.TracedNone && line.Do != "":
		return slices.Index(order, skippedOpen)
	}
	return slices.Index(order, line.Fate)
}

// summarize returns the sentences above the result. They count each alert once, by the worst of its
// lines.
func (t *tracer) summarize(alerts [][]v1.TracedAlert) string {
	text := countAlerts(len(alerts), t.found.Truncated) + t.matchingPhrase() + "."
	if t.raw.What != "" || t.raw.Destination != "" { // the lines of other destinations are left out
		return text
	}
	if n := lists.Count(alerts, func(lines []v1.TracedAlert) bool { return lines[0].NoPager }); n > 0 {
		text += " No pager selects " + human.Count(n, "Critical alert", "Critical alerts") + "."
	}

	undelivered := slices.DeleteFunc(slices.Clone(withoutRouting(alerts[0])), func(a v1.TracedAlert) bool {
		return a.Removed || a.Delivery == v1.DeliveryConfirmed
	})
	if len(alerts) == 1 && len(undelivered) == 1 && undelivered[0].Delivery == v1.DeliveryNone {
		return joinSentences(text, undelivered[0].Answer)
	}

	deliveredTo := "Moogsoft"
	notSentTo := "Moogsoft"
	var unpaged, denied, summarised, filtered, unconfirmed, outdated int
	isRouted := false
	for _, all := range alerts {
		configured := all[:lists.Count(all, func(a v1.TracedAlert) bool { return !a.Removed })] // see rankIn
		lines := withoutRouting(configured)
		isRouted = isRouted || len(lines) < len(configured)
		anyLine := func(matches func(v1.TracedAlert) bool) bool {
			return slices.ContainsFunc(lines, matches)
		}
		if slices.ContainsFunc(configured, func(a v1.TracedAlert) bool { return !t.isMoogsoft(a.Pipeline) }) {
			deliveredTo = "all destinations"
			notSentTo = "one or more destinations"
		}
		switch {
		case len(lines) == 0:
			return text // the alert's stream has no destination any more
		case anyLine(func(a v1.TracedAlert) bool { return a.Word == wordResolveOnly }):
			unpaged++
		case anyLine(func(a v1.TracedAlert) bool { return a.Delivery == v1.DeliveryNone && a.Fate != v1.TracedSummarised }):
			denied++
		case anyLine(func(a v1.TracedAlert) bool { return a.Fate == v1.TracedSummarised }):
			summarised++
		case anyLine(func(a v1.TracedAlert) bool {
			return a.Delivery == v1.DeliveryUnconfirmed && a.Fate == v1.TracedHeld
		}) &&
			!anyLine(func(a v1.TracedAlert) bool { return a.Delivery == v1.DeliveryUnconfirmed && a.Fate != v1.TracedHeld }):
			filtered++
		case anyLine(func(a v1.TracedAlert) bool { return a.Delivery == v1.DeliveryUnconfirmed }):
			unconfirmed++
		case anyLine(func(a v1.TracedAlert) bool {
			return a.LatestDelivery != v1.DeliveryConfirmed && a.Fate != v1.TracedQuiet
		}):
			outdated++
		}
	}

	if isRouted {
		deliveredTo = "each destination that selects " + human.Plural(len(alerts), "it", "them")
	}

	subjectFor := func(n int) string {
		if len(alerts) == 1 {
			return "It was"
		}
		return human.Count(n, "was", "were")
	}

	if denied > 0 {
		text += " " + subjectFor(denied) + " not sent to " + notSentTo + "."
	}
	if summarised > 0 {
		text += " " + subjectFor(summarised) + " held back for a summary."
	}
	if unpaged > 0 {
		text += " No page is recorded for " + human.Count(unpaged, "alert", "alerts") + ", only the resolve."
	}
	if filtered > 0 {
		where := " for at least one destination"
		if len(alerts[0]) == 1 {
			where = ""
		}
		text += " " + subjectFor(filtered) + " filtered out" + where + "."
	}
	if unconfirmed > 0 {
		text += " Delivery is unconfirmed for " + human.Count(unconfirmed, "alert", "alerts") + "."
	}
	if outdated > 0 {
		text += " The last change of " + human.Count(outdated, "alert", "alerts") + " is not known to be delivered."
	}
	switch {
	case unpaged+denied+summarised+filtered+unconfirmed+outdated > 0:
	case len(alerts) > 1 && !t.found.Truncated:
		text += " All were delivered to " + deliveredTo + "."
	default:
		text += " " + subjectFor(len(alerts)) + " delivered to " + deliveredTo + "."
	}
	return text
}

// describeCoverage names the nodes whose records were searched, and any gaps.
func (t *tracer) describeCoverage() string {
	found := &t.found
	text := fmt.Sprintf("Searched: %s, at %s %s.", human.List(found.Coverage.Nodes, "and"),
		t.formatTime(alert.MillisOf(found.Coverage.Until)), t.now.Format("MST"))
	return joinSentences(text, t.describeGaps())
}

// describeGaps describes the parts of the record that were not searched, or returns "".
func (t *tracer) describeGaps() string {
	found := &t.found
	text := ""
	for _, m := range t.Missing {
		text += " Missing: the record of " + m.Node
		if !m.After.IsZero() {
			text += " after " + t.formatTime(alert.MillisOf(m.After))
		}
		text += "."
	}
	if found.StoppedAt != 0 {
		text += " Searched back to " + found.StoppedAt.Time().In(t.zone).Format("2 January, 15:04") +
			". For older alerts, narrow the search or add a time."
	}
	if found.CorruptBlocks > 0 {
		text += " " + human.Count(found.CorruptBlocks, "damaged part", "damaged parts") + " of the record could not be read."
	}
	return strings.TrimSpace(text)
}

// maxBlockers limits the destinations that describeBlockers names.
const maxBlockers = 3

// describeBlockers explains why the newest changes may be missing from the result, or returns "".
func (t *tracer) describeBlockers() string {
	var blockers []string
	for _, d := range t.Destinations {
		if text := t.blocker(d); text != "" && !slices.Contains(blockers, text) {
			blockers = append(blockers, text)
		}
	}
	if len(blockers) == 0 {
		return ""
	}

	if more := len(blockers) - maxBlockers; more > 0 {
		blockers = append(blockers[:maxBlockers],
			human.Count(more, "more destination is", "more destinations are")+" down or behind.")
	}
	text := strings.Join(blockers, " ") + " Changes that have not been read from SCOM yet may be missing here."
	if len(t.DownServers) > 0 && !t.DownServers[0].At.IsZero() {
		text += fmt.Sprintf(" The next retry of %s is at %s.",
			v1.OneLine(t.DownServers[0].Name), t.formatTime(alert.MillisOf(t.DownServers[0].At)))
	}
	return text
}

// blocker returns a sentence on what is holding up a pipeline now, or "" if nothing is known to.
func (t *tracer) blocker(d Destination) string {
	_, sentence := t.describeBlocker(d)
	return sentence
}

// describeBlocker describes what is holding up a pipeline, as a short clause and as a detailed
// sentence.
func (t *tracer) describeBlocker(d Destination) (clause, sentence string) {
	for _, server := range t.DownServers {
		state := " is down"
		if !server.Since.IsZero() {
			state = " has been down since " + t.formatTime(alert.MillisOf(server.Since))
		}
		switch {
		case server.OnlyGroups:
			if d.WaitsForSCOM {
				return "SCOM cannot select its `Groups`",
					t.sentenceSubject(d.Pipeline) + " waits, because SCOM cannot select its `Groups`."
			}
		case server.What == v1.TrySCOM:
			return "SCOM is down", "SCOM" + state + "."
		case server.Pipeline == d.Pipeline:
			sentence := human.Sentence(withReason(t.sentenceSubject(d.Pipeline)+state, server.Why))
			return "the destination is down", joinSentences(sentence, describeResponse(server.Response))
		}
	}
	switch {
	case d.RateLimited:
		return "it waits for a rate limit", t.sentenceSubject(d.Pipeline) +
			" is rate-limited, by HTTP 429 or by `MaxRequestsPerMinute`."
	case d.Behind:
		return "it is part of a backlog", t.sentenceSubject(d.Pipeline) + " has a backlog."
	}
	return "", ""
}
