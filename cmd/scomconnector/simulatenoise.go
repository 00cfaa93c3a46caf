package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/delivery"
	"scomconnector/cmd/daemon/trial"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/human"
)

// readNoise has no deadline but those of its requests: a week of a large site takes long, and Ctrl-C ends it.
func (s *simulation) readNoise(ctx context.Context, shown *progressLine, own *settings.Node, inUse, tried *settings.Cluster) (trial.NoiseReport, error) {
	defer shown.finish()
	shown.show("logging on to SCOM")
	run, err := delivery.OpenDryRun(ctx, own, inUse, tried)
	if err != nil {
		return trial.NoiseReport{}, err
	}
	defer run.Close()
	return run.NoiseReport(ctx, cmp.Or(s.days, trial.NoiseDays), func(percent, alerts int) {
		shown.show(fmt.Sprintf("reading SCOM: %d%%, %s", percent, human.Count(alerts, "alert", "alerts")))
	})
}

func printNoise(w io.Writer, r trial.NoiseReport, settingsName string) {
	fmt.Fprintf(w, "Read %s raised since %s, with %s. Nothing was sent or changed.\n", human.Count(r.Read, "alert", "alerts"), human.UTC(r.Since), settingsName)
	if r.Truncated {
		fmt.Fprintln(w, "INCOMPLETE: SCOM has too many alerts, and the latest were not read. Each count is a minimum. Try fewer --days.")
	}
	if r.Unreadable > 0 {
		fmt.Fprintf(w, "Not counted: at least %s that cannot be decoded.\n", human.Count(r.Unreadable, "alert", "alerts"))
	}
	fmt.Fprintln(w, "ALERTS and ERRORS are what a line would remove. Lines overlap, so their counts do not add up.")
	fmt.Fprintln(w, "Clauses are escaped for the settings file (config edit), and are not for --filter.")
	for _, d := range r.Destinations {
		fmt.Fprintf(w, "\nDestination %s: %s would be sent, including %s.\n",
			v1.OneLine(d.Name), human.Count(d.Sent.Alerts, "alert", "alerts"), human.Count(d.Sent.Errors, "error", "errors"))
		if d.InexactReason != "" {
			fmt.Fprintln(w, "NOT EXACT:", v1.OneLine(d.InexactReason))
		}
		if d.HoldSeconds > 0 {
			fmt.Fprintf(w, "Its HoldSeconds %g already removes %s more.\n", d.HoldSeconds, human.Number(d.Selected-d.Sent.Alerts))
		}
		if d.Selected == 0 {
			continue
		}
		printClauses(w, "Most frequent alerts", d.Names)
		printClauses(w, "Most frequent hosts", d.Hosts)
		printClauses(w, fmt.Sprintf("Coming back: raised %d or more times for one object", trial.MinRecurrences), d.Recurring)
		fmt.Fprintf(w, "\n"+noiseLine, "ALERTS", "ERRORS", "Short-lived alerts")
		for _, h := range d.Holds {
			setting := fmt.Sprintf(`"HoldSeconds": %g`, h.HoldSeconds)
			if h.HoldSeconds <= d.HoldSeconds {
				setting = "(held already)"
			}
			share := 100 * float64(h.Closed) / float64(d.Selected)
			printRemoved(w, h.Removes, fmt.Sprintf("%-18s  %5.1f%% closed within %g min", setting, share, h.HoldSeconds/60))
		}
		fmt.Fprintln(w, "\n  To silence alerts only at this destination, put this into its entry in Destinations:")
		fmt.Fprintf(w, "  \"Filter\": \"%s\"\n", inJSON(d.FilterTemplate))
	}
	if slices.ContainsFunc(r.Destinations, func(d trial.DestinationNoise) bool { return d.Selected > 0 }) {
		fmt.Fprintln(w, "\nTo silence alerts at every destination, put this at the top level of the settings:")
		fmt.Fprintf(w, "  \"GlobalFilter\": \"%s\"\n", inJSON(r.GlobalTemplate))
		fmt.Fprintln(w, "Replace CLAUSE by one or more clauses joined with \"and\" (docs/noise.md).")
	}
}

const noiseLine = "%9s %7s  %s\n"

func printRemoved(w io.Writer, t trial.Tally, by string) {
	fmt.Fprintf(w, noiseLine, human.Number(t.Alerts), human.Number(t.Errors), by)
}

func printClauses(w io.Writer, title string, clauses []trial.ClauseSuggestion) {
	if len(clauses) > 0 {
		fmt.Fprintf(w, "\n"+noiseLine, "ALERTS", "ERRORS", title)
	}
	for _, c := range clauses {
		printRemoved(w, c.Removes, inJSON(c.Clause))
	}
}

// inJSON is a text as it is written between quotes in a settings file. That is also safe for a terminal.
func inJSON(text string) string {
	var b strings.Builder
	_ = printJSON(terminal{out: &b}, text) // a string into memory cannot fail
	return strings.TrimSuffix(b.String()[1:], "\"\n")
}
