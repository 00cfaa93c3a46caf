package settings

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tailscale/hujson"

	"scomconnector/poller/kit/lists"
)

// Change is a key that two settings texts set differently. Old and New are JSON with secrets
// hidden, and are empty if the key is not set.
type Change struct {
	// Key is the key's path. A list index refers to the new text, unless only the old text has the
	// element.
	Key string `json:"key"`
	Old string `json:"old"`
	New string `json:"new"`
	// Hidden is set if both values are secrets that display alike. If the old text is masked, the
	// secrets may be equal.
	Hidden bool `json:"hidden,omitempty"`
	// Destination is the Name of the entry of Destinations that has the key, if there is one.
	Destination string `json:"-"`
}

// Difference describes the effect of replacing one settings text with another.
type Difference struct {
	Changes []Change `json:"changes"`
	// Notes are consequences that the changes do not show, such as a destination that starts from
	// the beginning.
	Notes []string `json:"notes"`
}

// Keys returns the keys that have changed.
func (d *Difference) Keys() []string {
	return lists.Map(d.Changes, func(c Change) string { return c.Key })
}

// Diff compares two texts of SCOMConnectorConfig.json key by key, without revealing secrets. Either
// text may be masked, and an empty old text has no keys. It returns an error if a text is not JSON.
func Diff(old, text []byte) (Difference, error) {
	d := Difference{Changes: []Change{}, Notes: []string{}}
	if len(old) == 0 {
		old = []byte("{}")
	}

	oldRoot, fault := ParseJSON("the "+InUseName, old)
	if fault != nil {
		return d, Faults{*fault}
	}
	newRoot, fault := ParseJSON(ClusterFileName, text)
	if fault != nil {
		return d, Faults{*fault}
	}

	w := differ{secretKeys: secretKeys(), result: &d}
	w.compareObjects("", &oldRoot, &newRoot)
	d.Notes = append(d.Notes, consequences(old, text)...)
	return d, nil
}

// ChangesForReaders is like Diff, but hides all that Shortened hides. It returns nothing if a text
// is not JSON.
func ChangesForReaders(old, text []byte) []Change {
	oldRoot, oldFault := ParseJSON("", old)
	newRoot, newFault := ParseJSON("", text)
	if oldFault != nil || newFault != nil {
		return nil
	}
	w := differ{secretKeys: secretKeys(), isForReaders: true, result: &Difference{}}
	w.compareObjects("", &oldRoot, &newRoot)
	return w.result.Changes
}

// countChanges returns the number of keys that two texts set differently, or 0 if one is not JSON.
// A masked secret in text is not a change.
func countChanges(old, text []byte) int {
	oldRoot, oldFault := ParseJSON("", old)
	newRoot, newFault := ParseJSON("", Unmasked(text, old))
	if oldFault != nil || newFault != nil {
		return 0
	}
	w := differ{secretKeys: secretKeys(), result: &Difference{}}
	w.compareObjects("", &oldRoot, &newRoot)
	return len(w.result.Changes)
}

// differ walks two syntax trees and collects their differences.
type differ struct {
	secretKeys   map[string]bool
	isForReaders bool
	destination  string // the Name of the entry that is being compared
	result       *Difference
}

// enter notes the destination, if v is an element of the list at path. A nil v leaves the list.
func (w *differ) enter(path string, v *hujson.Value) {
	if path == "Destinations" {
		w.destination = strings.Trim(compactJSON(objectMembers(v)["Name"]), `"`)
	}
}

func (w *differ) addChange(key string, old, new *hujson.Value, secret bool) {
	c := Change{Key: key, Old: w.displayValue(key, old, secret), New: w.displayValue(key, new, secret)}
	c.Hidden = c.Old == c.New && (secret || hasHiddenPath(old))
	c.Destination = w.destination
	w.result.Changes = append(w.result.Changes, c)
}

// displayValue returns a value as JSON, with its secrets hidden.
func (w *differ) displayValue(key string, v *hujson.Value, secret bool) string {
	if v == nil {
		return ""
	}
	c := v.Clone()
	if secret {
		hideSecret(key[strings.LastIndex(key, ".")+1:], &c)
	}
	maskValues(&c, w.secretKeys, key)
	hidePaths(&c, key)
	if w.isForReaders {
		hideFromReaders(&c)
	}
	return compactJSON(&c)
}

func (w *differ) compareObjects(path string, old, new *hujson.Value) {
	oldMembers := objectMembers(old)
	newMembers := objectMembers(new)
	all := maps.Clone(newMembers)
	maps.Copy(all, oldMembers)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		w.compareValues(joinPath(path, name), name, oldMembers[name], newMembers[name])
	}
}

func (w *differ) compareValues(path, name string, old, new *hujson.Value) {
	switch {
	case compactJSON(old) == compactJSON(new):
	case w.secretKeys[name] && !isMappedField(path, name):
		w.addChange(path, old, new, true)
	case kindOf(old) == '{' && kindOf(new) == '{':
		w.compareObjects(path, old, new)
	case kindOf(old) == '[' && kindOf(new) == '[',
		w.isForReaders && path == "Destinations": // so that the first destination is named too
		w.compareLists(path, name, arrayElements(old), arrayElements(new))
	default:
		w.addChange(path, old, new, false)
	}
}

