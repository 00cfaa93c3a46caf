package page

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// Settings is the content of the Settings page. The caller must have masked the secrets in all
// texts and values.
type Settings struct {
	Frame
	Outcome  *Outcome    // set if the requested version cannot be shown
	Shown    v1.Settings // the displayed version
	Versions []v1.SettingsVersion
	// Kept holds the values of each version that the cluster still stores, by version number.
	Kept map[uint64][]Setting
}

// Setting is one key with its value.
type Setting struct {
	Entry string // the server or destination that has the key; empty at the top level
	Key   string
	Text  string
}

// Settings renders the page of the settings in use, or of an earlier version.
func (p *Pages) Settings(s Settings) (string, error) {
	s.Shown.Text = shortenSecrets(s.Shown.Text)
	return p.render(s.Frame, layout{Page: "settings", Tab: "system", Title: "Settings"}, s)
}

// sealedSecret matches an encrypted ("sealed:") secret, and captures its last characters. All
// sealed secrets begin alike, so only the end distinguishes them.
var sealedSecret = regexp.MustCompile(`sealed:[\w+/=-]{40,}([\w+/=-]{8})`)

// shortenSecrets abbreviates the sealed secrets in text. It also drops "plain:" from masked
// secrets, because users without the operator token see that prefix on encrypted secrets too.
func shortenSecrets(text string) string {
	return strings.ReplaceAll(sealedSecret.ReplaceAllString(text, "sealed:…$1"), "plain:(hidden)", "(hidden)")
}

var clientPort = regexp.MustCompile(`(, from \S+):\d+$`)

// AuthorText returns a version's author without the client's port number.
func (Settings) AuthorText(author string) string { return clientPort.ReplaceAllString(author, "$1") }

// maxListedChanges limits the changed keys that are listed for one version.
const maxListedChanges = 5

// Changes lists the keys and entries in which a version differs from its predecessor. It returns ""
// if either version is missing from Kept.
func (s Settings) Changes(version uint64) string {
	before := withNamedEntries(s.Kept[version-1])
	after := withNamedEntries(s.Kept[version])
	if before == nil || after == nil {
		return ""
	}

	var names []string
	addDifferences := func(values, others []Setting, newEntrySuffix string) {
		for _, v := range values {
			if slices.Contains(others, v) {
				continue
			}
			name := human.Join(".", v.Entry, v.Key)
			if !slices.ContainsFunc(others, func(o Setting) bool { return o.Entry == v.Entry }) {
				name = v.Entry + newEntrySuffix
			}
			names = append(names, name)
		}
	}
	addDifferences(after, before, " (added)")
	addDifferences(before, after, " (removed)")
	names = lists.Unique(names)

	switch {
	case len(names) == 0:
		return "a hidden secret, comments or layout"
	case len(names) > maxListedChanges:
		names = append(names[:maxListedChanges], human.Number(len(names)-maxListedChanges)+" more")
	}
	return human.List(names, "and")
}

// withNamedEntries returns a copy of values that identifies a list entry by its Name, if it has
// one, instead of its index, because removing an entry changes the indexes of the others.
func withNamedEntries(values []Setting) (named []Setting) {
	names := map[string]string{}
	for _, v := range values {
		if list, _, isEntry := strings.Cut(v.Entry, "["); isEntry && v.Key == "Name" {
			names[v.Entry] = list + "[" + v.Text + "]"
		}
	}
	for _, v := range values {
		v.Entry = cmp.Or(names[v.Entry], v.Entry)
		named = append(named, v)
	}
	return named
}
