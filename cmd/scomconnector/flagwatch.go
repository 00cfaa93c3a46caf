package main

import (
	"flag"
	"fmt"
	"io"
	"strings"

	v1 "scomconnector/api/v1"
)

// watchedFlag wraps a flag, and warns when package flag would silently drop or misread a value. Its
// warnings name only flags and keys, because a value may be a secret.
type watchedFlag struct {
	flag.Value
	name       string
	flags      *flag.FlagSet
	warnings   io.Writer
	lastValues map[string]string // keyed by the flag's name, plus the key for a KEY=VALUE flag
}

// watchFlags wraps each flag of fs in a watchedFlag. Call it before fs.Parse.
func watchFlags(fs *flag.FlagSet, warnings io.Writer) {
	fs.VisitAll(func(f *flag.Flag) {
		f.Value = &watchedFlag{
			Value:      f.Value,
			name:       "--" + f.Name,
			flags:      fs,
			warnings:   warnings,
			lastValues: map[string]string{},
		}
	})
}

// IsBoolFlag reports to package flag whether the wrapped flag takes no value.
func (w *watchedFlag) IsBoolFlag() bool { return isSwitch(&flag.Flag{Value: w.Value}) }

// Set implements flag.Value.
func (w *watchedFlag) Set(value string) error {
	if err := w.Value.Set(value); err != nil {
		return err
	}
	if other, is := strings.CutPrefix(value, "--"); is && w.flags.Lookup(other) != nil {
		fmt.Fprintf(w.warnings, "warning: --%s is taken as the value of %s, and not as a flag\n", other, w.name)
	}

	label := w.name
	switch w.Value.(type) {
	case *listFlag, *nameGroupsFlag, *repeatedFlag: // these flags keep every value
		return nil
	case pairsFlag:
		key, _, _ := strings.Cut(value, "=")
		label += " " + key
	}
	if earlier, given := w.lastValues[label]; given && earlier != value {
		warnOfRepeat(w.warnings, label)
	}
	w.lastValues[label] = value
	return nil
}

func warnOfRepeat(w io.Writer, label string) {
	fmt.Fprintf(w, "warning: %s is given more than once: only the last value counts\n", v1.OneLine(label))
}

// repeatedFlag is a flag that may be given several times. Unlike listFlag, it does not split its
// values at commas.
type repeatedFlag []string

func (l *repeatedFlag) String() string { return "" }
func (l *repeatedFlag) Set(s string) error {
	*l = append(*l, s)
	return nil
}
