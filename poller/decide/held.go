package decide

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// This file has the rules for a rule's alert that package summary needs for the alerts that it holds.

// IsNewFault reports whether the alert's rule has failed since the repeats before, after a pause of at
// least QuietInterval, and in a state that allows a new fault to be sent.
func (p *Policy) IsNewFault(a *alert.Alert, before alert.Repeat) bool {
	return uint32(a.RepeatCount) > before.Count && p.followsQuietInterval(a, before.At) && p.stateAllowsNewFault(a)
}

// AwaitNextFailure changes a baseline, so that it withholds its alert until that becomes more severe, or
// its rule fails after these repeats.
func AwaitNextFailure(b *ledger.Baseline, severity alert.Severity, repeat alert.Repeat) {
	b.Kind = ledger.BaselineDropped
	b.Severity = severity
	b.Repeats = repeatTag(&alert.Alert{RepeatCount: int64(repeat.Count)})
	b.RepeatedAt = repeat.At
}
