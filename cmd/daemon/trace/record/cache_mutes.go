package record

import (
	"hash/maphash"
	"strings"
	"time"

	"scomconnector/poller/alert"
)

// muteEndJitter is the tolerance for comparing the end of a mute. The end varies between reads,
// because each read converts it to SCOM's clock again.
const muteEndJitter = time.Minute

// mutedChange summarises the newest entry about a change that a mute has withheld from one
// destination.
type mutedChange struct {
	outcome         alert.Outcome
	cause           alert.RepeatCause
	muteID          string
	settingsVersion uint64 // a weekly window's ID is its position in this version
	muteEnd         alert.Millis
	recordedAt      alert.Millis
}

// markMutedIfChanged remembers the entry of a muted change, and reports whether its cause, mute or
// end differs from the previous entry's. MarkSeen is not enough: a change returns to an earlier
// mute when a longer one is removed, and a window recurs each week.
func (c *Cache) markMutedIfChanged(e *Entry) bool {
	type change struct {
		alert.Version
		pipeline string
	}
	key := maphash.Comparable(c.seed, change{Version: e.Version, pipeline: e.Pipeline})
	end := e.LastModified.Add(e.Delay)

	c.mu.Lock()
	defer c.mu.Unlock()
	last, known := c.muted[key]
	sameMute := known && last.muteID == e.Detail && last.settingsVersion == e.SettingsVersion
	sameCause := last.outcome == e.Outcome && last.cause == e.RepeatCause
	sameEnd := e.Detail == "" || end.Sub(last.muteEnd).Abs() < muteEndJitter // without a mute, Delay does not hold an end
	if sameMute && sameCause && sameEnd {
		return false
	}

	if e.At < last.recordedAt { // after a restart, the record is read newest first
		return true
	}
	if len(c.muted) >= maxMutedChanges {
		clear(c.muted)
	}
	c.muted[key] = mutedChange{
		outcome:         e.Outcome,
		cause:           e.RepeatCause,
		muteID:          strings.Clone(e.Detail), // a copy, so that no block stays in memory
		settingsVersion: e.SettingsVersion,
		muteEnd:         end,
		recordedAt:      e.At,
	}
	return true
}
