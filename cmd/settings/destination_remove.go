package settings

import (
	"bytes"
	"cmp"
	"regexp"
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
			removeElement(list.Value.(*hujson.Array), i)
		}
	}
}

// hasTrailingComma reports whether a comma follows the last element. hujson writes that comma if
// the element's AfterExtra is not nil.
func hasTrailingComma(list *hujson.Array) bool {
	return len(list.Elements) > 0 && list.Elements[len(list.Elements)-1].AfterExtra != nil
}

// removeElement keeps the comments around the element, and adds no trailing comma to plain JSON.
func removeElement(list *hujson.Array, index int) {
	removed := list.Elements[index]
	trailingComma := hasTrailingComma(list)
	list.Elements = slices.Delete(list.Elements, index, index+1)

	if index < len(list.Elements) {
		next := &list.Elements[index]
		next.BeforeExtra = closeGap(removed.BeforeExtra, slices.Concat(removed.AfterExtra, next.BeforeExtra))
		return
	}

	list.AfterExtra = closeGap(removed.BeforeExtra, slices.Concat(removed.AfterExtra, list.AfterExtra))
	if len(bytes.Trim(list.AfterExtra, " \t")) == 0 {
		list.AfterExtra = nil
	}
	if index == 0 {
		return
	}

	last := &list.Elements[index-1]
	if trailingComma {
		last.AfterExtra = append(hujson.Extra{}, last.AfterExtra...)
		return
	}
	list.AfterExtra = slices.Concat(last.AfterExtra, list.AfterExtra)
	last.AfterExtra = nil
}

// restOfLine matches blanks and whole comments up to the end of the first line.
var restOfLine = regexp.MustCompile(`^[ \t]*(/\*([^*\n]|\*+[^*/\n])*\*+/[ \t]*)*(//[^\n]*)?\r?\n`)

// closeGap joins the comments and white space that were before and after a removed element.
// If the element had its lines to itself, they go completely.
func closeGap(before, after hujson.Extra) hujson.Extra {
	unindented := bytes.TrimRight(before, " \t")
	beganLine := bytes.HasSuffix(unindented, []byte("\n"))
	rest := restOfLine.Find(after)
	switch {
	case beganLine && rest != nil:
		return slices.Concat(unindented, after[len(rest):])
	case rest != nil:
		return slices.Concat(unindented, after)
	}
	return slices.Concat(before, bytes.TrimLeft(after, " \t"))
}