// compareLists compares two lists element by element. It pairs elements that have the same
// identity, and then the remaining elements that have the same index.
func (w *differ) compareLists(path, name string, oldElements, newElements []*hujson.Value) {
	unpaired := map[string]int{} // the index of the first old element with each identity
	for j, o := range slices.Backward(oldElements) {
		unpaired[elementIdentity(name, o)] = j
	}
	oldIndexOf := slices.Repeat([]int{-1}, len(newElements))
	paired := make([]bool, len(oldElements))
	for i, n := range newElements {
		identity := elementIdentity(name, n)
		if j, found := unpaired[identity]; found {
			oldIndexOf[i] = j
			paired[j] = true
			delete(unpaired, identity)
		}
	}

	reordered := false
	maxOldIndex := -1
	for i, n := range newElements {
		j := oldIndexOf[i]
		if j < 0 && i < len(oldElements) && !paired[i] {
			j = i
			paired[i] = true
		}
		key := fmt.Sprintf("%s[%d]", path, i)
		w.enter(path, n)
		if j < 0 {
			w.addChange(key, nil, n, false)
			continue
		}
		reordered = reordered || j < maxOldIndex
		maxOldIndex = max(maxOldIndex, j)
		w.compareValues(key, "", oldElements[j], n)
	}

	for j, o := range oldElements {
		if !paired[j] {
			w.enter(path, o)
			w.addChange(fmt.Sprintf("%s[%d]", path, j), o, nil, false)
		}
	}
	w.enter(path, nil)
	if reordered {
		w.result.Changes = append(w.result.Changes, Change{
			Key:         path,
			Destination: w.destination,
			Old:         "in another order",
			New:         "in the order of the new text",
		})
	}
}

// elementIdentity returns the text that identifies an element of the named list: a server's
// address, a destination's name, or else the whole element.
func elementIdentity(list string, v *hujson.Value) string {
	keys := map[string][]string{
		"ScomServers":  {"ScomAddressHost", "Url"},
		"MoogServers":  {"MoogUrl", "MoogIp", "MoogPort"},
		"Destinations": {"Name"},
	}[list]
	if keys == nil {
		return compactJSON(v)
	}
	m := objectMembers(v)
	parts := lists.Map(keys, func(k string) string { return compactJSON(m[k]) })
	return strings.Join(parts, " ")
}

// consequences describes the effects that the changed keys do not show. Origins.Notes describes
// further effects, which only a node can determine.
func consequences(old, text []byte) []string {
	before, _ := ParseCluster("", old, Options{})
	after, _ := ParseCluster("", text, Options{})
	var notes []string
	hadDestinations := len(before.AllDestinations()) > 0
	if hadDestinations {
		notes = slices.Concat(eventNotes(before, after), unaffectedNotes(before, after), unnamedTeamNotes(before, after))
	}
	switch {
	case before.ManagementGroup == after.ManagementGroup || !hadDestinations:
	case after.ManagementGroup == "":
		notes = append(notes,
			fmt.Sprintf("signatures keep the name %q, and a console that reports another management group may be refused: "+
				"to return to an earlier name, set ManagementGroup to it", before.ManagementGroup))
	default:
		notes = append(notes,
			"ManagementGroup is part of every signature: if its value changes, alerts that are open at a destination will not be closed")
	}
	return append(notes, after.Warnings.withoutInvalidValues().without(before.Warnings)...)
}

// unaffectedNotes returns a note for each destination that overrides a shared Filter or Mapping
// that has changed.
func unaffectedNotes(before, after *Cluster) (notes []string) {
	for _, shared := range []struct {
		key          string
		hint         string
		changed      bool
		isOverridden func(*DestinationEntry) bool
	}{
		{
			key:          "Filter",
			hint:         "; a GlobalFilter would",
			changed:      before.Filter != after.Filter,
			isOverridden: func(e *DestinationEntry) bool { return e.setsFilter },
		},
		{
			key:          "Mapping",
			changed:      !maps.Equal(before.Mapping, after.Mapping),
			isOverridden: func(e *DestinationEntry) bool { return e.setsMapping },
		},
		{
			key:          "EventFilter",
			changed:      before.EventFilter != after.EventFilter,
			isOverridden: func(e *DestinationEntry) bool { return e.setsEventFilter },
		},
		{
			key:          "EventMapping",
			changed:      !maps.Equal(before.EventMapping, after.EventMapping),
			isOverridden: func(e *DestinationEntry) bool { return e.setsEventMapping },
		},
	} {
		for i := range after.Destinations {
			if e := &after.Destinations[i]; shared.changed && shared.isOverridden(e) {
				notes = append(notes,
					fmt.Sprintf("%s has its own %s, so the change of the shared %[2]s does not affect it%s",
						e.Name, shared.key, shared.hint))
			}
		}
	}
	return notes
}

// without returns the texts of the warnings that are not among known, ignoring files and lines.
func (w Warnings) without(known Warnings) (notes []string) {
	for _, f := range w {
		if !slices.ContainsFunc(known, func(k Fault) bool { return k.WithoutLocation() == f.WithoutLocation() }) {
			notes = append(notes, f.WithoutLocation())
		}
	}
	return notes
}

// formatHours formats whole hours as 24h instead of 24h0m0s.
func formatHours(d time.Duration) string {
	if d%time.Hour == 0 {
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return d.String()
}
