package alert

import (
	"slices"
	"strings"
)

// GroupSet is a set of SCOM groups, named as in the settings. It is a string, so that an Alert stays
// comparable.
type GroupSet string

const groupDelimiter = "\x00"

// With returns the set with one more group.
func (s GroupSet) With(group string) GroupSet {
	if s.Has(group) {
		return s
	}
	return s + GroupSet(groupDelimiter+group+groupDelimiter)
}

// Has reports whether the group is in the set.
func (s GroupSet) Has(group string) bool {
	return strings.Contains(string(s), groupDelimiter+group+groupDelimiter)
}

// IsSelectedBy reports whether a destination with these Groups reads an alert that is in this set.
// A destination without Groups reads all alerts.
func (s GroupSet) IsSelectedBy(groups []string) bool {
	return len(groups) == 0 || slices.ContainsFunc(groups, s.Has)
}
