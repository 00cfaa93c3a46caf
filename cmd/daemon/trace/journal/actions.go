package journal

import (
	"context"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// This file makes and reads the entries about the connector itself.

// MuteEntry describes a change of a mute.
func MuteEntry(m v1.Mute, why, by string, at time.Time) Entry {
	e := Entry{
		At: alert.MillisOf(at), Kind: v1.KindMute, Why: why, Destination: m.Destination, By: by,
		Subject: m.ID, From: alert.MillisOf(m.From), Until: alert.MillisOf(m.Until),
		Text: m.String(), Lines: strings.Join(m.HostNames(), "\n"),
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

// eachAction calls visit for each action before the given time, oldest first. It leaves out an entry
// that two leaders have both made from the replicated state.
func (j *Journal) eachAction(ctx context.Context, to alert.Millis, visit func(Entry)) (corrupt int, _ error) {
	var sameTime []Entry
	return record.InOrder(ctx, []*record.Record{j.actions}, 0, to, func(stored *record.Entry, node string) bool {
		e := decode(stored, node)
		if len(sameTime) > 0 && sameTime[0].At != e.At {
			sameTime = sameTime[:0]
		}
		isFromState := e.Kind == v1.KindSettings || e.Kind == v1.KindFailover
		isRepeat := isFromState && slices.ContainsFunc(sameTime, func(other Entry) bool {
			return other.Kind == e.Kind && other.Destination == e.Destination && other.Subject == e.Subject
		})
		if e.Kind != "" && !isRepeat {
			sameTime = append(sameTime, e)
			visit(e)
		}
		return true
	})
}

// Actions returns the entries about settings and failovers, and the beginnings of the faults that have
// not ended.
func (j *Journal) Actions(ctx context.Context) (done []Entry, openFaults map[string]Entry, _ error) {
	open := openEntries{}
	_, err := j.eachAction(ctx, math.MaxInt64, func(e Entry) {
		switch e.Kind {
		case v1.KindSettings, v1.KindFailover:
			done = append(done, e)
		case v1.KindFault:
			open.observe(e)
		}
	})
	return done, open, err
}

// openEntries holds the mutes that nobody has ended and the faults that last, by Subject.
type openEntries map[string]Entry

func (open openEntries) observe(e Entry) {
	_, isKnown := open[e.Subject]
	switch {
	case e.Why == v1.WhyEnded:
		delete(open, e.Subject)
	case e.Kind == v1.KindMute, e.Kind == v1.KindFault && !isKnown: // a new leader may have missed a fault's beginning
		open[e.Subject] = e
	}
}
