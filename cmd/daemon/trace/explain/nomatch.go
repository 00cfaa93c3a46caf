package explain

import (
	"cmp"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// explainNoMatch fills in the result of a search that matched nothing. That alone proves nothing
// about SCOM or a destination.
func (t *tracer) explainNoMatch(search SearchFunc, result *v1.Trace) {
	result.Summary = "No match" + t.describe(" for ") + "."
	if t.raw.Open {
		result.Summary = "No alert" + t.quotedWords(" matching ") + " is" + t.describeLimits() + "."
	}
	if t.found.Truncated || t.found.StoppedAt != 0 {
		result.Summary += " Only part of the record was searched."
	}

	recordStart := t.found.Coverage.Since
	line := v1.TracedAlert{
		Fate: v1.TracedNone, Word: "No match", Name: v1.OneLine(strings.Join(t.words, " ")), Steps: []v1.TracedStep{},
		Delivery: v1.DeliveryUnconfirmed, LatestDelivery: v1.DeliveryUnconfirmed,
		Answer: "Every word must be part of the alert's host, name, object or ID.",
		Do:     "use fewer words, or search for the alert's ID from the SCOM console, which also queries SCOM",
	}
	id, isID := t.alertID()
	if isID {
		line.Alert = id.String()
	}
	result.Summary = joinSentences(result.Summary, t.suggestWiderSearch(search))

	switch {
	case !t.to.IsZero() && t.to.Before(recordStart):
		line.Word = "Not recorded"
		line.Answer = "The record begins on " + recordStart.In(t.zone).Format("2 January, 15:04 MST") + "."
		line.Why = "Earlier alerts cannot be searched."
		line.Do = ""
	case len(t.words) == 0:
		return
	case t.hasLimits():
		line.Answer = "The search was limited to alerts" + t.describeLimits() + "."
		line.Do = "search without that limit"
	case id.IsSummary():
		line.Word = "Not sent yet"
		line.Answer = "This is the ID of a summary. A storm's summary is sent after 30 seconds, if it still holds an alert."
		line.Do = ""
	case isID:
		if lines := t.traceFromSCOM(id, &line); len(lines) > 0 {
			result.Summary = t.summarize([][]v1.TracedAlert{lines})
			result.Alerts = lines
			return
		}
	default:
		line.Why = t.skippedAlertsNote()
	}
	result.Alerts = []v1.TracedAlert{line}
}

// skippedAlertsNote returns a note that a search for words cannot find the alerts that FirstStart
// has skipped. It returns "" for other searches, or if FirstStart skips nothing.
func (t *tracer) skippedAlertsNote() string {
	skips := slices.ContainsFunc(t.Destinations, func(d Destination) bool { return d.Floor != 0 })
	if _, isID := t.alertID(); isID || len(t.words) == 0 || !skips {
		return ""
	}
	return "An alert that FirstStart has skipped at every destination is found only by its ID."
}

// openSearchNote returns a warning that a search for open alerts is not SCOM's complete list. It
// returns "" for other searches.
func (t *tracer) openSearchNote() string {
	if !t.raw.Open {
		return ""
	}
	return "SCOM may have more: the record lacks the alerts that FirstStart has skipped, and those that have not changed for RecordDays."
}

// maxWiderSearches limits the searches that suggestWiderSearch runs.
const maxWiderSearches = 5

// suggestWiderSearch reports how many alerts a search without the limits, or with fewer words,
// finds. It returns "" if none does.
func (t *tracer) suggestWiderSearch(search SearchFunc) string {
	var candidates [][]string
	if t.hasLimits() && len(t.words) > 0 {
		candidates = append(candidates, t.words)
	}
	for n := len(t.words) - 1; n > 0; n-- {
		candidates = append(candidates, t.words[:n])
	}
	for n := 1; n < len(t.words); n++ {
		candidates = append(candidates, t.words[n:])
	}

	for _, words := range candidates[:min(len(candidates), maxWiderSearches)] {
		found := search(record.Query{Words: words})
		if len(found.Alerts) == 0 {
			continue
		}
		return countAlerts(len(found.Alerts), found.Truncated ||
			found.StoppedAt != 0) + human.Plural(len(found.Alerts), " matches ", " match ") + quoted(words) + " alone."
	}
	return ""
}

// traceFromSCOM explains an ID that the record does not have. It returns the alert's lines if SCOM
// or the cluster state has the alert. Otherwise it fills in noMatch and returns nil.
func (t *tracer) traceFromSCOM(id alert.ID, noMatch *v1.TracedAlert) []v1.TracedAlert {
	lookup := t.Lookup(id)
	handled := slices.ContainsFunc(t.destinationsOf(streamAlerts), func(d Destination) bool {
		return t.Entry(d.Pipeline, id).Last.Exists()
	})

	noMatch.Answer = "No entry with this ID was found."
	noMatch.Do = ""
	switch {
	case lookup.Found || handled:
		return t.linesFor(record.Alert{ID: id}, lookup)
	case lookup.Responded:
		noMatch.Word = "Not in SCOM"
		noMatch.Answer = "SCOM returned no alert with this ID to " + cmp.Or(v1.OneLine(t.Account),
			"the connector's account") +
			", open or closed, when queried within the last minute."
		noMatch.Do = "copy the ID from the SCOM console again. If the console shows the alert, check the scope of the account's role. " +
			"By default SCOM deletes a closed alert after 7 days."
	default:
		noMatch.Why = human.Sentence(withReason("SCOM could not be checked", lookup.FailureReason))
	}
	return nil
}
