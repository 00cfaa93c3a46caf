package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Layout of the output of trace.
const (
	traceIndent = 16  // column at which the text about an alert begins
	traceWidth  = 110 // column at which lines are wrapped
)

func printTrace(t terminal, found v1.Trace, all bool) {
	if found.Now != "" {
		fmt.Fprintf(t.out, "%s\n\n", wrapTraceText(found.Now, 0))
	}
	fmt.Fprintf(t.out, "%s\n", wrapTraceText(found.Summary, 0))
	for i, alert := range found.Alerts {
		fmt.Fprintf(t.out, "\n%-*s %s\n", traceIndent-1, strings.ToUpper(v1.OneLine(alert.Word)),
			wrapTraceText(alert.Title(), traceIndent))
		printLine := func(text string) {
			if text != "" {
				fmt.Fprintf(t.out, "%*s%s\n", traceIndent, "", wrapTraceText(text, traceIndent))
			}
		}
		printLine(alert.About)
		if alert.Alert != "" {
			printLine("ID " + alert.Alert)
		}
		if alert.Description != "" {
			printLine("Description: " + alert.Description)
		}
		firstLineOfAlert := i == 0 || found.Alerts[i-1].Alert != alert.Alert
		if firstLineOfAlert {
			printLine(alert.Link)
		}
		printLine(human.Join(" ", alert.Answer, alert.Why))
		if alert.Do != "" {
			printLine("Action: " + alert.Do)
		}
		if all {
			for _, s := range alert.Steps {
				printLine(s.Clock + "  " + s.Text)
			}
		}
	}

	if found.More > 0 {
		fmt.Fprintf(t.out, "\n%d more not shown: narrow the search or add a time.\n", found.More)
	}
	fmt.Fprintf(t.out, "\n%s", wrapTraceText(found.Searched, 0))
	if !all && slices.ContainsFunc(found.Alerts, func(a v1.TracedAlert) bool { return len(a.Steps) > 0 }) {
		fmt.Fprint(t.out, " --all shows every step.")
	}
	fmt.Fprintln(t.out)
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
