package explain

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/typedtime"
)

const (
	// timeMargin is how far a search extends before and after a typed time.
	timeMargin = 30 * time.Minute
	// maxWords limits the words of a query. Each part between wildcards counts as a word.
	maxWords = 20
)

// Query is a parsed search.
type Query struct {
	raw   v1.TraceQuery
	words []string       // the search terms, without any time
	zone  *time.Location // the reader's time zone
	now   time.Time
	from  time.Time // zero means from the beginning
	to    time.Time // zero means until now
}

var (
	time24Pattern = regexp.MustCompile(`^([01]?\d|2[0-3]):[0-5]\d(:[0-5]\d)?$`)
	time12Pattern = regexp.MustCompile(`(?i)^(\d\d?)((?::\d\d){0,2})([ap])\.?m\.?$`)
	datePattern   = regexp.MustCompile(`^\d{4}-\d\d-\d\d([T_]\d?\d:\d\d(:\d\d)?(?i:[ap]\.?m\.?)?)?$`)
	// A time as alarms, the status and the log print it.
	utcTimePattern = regexp.MustCompile(`(?i)(\d:\d\d(?: ?[ap]m)?)(?:\.\d+)?(?:Z| UTC)\b`)
)

// ParseQuery parses a typed search, which may contain words, an alert's ID or signature, and a
// time. nodeZone applies if the query names no time zone.
func ParseQuery(raw v1.TraceQuery, now time.Time, nodeZone *time.Location) (Query, error) {
	zone := ZoneOf(raw.Zone, raw.Offset, nodeZone)
	if utcTimePattern.MatchString(raw.Text) {
		zone = time.UTC
	}

	query := Query{raw: raw, zone: zone, now: now.In(zone), from: raw.From, to: raw.To}
	for _, word := range withDatesJoined(splitWords(utcTimePattern.ReplaceAllString(raw.Text, "$1"))) {
		word = strings.TrimPrefix(word, "event::") // Moogsoft shows an event's id with this prefix
		if _, id, isSignature := strings.Cut(word, "::"); isSignature {
			if _, err := alert.ParseID(id); err == nil {
				word = id
			}
		}

		at, isTime, err := query.parseTime(word)
		switch {
		case err != nil:
			return query, err
		case isTime && !query.from.IsZero():
			return query, errors.New("it contains two times; give only one")
		case isDateOnly(word):
			query.from = at
			query.to = at.AddDate(0, 0, 1)
		case isTime:
			query.from = at.Add(-timeMargin)
			query.to = at.Add(timeMargin)
		default:
			query.words = append(query.words, word)
		}
	}

	query.words = stripTitleSeparators(stripChatDecoration(query.words))
	if n := len(strings.Fields(strings.ReplaceAll(strings.Join(query.words, " "), "*", " "))); n > maxWords {
		return query, fmt.Errorf("it has %d words; the limit is %d", n, maxWords)
	}
	if !query.to.IsZero() && query.to.Before(query.from) {
		return query, errors.New("the time range ends before it begins")
	}
	return query, nil
}

// ZoneOf returns the reader's time zone, given its name and its offset in minutes. An abbreviation is
// ambiguous, so it has daylight saving rules only if it is the node's own.
func ZoneOf(name string, offset int, nodeZone *time.Location) *time.Location {
	nodeName, nodeOffset := time.Now().In(nodeZone).Zone()
	if name == "" || name == nodeName && offset*60 == nodeOffset {
		return nodeZone
	}
	if strings.Contains(name, "/") {
		if zone, err := time.LoadLocation(name); err == nil {
			return zone
		}
	}
	return time.FixedZone(human.Clip(v1.OneLine(name), 20), offset*60)
}

// splitWords splits a search into words, and drops quotation marks. AM or PM stays with the time
// before it.
func splitWords(text string) []string {
	var words []string
	for word := range strings.FieldsSeq(strings.ReplaceAll(text, `"`, " ")) {
		if last := len(words) - 1; last >= 0 && strings.ContainsAny(word[:1], "aApP") &&
			time12Pattern.MatchString(words[last]+word) {
			words[last] += word
			continue
		}
		words = append(words, word)
	}
	return words
}

