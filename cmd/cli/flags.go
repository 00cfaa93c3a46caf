package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// splitUsage splits the usage of a flag. If the flag takes a value, its usage begins with the
// value's placeholder in backquotes, such as `FILE`.
func splitUsage(f *pflag.Flag) (placeholder, text string) {
	if !strings.HasPrefix(f.Usage, "`") {
		return "", f.Usage
	}
	placeholder, text, _ = strings.Cut(f.Usage[1:], "` ")
	return placeholder, text
}

// rewordFlagError turns an error of pflag into a usageError. pflag's own text would speak of
// shorthands, and would print a value that is attached to a flag with one hyphen.
func rewordFlagError(_ *cobra.Command, err error) error {
	if unknown, is := errors.AsType[*pflag.NotExistError](err); is {
		if unknown.GetSpecifiedShortnames() != "" {
			return usageError{errors.New("a flag begins with two hyphens, as in --help")}
		}
		return usageError{fmt.Errorf("there is no flag --%s", clip(unknown.GetSpecifiedName(), 60))}
	}
	if missing, is := errors.AsType[*pflag.ValueRequiredError](err); is {
		return usageError{fmt.Errorf("--%s needs a value", missing.GetFlag().Name)}
	}
	if invalid, is := errors.AsType[*pflag.InvalidValueError](err); is {
		return usageError{fmt.Errorf("--%s %q: %w", invalid.GetFlag().Name, invalid.GetValue(), invalid.Unwrap())}
	}
	return usageError{err}
}

// repeatableType is the Type of a flag that keeps all its values. Completion offers a flag of this
// type again after it was given.
const repeatableType = "stringArray"

// listFlag is a flag that may be given several times, or once with comma-separated values. Unlike
// pflag's StringSlice, it drops blanks and empty values.
type listFlag []string

func (l *listFlag) Type() string   { return repeatableType }
func (l *listFlag) String() string { return strings.Join(*l, ",") }
func (l *listFlag) Set(s string) error {
	for part := range strings.SplitSeq(s, ",") {
		part = strings.TrimSpace(part)
		if part != "" {
			*l = append(*l, part)
		}
	}
	return nil
}
