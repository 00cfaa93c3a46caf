package cli

import (
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// destinationsWithMessage returns the destinations, for alerts and for events, that have a sample
// message.
func destinationsWithMessage(s v1.Simulation) []v1.SimulatedDestination {
	all := slices.Clone(s.Destinations)
	if s.Events != nil {
		all = append(all, s.Events.Destinations...)
	}
	return slices.DeleteFunc(all, func(d v1.SimulatedDestination) bool { return d.Message == nil })
}

// printMessages prints a sample message for each new destination and each changed Mapping. Equal
// messages are printed once.
func printMessages(w io.Writer, s v1.Simulation) {
	all := destinationsWithMessage(s)
	for i, d := range all {
		message := d.Message
		name := v1.OneLine(d.Name)
		first := slices.IndexFunc(all, func(other v1.SimulatedDestination) bool {
			return reflect.DeepEqual(other.Message, message)
		})
		if first < i {
			fmt.Fprintf(w, "\nThe message to %s is the same as that to %s.\n", name, v1.OneLine(all[first].Name))
			continue
		}
		title := message.Title()
		switch {
		case message.Alert == "":
			fmt.Fprintf(w, "\nSCOM has no recent alert. For an invented one, the message to %s would be:\n", name)
		case message.FilteredOut:
			fmt.Fprintf(w, "\nNothing recent is selected for %s. If %s were, its message would be:\n", name, title)
		default:
			fmt.Fprintf(w, "\nThe message to %s for %s would be:\n", name, title)
		}
		for line := range strings.SplitSeq(v1.Harmless(message.Text), "\n") {
			// The bar keeps an alert's text from being mistaken for this command's output.
			fmt.Fprintf(w, "  | %s\n", v1.OneLine(line))
		}
		printDroppedFields(w, d)
	}
	if len(all) > 0 {
		fmt.Fprintln(w)
	}
}

func printDroppedFields(w io.Writer, d v1.SimulatedDestination) {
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

// printMessages prints the sample messages in the preview of a change. If the output is logged, it
// prints only the warnings about dropped fields.
func (p *settingsChange) printMessages(t terminal, s v1.Simulation) {
	if !p.outputIsLogged {
		printMessages(t.out, s)
		return
	}
	for _, d := range destinationsWithMessage(s) {
		printDroppedFields(t.out, d)
	}
}
