package settings

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"scomconnector/poller/kit/human"
)

// Fault is an error or a warning about a settings file.
type Fault struct {
	File           string
	Line           int    // counted from 1; 0 if the fault is about the whole file
	Key            string // a path such as "MoogServers[1].MoogUrl"; empty if the fault is about the whole file
	Message        string // what is wrong, often with a remedy; must not contain a secret
	Accepted       string // the valid values; may be empty
	invalid        bool   // the warning is about a value that can never work
	mayBeIntended  bool   // the warning is about a value that is correct at some sites
	lacksSecretKey bool   // the secret is sealed, and this node cannot decrypt it
}

// InUseName stands in for the file name in faults about the replicated settings.
const InUseName = "settings in use"

// String formats the fault as `file:line: key: message (accepted: range)`.
func (f Fault) String() string {
	var line string
	if strings.HasSuffix(f.File, InUseName) && f.Line > 0 {
		line = ", line " + strconv.Itoa(f.Line)
	} else if f.Line > 0 {
		line = ":" + strconv.Itoa(f.Line)
	}
	return f.File + line + ": " + f.WithoutLocation()
}

// Code returns a stable identifier, independent of the message, for the faults that other nodes act
// on. It is empty for all other faults. Codes must never change.
func (f Fault) Code() string {
	switch {
	case f.lacksSecretKey:
		return "no key: " + f.Key
	case f.invalid:
		return "useless: " + f.Key
	}
	return ""
}

// WithoutLocation formats the fault without its file and line.
func (f Fault) WithoutLocation() string { return human.Join(": ", f.Key, f.Explanation()) }

// Explanation returns the message, followed by the accepted values.
func (f Fault) Explanation() string {
	if f.Accepted == "" {
		return f.Message
	}
	return f.Message + " (accepted: " + f.Accepted + ")"
}

// Faults lists the faults of the settings; those of one file are in the order of its lines. It is
// empty if the settings are valid.
type Faults []Fault

// Error lists the faults, one per line.
func (f Faults) Error() string { return strings.Join(Warnings(f).Strings(), "\n") }

// Err returns f as an error, or nil if f is empty. Converting an empty f directly would yield a
// non-nil error.
func (f Faults) Err() error {
	if len(f) == 0 {
		return nil
	}
	return f
}

// Warnings lists findings that deserve attention, but do not stop a node from starting.
type Warnings []Fault

// Strings formats each warning as one line, for the log and the status page.
func (w Warnings) Strings() []string {
	lines := make([]string, len(w))
	for i := range w {
		lines[i] = w[i].String()
	}
	return lines
}

// invalidValues returns the warnings about values that can never work. In new settings they
// normally count as faults.
func (w Warnings) invalidValues() Faults {
	return slices.DeleteFunc(slices.Clone(Faults(w)), func(f Fault) bool { return !f.invalid })
}

// withoutInvalidValues returns the warnings that invalidValues leaves out.
func (w Warnings) withoutInvalidValues() Warnings {
	return slices.DeleteFunc(slices.Clone(w), func(f Fault) bool { return f.invalid })
}

// Definite returns the warnings to show in the status. It leaves out those about values that may be
// intended, which would stay in the status permanently.
func (w Warnings) Definite() Warnings {
	return slices.DeleteFunc(slices.Clone(w), func(f Fault) bool { return f.mayBeIntended })
}

// SortByLine sorts faults by their line, and keeps the order within a line.
func SortByLine(f []Fault) {
	slices.SortStableFunc(f, func(a, b Fault) int { return cmp.Compare(a.Line, b.Line) })
}
