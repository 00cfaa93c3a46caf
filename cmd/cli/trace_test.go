package cli

import (
	"slices"
	"strings"
	"testing"

	v1 "scomconnector/api/v1"
)

func TestTracePrintsTheTitleTheIDAndCommandsThatCanBeCopied(t *testing.T) {
	const id = "5d0c6c2e-8d0f-4a27-9c36-6a86b2ec7a01"
	const send = "scomconnector send " + id + " --destination pagerduty"
	var out strings.Builder
	printTrace(terminal{out: &out}, v1.Trace{Alerts: []v1.TracedAlert{
		{Word: "Filtered out", Name: "disk full", Host: "sql07", Object: "C:", Alert: id, Do: "change the Filter. To send this one now: `" + send + "`"},
		{Word: "No match", Name: "sql07"},
	}}, false)
	got := out.String()
	if want := " disk full on sql07: C:\n"; !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant the title %q", got, want)
	}
	if !strings.Contains(got, " ID "+id+"\n") || strings.Count(got, " ID") != 1 || !strings.Contains(got, " "+send+"\n") {
		t.Errorf("got\n%s\nwant one ID, and the command on one line", got)
	}
}

func TestTracePrintsAnAlertsDescriptionAndItsLinkOnce(t *testing.T) {
	const link = "https://scom.contoso.com/OperationsManager/#/monitoring/drilldown/alert/1"
	var out strings.Builder
	printTrace(terminal{out: &out}, v1.Trace{Alerts: []v1.TracedAlert{
		{Alert: "1", Link: link, Description: "The disk\nis full.\x1b"},
		{Alert: "1", Link: link},
	}}, false)
	if got := out.String(); !strings.Contains(got, " Description: The disk is full.\uFFFD\n") || strings.Count(got, link) != 1 {
		t.Errorf("got\n%s", got)
	}
}

// tracedAt returns an alert's lines with the same outcome at each of the destinations.
func tracedAt(fate, word string, destinations ...string) (lines []v1.TracedAlert) {
	for _, name := range destinations {
		lines = append(lines, v1.TracedAlert{
			Alert: "1", Name: "disk full", Pipeline: "alerts/" + name, Fate: fate, Word: word, Answer: "About " + name + ".",
		})
	}
	return lines
}

func TestTraceGroupsAnAlertsDestinationsByOutcome(t *testing.T) {
	found := v1.Trace{Alerts: slices.Concat(
		tracedAt(v1.TracedMuted, "Muted", "m1", "m2", "m3", "m4"),
		tracedAt(v1.TracedDelivered, "Delivered", "d1", "d2"),
		tracedAt(v1.TracedHeld, "Filtered out", "f1", "f2", "f3", "f4"),
	)}
	const want = `MUTED           disk full
                ID 1
                About m1.
                The outcome is the same at m2, m3 and m4.
DELIVERED       About d1.
                About d2.`

	var out strings.Builder
	printTrace(terminal{out: &out}, found, false)
	if got := strings.TrimSpace(out.String()); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}

	out.Reset()
	printTrace(terminal{out: &out}, found, true)
	if got := out.String(); strings.Count(got, "About ") != len(found.Alerts) {
		t.Errorf("with --all, got\n%s\nwant every destination explained", got)
	}
}