// withDatesJoined merges a date and the time after it, as the pages print them, into one word.
func withDatesJoined(words []string) []string {
	for i := 1; i < len(words); i++ {
		if joined := words[i-1] + "T" + words[i]; datePattern.MatchString(joined) {
			words = slices.Replace(words, i-1, i+1, joined)
		}
	}
	return words
}

// chatTitlePattern matches a line copied from a chat, and captures the alert's title. Around the
// title may be an emoji, which Slack copies as :its_name:, the kind of change, the severity and a
// link.
var chatTitlePattern = regexp.MustCompile(`^(?:(?:[\p{So}\x{FE0F}]+|:[a-z_]+:) ?)?(?:(?:New|Escalated|Acknowledged|Resolved|Changed|Closed|Event|Test): )?` +
	`(.+ on .+?)(?: \((?:info|warning|error|critical)\))?(?: Open in SCOM)?$`)

// stripChatDecoration reduces a line from a chat to the alert's title, without the ellipses of
// shortened parts.
func stripChatDecoration(words []string) []string {
	m := chatTitlePattern.FindStringSubmatch(strings.Join(words, " "))
	if m == nil {
		return words
	}
	return strings.Fields(strings.ReplaceAll(m[1], "…", ""))
}

// stripTitleSeparators removes the "on" and the colon that alert.Title puts between name, host and
// object, so that a title copied from a page or a chat finds its alert.
func stripTitleSeparators(words []string) []string {
	for i := len(words) - 2; i > 0; i-- {
		if words[i] != "on" {
			continue
		}
		if hasObject := i+2 < len(words); hasObject {
			words[i+1] = strings.TrimSuffix(words[i+1], ":")
		}
		words = slices.Delete(words, i, i+1)
	}
	return words
}

// parseTime parses a word as a time in the reader's zone, and reports whether it is one. A time
// without a date means its most recent occurrence.
func (q *Query) parseTime(word string) (at time.Time, isTime bool, err error) {
	typed := word
	switch {
	case isDateOnly(word):
		typed += "T00:00"
	case datePattern.MatchString(word), time12Pattern.MatchString(word), time24Pattern.MatchString(word):
		typed = strings.NewReplacer("_", "T", ".", "").Replace(word)
	case !typedtime.IsLocalDate(word):
		return at, false, nil
	}

	at, err = typedtime.Past(typed, q.now)
	switch {
	case err == nil:
		return at, true, nil
	case typedtime.IsLocalDate(word):
		return at, false, fmt.Errorf("%s: %w", word, err)
	}
	return at, false, fmt.Errorf("%s is not a valid time: write it as 3:04 PM, 15:04 or 2006-01-02T15:04", word)
}

func isDateOnly(word string) bool {
	return len(word) == len(time.DateOnly) && datePattern.MatchString(word)
}

// recordedOutcomes maps each outcome that a search can select to the outcomes in the record.
var recordedOutcomes = map[string][]alert.Outcome{
	v1.TracedHeld:  {alert.OutcomeFiltered},
	v1.TracedMuted: {alert.OutcomeMuted, alert.OutcomeAwaitsFailure},
	v1.TracedWaiting: {alert.OutcomeRejected, alert.OutcomeOverCapacity, alert.OutcomeSendRequested,
		alert.OutcomeOnHold, alert.OutcomeUnanswered},
	v1.TracedSummarised: {alert.OutcomeSummarised},
	v1.TracedParked:     {alert.OutcomeParked},
	v1.TracedLate:       {alert.OutcomeDelivered},
	v1.TracedDelivered:  {alert.OutcomeDelivered},
	v1.TracedQuiet: {
		alert.OutcomeRepeat, alert.OutcomeEcho, alert.OutcomeUnchanged, alert.OutcomeClosedBeforeStart,
		alert.OutcomeClosedInHold, alert.OutcomeNotNew, alert.OutcomeNeverOpened,
		alert.OutcomeAcknowledged, alert.OutcomeCloseOmitted,
	},
}

