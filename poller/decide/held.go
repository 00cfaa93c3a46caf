package decide

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// This file has the rules by which package summary recognises the failures of the rules whose alerts it holds.

// IsNewFault reports whether the alert's rule has failed since its entry was made, after a pause of at least
// QuietInterval, and in a state that allows a new fault to be sent.
func (p *Policy) IsNewFault(a *alert.Alert, entry ledger.Entry) bool {
	before := p.repeatsIn(a, entry)
	return uint32(a.RepeatCount) > before.Count && p.followsQuietInterval(a, before.At) && p.stateAllowsNewFault(a)
}

// HasFailedAgain reports whether the alert's rule has failed since its entry was made, and that would be a
// reminder if the destination had the alert.
func (p *Policy) HasFailedAgain(a *alert.Alert, entry ledger.Entry, intervalEnded bool) bool {
	return p.tracksFailures(a) && p.failureOf(a, p.repeatsIn(a, entry), intervalEnded) != noFailure
}

// repeatsIn returns the alert's repeats that its entry knows of.
func (p *Policy) repeatsIn(a *alert.Alert, entry ledger.Entry) alert.Repeat {
	if p.IsOpen(entry.Last) {
		return repeatsBefore(a, entry.Last)
	}
	known := alert.Repeat{Count: uint32(a.RepeatCount), At: entry.Baseline.RepeatedAt}
	if known.Count > 0 && hasRepeatedSince(a, entry.Baseline) {
		known.Count--
	}
	return known
}

// UpdateRepeats stores a held alert's repeat count and last failure in its next baseline, so that
// IsNewFault can compare later rows with them, also after a restart.
func (p *Policy) UpdateRepeats(next *ledger.Baseline, a *alert.Alert, before ledger.Entry) {
	if p.tracksFailures(a) && !p.IsOpen(before.Last) {
		next.Repeats = repeatTag(a)
		next.RepeatedAt = p.lastRepeat(a, before.Baseline)
	}
}
