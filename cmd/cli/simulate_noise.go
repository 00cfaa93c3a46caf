package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/preview"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/human"
)

// readNoise reads the report for --noise. It has no overall timeout, because reading a week of a
// large site takes long, and the user can press Ctrl-C.
func (s *simulation) readNoise(
	ctx context.Context, progress *progressLine, local *settings.Node, inUse, proposed *settings.Cluster,
) (preview.NoiseReport, error) {
	defer progress.finish()
	progress.show("logging on to SCOM")
	run, err := preview.OpenDryRun(ctx, local, inUse, proposed)
	if err != nil {
		return preview.NoiseReport{}, err
	}
	defer run.Close()
	return run.NoiseReport(ctx, cmp.Or(s.days, preview.NoiseDays), func(percent, alerts int) {
		progress.show(fmt.Sprintf("reading SCOM: %d%%, %s", percent, human.Count(alerts, "alert", "alerts")))
	})
}

func printNoise(w io.Writer, report preview.NoiseReport, settingsName string) {
	fmt.Fprintf(w, "Read %s raised since %s, with %s. Nothing was sent or changed.\n",
		human.Count(report.Read, "alert", "alerts"), human.UTC(report.Since), settingsName)
	if report.Truncated {
		fmt.Fprintln(w,
			"INCOMPLETE: SCOM has too many alerts, and the latest were not read. Each count is a minimum. Try fewer --days.")
	}
	if report.Unreadable > 0 {
		fmt.Fprintf(w, "Not counted: at least %s that cannot be decoded.\n",
			human.Count(report.Unreadable, "alert", "alerts"))
	}
	fmt.Fprintln(w, "ALERTS and ERRORS are what a line would remove. Lines overlap, so their counts do not add up.")
	fmt.Fprintln(w, "Clauses are escaped for the settings file (config edit), and are not for --filter.")
	for _, d := range report.Destinations {
		printDestinationNoise(w, d)
	}
	if slices.ContainsFunc(report.Destinations, func(d preview.DestinationNoise) bool { return d.Selected > 0 }) {
		fmt.Fprintln(w, "\nTo silence alerts at every destination, put this at the top level of the settings:")
		fmt.Fprintf(w, "  \"GlobalFilter\": \"%s\"\n", escapeJSON(report.GlobalTemplate))
		fmt.Fprintln(w, "Replace CLAUSE by one or more clauses joined with \"and\" (docs/noise.md).")
	}
}

func printDestinationNoise(w io.Writer, d preview.DestinationNoise) {
	fmt.Fprintf(w, "\nDestination %s: %s would be sent, including %s.\n",
		v1.OneLine(d.Name), human.Count(d.Sent.Alerts, "alert", "alerts"), human.Count(d.Sent.Errors, "error", "errors"))
	if d.InexactReason != "" {
		fmt.Fprintln(w, "NOT EXACT:", v1.OneLine(d.InexactReason))
	}
	if d.HoldSeconds > 0 {
		fmt.Fprintf(w, "Its HoldSeconds %g already removes %s more.\n", d.HoldSeconds, human.Number(d.Selected-d.Sent.Alerts))
	}
	if d.Notifications != 0 && d.Notifications != d.Sent.Alerts {
		fmt.Fprintf(w, "With its summaries, people would be notified about %s.\n",
			human.Count(d.Notifications, "time", "times"))
	}
	if d.Selected == 0 {
		return
	}

	printClauses(w, "Most frequent alerts", d.Names)
	printClauses(w, "Most frequent hosts", d.Hosts)
	printClauses(w, fmt.Sprintf("Coming back: raised %d or more times for one object", preview.MinRecurrences), d.Recurring)
	fmt.Fprintf(w, "\n"+noiseRowFormat, "ALERTS", "ERRORS", "Short-lived alerts")
	for _, h := range d.Holds {
		setting := fmt.Sprintf(`"HoldSeconds": %g`, h.HoldSeconds)
		if h.HoldSeconds <= d.HoldSeconds {
			setting = "(held already)"
		}
		share := 100 * float64(h.Closed) / float64(d.Selected)
		printNoiseRow(w, h.Removes, fmt.Sprintf("%-18s  %5.1f%% closed within %g min", setting, share, h.HoldSeconds/60))
	}
	fmt.Fprintln(w, "\n  To silence alerts only at this destination, put this into its entry in Destinations:")
	fmt.Fprintf(w, "  \"Filter\": \"%s\"\n", escapeJSON(d.FilterTemplate))
}

const noiseRowFormat = "%9s %7s  %s\n"

func printNoiseRow(w io.Writer, removed preview.Tally, suggestion string) {
	fmt.Fprintf(w, noiseRowFormat, human.Number(removed.Alerts), human.Number(removed.Errors), suggestion)
}

func printClauses(w io.Writer, title string, clauses []preview.ClauseSuggestion) {
	if len(clauses) > 0 {
		fmt.Fprintf(w, "\n"+noiseRowFormat, "ALERTS", "ERRORS", title)
	}
	for _, c := range clauses {
		printNoiseRow(w, c.Removes, escapeJSON(c.Clause))
	}
}

// escapeJSON returns text as it is written between quotes in a settings file. The result is also
// safe for a terminal.
func escapeJSON(text string) string {
	var b strings.Builder
	_ = printJSON(terminal{out: &b}, text) // encoding a string into memory cannot fail
	return strings.TrimSuffix(b.String()[1:], "\"\n")
}