// outcomeWords holds the wording of each outcome that a search can select.
var outcomeWords = map[string]string{
	v1.TracedHeld: "filtered out", v1.TracedWaiting: "waiting", v1.TracedParked: "parked", v1.TracedLate: "delivered late",
	v1.TracedDelivered: "delivered", v1.TracedQuiet: "nothing new", v1.TracedMuted: "muted",
	v1.TracedSummarised: "in a summary", v1.TracedNoPager: "no pager",
}

// Words returns the search terms, without any time.
func (q *Query) Words() []string { return q.words }

// recordQuery converts the query for the record.
func (q *Query) recordQuery() record.Query {
	r := record.Query{
		Words:    q.words,
		From:     alert.MillisOf(q.from),
		To:       alert.MillisOf(q.to),
		Outcomes: recordedOutcomes[q.raw.What],
		OnlyOpen: q.raw.Open,
	}
	if q.raw.What == v1.TracedLate {
		r.MinDelay = lateThreshold
	}
	r.IncludeNotFound = q.raw.What == v1.TracedQuiet
	return r
}

// alertID returns the ID that the query consists of, if it is a complete alert ID.
func (q *Query) alertID() (alert.ID, bool) {
	if len(q.words) != 1 {
		return alert.ID{}, false
	}
	id, err := alert.ParseID(q.words[0])
	return id, err == nil
}

// matchingPhrase describes the query as part of a sentence: matching "sql07" between 01:40 and
// 02:40 CET.
func (q *Query) matchingPhrase() string { return q.describe(" matching ") }

// describe describes the query's words, after the preposition, and its limits.
func (q *Query) describe(preposition string) string {
	return q.quotedWords(preposition) + q.describeLimits()
}

func (q *Query) quotedWords(preposition string) string {
	if len(q.words) == 0 {
		return ""
	}
	return preposition + quoted(q.words)
}

func (q *Query) hasLimits() bool { return q.raw.HasLimits() || !q.from.IsZero() }

// describeLimits describes all that limits the query besides its words.
func (q *Query) describeLimits() string {
	text := ""
	if q.raw.Open {
		text = " recorded as open"
	}
	if q.raw.Severity != "" {
		text += " of severity " + v1.SeverityWord(q.raw.Severity)
	}
	if q.raw.Destination != "" {
		text += " for destination " + v1.OneLine(q.raw.Destination)
	}
	if q.raw.What != "" {
		text += ` with the outcome "` + outcomeWords[q.raw.What] + `"`
	}

	zone := " " + cmp.Or(q.from, q.to).In(q.zone).Format("MST")
	switch {
	case q.from.IsZero() && q.to.IsZero():
		return text
	case q.to.IsZero() || !q.to.Before(q.now):
		return text + " since " + q.formatMinute(q.from) + zone
	case q.from.IsZero():
		return text + " before " + q.formatMinute(q.to) + zone
	}
	return text + " between " + q.formatMinute(q.from) + " and " + q.formatMinute(q.to) + zone
}

// formatMinute formats a bound of the time range.
func (q *Query) formatMinute(t time.Time) string { return q.formatInZone(t, "2 January, ", "15:04") }

// formatTime formats a time for a sentence.
func (q *Query) formatTime(m alert.Millis) string {
	return q.formatInZone(m.Time(), "2 January, ", time.TimeOnly)
}

// formatShortTime formats a time for a list.
func (q *Query) formatShortTime(m alert.Millis) string {
	return q.formatInZone(m.Time(), "2 Jan ", time.TimeOnly)
}

// formatInZone formats t in the reader's zone, and leaves out the date if it is today.
func (q *Query) formatInZone(t time.Time, dateLayout, timeLayout string) string {
	t = t.In(q.zone)
	if !sameDay(t, q.now) {
		return t.Format(dateLayout + timeLayout)
	}
	return t.Format(timeLayout)
}

func sameDay(a, b time.Time) bool { return a.YearDay() == b.YearDay() && a.Year() == b.Year() }
