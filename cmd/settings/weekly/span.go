package weekly

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"scomconnector/poller/kit/human"
)

const (
	dayLength  = 24 * time.Hour
	weekLength = 7 * dayLength
)

// Span is a part of the week by the wall clock, counted from Monday 00:00. Until is later than
// From, so it may lie in the following week.
type Span struct{ From, Until time.Duration }

// Length returns the span's length by the wall clock, ignoring changes of summer time.
func (s Span) Length() time.Duration { return s.Until - s.From }

// IsWholeWeek reports whether the span never ends, because it reaches its own next beginning.
func (s Span) IsWholeWeek() bool { return s.Length() >= weekLength }

// String returns a text such as "Mon 08:00 to Tue 05:00 (21 h)".
func (s Span) String() string {
	if s.IsWholeWeek() {
		return "the whole week"
	}

	const layout = "Mon 15:04"
	monday := time.Date(2024, time.January, 1, 0, 0, 0, 0, time.UTC)
	return fmt.Sprintf("%s to %s (%s)", monday.Add(s.From).Format(layout), monday.Add(s.Until).Format(layout),
		formatLength(s.Length()))
}

// formatLength counts in hours, because human.Duration would round a weekend down to "2 days".
func formatLength(length time.Duration) string {
	var hours, minutes string
	if length >= time.Hour {
		hours = fmt.Sprintf("%d h", length/time.Hour)
	}
	if rest := length % time.Hour; rest > 0 {
		minutes = fmt.Sprintf("%d min", rest/time.Minute)
	}
	return human.Join(" ", hours, minutes)
}

// Spans returns the window's hours on each of its days, without joining them.
func (w *Window) Spans() []Span {
	var spans []Span
	for day := range time.Weekday(7) {
		if weekday := (time.Monday + day) % 7; w.Days[weekday] {
			midnight := time.Duration(day) * dayLength
			spans = append(spans, Span{From: midnight + w.Hours.From, Until: midnight + w.untilOn(weekday)})
		}
	}
	return spans
}

// Join merges the spans that overlap or touch, also across the end of the week. The result is
// sorted by From.
func Join(spans []Span) []Span {
	byFrom := func(a, b Span) int { return cmp.Compare(a.From, b.From) }
	var joined []Span
	for _, span := range slices.SortedFunc(slices.Values(spans), byFrom) {
		if last := len(joined) - 1; last >= 0 && span.From <= joined[last].Until {
			joined[last].Until = max(joined[last].Until, span.Until)
		} else {
			joined = append(joined, span)
		}
	}

	// The last span may reach the first spans of the following week.
	for len(joined) > 1 {
		first := joined[0]
		last := &joined[len(joined)-1]
		if last.Until < first.From+weekLength {
			break
		}
		last.Until = max(last.Until, first.Until+weekLength)
		joined = joined[1:]
	}
	return joined
}

// Gaps returns the times between the spans of a result of Join.
func Gaps(joined []Span) []Span {
	var gaps []Span
	for i, span := range joined {
		nextFrom := joined[0].From + weekLength
		if i+1 < len(joined) {
			nextFrom = joined[i+1].From
		}
		if span.Until < nextFrom {
			gaps = append(gaps, Span{From: span.Until, Until: nextFrom})
		}
	}
	return gaps
}

// EndsAt reports whether the window's hours end at this time of the week on one of its days.
func (w *Window) EndsAt(sinceMonday time.Duration) bool {
	return slices.ContainsFunc(w.Spans(), func(s Span) bool { return s.Until%weekLength == sinceMonday%weekLength })
}
