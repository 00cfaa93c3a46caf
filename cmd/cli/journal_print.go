package cli

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// The widths of the columns of the journal, which is printed before all rows are known.
const journalLabelWidth, journalWhoWidth = 16, 14

func printJournal(t terminal, pages iter.Seq2[v1.Journal, error]) error {
	out := bufio.NewWriter(t.out)
	var last v1.Journal
	day := ""
	count := 0
	for page, err := range pages {
		if err != nil {
			return errors.Join(err, out.Flush()) // the last line must be whole
		}
		for _, e := range page.Entries {
			if name := e.Time.Local().Format("Monday, 2 January 2006"); name != day {
				day = name
				fmt.Fprintln(out, day)
			}
			printJournalEntry(out, e)
		}
		count += len(page.Entries)
		last = page
	}

	if count > 0 {
		fmt.Fprintln(out)
	}
	fmt.Fprintf(out, "%s from %s to %s.\n", human.Count(count, "entry", "entries"),
		last.From.Local().Format(time.DateTime), last.To.Local().Format(time.DateTime+" MST"))
	printGaps(out, last.Missing)
	return out.Flush()
}

// printJournalEntry prints one line, so that grep finds the entry whole.
func printJournalEntry(out io.Writer, e v1.JournalEntry) {
	text := human.Join(" - ", e.Title(), e.Description(time.Local), strings.Join(e.ExtraDetails(), ", "))
	if e.Destination != "" && e.By != "" {
		text += " (by " + e.By + ")"
	}
	fmt.Fprintf(out, "%s  %-*s  %-*s  %s\n", e.Time.Local().Format(time.TimeOnly), journalLabelWidth, v1.OneLine(e.Label()),
		journalWhoWidth, v1.OneLine(cmp.Or(e.Destination, e.By, "-")), v1.OneLine(text))
}

func printGaps(out io.Writer, gaps []v1.JournalGap) {
	for _, gap := range gaps {
		fmt.Fprintln(out, "Missing:", v1.OneLine(gap.Text))
	}
}

// printJournalJSON prints all pages as one v1.Journal, without holding them in memory.
func printJournalJSON(t terminal, pages iter.Seq2[v1.Journal, error]) error {
	out := bufio.NewWriter(t.out)
	var last v1.Journal
	begin, separator := `{"entries": [`+"\n", ""
	for page, err := range pages {
		if err != nil {
			return err
		}
		fmt.Fprint(out, begin)
		begin = ""
		for _, e := range page.Entries {
			fmt.Fprint(out, separator)
			separator = ","
			if err := printJSON(terminal{out: out}, e); err != nil {
				return err
			}
		}
		last = page
	}

	fmt.Fprintf(out, `], "from": %q, "to": %q, "missing": `, last.From.Format(time.RFC3339Nano), last.To.Format(time.RFC3339Nano))
	if err := printJSON(terminal{out: out}, last.Missing); err != nil {
		return err
	}
	fmt.Fprintln(out, "}")
	return out.Flush()
}

func printReport(t terminal, report v1.Report) error {
	fmt.Fprintf(t.out, "%s (%s)\n\n", report.Period(time.Local), report.From.Local().Format("MST"))
	if len(report.ByTeam) == 0 {
		fmt.Fprintln(t.out, "The report counts what pagers and chats were sent, and the tickets. There is no such destination.")
	}

	for _, team := range report.ByTeam {
		kind := string(team.Kind)
		fmt.Fprintf(t.out, "%s: %s, %s at night and %s at weekends\n", v1.OneLine(team.Destination),
			human.Count(team.Pages, kind, kind+"s"), human.Number(team.AtNight), human.Number(team.AtWeekends))
		table := newTable(t.out, "")
		row := func(label, text string) { fmt.Fprintf(table, "  %s\t%s\n", label, text) }
		row("Parked", human.Number(team.Parked))
		if team.Kind == v1.KindPage {
			row("Reminders, which may have paged", human.Number(team.Reminders)+", "+human.Number(team.RemindersOutOfHours)+" out of hours")
			row("Median to acknowledge", responseText(team.Acknowledged))
			row("Median to close", responseText(team.Closed))
			row("Saved by summaries; mutes", human.Number(team.SavedBySummaries)+"; "+human.Number(team.SavedByMutes))
		}
		row("Not delivering", team.Undelivered())
		row("Top alerts", countsText(team.TopAlerts))
		row("Top servers", countsText(team.TopServers))
		if err := table.Flush(); err != nil {
			return err
		}
		fmt.Fprintln(t.out)
	}
	printGaps(t.out, report.Missing)
	return nil
}

func responseText(r v1.ResponseTime) string {
	if r.Alerts == 0 {
		return r.String()
	}
	return r.String() + " (" + human.Count(r.Alerts, "alert", "alerts") + ")"
}

// countsText returns the last cell of several rows of a table.
func countsText(counts []v1.PageCount) string {
	lines := lists.Map(counts, func(c v1.PageCount) string { return fmt.Sprintf("%-5d %s", c.Pages, clip(c.Name, 80)) })
	return cmp.Or(strings.Join(lines, "\n\t"), "-")
}
