package main

import (
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// withMessages are the destinations of both streams that have a message to show.
func withMessages(s v1.Simulation) []v1.SimulatedDestination {
	all := slices.Clone(s.Destinations)
	if s.Events != nil {
		all = append(all, s.Events.Destinations...)
	}
	return slices.DeleteFunc(all, func(d v1.SimulatedDestination) bool { return d.Message == nil })
}

// printMessages shows a message for each new destination and each changed Mapping. Equal messages are shown once.
func printMessages(w io.Writer, s v1.Simulation) {
	all := withMessages(s)
	for i, d := range all {
		m, name := d.Message, v1.OneLine(d.Name)
		first := slices.IndexFunc(all, func(other v1.SimulatedDestination) bool { return reflect.DeepEqual(other.Message, m) })
		if first < i {
			fmt.Fprintf(w, "\nThe message to %s is the same as that to %s.\n", name, v1.OneLine(all[first].Name))
			continue
		}
		title := m.Title()
		switch {
		case m.Alert == "":
			fmt.Fprintf(w, "\nSCOM has no recent alert. For an invented one, the message to %s would be:\n", name)
		case m.FilteredOut:
			fmt.Fprintf(w, "\nNothing recent is selected for %s. If %s were, its message would be:\n", name, title)
		default:
			fmt.Fprintf(w, "\nThe message to %s for %s would be:\n", name, title)
		}
		for line := range strings.SplitSeq(v1.Harmless(m.Text), "\n") {
			fmt.Fprintf(w, "  | %s\n", v1.OneLine(line)) // the bar keeps an alert's text from passing for this command's
		}
		printGoneFields(w, d)
	}
	if len(all) > 0 {
		fmt.Fprintln(w)
	}
}

func printGoneFields(w io.Writer, d v1.SimulatedDestination) {
	names := slices.Clone(d.Message.GoneFields)
	if len(names) == 0 {
		return
	}
	if more := d.Message.MoreGoneFields; more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	text := fmt.Sprintf("Warning: %s would no longer get these fields: %s.", d.Name, human.List(names, "and"))
	fmt.Fprintln(w, human.Wrap(v1.OneLine(text), 2, helpWidth))
}

// printMessages ends the preview of a plan. expected: the node should have made a message.
func (p *settingsChange) printMessages(t terminal, s v1.Simulation, expected bool) {
	switch all := withMessages(s); {
	case len(all) == 0 && expected:
		fmt.Fprintln(t.out, "No message is shown, because a node runs an earlier release. scomconnector simulate FILE --alert ID shows one alert's event.")
	case p.outputIsLogged:
		for _, d := range all {
			printGoneFields(t.out, d)
		}
	default:
		printMessages(t.out, s)
	}
}
