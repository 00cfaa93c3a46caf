package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// Layout of the output of trace.
const (
	traceIndent = 16  // column at which the text about an alert begins
	traceWidth  = 110 // column at which lines are wrapped
	// maxExplained is the most destinations with the same outcome that are explained one by one.
	maxExplained = 3
)

func printTrace(t terminal, found v1.Trace, all bool) {
	if found.Now != "" {
		fmt.Fprintf(t.out, "%s\n\n", wrapTraceText(found.Now, 0))
	}
	fmt.Fprintf(t.out, "%s\n", wrapTraceText(found.Summary, 0))
	for _, lines := range found.ByAlert() {
		fmt.Fprintln(t.out)
		printTracedAlert(t, lines, all)
	}

	if len(found.Summarised) > 0 {
		fmt.Fprintf(t.out, "\nHeld back now: %s\n", human.Number(len(found.Summarised)))
	}
	for _, held := range found.Summarised {
		fmt.Fprintf(t.out, "%s  %s\n", v1.OneLine(held.Alert), v1.OneLine(held.Title))
	}

	if found.More > 0 {
		fmt.Fprintf(t.out, "\n%d more not shown: narrow the search or add a time.\n", found.More)
	}
	fmt.Fprintf(t.out, "\n%s", wrapTraceText(found.Searched, 0))
	if !all && slices.ContainsFunc(found.Alerts, func(a v1.TracedAlert) bool { return len(a.Steps) > 0 }) {
		fmt.Fprint(t.out, " --all shows every destination and step.")
	}
	fmt.Fprintln(t.out)
}

// printTracedAlert prints one alert's paragraph, with its destinations grouped by outcome. The
// first outcome is the most urgent, and labels the title, unless the alert has no pager.
func printTracedAlert(t terminal, lines []v1.TracedAlert, all bool) {
	first := &lines[0]
	// Why a pager does not select an alert matters only if no pager does.
	if isRouted := first.Fate != v1.TracedHeld && !first.NoPager; isRouted && !all {
		lines = lists.Filter(lines, func(line v1.TracedAlert) bool { return line.Fate != v1.TracedHeld })
	}
	label := ""
	if first.NoPager {
		printTraceLine(t, "No pager", first.Title())
		label = first.Word
	} else {
		printTraceLine(t, first.Word, first.Title())
	}
	printTraceLine(t, "", first.About)
	if first.Alert != "" {
		printTraceLine(t, "", "ID "+first.Alert)
	}
	if first.Description != "" {
		printTraceLine(t, "", "Description: "+first.Description)
	}
	printTraceLine(t, "", first.Link)

	for i, word := range lists.Unique(lists.Map(lines, func(line v1.TracedAlert) string { return line.Word })) {
		if i > 0 {
			label = word
		}
		group := lists.Filter(lines, func(line v1.TracedAlert) bool { return line.Word == word })
		if all || len(group) <= maxExplained {
			printExplanations(t, label, group, all)
			continue
		}
		printExplanations(t, label, group[:1], false)
		printTraceLine(t, "", "The outcome is the same at "+destinationsInWords(group[1:])+".")
	}
}

// printExplanations explains the outcome at each of the destinations. Only the first gets the label.
func printExplanations(t terminal, label string, lines []v1.TracedAlert, withSteps bool) {
	for _, line := range lines {
		printTraceLine(t, label, human.Join(" ", line.Answer, line.Why))
		label = ""
		if line.Do != "" {
			printTraceLine(t, "", "Action: "+line.Do)
		}
		if withSteps {
			for _, step := range line.Steps {
				printTraceLine(t, "", step.Clock+"  "+step.Text)
			}
		}
	}
}

func destinationsInWords(lines []v1.TracedAlert) string {
	return human.List(lists.Map(lines, func(line v1.TracedAlert) string { return line.Destination() }), "and")
}

// printTraceLine prints text at traceIndent, with the label before it. It prints nothing if both are empty.
func printTraceLine(t terminal, label, text string) {
	if label != "" || text != "" {
		fmt.Fprintf(t.out, "%-*s %s\n", traceIndent-1, strings.ToUpper(v1.OneLine(label)), wrapTraceText(text, traceIndent))
	}
}

// quotedCommand matches a scomconnector command between backticks. wrapTraceText removes the
// backticks only from these.
var quotedCommand = regexp.MustCompile("`(scomconnector [^`]*)`")

// wrapTraceText sanitises a node's text for the terminal, and wraps it. A command stays on one
// line, so that it can be copied.
func wrapTraceText(text string, indent int) string {
	const glue = "\x00" // OneLine leaves no control characters
	text = quotedCommand.ReplaceAllStringFunc(v1.OneLine(text), func(command string) string {
		return strings.ReplaceAll(strings.Trim(command, "`"), " ", glue)
	})
	return strings.ReplaceAll(human.Wrap(text, indent, traceWidth), glue, " ")
}
