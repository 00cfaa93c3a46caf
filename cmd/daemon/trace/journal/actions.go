package journal

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// This file makes the entries about mutes and settings.

const periodSeparator = "@"

// MuteEntry describes a change of a mute.
func MuteEntry(m v1.Mute, why, by string, at time.Time) Entry {
	e := Entry{
		At: alert.MillisOf(at), Kind: v1.KindMute, Why: why, Destination: m.Destination, By: by,
		Subject: m.ID, From: alert.MillisOf(m.From), Until: alert.MillisOf(m.Until),
		Text: m.String(), Lines: strings.Join(m.HostNames(), "\n"),
	}
	e.From = min(e.From, e.Until) // it may be ended before it begins
	if m.Schedule != "" {         // each period of a weekly window is a mute of its own
		e.Subject += periodSeparator + m.From.UTC().Format(time.RFC3339)
	}
	if m.Comment != "" {
		e.Text += `, "` + m.Comment + `"`
	}
	return e
}

// destinationKey matches the beginning of a key in an entry of Destinations.
var destinationKey = regexp.MustCompile(`^Destinations\[\d+\]\.?`)

// SettingsEntries describe a version of the settings: one entry for the shared keys, and one for each
// destination that has changed. previous is zero if it is not known.
func SettingsEntries(version, previous state.ConfigVersion) (entries []Entry) {
	entry := Entry{At: alert.MillisOf(version.At), Kind: v1.KindSettings, By: version.Author}
	entry.Subject = fmt.Sprint(version.Version)
	entry.Text = "Version " + entry.Subject
	if previous.Version == 0 {
		return []Entry{entry}
	}
	for _, change := range settings.ChangesForReaders(previous.Text, version.Text) {
		i := slices.IndexFunc(entries, func(e Entry) bool { return e.Destination == change.Destination })
		if i < 0 {
			i = len(entries)
			entry.Destination = change.Destination
			entries = append(entries, entry)
		}
		entries[i].Lines = human.Join("\n", entries[i].Lines, describeChange(change))
	}
	if len(entries) == 0 {
		entry.Text += ", with other comments or another layout"
		return []Entry{entry}
	}
	return entries
}

// RenameEntry describes that a version of the settings has renamed a destination. Lines has the old name.
func RenameEntry(version state.ConfigVersion, from, to string) Entry {
	return Entry{
		At: alert.MillisOf(version.At), Kind: v1.KindSettings, Why: v1.WhyRenamed, Destination: to, By: version.Author,
		Subject: fmt.Sprint(version.Version), Text: "Its earlier name", Lines: from,
	}
}

func describeChange(c settings.Change) string {
	key := destinationKey.ReplaceAllString(c.Key, "")
	switch {
	case c.Old == "":
		return human.Join(": ", key, "added "+c.New)
	case c.New == "":
		return human.Join(": ", key, "removed "+c.Old)
	case c.Old == c.New:
		return key + ": changed (hidden)"
	}
	return key + ": from " + c.Old + " to " + c.New
}
