package ledger

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// A baseline is the state of an open alert that people are assumed to know, although it was not
// sent. It is stored in the delivered map (the last delivered version of each alert) under a
// separate key. The entry looks like a closed alert with a future time. (Undecodable rows are
// stored in the same way.) So the entry expires once SCOM has not returned the alert for a month.
//
// The low bits of the entry's time hold the baseline. The lowest six are spare, because each rewind
// of the cursor subtracts a millisecond from the time, and that must not change the baseline.
const (
	baselineSpareBits = 1<<repeatsShift - 1
	repeatsShift      = 6
	severityShift     = 14
	kindShift         = 16
	baselineMask      = 1<<18 - 1
)

// BaselineKey returns the ID under which an alert's baseline is stored.
func BaselineKey(id alert.ID) alert.ID {
	for i := range id {
		id[i] ^= "baseline of this"[i]
	}
	return id
}

// DecodeBaseline extracts the baseline from the time of an entry under BaselineKey.
func DecodeBaseline(m alert.Millis) decide.Baseline {
	b := decide.Baseline{
		Kind:     decide.BaselineKind(m >> kindShift & 3),
		Severity: alert.Severity(m >> severityShift & 3),
		Repeats:  uint8(m >> repeatsShift),
	}
	// Two bits hold only four kinds. NoBaseline is never stored, and BaselineVoid has no other
	// field, so the further kinds reuse these two numbers.
	switch {
	case b.Kind == decide.NoBaseline && b.Repeats != 0:
		b.Kind = decide.BaselineDropped
	case b.Kind == decide.BaselineVoid && b.Repeats != 0:
		b.Kind = decide.BaselineResolved
	case b.Kind == decide.BaselineVoid && b.Severity != 0:
		b = decide.Baseline{Kind: decide.BaselineReopened}
	}
	return b
}

// EncodeBaseline returns a time whose low bits hold the baseline. It is a few minutes later than
// the given time.
func EncodeBaseline(b decide.Baseline, after alert.Millis) alert.Millis {
	switch b.Kind { // see DecodeBaseline
	case decide.BaselineDropped:
		b.Kind = decide.NoBaseline
	case decide.BaselineResolved:
		b.Kind = decide.BaselineVoid
	case decide.BaselineReopened:
		b = decide.Baseline{Kind: decide.BaselineVoid, Severity: 1}
	}
	bits := alert.Millis(b.Kind)<<kindShift | alert.Millis(b.Severity)<<severityShift |
		alert.Millis(b.Repeats)<<repeatsShift
	return (after | baselineMask) + 1 + bits + baselineSpareBits
}

// BaselineRepeatKey returns the ID under which Baseline.RepeatedAt is stored. The baseline's own
// entry has no bits left for a time.
func BaselineRepeatKey(id alert.ID) alert.ID {
	for i := range id {
		id[i] ^= "last repeat time"[i]
	}
	return id
}

// baselineRepeatTTL is added to Baseline.RepeatedAt, so that its entry outlasts the longest quiet
// interval (the pause after which a rule's repeat counts as a new fault). The entry needs no
// renewal: if it has expired, the quiet interval has passed anyway.
const baselineRepeatTTL = 7 * 24 * time.Hour

// EncodeBaselineRepeat returns the time of the entry under BaselineRepeatKey.
func EncodeBaselineRepeat(repeated alert.Millis) alert.Millis { return repeated.Add(baselineRepeatTTL) }

// ReadBaseline assembles an alert's baseline from its entries. The function sent looks up an entry
// in the delivered map.
func ReadBaseline(id alert.ID, sent func(alert.ID) (alert.Version, bool)) decide.Baseline {
	entry, _ := sent(BaselineKey(id))
	b := DecodeBaseline(entry.LastModified)
	if !b.KnowsRepeats() {
		return b
	}
	if entry, found := sent(BaselineRepeatKey(id)); found {
		b.RepeatedAt = entry.LastModified.Add(-baselineRepeatTTL)
	}
	return b
}

// EvaluatedUpToKey is the ID of an entry that is stored like a closed alert. Some alerts can be
// filtered out only after their rule has been queried from SCOM. The entry's time is when the
// newest such alert was raised. The next leader needs that time to know which alerts are new,
// because the cursor lags too far behind. The delivered map drops the entry once the cursor has
// passed it.
var EvaluatedUpToKey = alert.ID([]byte("filtered-through"))
