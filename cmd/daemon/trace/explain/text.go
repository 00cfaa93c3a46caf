package explain

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/publisher/normalise"
)

// withReason appends a recorded reason, if there is one, to a clause. The reason is never reworded,
// because it may contain a user's text.
func withReason(clause, reason string) string {
	return human.Join(": ", clause, strings.TrimSpace(v1.OneLine(reason)))
}

// joinSentences joins the sentences that are not empty.
func joinSentences(sentences ...string) string { return human.Join(" ", sentences...) }

// countAlerts formats a number of alerts for the beginning of a sentence.
func countAlerts(n int, isLowerBound bool) string {
	if isLowerBound {
		return "At least " + human.Count(n, "alert", "alerts")
	}
	return human.Count(n, "alert", "alerts")
}

func quoted(words []string) string { return `"` + v1.OneLine(strings.Join(words, " ")) + `"` }

// moogsoftSeverities are Moogsoft's names for its severities, from 0.
var moogsoftSeverities = []string{"Clear", "Indeterminate", "Warning", "Minor", "Major", "Critical"}

// severitySuffix describes the Moogsoft severity with which an event was sent, or returns "" if it
// is not recorded.
func severitySuffix(f *alert.Facts) string {
	if f.EventSeverity < 1 || f.EventSeverity > len(moogsoftSeverities) {
		return ""
	}
	return fmt.Sprintf(", as severity %d, %s", f.EventSeverity-1, moogsoftSeverities[f.EventSeverity-1])
}

// code marks text with backticks, as something to type or to recognise.
func code(text string) string { return "`" + plainText(text) + "`" }

// plainText puts a user's text on one line, and replaces the backticks that would mark code.
func plainText(text string) string { return strings.ReplaceAll(v1.OneLine(text), "`", "'") }

// failedForMaintenance reports whether a condition was false because of maintenance mode alone.
func failedForMaintenance(f normalise.FailedCondition) bool {
	return len(f.Values) == 1 && f.Values[0].Field == "inMaintenance" && f.Values[0].Value == "true"
}

// onlyMaintenance reports whether all the conditions failed because of maintenance mode. There can
// be several, since the Filter and the GlobalFilter may both test for it.
func onlyMaintenance(conditions []normalise.FailedCondition) bool {
	return len(conditions) > 0 && !slices.ContainsFunc(conditions, func(f normalise.FailedCondition) bool {
		return !failedForMaintenance(f)
	})
}

// describeFailedCondition names a condition that was false, and the values that made it so.
func describeFailedCondition(f normalise.FailedCondition) string {
	text := code(f.Condition) + " was false"
	if failedForMaintenance(f) {
		return text + ", since SCOM had it in maintenance mode"
	}
	var values []string
	verb := " was "
	for _, v := range f.Values {
		values = append(values, "its "+fieldWords(v.Field)+verb+cmp.Or(v1.OneLine(v.Value), "empty"))
		verb = " "
	}
	return human.Join(", since ", text, human.List(values, "and"))
}

// fieldWords turns a field's name into words: resolutionState is "resolution state".
func fieldWords(field string) string {
	var b strings.Builder
	for _, r := range field {
		if 'A' <= r && r <= 'Z' {
			b.WriteByte(' ')
			r += 'a' - 'A'
		}
		b.WriteRune(r)
	}
	return b.String()
}

// responseText formats an HTTP status with the response's text: HTTP 400 Bad Request, "Invalid
// severity".
func responseText(status int, body string) string {
	text := strings.TrimSpace(fmt.Sprintf("HTTP %d %s", status, http.StatusText(status)))
	body = v1.OneLine(strings.TrimSpace(body))
	if body != "" {
		return human.Join(", ", text, `"`+human.Clip(body, 200)+`"`)
	}
	return text
}
