package v1

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"iter"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// JournalPages returns all pages of the journal that q selects. fetch gets one page. An error is the
// last element.
func JournalPages(q JournalQuery, fetch func(JournalQuery) (Journal, error)) iter.Seq2[Journal, error] {
	q.Limit = MaxJournalLimit
	return func(yield func(Journal, error) bool) {
		for {
			page, err := fetch(q)
			if !yield(page, err) || err != nil || page.Next == "" {
				return
			}
			q.After = page.Next
		}
	}
}

// byteOrderMark makes Excel read a CSV file as UTF-8.
const byteOrderMark = "\uFEFF"

// WriteJournalCSV writes the pages as they arrive, with times in the zone. Missing periods are the
// first rows. It writes nothing if the first page is an error.
func WriteJournalCSV(w io.Writer, pages iter.Seq2[Journal, error], zone *time.Location) error {
	out := csv.NewWriter(w)
	rows := [][]string{{byteOrderMark + "time", "utc", "kind", "why", "result", "destination", "by", "name", "host", "object",
		"severity", "text", "details", "node", "alert"}}
	addRow := func(e JournalEntry) {
		row := []string{e.Time.In(zone).Format(time.DateTime), e.Time.UTC().Format(time.RFC3339), string(e.Kind), e.Why, e.Result}
		for _, text := range []string{e.Destination, e.By, e.Name, e.Host, e.Object, SeverityWord(e.Severity), e.Description(zone),
			strings.Join(e.Details, ", "), e.Node} {
			row = append(row, SpreadsheetText(OneLine(text)))
		}
		rows = append(rows, append(row, OneLine(e.Alert)))
	}

	listed := map[time.Time]bool{} // each page repeats the gaps
	for page, err := range pages {
		if err != nil {
			return err
		}
		for _, gap := range page.Missing {
			if !listed[gap.From.UTC()] {
				addRow(JournalEntry{Time: gap.From, Kind: KindGap, Text: gap.Text})
			}
		}
		for _, gap := range page.Missing {
			listed[gap.From.UTC()] = true
		}
		for _, e := range page.Entries {
			addRow(e)
		}
		if err := out.WriteAll(rows); err != nil {
			return err
		}
		rows = rows[:0]
	}
	return nil
}

// WriteCSV writes a row for each team, and one for the total.
func (r Report) WriteCSV(w io.Writer, zone *time.Location) error {
	rows := [][]string{{byteOrderMark + "team", "kind", "from", "to", "pages", "at night", "at weekends", "out of hours", "reminders",
		"reminders out of hours", "parked", "acknowledged", "median seconds to acknowledge", "closed", "median seconds to close",
		"saved by summaries", "saved by mutes", "seconds not delivering", "top alerts", "top servers", "missing"}}
	var missing []string
	for _, gap := range r.Missing {
		missing = append(missing, gap.Text)
	}

	for _, t := range append(r.ByTeam[:len(r.ByTeam):len(r.ByTeam)], r.Total) {
		row := []string{SpreadsheetText(cmp.Or(t.Destination, "(total)")), string(t.Kind),
			r.From.In(zone).Format(time.DateTime), r.To.In(zone).Format(time.DateTime)}
		for _, n := range []int{t.Pages, t.AtNight, t.AtWeekends, t.OutOfHours, t.Reminders, t.RemindersOutOfHours, t.Parked} {
			row = append(row, strconv.Itoa(n))
		}
		for _, response := range []ResponseTime{t.Acknowledged, t.Closed} {
			median := ""
			if response.Alerts > 0 {
				median = strconv.Itoa(response.MedianSeconds)
			}
			row = append(row, strconv.Itoa(response.Alerts), median)
		}
		row = append(row, strconv.Itoa(t.SavedBySummaries), strconv.Itoa(t.SavedByMutes), strconv.Itoa(t.UndeliveredSeconds),
			countsCell(t.TopAlerts), countsCell(t.TopServers), SpreadsheetText(strings.Join(missing, " ")))
		rows = append(rows, row)
	}
	return csv.NewWriter(w).WriteAll(rows)
}

func countsCell(counts []PageCount) string {
	var parts []string
	for _, count := range counts {
		parts = append(parts, fmt.Sprintf("%s (%d)", OneLine(count.Name), count.Pages))
	}
	return SpreadsheetText(strings.Join(parts, ", "))
}

var (
	// formulaStart also matches after a semicolon, at which Excel divides a line in many countries.
	formulaStart = regexp.MustCompile(`(^|[;\t\r\n])([\s"]*[=+@-])`)
	numberOrDate = regexp.MustCompile(`^\d[\d\s.,:/%eE+-]*$`)
)

// SpreadsheetText keeps a spreadsheet from taking a cell's text for a formula, a number or a date.
func SpreadsheetText(text string) string {
	switch {
	case text != "" && text[0] <= '9' && numberOrDate.MatchString(text):
		return "'" + text
	case !strings.ContainsAny(text, "=+@-"): // far faster than the pattern
		return text
	}
	return formulaStart.ReplaceAllString(text, "$1'$2")
}
