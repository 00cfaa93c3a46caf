package cli

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"scomconnector/poller/kit/human"
)

// Layout of the help text.
const (
	textColumn = 24  // column at which the description of a command or flag begins
	helpWidth  = 120 // column at which lines are wrapped
)

const helpHead = `scomconnector forwards alerts from Microsoft SCOM to Moogsoft and other destinations.

usage: scomconnector COMMAND [flags]
`

// addHelp sets the layout of --help, and extends cobra's command "help" by "help all".
func addHelp(root *cobra.Command) {
	root.SetHelpFunc(printHelp)
	root.PersistentFlags().BoolP("help", "h", false, "show the command's help")
	root.PersistentFlags().Lookup("help").Hidden = true

	root.InitDefaultHelpCmd()
	help := subcommand(root, "help")
	help.Long = "Shows the same as a command's --help, as in scomconnector help config show."
	help.Args = func(_ *cobra.Command, args []string) error { // cobra would accept an unknown command
		topic, rest, err := root.Find(args)
		if len(rest) > 0 && topic.HasSubCommands() {
			return unknownSubcommand(topic, rest[0])
		}
		return err
	}
	help.AddCommand(&cobra.Command{
		Use:   "all",
		Short: "list all commands",
		Run:   func(cmd *cobra.Command, _ []string) { printAllCommands(cmd.OutOrStdout(), root) },
	})
}

// printHelp prints the command's --help. A command with subcommands also shows their examples.
func printHelp(cmd *cobra.Command, _ []string) {
	w := cmd.OutOrStdout()
	if !cmd.HasParent() {
		printCommonCommands(w, cmd)
		return
	}

	usage := cmd.UseLine()
	if cmd.HasSubCommands() {
		usage = cmd.CommandPath() + " [SUBCOMMAND] [flags]"
	}
	fmt.Fprintf(w, "usage: %s\n", usage)
	if len(cmd.Aliases) > 0 {
		fmt.Fprintf(w, "also:  %s %s\n", cmd.Parent().CommandPath(), strings.Join(cmd.Aliases, ", "))
	}
	for paragraph := range strings.SplitSeq(strings.TrimSpace(cmp.Or(cmd.Long, cmd.Short)), "\n\n") {
		if !isPreformatted(paragraph) {
			paragraph = human.Wrap(paragraph, 0, helpWidth)
		}
		fmt.Fprintf(w, "\n%s\n", paragraph)
	}

	var subcommands, flags string
	examples := cmd.Example
	for _, sub := range cmd.Commands() {
		subcommands += helpRow(sub.Use, sub.Short)
		examples = human.Join("\n", examples, sub.Example)
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if placeholder, text := splitUsage(f); !f.Hidden {
			flags += helpRow("--"+f.Name+" "+placeholder, text)
		}
	})
	printHelpSection(w, "Subcommands, each with its own --help", subcommands)
	printHelpSection(w, "Flags", flags)
	printHelpSection(w, "Examples", examples)
	if parent := cmd.Parent(); parent.HasParent() {
		fmt.Fprintf(w, "\nSee also %s --help.\n", parent.CommandPath())
	}
}

// isPreformatted reports whether a paragraph of a command's Long is indented, as a table is. Such a
// paragraph keeps its lines.
func isPreformatted(paragraph string) bool { return strings.TrimLeft(paragraph, " \t") != paragraph }

// printCommonCommands prints the output of plain --help, which fits on one screen.
func printCommonCommands(w io.Writer, root *cobra.Command) {
	rows := func(names ...string) (text string) {
		for _, name := range names {
			text += helpRow(name, subcommand(root, name).Short)
		}
		return text
	}
	fmt.Fprint(w, helpHead)
	printHelpSection(w, "The first day", rows("demo", "init", "destination", "doctor", "members", "join", "backup"))
	printHelpSection(w, "Every day", rows("status", "trace", "mute", "parked", "config", "secret", "maintenance"))
	fmt.Fprint(w, `
scomconnector COMMAND --help shows its own flags and an example.
scomconnector help all lists all commands.
`)
}

func printAllCommands(w io.Writer, root *cobra.Command) {
	fmt.Fprint(w, helpHead)
	for _, group := range root.Groups() {
		rows := ""
		for _, cmd := range root.Commands() {
			if cmd.GroupID == group.ID {
				rows += helpRow(cmd.Name(), cmd.Short)
			}
		}
		printHelpSection(w, group.Title, rows)
	}
	fmt.Fprint(w, `
scomconnector COMMAND --help shows its own flags and an example.
exit code: 0 success, 1 failure (also invalid settings), 2 wrong flags
`)
}

func printHelpSection(w io.Writer, title, lines string) {
	if lines != "" {
		fmt.Fprintf(w, "\n%s\n%s\n", title, strings.TrimSuffix(lines, "\n"))
	}
}

// helpRow returns the lines that describe a command or a flag. A long name gets a line of its own.
func helpRow(name, text string) string {
	row := fmt.Sprintf("  %-*s ", textColumn-3, strings.TrimSpace(name))
	if len(row) > textColumn {
		row = strings.TrimRight(row, " ") + "\n" + strings.Repeat(" ", textColumn)
	}
	return row + human.Wrap(text, textColumn, helpWidth) + "\n"
}
