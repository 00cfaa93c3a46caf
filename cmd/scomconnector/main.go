// Command scomconnector forwards alerts from Microsoft SCOM to Moogsoft and other destinations. One
// binary holds the node, the commands that set it up and operate it, and a demo that simulates SCOM
// and the destinations. Operators and the system's service manager run it. Read main.go first, and
// then command.go. Each command is defined in a file that is named after it, and nodeclient.go
// connects the commands to a running node.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"slices"
	"strings"

	_ "golang.org/x/crypto/x509roots/fallback" // public root CAs, for systems that have none
	"golang.org/x/term"

	v1 "scomconnector/api/v1"
)

// version is set by the linker: -ldflags "-X main.version=v1.2.3". Otherwise main takes it from the
// build information.
var version = "dev"

// revision is the commit, and is set like version. It is empty if the sources were not a git
// checkout.
var revision string

func main() {
	if version == "dev" {
		version = builtVersion(debug.ReadBuildInfo())
	}
	if revision == "" {
		revision = builtRevision(debug.ReadBuildInfo())
	}
	os.Exit(dispatch(os.Args[1:], terminal{in: os.Stdin, out: os.Stdout, err: os.Stderr}))
}

// Exit codes, the same for every command.
const (
	exitOK    = 0
	exitFail  = 1 // the command failed, or the settings are invalid
	exitUsage = 2 // the command line is invalid
	// exitNothingSent means that simulate has found a destination that would miss everything, or
	// all of the old connector's alerts, or that destination test got no test event accepted.
	exitNothingSent = 3
)

// terminal holds a command's standard streams. Tests replace them.
type terminal struct {
	in       io.Reader
	out, err io.Writer
}

// canPrompt reports whether a person can answer a prompt, which means that the input is not
// redirected from a file or a pipe.
func (t terminal) canPrompt() bool {
	_, isFile := t.in.(*os.File)
	return !isFile || isTerminal(t.in)
}

func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// commands returns the commands in the order in which "help all" lists them.
func commands() []command {
	return []command{
		runCommand, gatewayCommand, demoCommand, versionCommand,
		initCommand, joinCommand, backupCommand, checkCommand, doctorCommand, certCommand, secretCommand, serviceCommand,
		completionCommand, migrateCommand,
		statusCommand, muteCommand, configCommand, destinationCommand, simulateCommand, membersCommand, maintenanceCommand,
		transferCommand, takeoverCommand,
		upgradeCommand, logsCommand, logLevelCommand,
		traceCommand, sendCommand, tryCommand, parkedCommand, outboxCommand, cursorsCommand, reconcileCommand,
		agentsCommand, agentCertCommand,
	}
}

// The commands that plain --help shows.
var (
	firstDayCommands = []string{"demo", "init", "destination", "doctor", "members", "join", "backup"}
	everydayCommands = []string{"status", "trace", "mute", "parked", "config", "secret", "maintenance"}
)

// usageError is an error in the command line. The process exits with exitUsage.
type usageError struct{ err error }

func (e usageError) Error() string { return e.err.Error() }
func (e usageError) Unwrap() error { return e.err }

// hintedError is an error with a remedy, which is printed on a line of its own.
type hintedError struct {
	err  error
	hint string
}

func (h hintedError) Error() string { return h.err.Error() }
func (h hintedError) Unwrap() error { return h.err }

// errReported makes the process exit with exitFail and print nothing more, because the command has
// already printed the failure.
var errReported = errors.New("already reported")

// dispatch runs the command that args name, and returns the exit code.
func dispatch(args []string, t terminal) int {
	if len(args) > 1 && args[0] == "help" {
		if args[1] == "all" {
			printAllHelp(t.out)
			return exitOK
		}
		args = []string{args[1], "--help"}
	}

	args = resolveAliases(args)
	if len(args) == 0 || args[0] == "help" || args[0] == "-h" || args[0] == "--help" {
		printHelp(t.out)
		if len(args) == 0 {
			return exitUsage
		}
		return exitOK
	}

	name := args[0]
	rest := args[1:]
	if name == "--version" {
		name = "version"
	}
	if name == "complete" && len(rest) > 0 && rest[0] == "--" { // called by the shell completion scripts
		printCompletions(t, rest[1:])
		return exitOK
	}

	for _, c := range slices.Concat(commands(), packageCommands()) {
		if c.name == name {
			return reportError(t, &c, c.run(t, rest))
		}
	}
	fmt.Fprintf(t.err, "error: there is no command %q%s\nhint: scomconnector help all lists the commands\n",
		name, didYouMean(name, "", commands()))
	return exitUsage
}

// reportError prints a command's error and returns the exit code. It sanitises the text for the
// terminal, because an error may quote a node or a server.
func reportError(t terminal, c *command, err error) int {
	var usage usageError
	var hint hintedError
	switch {
	case err == nil:
		return exitOK
	case errors.Is(err, flag.ErrHelp):
		c.printHelp(t.out)
		return exitOK
	case errors.Is(err, errReported):
		return exitFail
	case errors.Is(err, errNothingSent):
		return exitNothingSent
	case errors.As(err, &usage):
		fmt.Fprintf(t.err, "error: %s\nhint: scomconnector %s --help\n", v1.Harmless(usage.err.Error()), c.name)
		return exitUsage
	case errors.As(err, &hint):
		fmt.Fprintf(t.err, "error: %s\nhint: %s\n", v1.Harmless(err.Error()), v1.OneLine(hint.hint))
		return exitFail
	}
	fmt.Fprintf(t.err, "error: %s\n", v1.Harmless(err.Error()))
	return exitFail
}

// rewordFlagError rewords an error of package flag, which writes one hyphen where the help writes
// two, and speaks of "defined" flags. These errors have no types, so their text is matched. An
// error that is not recognised is returned unchanged.
func rewordFlagError(err error) error {
	text := err.Error()
	if name, ok := strings.CutPrefix(text, "flag provided but not defined: -"); ok {
		return fmt.Errorf("there is no flag --%s", strings.TrimPrefix(name, "-"))
	}
	if name, ok := strings.CutPrefix(text, "flag needs an argument: -"); ok {
		return fmt.Errorf("--%s needs a value", strings.TrimPrefix(name, "-"))
	}
	if rest, ok := strings.CutPrefix(text, "invalid value "); ok {
		if value, rest, ok := strings.Cut(rest, " for flag -"); ok {
			if name, why, ok := strings.Cut(rest, ": "); ok {
				return fmt.Errorf("--%s %s: %s", name, value, why)
			}
		}
	}
	return err
}

// listFlag is a flag that may be given several times, or once with comma-separated values.
type listFlag []string

func (l *listFlag) String() string { return strings.Join(*l, ",") }
func (l *listFlag) Set(s string) error {
	for _, part := range strings.Split(s, ",") {
		part = strings.TrimSpace(part)
		if part != "" {
			*l = append(*l, part)
		}
	}
	return nil
}
