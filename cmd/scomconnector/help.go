package main

import (
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"

	"scomconnector/poller/kit/human"
)

const (
	helpHead         = "scomconnector forwards alerts from Microsoft SCOM to Moogsoft and other destinations.\n\nusage: scomconnector COMMAND [flags]\n"
	commandRowFormat = "  %-13s %s\n"
)

// printHelp prints the output of plain --help, which fits on one screen.
func printHelp(w io.Writer) {
	all := commands()
	section := func(title string, names []string) {
		fmt.Fprintf(w, "\n%s\n", title)
		for _, name := range names {
			fmt.Fprintf(w, commandRowFormat,
				name, all[slices.IndexFunc(all, func(c command) bool { return c.name == name })].short)
		}
	}
	fmt.Fprint(w, helpHead)
	section("The first day", firstDayCommands)
	section("Every day", everydayCommands)
	fmt.Fprint(w,
		"\nscomconnector COMMAND --help shows its own flags and an example.\nscomconnector help all lists all commands.\n")
}

func printAllHelp(w io.Writer) {
	fmt.Fprint(w, helpHead)
	currentGroup := helpGroup("")
	for _, c := range commands() {
		if c.group != currentGroup {
			currentGroup = c.group
			fmt.Fprintf(w, "\n%s\n", c.group)
		}
		fmt.Fprintf(w, commandRowFormat, c.name, c.short)
	}
	fmt.Fprint(w, "\nFlags of all commands that connect to a running node\n")
	addressFlags().VisitAll(func(f *flag.Flag) { printFlag(w, f, nil) })
	fmt.Fprint(w, `
scomconnector COMMAND --help shows its own flags and an example.
exit code: 0 success, 1 failure (also invalid settings), 2 wrong flags
`)
}

// printHelp prints the command's --help, which also describes its subcommands.
func (c *command) printHelp(w io.Writer) {
	args := c.arg
	if len(c.subcommands) > 0 {
		var names []string
		for _, sub := range c.subcommands {
			names = append(names, sub.name)
		}
		args = strings.Join(names, "|")
		if c.defaultFlags() != nil {
			args = "[" + args + "]"
		}
	}

	fmt.Fprintf(w, "usage: scomconnector %s [flags]\n\n%s\n", strings.TrimSpace(c.name+" "+args), c.about)
	for _, sub := range c.subcommands {
		fmt.Fprintf(w, "\n  %s\n      %s\n", strings.TrimSpace(c.name+" "+sub.name+" "+sub.arg),
			human.Wrap(sub.about, 6, helpWidth))
	}
	fmt.Fprintln(w)
	if same := c.otherSpellings(); same != "" {
		fmt.Fprintf(w, "%s\n\n", human.Wrap("also: "+same, 6, helpWidth))
	}
	c.printFlags(w)
	fmt.Fprintf(w, "\n%s\n", c.notes)
}

// sharedFlags is a set of flags that another help text explains. A command's help only names them.
type sharedFlags struct {
	flags     *flag.FlagSet
	reference string   // says which help text explains them
	used      []string // the flags of the set that the command has
}

// collect reports whether f belongs to the set. If so, and if no other subcommand has had the flag
// yet (firstSeen), it adds f to e.used.
func (e *sharedFlags) collect(f *flag.Flag, firstSeen bool) bool {
	known := e.flags.Lookup(f.Name)
	if known == nil || known.Usage != f.Usage {
		return false
	}
	if firstSeen {
		e.used = append(e.used, "--"+f.Name)
	}
	return true
}

// printFlags prints the flags of the command and its subcommands. A flag that only some of them
// have is marked with their names. Shared flags, such as those that select the node, are only
// named.
func (c *command) printFlags(w io.Writer) {
	type flagKey struct{ name, usage string }
	var flags []*flag.Flag
	owners := map[flagKey][]string{}
	shared := []*sharedFlags{{flags: addressFlags(), reference: "the node to connect to, see scomconnector help all"}}
	if c.name != gatewayCommand.name {
		shared = append(shared, &sharedFlags{
			flags: flag.NewFlagSet("", flag.ContinueOnError),
			reference: "of the SDK gateway, " +
				"see scomconnector gateway --help",
		})
		gatewayFlags(shared[1].flags)
	}

	parts := 0
	for _, part := range append([]command{*c}, c.subcommands...) {
		if part.flags == nil {
			continue
		}
		parts++
		fs := flag.NewFlagSet(part.name, flag.ContinueOnError)
		part.flags(fs)
		fs.VisitAll(func(f *flag.Flag) {
			id := flagKey{name: f.Name, usage: f.Usage}
			known := slices.ContainsFunc(shared, func(e *sharedFlags) bool { return e.collect(f, owners[id] == nil) })
			if !known && owners[id] == nil {
				flags = append(flags, f)
			}
			owners[id] = append(owners[id], part.name)
		})
	}

	slices.SortStableFunc(flags, func(a, b *flag.Flag) int { return strings.Compare(a.Name, b.Name) })
	for _, f := range flags {
		flagOwners := owners[flagKey{name: f.Name, usage: f.Usage}]
		if len(flagOwners) == parts {
			flagOwners = nil
		}
		printFlag(w, f, flagOwners)
		// "members add" defines its own --ca, and a help text must give a flag only one meaning.
		if f.Name == "ca" {
			shared[0].used = slices.DeleteFunc(shared[0].used, func(name string) bool { return name == "--ca" })
		}
	}

	for _, e := range shared {
		if len(e.used) > 0 {
			fmt.Fprintf(w, "  %s: %s\n", strings.Join(e.used, ", "), e.reference)
		}
	}
}

// Layout of the help text.
const (
	flagColumn = 24  // column at which a flag's usage begins
	helpWidth  = 120 // column at which lines are wrapped
)

// printFlag prints the help for one flag. owners names the subcommands that have the flag, and is
// empty if all have it.
func printFlag(w io.Writer, f *flag.Flag, owners []string) {
	value, usage := flag.UnquoteUsage(f)
	if strings.Contains(f.Usage, "`") {
		usage = strings.TrimPrefix(usage, value+" ")
	} else {
		value = ""
	}
	if len(owners) > 0 {
		usage = strings.Join(owners, ", ") + ": " + usage
	}
	fmt.Fprintf(w, "  %-*s %s\n", flagColumn-3, strings.TrimSpace("--"+f.Name+" "+value),
		human.Wrap(usage, flagColumn, helpWidth))
}
