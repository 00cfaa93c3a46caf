package cli

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
)

// keyAssignment is a value that the command line assigns to a key of a new destination.
type keyAssignment struct {
	argument   string // how warnings name the argument; omits the value, which may be a secret
	key, value string
}

// keyAssignments returns the assignments in the order in which they are applied, which is not their
// order on the command line.
func (a *destinationAdder) keyAssignments(typ string) []keyAssignment {
	all := []keyAssignment{{argument: "the type", key: "Type", value: typ}}
	if a.name != "" {
		all = append(all, keyAssignment{argument: "--name", key: a.entry.NameKey, value: a.name})
	}
	if a.filter != nil {
		all = append(all, keyAssignment{argument: "--filter", key: "Filter", value: *a.filter})
	}
	if a.address != "" {
		all = append(all, keyAssignment{argument: "--address", key: a.entry.AddressKey, value: a.address})
	}
	add := func(flag string, pairs []string) {
		for _, pair := range pairs {
			key, value, _ := strings.Cut(pair, "=")
			all = append(all, keyAssignment{argument: flag + " " + key, key: key, value: value})
		}
	}
	add("--set", a.values)
	add("--secret", a.secrets)
	return all
}

// warnOfRepeatedKeys warns about each value that a later assignment replaces.
func (a *destinationAdder) warnOfRepeatedKeys(t terminal, typ string) {
	var kept []keyAssignment
	for _, later := range a.keyAssignments(typ) {
		if !a.entry.AcceptsKey(later.key) { // the entry will be rejected, and the text may be a secret
			continue
		}
		for _, earlier := range kept {
			a.warnIfReplaced(t, earlier, later)
		}
		kept = append(slices.DeleteFunc(kept, later.covers), later)
	}
}

func (a *destinationAdder) warnIfReplaced(t terminal, earlier, later keyAssignment) {
	member, isMember := strings.CutPrefix(later.key, earlier.key+".")
	switch {
	case earlier.key == later.key && earlier.value == later.value:
	case earlier.argument == later.argument:
		fmt.Fprintf(t.err, "warning: %s is given more than once: only the last value counts\n", v1.OneLine(later.key))
		if a.entry.IsList(later.key) {
			fmt.Fprintf(t.err, "hint: for several values, write --set %s=A,B\n", later.key)
		}
	case later.covers(earlier):
		fmt.Fprintf(t.err, "warning: %s replaces %s\n", v1.OneLine(later.argument), v1.OneLine(earlier.argument))
	case isMember && losesValue(earlier.value, member, later.value):
		fmt.Fprintf(t.err, "warning: %s replaces a value of %s\n", v1.OneLine(later.argument), v1.OneLine(earlier.argument))
	}
}

// covers reports whether k sets the same key as other, or an object that contains that key. For
// example, Mapping={...} covers Mapping.text=name.
func (k keyAssignment) covers(other keyAssignment) bool {
	return other.key == k.key || strings.HasPrefix(other.key, k.key+".")
}

// losesValue reports whether setting member to value overwrites a different value in the JSON
// object. It also returns true if object is not a JSON object, because all of it is then replaced.
func losesValue(object, member, value string) bool {
	var members map[string]any
	if json.Unmarshal([]byte(object), &members) != nil {
		return true
	}
	old, has := members[member]
	return has && old != value
}
