package settings

import (
	"cmp"
	"slices"

	"github.com/tailscale/hujson"

	"scomconnector/publisher/normalise"
)

// RemoveDestination returns the settings without the destination of exactly this name: without its
// entry, its LAMs, the windows that mute only this destination, and its name in any Unless. The text
// may be masked.
//
// Comments within a removed entry are removed too. If the entry begins its line, a comment after it
// on its last line is also removed. Comments before the entry stay, even on its first line or
// directly above it, where they may be a heading or an entry that is commented out.
func RemoveDestination(text []byte, name string) ([]byte, error) {
	root, fault := ParseJSON(InUseName, text)
	if fault != nil {
		return nil, Faults{*fault}
	}

	lists := objectMembers(&root)
	c, _ := ParseCluster("", text, Options{}) // masks do not hide the names
	removed, _ := c.pipeline(Destination{Name: name}.Pipeline())
	for _, entry := range arrayElements(lists["Destinations"]) {
		removeEntries(objectMembers(entry)[normalise.UnlessKey], func(team *hujson.Value) bool {
			return removed.hasOrHadName(textOf(team))
		})
	}
	removeEntries(lists["Destinations"], func(entry *hujson.Value) bool { return nameIn(entry, "Name") == name })
	removeEntries(lists["MoogServers"], func(entry *hujson.Value) bool {
		return cmp.Or(nameIn(entry, "Destination"), defaultDestination) == name
	})
	// A window that only lost its Destination would mute all the other destinations.
	removeEntries(lists["MuteWindows"], func(entry *hujson.Value) bool { return nameIn(entry, "Destination") == name })
	return root.Pack(), nil
}

// nameIn returns the text of an entry's key, or "" if the key has none.
func nameIn(entry *hujson.Value, key string) string { return textOf(objectMembers(entry)[key]) }

func textOf(value *hujson.Value) string {
	if kindOf(value) != '"' {
		return ""
	}
	return trimmed(value.Value.(hujson.Literal).String())
}

// removeEntries removes the selected elements of a list, which may be nil or null.
func removeEntries(list *hujson.Value, selected func(entry *hujson.Value) bool) {
	for i, entry := range slices.Backward(arrayElements(list)) {
		if selected(entry) {
			RemoveElement(list.Value.(*hujson.Array), i)
		}
	}
}
