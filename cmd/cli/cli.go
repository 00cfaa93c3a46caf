// Package cli has the commands of scomconnector. The program and tests call Run. Read cli.go first,
// and then command.go. Each command is defined in a file that is named after it, and nodeclient.go
// connects the commands to a running node.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	v1 "scomconnector/api/v1"
)

// Run runs the command that args name, and returns the exit code.
func Run(ctx context.Context, env Env, args []string) int {
	t := terminal{in: env.In, out: env.Out, err: env.Err}
	root := newRootCommand(t)
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(context.WithValue(ctx, envKey{}, env))
	return reportError(t, cmd, err)
}

// Exit codes, the same for every command.
const (
	exitOK    = 0
	exitFail  = 1 // the command failed, or the settings are invalid
	exitUsage = 2 // the command line is invalid
	// exitNothingSent means that simulate has found a destination that would miss everything, or
	// all of the old connector's alerts, or that destination test got no test event accepted.
	exitNothingSent = 3
	exitDiffers     = 3 // config diff --exit-code has found a difference
)

// terminal holds a command's standard streams.
type terminal struct {
	in       io.Reader
	out, err io.Writer
}

func terminalOf(cmd *cobra.Command) terminal {
	return terminal{in: cmd.InOrStdin(), out: cmd.OutOrStdout(), err: cmd.ErrOrStderr()}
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

// remedies maps errors that exclude each other to their hints.
type remedies map[error]string

// addTo returns err with the hint of the error that it wraps, or else unchanged.
func (r remedies) addTo(err error) error {
	for cause, hint := range r {
		if errors.Is(err, cause) {
			return hintedError{err: err, hint: hint}
		}
	}
	return err
}

// errReported makes the process exit with exitFail and print nothing more, because the command has
// already printed the failure.
var errReported = errors.New("already reported")

// errNoCommand makes the process exit with exitUsage, after the help was printed.
var errNoCommand = errors.New("no command")

// reportError prints a command's error and returns the exit code. It sanitises the text for the
// terminal, because an error may quote a node or a server.
func reportError(t terminal, cmd *cobra.Command, err error) int {
	var usage usageError
	var hint hintedError
	switch {
	case err == nil:
		return exitOK
	case errors.Is(err, errNoCommand):
		return exitUsage
	case errors.Is(err, errReported):
		return exitFail
	case errors.Is(err, errNothingSent):
		return exitNothingSent
	case errors.Is(err, errSettingsDiffer):
		return exitDiffers
	case errors.As(err, &usage):
		fmt.Fprintf(t.err, "error: %s\nhint: %s\n", v1.Harmless(usage.err.Error()), usageHint(cmd))
		return exitUsage
	case errors.As(err, &hint):
		fmt.Fprintf(t.err, "error: %s\nhint: %s\n", v1.Harmless(err.Error()), v1.OneLine(hint.hint))
		return exitFail
	}
	fmt.Fprintf(t.err, "error: %s\n", v1.Harmless(err.Error()))
	return exitFail
}

func usageHint(cmd *cobra.Command) string {
	if !cmd.HasParent() || cmd.Name() == "help" {
		return "scomconnector help all lists the commands"
	}
	return cmd.CommandPath() + " --help"
}
