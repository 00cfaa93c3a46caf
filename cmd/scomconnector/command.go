package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
)

// helpGroup is a heading in the output of "help all".
type helpGroup string

const (
	runGroup     helpGroup = "Run"
	setUpGroup   helpGroup = "Set up"
	operateGroup helpGroup = "Operate"
	deliverGroup helpGroup = "Fix deliveries"
	agentsGroup  helpGroup = "For SCOM's administrators"
)

// command is one command, or a subcommand such as "issue" of "cert".
type command struct {
	group helpGroup
	name  string
	// arg names the positional argument, such as "FILE". It is "[FILE]" if the argument is
	// optional, "[TEXT...]" if it may have several words, and empty if the command takes none.
	arg         string
	short       string // summary in the list of commands
	about       string // text that --help prints before the flags
	notes       string // text that --help prints after the flags: examples and exit codes
	subcommands []command
	// flags defines the command's flags, and returns the action to run after they are parsed. The
	// usage of a flag that takes a value begins with the value's name in backquotes. flags is nil
	// if only the subcommands have actions.
	flags func(fs *flag.FlagSet) action
}

// action does a command's work. arg is the positional argument, or empty if there is none.
type action func(t terminal, arg string) error

// run parses args, and runs the command or the subcommand that they name.
func (c *command) run(t terminal, args []string) error {
	if len(args) > 0 {
		for _, sub := range c.subcommands {
			if sub.name == args[0] {
				sub.name = c.name + " " + sub.name
				return sub.run(t, args[1:])
			}
		}
	}

	fs := flag.NewFlagSet(c.name, flag.ContinueOnError)
	fs.SetOutput(io.Discard) // reportError prints the errors
	act := func(terminal, string) error { return c.subcommandError(args) }
	if flags := c.defaultFlags(); flags != nil {
		act = flags(fs)
	} else if len(args) > 0 && args[0] != "--help" && args[0] != "-h" {
		return c.subcommandError(args)
	}

	watchFlags(fs, t.err)
	arg, err := c.parse(fs, args)
	if err != nil {
		return err
	}
	return act(t, arg)
}

// parse parses the flags, which may come before and after the positional argument, and returns that
// argument.
func (c *command) parse(fs *flag.FlagSet, args []string) (arg string, err error) {
	err = fs.Parse(args)
	if err == nil && fs.NArg() > 0 && c.arg != "" {
		arg = fs.Arg(0)
		err = fs.Parse(fs.Args()[1:])
		for err == nil && fs.NArg() > 0 && strings.HasSuffix(c.arg, "...]") {
			arg += " " + fs.Arg(0)
			err = fs.Parse(fs.Args()[1:])
		}
	}
	switch {
	case errors.Is(err, flag.ErrHelp):
		return "", err
	case err != nil:
		return "", usageError{rewordFlagError(err)}
	case fs.NArg() > 0:
		return "", c.unexpectedArgument(fs, args)
	case arg == "" && c.arg != "" && c.arg[0] != '[':
		return "", usageError{fmt.Errorf("%s needs %s", c.name, c.arg)}
	}
	return arg, nil
}

// unexpectedArgument returns the error for the first argument that fs did not parse.
func (c *command) unexpectedArgument(fs *flag.FlagSet, args []string) error {
	if strings.HasPrefix(c.name, "secret ") { // do not print the argument, which may be the secret
		return usageError{errors.New("too many arguments: the secret is asked for, or read from standard input")}
	}

	word := fs.Arg(0)
	flagName := lastFlagWithValue(fs, args[:len(args)-fs.NArg()])
	resemblesSubcommand := len(c.subcommands) > 0 && didYouMean(word, c.name, c.subcommands) != ""
	switch {
	case flagName != "" && !resemblesSubcommand:
		return usageError{fmt.Errorf(
			"unexpected argument %q: --%s takes one value, and a value with blanks needs quotation marks",
			clip(word, 60), flagName)}
	case len(c.subcommands) > 0:
		return c.subcommandError(fs.Args())
	}
	return usageError{fmt.Errorf("unexpected argument %q", clip(word, 60))}
}

// lastFlagWithValue returns the name of the flag whose value is the last of the parsed arguments.
// It returns "" if the last argument is not a flag's value.
func lastFlagWithValue(fs *flag.FlagSet, parsed []string) string {
	name := ""
	for i := 0; i < len(parsed); i++ {
		typed, _, includesValue := strings.Cut(parsed[i], "=")
		f := fs.Lookup(strings.TrimLeft(typed, "-"))
		if f == nil || isSwitch(f) || !strings.HasPrefix(typed, "-") {
			name = ""
			continue
		}

		name = f.Name
		if !includesValue {
			i++
		}
	}
	return name
}

// subcommandError returns the usage error for arguments that do not begin with a subcommand.
func (c *command) subcommandError(args []string) error {
	var known []string
	for _, sub := range c.subcommands {
		known = append(known, strings.TrimSpace(sub.name+" "+sub.arg))
	}
	all := strings.Join(known, ", ")
	switch {
	case len(args) == 0:
		return usageError{fmt.Errorf("%s needs a subcommand: %s", c.name, all)}
	case strings.HasPrefix(args[0], "-"):
		return usageError{fmt.Errorf("%s needs a subcommand before the flags: %s", c.name, all)}
	}
	if slices.ContainsFunc(spellings(c.name, c.subcommands), func(s string) bool {
		return strings.HasPrefix(s, args[0]+"\t")
	}) {
		return usageError{fmt.Errorf("write %s before the flags: %s %[1]s", args[0], c.name)}
	}
	return usageError{fmt.Errorf("%s has no subcommand %q%s",
		c.name, clip(args[0], 40), cmp.Or(didYouMean(args[0], c.name, c.subcommands), ": it has "+all))}
}
