package trace

import (
	"cmp"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/recorder/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// explainNoMatch fills in the result of a search that matched nothing. That alone proves nothing
// about SCOM or a destination.
func (in *tracer) explainNoMatch(search SearchFunc, result *v1.Trace) {
	result.Summary = "No match" + in.describe(" for ") + "."
	if in.raw.Open {
		result.Summary = "No alert" + in.quotedWords(" matching ") + " is" + in.describeLimits() + "."
	}
	if in.found.Truncated || in.found.StoppedAt != 0 {
		result.Summary += " Only part of the record was searched."
	}

	recordStart := in.found.Coverage.Since
	line := v1.TracedAlert{
		Fate: v1.TracedNone, Word: "No match", Name: v1.OneLine(strings.Join(in.words, " ")), Steps: []v1.TracedStep{},
		Delivery: v1.DeliveryUnconfirmed, LatestDelivery: v1.DeliveryUnconfirmed,
		Answer: "Every word must be part of the alert's host, name, object or ID.",
		Do:     "use fewer words, or search for the alert's ID from the SCOM console, which also queries SCOM",
	}
	id, isID := in.alertID()
	if isID {
		line.Alert = id.String()
	}
	result.Summary = joinSentences(result.Summary, in.suggestWiderSearch(search))

	switch {
	case !in.to.IsZero() && in.to.Before(recordStart):
		line.Word = "Not recorded"
		line.Answer = "The record begins on " + recordStart.In(in.zone).Format("2 January, 15:04 MST") + "."
		line.Why = "Earlier alerts cannot be searched."
		line.Do = ""
	case len(in.words) == 0:
		return
	case in.hasLimits():
		line.Answer = "The search was limited to alerts" + in.describeLimits() + "."
		line.Do = "search without that limit"
	case isID:
		if lines := in.traceFromSCOM(id, &line); len(lines) > 0 {
			result.Summary = in.summarize([][]v1.TracedAlert{lines})
			result.Alerts = lines
			return
		}
	default:
		line.Why = in.skippedAlertsNote()
	}
	result.Alerts = []v1.TracedAlert{line}
}

// skippedAlertsNote returns a note on the alerts that a search for words cannot find, or "" if
// there are none.
func (in *tracer) skippedAlertsNote() string {
	skips := slices.ContainsFunc(in.Destinations, func(d Destination) bool { return d.Floor != 0 })
	if _, isID := in.alertID(); isID || len(in.words) == 0 || !skips {
		return ""
	}
	return "An alert that FirstStart has skipped at every destination is found only by its ID."
}

// openSearchNote returns a warning that a search for open alerts is not SCOM's complete list. It
// returns "" for other searches.
func (in *tracer) openSearchNote() string {
	if !in.raw.Open {
		return ""
	}
	return "SCOM may have more: the record lacks the alerts that FirstStart has skipped, and those that have not changed for RecordDays."
}

// maxWiderSearches limits the searches that suggestWiderSearch runs.
const maxWiderSearches = 5

// suggestWiderSearch reports how many alerts a search without the limits, or with fewer words,
// finds. It returns "" if none does.
func (in *tracer) suggestWiderSearch(search SearchFunc) string {
	var candidates [][]string
	if in.hasLimits() && len(in.words) > 0 {
		candidates = append(candidates, in.words)
	}
	for n := len(in.words) - 1; n > 0; n-- {
		candidates = append(candidates, in.words[:n])
	}
	for n := 1; n < len(in.words); n++ {
		candidates = append(candidates, in.words[n:])
	}

	for _, words := range candidates[:min(len(candidates), maxWiderSearches)] {
		found := search(record.Query{Words: words})
		if len(found.Alerts) == 0 {
			continue
		}
		return countAlerts(len(found.Alerts), found.Truncated || found.StoppedAt != 0) + human.Plural(len(found.Alerts), " matches ", " match ") + quoted(words) + " alone."
	}
	return ""
}

// traceFromSCOM explains an ID that the record does not have. It returns the alert's lines if SCOM
// or the cluster state has the alert. Otherwise it fills in noMatch and returns nil.
func (in *tracer) traceFromSCOM(id alert.ID, noMatch *v1.TracedAlert) []v1.TracedAlert {
	lookup := in.lookupOnce(id)
	handled := slices.ContainsFunc(in.destinationsOf(streamAlerts), func(d Destination) bool {
		_, ok := in.DeliveredVersion(d.Pipeline, id)
		return ok
	})

	noMatch.Answer = "No entry with this ID was found."
	noMatch.Do = ""
	switch {
	case lookup.Found || handled:
		return in.linesFor(record.Alert{ID: id}, lookup)
	case lookup.Responded:
		noMatch.Word = "Not in SCOM"
		noMatch.Answer = "SCOM returned no alert with this ID to " + cmp.Or(v1.OneLine(in.Account), "the connector's account") +
			", open or closed, when queried within the last minute."
		noMatch.Do = "copy the ID from the SCOM console again. If the console shows the alert, check the scope of the account's role. " +
			"By default SCOM deletes a closed alert after 7 days."
	default:
		noMatch.Why = human.Sentence(withReason("SCOM could not be checked", lookup.FailureReason))
	}
	return nil
}
