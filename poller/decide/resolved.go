package decide

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// A Resolved alert is still open in SCOM. When its rule fails again, SCOM raises no new alert and
// changes no state: it only counts a repeat. So Resolved describes just the failures up to then,
// and an alert that has repeated since counts as New, until its state changes in SCOM.

// scomAccount is the LastModifiedBy of a change that SCOM itself has made, such as a repeat.
const scomAccount = "System"

// unusedState is the only resolution state that SCOM does not have.
const unusedState = 1

// ReopenIfFailed returns a copy of the alert, normally in the state New, if its rule has failed
// since the alert was Resolved. Otherwise it returns a. All other rules must be given its result.
func (p *Policy) ReopenIfFailed(a *alert.Alert, known Known, times *Times) *alert.Alert {
	dropped := known.DroppedByMute && !p.IsOpen(known.Last)
	if !p.WatchesResolved(a) || dropped || !p.hasFailedSinceResolved(a, known, times) {
		return a
	}
	reopened := *a
	reopened.FailedSinceResolved = true
	// Some sites forward an alert by giving it a state that the Filter selects. No script would
	// forward this alert again, so one that the destination has had takes such a state.
	for state := alert.StateNew; known.Last.Exists() && state < alert.StateResolved; state++ {
		reopened.ResolutionState = state
		if state != unusedState && p.Filter.Wants(&reopened) {
			return &reopened
		}
	}
	reopened.ResolutionState = alert.StateNew
	return &reopened
}

func (p *Policy) hasFailedSinceResolved(a *alert.Alert, known Known, times *Times) bool {
	switch known.Baseline.Kind {
	case ledger.BaselineReopened:
		return true
	case ledger.BaselineResolved:
		return hasRepeatedSince(a, known.Baseline)
	}
	// No earlier row has shown this state, so only the last writer tells whether a repeat followed
	// it. A repeat from before the first start, or one that was already handled, is left alone.
	isUnread := alert.MillisOf(a.LastModified) > max(times.Floor-1, times.EvaluatedUpTo)
	return RepeatCameLast(a) && !known.Last.Is(a.Version()) && (isUnread || p.IsOpen(known.Last))
}

// RepeatCameLast reports whether the alert's last change is a repeat, judging by its writer.
func RepeatCameLast(a *alert.Alert) bool { return a.RepeatCount > 0 && a.LastModifiedBy == scomAccount }
