package main

import (
	"flag"
	"fmt"
	"io"
	"strings"

	v1 "scomconnector/api/v1"
)

// watchedFlag warns where package flag drops or misreads a value in silence. It never prints a value, which may be a secret.
type watchedFlag struct {
	flag.Value
	name     string
	flags    *flag.FlagSet
	warnings io.Writer
	last     map[string]string // the value so far, by the flag's name or, for pairs, by name and key
}

// watchFlags must precede fs.Parse.
func watchFlags(fs *flag.FlagSet, warnings io.Writer) {
	fs.VisitAll(func(f *flag.Flag) {
		f.Value = &watchedFlag{Value: f.Value, name: "--" + f.Name, flags: fs, warnings: warnings, last: map[string]string{}}
	})
}

// IsBoolFlag tells package flag whether a value follows.
func (w *watchedFlag) IsBoolFlag() bool { return isSwitch(&flag.Flag{Value: w.Value}) }

// Set implements flag.Value.
func (w *watchedFlag) Set(value string) error {
	if err := w.Value.Set(value); err != nil {
		return err
	}
	if other, is := strings.CutPrefix(value, "--"); is && w.flags.Lookup(other) != nil {
		fmt.Fprintf(w.warnings, "warning: --%s is taken as the value of %s, and not as a flag\n", other, w.name)
	}
	what := w.name
	switch w.Value.(type) {
	case *list, *groups, *texts: // each value counts
		return nil
	case pairs:
		key, _, _ := strings.Cut(value, "=")
		what += " " + key
	}
	if earlier, given := w.last[what]; given && earlier != value {
		warnOfRepeat(w.warnings, what)
	}
	w.last[what] = value
	return nil
}

func warnOfRepeat(w io.Writer, what string) {
	fmt.Fprintf(w, "warning: %s is given more than once: only the last value counts\n", v1.OneLine(what))
}

// texts is a flag that may be given several times, and whose values may have commas.
type texts []string

func (l *texts) String() string { return "" }
func (l *texts) Set(s string) error {
	*l = append(*l, s)
	return nil
}
