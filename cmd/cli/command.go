package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

func init() {
	cobra.EnableCommandSorting = false
	cobra.MousetrapHelpText = "" // otherwise the program exits if Windows' Explorer has started it
}

// newRootCommand returns the tree of all commands. It can be executed only once, because the
// commands keep the values of their flags.
func newRootCommand(t terminal) *cobra.Command {
	root := &cobra.Command{
		Use:           "scomconnector",
		Short:         "forward alerts from Microsoft SCOM to Moogsoft and other destinations",
		Version:       versionLine(),
		SilenceErrors: true, // reportError prints them
		SilenceUsage:  true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			printHelp(cmd, nil)
			return errNoCommand
		},
	}
	root.SetIn(t.in)
	root.SetOut(t.out)
	root.SetErr(t.err)
	root.SetVersionTemplate("{{.Version}}\n")
	root.SetFlagErrorFunc(rewordFlagError)

	addGroup(root, "Run", newRunCommand(), newGatewayCommand(), newDemoCommand(), newVersionCommand())
	addGroup(root, setUpGroup,
		newInitCommand(), newJoinCommand(), newBackupCommand(), newCheckCommand(), newDoctorCommand(),
		newCertCommand(), newSecretCommand(), newServiceCommand(), newMigrateCommand())
	addGroup(root, "Operate",
		newStatusCommand(), newMuteCommand(), newConfigCommand(), newDestinationCommand(), newSimulateCommand(),
		newPeopleCommand(), newMembersCommand(), newMaintenanceCommand(), newTransferCommand(), newTakeoverCommand(),
		newUpgradeCommand(), newLogsCommand(), newLogLevelCommand())
	addGroup(root, "Fix deliveries",
		newTraceCommand(), newJournalCommand(), newSendCommand(), newTryCommand(), newParkedCommand(), newOutboxCommand(),
		newCursorsCommand(), newReconcileCommand())
	addGroup(root, "For SCOM's administrators", newAgentsCommand(), newAgentCertCommand())
	root.AddCommand(packageCommands()...)
	addCompletionCommand(root)

	visitCommands(root, applyConventions)
	addHelp(root)
	return root
}

const setUpGroup = "Set up"

// addGroup adds commands that "help all" lists under one title.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
		root.AddCommand(cmd)
	}
}

// visitCommands calls visit for cmd and for each command below it.
func visitCommands(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, sub := range cmd.Commands() {
		visitCommands(sub, visit)
	}
}

// subcommand returns the subcommand of this name, which must exist.
func subcommand(cmd *cobra.Command, name string) *cobra.Command {
	all := cmd.Commands()
	return all[slices.IndexFunc(all, func(sub *cobra.Command) bool { return sub.Name() == name })]
}

// withDefaultSubcommand makes cmd do the same as the named subcommand if none is given.
func withDefaultSubcommand(cmd *cobra.Command, name string) *cobra.Command {
	sub := subcommand(cmd, name)
	sub.Short += " (the default)"
	sub.Flags().SortFlags = false // so that they are copied in the order of their definition
	cmd.Flags().AddFlagSet(sub.Flags())
	cmd.RunE = sub.RunE
	return cmd
}

func applyConventions(cmd *cobra.Command) {
	cmd.Args = checkArgs
	cmd.SuggestionsMinimumDistance = 2
	cmd.Flags().SortFlags = false // so that a command's own flags precede those that select the node
	// Stop parsing at a mistyped subcommand, so that the error is about it and not about its flags.
	cmd.Flags().SetInterspersed(!cmd.HasSubCommands())
	if !cmd.Runnable() { // cobra would print the help, and exit with 0
		cmd.RunE = func(cmd *cobra.Command, _ []string) error {
			return usageError{fmt.Errorf("%s needs a subcommand: %s", commandName(cmd), listSubcommands(cmd))}
		}
	}
	completeByPlaceholders(cmd)
}

// commandName returns the command's path without the program's name, such as "config show".
func commandName(cmd *cobra.Command) string {
	return strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
}

// argPlaceholder returns the name of the command's argument, which follows the command's name in
// Use. It is like "FILE" if the argument is required, "[FILE]" if it is optional, "[TEXT...]" if it
// may have several words, and empty if the command takes none.
func argPlaceholder(cmd *cobra.Command) string {
	_, placeholder, _ := strings.Cut(cmd.Use, " ")
	return placeholder
}

// argText returns a command's argument, or "" if an optional one is left out.
func argText(args []string) string { return strings.Join(args, " ") }

// checkArgs checks the arguments against argPlaceholder. Unlike cobra's validators, it names what
// is missing, and never prints what may be a secret.
func checkArgs(cmd *cobra.Command, args []string) error {
	placeholder := argPlaceholder(cmd)
	isRequired := placeholder != "" && !strings.HasPrefix(placeholder, "[")
	maxArgs := len(strings.Fields(placeholder))
	followsValue := false
	cmd.Flags().Visit(func(f *pflag.Flag) { followsValue = followsValue || f.NoOptDefVal == "" })

	switch {
	case isRequired && argText(args) == "":
		return usageError{fmt.Errorf("%s needs %s", commandName(cmd), placeholder)}
	case len(args) <= maxArgs, strings.HasSuffix(placeholder, "...]"):
		return nil
	case strings.HasPrefix(commandName(cmd), "secret "):
		return usageError{errors.New("too many arguments: the secret is asked for, or read from standard input")}
	case followsValue:
		return usageError{fmt.Errorf("unexpected argument %q: a value with blanks needs quotation marks",
			clip(args[maxArgs], 60))}
	case cmd.HasSubCommands():
		return unknownSubcommand(cmd, args[0])
	}
	return usageError{fmt.Errorf("unexpected argument %q", clip(args[maxArgs], 60))}
}

func unknownSubcommand(cmd *cobra.Command, word string) error {
	suggestions := cmd.SuggestionsFor(word)
	for _, sub := range cmd.Commands() { // the word may be a subcommand that lacks its command
		if slices.ContainsFunc(sub.Commands(), func(c *cobra.Command) bool { return c.Name() == word }) {
			suggestions = append(suggestions, sub.Name()+" "+word)
		}
	}
	advice := ""
	if len(suggestions) > 0 {
		advice = "; did you mean " + human.List(suggestions, "or") + "?"
	}

	if !cmd.HasParent() {
		return usageError{fmt.Errorf("there is no command %q%s", clip(word, 40), advice)}
	}
	return usageError{fmt.Errorf("%s has no subcommand %q%s",
		commandName(cmd), clip(word, 40), cmp.Or(advice, ": it has "+listSubcommands(cmd)))}
}

func listSubcommands(cmd *cobra.Command) string {
	all := lists.Map(cmd.Commands(), func(sub *cobra.Command) string { return sub.Use })
	return strings.Join(all, ", ")
}
