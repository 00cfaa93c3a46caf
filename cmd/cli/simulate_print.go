package cli

import (
	"cmp"
	"fmt"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// outcomeLabels names an alert's outcome. The key says whether the alert is sent with the settings
// in use, and with the new settings.
var outcomeLabels = map[[2]bool]string{
	{true, true}:   "would be sent",
	{false, false}: "filtered out",
	{true, false}:  "NO LONGER SENT",
	{false, true}:  "newly sent",
}

const opensNoIncident = "but it opens no incident while it is Acknowledged"

func printSimulatedAlerts(t terminal, destinations []v1.SimulatedDestination, itemHeading string) {
	for _, d := range destinations {
		heading := "DESTINATION " + v1.OneLine(d.Name)
		width := max(len(heading), len("NO LONGER SENT"))
		if len(d.Alerts) > 0 {
			fmt.Fprintf(t.out, "\n%-*s  %-36s  %s\n", width, heading, "ID", itemHeading)
		}
		for _, a := range d.Alerts {
			suffix := ""
			if a.Part != "" {
				suffix = "; filtered out by " + v1.OneLine(a.Part)
			}
			if a.Acknowledged {
				suffix += "; " + opensNoIncident
			}
			if a.Ended {
				suffix += "; it has ended in SCOM"
			}
			outcome := outcomeLabels[[2]bool{a.SentNow, a.SentThen}]
			fmt.Fprintf(t.out, "%-*s  %-36s  %s%s\n", width, outcome, v1.OneLine(a.Alert), a.Title(), suffix)
		}
		if d.More > 0 {
			fmt.Fprintf(t.out, "And %d more.\n", d.More)
		}
	}
}

// printSimulatedEvent prints one alert's event before and after, for each destination.
func printSimulatedEvent(t terminal, s v1.Simulation, file string) {
	for _, d := range s.Destinations {
		for _, a := range d.Alerts {
			fmt.Fprintf(t.out, "%s\nDestination %s: %s", a.Title(), v1.OneLine(d.Name),
				outcomeLabels[[2]bool{a.SentNow, a.SentThen}])
			if a.Part != "" {
				fmt.Fprintf(t.out, ", filtered out by %s", v1.OneLine(a.Part))
			}
			if a.Acknowledged {
				fmt.Fprint(t.out, "; "+opensNoIncident)
			}
			if file == "" {
				fmt.Fprintf(t.out, "\n\nIts event:\n%s\n", prettyEvent(a.EventThen))
				continue
			}
			if a.EventNow == a.EventThen {
				fmt.Fprintf(t.out, "\n\nIts event, now and with %s:\n%s\n", file, prettyEvent(a.EventNow))
				continue
			}
			fmt.Fprintf(t.out, "\n\nIts event now:\n%s\n\nWith %s:\n%s\n",
				prettyEvent(a.EventNow), file, prettyEvent(a.EventThen))
		}
	}
}

func prettyEvent(text string) string {
	if text == "" {
		return "(none: this destination is new)"
	}
	return prettyJSON(text)
}

// printEffects prints, for each affected destination, what happens as soon as the settings are
// applied.
func printEffects(t terminal, s v1.Simulation) {
	for _, d := range s.Destinations {
		effect := d.Effect
		name := v1.OneLine(d.Name)
		if effect == nil {
			continue
		}
		count := formatOpenAlerts(effect.Opened)
		singular := "is sent"
		plural := "are sent"
		if effect.Pager {
			singular = "pages"
			plural = "page"
		}
		if s.More {
			count = "at least " + count
		}
		fmt.Fprintf(t.out, "%s: %s %s now.", name, count, human.Plural(effect.Opened, singular, plural))
		if effect.Waiting > 0 {
			fmt.Fprintf(t.out, " %s already %s still sent.",
				formatOpenAlerts(effect.Waiting), human.Plural(effect.Waiting, "waits, and is", "wait, and are"))
		}
		if effect.Summarised > 0 {
			fmt.Fprintf(t.out, " Summaries stand for %s more (SummariseAfter).", human.Number(effect.Summarised))
		}
		if effect.Muted > 0 {
			fmt.Fprintf(t.out, " Mutes hold back %s until they end.", formatOpenAlerts(effect.Muted))
		}
		if effect.Reminded > 0 {
			fmt.Fprintf(t.out, " Reminders follow for %s of monitors. Each notifies people unless its incident is open.",
				formatOpenAlerts(effect.Reminded))
		}
		if effect.Kept > 0 {
			fmt.Fprintf(t.out, " It keeps the reminders of %s that it no longer selects, until another pager has %s.",
				formatOpenAlerts(effect.Kept), human.Plural(effect.Kept, "it", "them"))
		}
		if effect.Outdated > 0 {
			fmt.Fprintf(t.out,
				" The event of %s changes, but is not sent again until you run: scomconnector send --open --destination %s",
				formatOpenAlerts(effect.Outdated), name)
		}
		fmt.Fprintln(t.out)
	}
}

// printOrphans lists the Critical alerts that would lose their last pager.
func printOrphans(t terminal, orphans v1.SimulatedOrphans) {
	if orphans.Count == 0 {
		return
	}
	fmt.Fprintf(t.out, "\nNO PAGER would select %s that a pager selects now:\n", human.Count(orphans.Count, "Critical alert", "Critical alerts"))
	for _, a := range orphans.Examples {
		fmt.Fprintf(t.out, "  %s  %s\n", v1.OneLine(a.Alert), a.Title())
	}
	if more := orphans.Count - len(orphans.Examples); more > 0 {
		fmt.Fprintf(t.out, "  and %s more\n", human.Number(more))
	}
}

// printSimulation prints the counts and warnings of a simulation. If detailed is true, it also
// prints the reasons and the changed fields. settingsName is empty if the settings in use were
// simulated.
func printSimulation(t terminal, s v1.Simulation, settingsName string, detailed bool) {
	if s.Tried == 0 {
		fmt.Fprintf(t.out,
			"SCOM shows no alert that is open or changed in the last %d hours: there is nothing to simulate.\n", s.Hours)
	} else {
		fmt.Fprintf(t.out,
			"Simulated %d alerts, as if each were new: %d that are open, and %d that were closed in the last %d hours.\n",
			s.Tried, s.Open, s.Tried-s.Open, s.Hours)
		if s.More {
			fmt.Fprintln(t.out, "SCOM has more than these.")
		}
		printDestinations(t, s.Destinations, s.Moves, s.Tried, "alerts", settingsName, detailed)
		if detailed && len(s.Moves) == 0 {
			fmt.Fprintln(t.out, "The destination keeps what it has: alerts that were sent before are still updated and closed.")
		}
	}

	events := s.Events
	switch {
	case events == nil:
	case events.Fault != "":
		fmt.Fprintf(t.out, "\nSCOM's events could not be simulated: %s\n", v1.OneLine(events.Fault))
	case events.Tried == 0:
		fmt.Fprintf(t.out, "\nSCOM has no events of the last %d hours: the EventFilter cannot be simulated.\n", s.Hours)
	default:
		latest := ""
		if events.More {
			latest = ", the latest of them"
		}
		fmt.Fprintf(t.out, "\nSimulated %d events of the last %d hours%s.\n", events.Tried, s.Hours, latest)
		printDestinations(t, events.Destinations, s.Moves, events.Tried, "events", settingsName, detailed)
	}
}

func printDestinations(
	t terminal, all []v1.SimulatedDestination, moves []v1.Move, total int, noun, settingsName string, detailed bool,
) {
	for _, d := range all {
		if len(all) > 1 {
			fmt.Fprintf(t.out, "\nDestination %s\n", v1.OneLine(d.Name))
		}
		mayMove := slices.ContainsFunc(moves, func(m v1.Move) bool { return m.Destination == d.Name })
		mayDiffer := d.HoldSeconds > 0 || mayMove || len(d.Warnings) > 0 || affectsOpenAlerts(d.Effect)
		switch same := d.Held+d.Freed+len(d.Fields) == 0; {
		case settingsName == "":
			fmt.Fprintf(t.out, "%d of the %d %s would be sent, and %d filtered out.\n",
				d.SentThen, total, noun, total-d.SentThen)
		case d.StartsNow:
			fmt.Fprintf(t.out,
				"None of these %d %s is sent at the start, because FirstStart is \"now\". If they were new, %d would be sent.\n",
				total, noun, d.SentThen)
		case same && mayDiffer:
			fmt.Fprintf(t.out, "%s selects the same %d %s as the settings in use.\n", settingsName, d.SentThen, noun)
		case same:
			fmt.Fprintf(t.out, "For %s, %s does the same as the settings in use to all %d %s.\n",
				v1.OneLine(d.Name), settingsName, total, noun)
		default:
			printCounts(t, total, &d, settingsName)
			if detailed {
				printChanges(t, &d)
			}
		}
		if d.Acknowledged > 0 && !d.StartsNow {
			fmt.Fprintf(t.out, "Acknowledged alerts open no incident: %d of the %d that are selected",
				d.Acknowledged, d.SentThen)
			if d.Freed > 0 {
				fmt.Fprintf(t.out, ", and %d of the %d that are newly selected", d.FreedAcknowledged, d.Freed)
			}
			fmt.Fprintln(t.out, ".")
		}
		if d.LeftToTeams > 0 {
			fmt.Fprintf(t.out, "Unless leaves %d of the %d %s to other destinations.\n", d.LeftToTeams, total, noun)
		}
		if d.HoldSeconds > 0 {
			fmt.Fprintf(t.out, "HoldSeconds %g would have suppressed %d of the %d %s: SCOM had closed them by then.\n",
				d.HoldSeconds, d.Spared, d.SentThen, noun)
		}
		for _, w := range d.Warnings {
			fmt.Fprintf(t.out, "Warning: %s\n", v1.OneLine(w))
		}
	}
}

func affectsOpenAlerts(e *v1.SimulatedEffect) bool {
	return e != nil && e.Opened+e.Outdated+e.Reminded+e.Kept+e.Muted+e.Summarised > 0
}

func printCounts(t terminal, total int, d *v1.SimulatedDestination, settingsName string) {
	width := max(len("with ")+len([]rune(settingsName)), 8)
	fmt.Fprintf(t.out, "\n%-12s%8s  %*s\n", "", "now", width, "with "+settingsName)
	row := func(label string, now, then int) {
		fmt.Fprintf(t.out, "%-12s%8d  %*d  %+d\n", label, now, width, then, then-now)
	}
	row("sent", d.SentNow, d.SentThen)
	row("filtered out", total-d.SentNow, total-d.SentThen)
	fmt.Fprintln(t.out)
}

func printChanges(t terminal, d *v1.SimulatedDestination) {
	if d.Held > 0 {
		fmt.Fprintf(t.out, "%d that are sent now would be filtered out:\n", d.Held)
	}
	for _, r := range d.Reasons {
		fmt.Fprintf(t.out, "  by %s  %d, such as %s\n",
			v1.OneLine(r.Part), r.Count, v1.OneLine(human.Join(", ", r.Name, r.Host)))
	}
	if d.Freed > 0 {
		fmt.Fprintf(t.out, "%d that are filtered out now would be sent.\n", d.Freed)
	}
	if len(d.Fields) > 0 {
		fmt.Fprintln(t.out, "For those that are sent with both settings, these fields change:")
	}
	for _, f := range d.Fields {
		fmt.Fprintf(t.out, "  %s  %d, such as %s -> %s\n",
			v1.OneLine(f.Field), f.Count, displayValue(f.Now), displayValue(f.Then))
	}
}

func displayValue(text string) string { return cmp.Or(v1.OneLine(text), "(none)") }
