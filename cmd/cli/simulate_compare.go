package cli

import (
	"fmt"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/preview"
	"scomconnector/poller/kit/human"
	"scomconnector/publisher/graze"
)

// differenceConsequences explains, by field, what a difference from the alerts of Moogsoft's own
// SCOM connector causes once this program replaces that connector.
var differenceConsequences = map[string]string{
	"signature": "DUPLICATES: Moogsoft will have each of these alerts twice, and the old one is never cleared. " +
		"Make the signatures equal with Mapping, or clear the old alerts: see docs/migrate.md.",
	"agent":             "The moobot closes alerts in SCOM only if their agent is SCOM.",
	graze.CallbackField: "Closes of the old alerts are posted to the old address: see docs/migrate.md.",
}

// printComparison prints how this connector's events differ from the alerts that Moogsoft's
// connector has sent.
func printComparison(t terminal, c *preview.ComparisonResult, s *simulation) {
	fmt.Fprintf(t.out, "\nMoogsoft, compared with destination %s\n", v1.OneLine(c.Destination))
	if c.IsSample {
		fmt.Fprintln(t.out, "This is a sample: not all of Moogsoft's alerts were read. --moogsoft-limit reads more.")
	}
	if c.SentByUs > 0 {
		fmt.Fprintf(t.out, "Left out: %s that scomconnector itself has sent.\n", human.Count(c.SentByUs, "alert", "alerts"))
	}
	if c.Read == 0 {
		fmt.Fprintf(t.out,
			"NOTHING TO COMPARE: no open alert of another connector matches the filter %s. --moogsoft-filter sets another one.\n",
			s.filter)
		return
	}
	fmt.Fprintf(t.out, "Of %s of the old connector, we would send %d.\n",
		human.Count(c.Read, "open alert", "open alerts"), c.Sent)
	if c.New > 0 {
		fmt.Fprintf(t.out, "We would also send %s that Moogsoft does not have open.\n",
			human.Count(c.New, "open alert", "open alerts"))
	}
	if c.Sent == 0 {
		fmt.Fprintln(t.out, "\nNO FIELD WAS COMPARED, since we would send none of them.")
	} else {
		printDifferences(t, c)
	}
	printNotSent(t, c.NotSent, s.query.List)
}

func printDifferences(t terminal, c *preview.ComparisonResult) {
	fmt.Fprintln(t.out)
	if !slices.ContainsFunc(c.Fields, func(d preview.FieldDifference) bool { return d.Field == "signature" }) {
		fmt.Fprintf(t.out, "signature is the same in all %d: Moogsoft merges our events into these alerts.\n", c.Sent)
	}
	for _, d := range c.Fields {
		fmt.Fprintf(t.out, "%s differs in %d of %d, such as\n", v1.OneLine(d.Field), d.Count, c.Sent)
		fmt.Fprintf(t.out, "  Moogsoft  %s\n  ours      %s\n", displayValue(d.Moogsoft), displayValue(d.Ours))
		if d.Moogsoft == d.Ours {
			fmt.Fprintln(t.out, "  They differ in a part that is not shown.")
		}
		if text := differenceConsequences[d.Field]; text != "" {
			fmt.Fprintf(t.out, "  %s\n", human.Wrap(text, 2, helpWidth))
		}
	}
	fmt.Fprintln(t.out,
		"No other field differs. This assumes that the LAM stores our fields unchanged: doctor --probe-lam --moogsoft URL tests that.")
}

// printNotSent prints the alerts that would not be sent, grouped by reason. They must be sorted by
// reason.
func printNotSent(t terminal, all []preview.UnsentAlert, listAll bool) {
	const maxExamples = 3
	for len(all) > 0 {
		groupSize := slices.IndexFunc(all, func(a preview.UnsentAlert) bool { return a.Reason != all[0].Reason })
		if groupSize < 0 {
			groupSize = len(all)
		}
		fmt.Fprintf(t.out, "\n%d not sent: %s\n", groupSize, v1.OneLine(all[0].Reason))
		for i, a := range all[:groupSize] {
			if i == maxExamples && !listAll {
				fmt.Fprintf(t.out, "  and %d more, which --list shows\n", groupSize-i)
				break
			}
			fmt.Fprintf(t.out, "  alert %d  %s\n", a.AlertID,
				v1.OneLine(human.Join("  ", a.ExternalID, a.Source, clip(a.Description, 60))))
		}
		all = all[groupSize:]
	}
}
