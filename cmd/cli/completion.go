package cli

import (
	"context"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/logging"
)

func addCompletionCommand(root *cobra.Command) {
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	root.SetCompletionCommandGroupID(setUpGroup)
	root.InitDefaultCompletionCmd()

	cmd := subcommand(root, "completion")
	cmd.Short = "print a shell completion script"
	cmd.Long = `Prints the script with which a shell completes scomconnector's commands and flags. While a node answers,
it also completes the names of destinations and the ids of mutes. The Linux packages install it for bash, zsh and fish.`
	cmd.Example = "  scomconnector completion bash > /etc/bash_completion.d/scomconnector"
}

// completeByPlaceholders lets the shell complete the argument and the flags' values of cmd, as far
// as their placeholders in the help say what they are.
func completeByPlaceholders(cmd *cobra.Command) {
	if complete := completionOf(strings.Trim(argPlaceholder(cmd), "[]")); complete != nil {
		cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return complete(cmd, args, word)
		}
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		placeholder, _ := splitUsage(f)
		if complete := completionOf(placeholder); complete != nil {
			_ = cmd.RegisterFlagCompletionFunc(f.Name, complete) // fails for a flag that the parent shares
		}
	})
}

// completionOf returns the completion for a value with this placeholder, or nil if there is none.
func completionOf(placeholder string) cobra.CompletionFunc {
	oneOf := func(words []string) cobra.CompletionFunc {
		return cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp)
	}
	switch placeholder {
	case "FILE", "PATH":
		return cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault)
	case "DIR", "FOLDER":
		return cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs)
	case "LEVEL":
		return oneOf(logging.Levels)
	case "TYPE":
		return oneOf(settings.TypeNames())
	case "OUTCOME":
		return oneOf(slices.Concat(v1.Traces, slices.Sorted(maps.Keys(outcomeAliases))))
	case "all|monitors", "rest|sdk":
		return oneOf(strings.Split(placeholder, "|"))
	case "DESTINATION":
		return completeFromNode(destinationCompletions)
	case "DESTINATION|lam|scom":
		return completeFromNode(destinationCompletions, v1.TryLAM, v1.TrySCOM)
	case "MUTE":
		return completeFromNode(muteCompletions)
	}
	return nil
}

// completionTimeout is how long the shell is kept waiting for a node that does not respond.
const completionTimeout = 500 * time.Millisecond

// completeFromNode returns a completion that offers the fixed words, and those that query gets from
// the node that the flags so far select. It ignores errors, which would garble the command line.
func completeFromNode(query func(context.Context, *client.Client) []string, fixed ...string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		value := func(flag string) string {
			text, _ := cmd.Flags().GetString(flag) // empty if the command has no such flag
			return text
		}
		n := nodeClient{
			nodeFile:  value("node"),
			url:       value("url"),
			tokenFile: value("token-file"),
			ca:        value("ca"),
			cert:      value("cert"),
			key:       value("key"),
		}
		node, err := n.connect(cmd.Context(), terminal{in: strings.NewReader(""), out: io.Discard, err: io.Discard})
		if err != nil {
			return fixed, cobra.ShellCompDirectiveNoFileComp
		}

		ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
		defer cancel()
		return append(query(ctx, node), fixed...), cobra.ShellCompDirectiveNoFileComp
	}
}

func destinationCompletions(ctx context.Context, node *client.Client) (all []string) {
	status, _ := node.Status(ctx) // empty after an error
	for _, d := range status.Destinations {
		all = append(all, cobra.CompletionWithDesc(v1.OneLine(d.Name), v1.OneLine(d.Product)))
	}
	return all
}

// muteCompletions leaves out the weekly windows, which only a change of the settings removes.
func muteCompletions(ctx context.Context, node *client.Client) (all []string) {
	mutes, _ := node.Mutes(ctx) // empty after an error
	for _, m := range mutes {
		if m.Schedule == "" {
			all = append(all, cobra.CompletionWithDesc(v1.OneLine(m.ID), v1.OneLine(m.String())))
		}
	}
	return all
}
