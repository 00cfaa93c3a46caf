package ledger

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// SCOM counts a repeat each time an alert's fault recurs. The last repeat of a sent alert is stored
// in the delivered map (the last delivered version of each alert) under a separate key. The entry
// looks like a closed alert with a future time. The low bits of the entry's time hold the repeat
// count, which leaves the time a precision of about a second. The lowest four bits are spare,
// because each rewind of the cursor subtracts a millisecond from the time, and that must not change
// the count.
const (
	sentRepeatSpareBits = 1<<sentRepeatShift - 1
	sentRepeatShift     = 4
	sentRepeatMask      = decide.RepeatCountModulus<<sentRepeatShift - 1
	// sentRepeatTTL is longer than the 30 days after which SCOM by default closes an unchanged alert.
	sentRepeatTTL = 35 * 24 * time.Hour
)

// SentRepeatKey returns the ID under which the decide.Repeat of a sent alert is stored.
func SentRepeatKey(id alert.ID) alert.ID {
	for i := range id {
		id[i] ^= "repeat when sent"[i]
	}
	return id
}

// EncodeSentRepeat packs a repeat's time and count into the time of the entry under SentRepeatKey.
func EncodeSentRepeat(r decide.Repeat) alert.Millis {
	return r.At.Add(sentRepeatTTL)&^sentRepeatMask | alert.Millis(r.Count)<<sentRepeatShift | sentRepeatSpareBits
}

// ReadSentRepeat returns the stored repeat of a sent alert, or the zero value. The function sent
// looks up an entry in the delivered map.
func ReadSentRepeat(id alert.ID, sent func(alert.ID) (alert.Version, bool)) decide.Repeat {
	entry, found := sent(SentRepeatKey(id))
	if !found {
		return decide.Repeat{}
	}
	return decide.Repeat{
		At:    entry.LastModified.Add(-sentRepeatTTL),
		Count: uint8(entry.LastModified & sentRepeatMask >> sentRepeatShift),
	}
}
