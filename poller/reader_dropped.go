package poller

import (
	"time"

	"scomconnector/poller/alert"
)

// This file decides which failures of rules a mute drops, instead of sending them at its end. The
// time of the failure counts too, so that a leader that begins after the mute comes to the same result.

// isDroppedByMute reports whether a is a rule's alert that a mute with AtEnd "monitors" keeps from a pager.
func (r *reader) isDroppedByMute(a *alert.Alert) bool {
	if r.mutes == nil || !r.p.policy.SilentEnds {
		return false
	}
	return dropsRuleAlert(r.mutes, a, r.changeTime(a), r.queryStart)
}

// dropsRuleAlert reports whether a is a rule's alert that a mute with AtEnd "monitors" covers now,
// or covered when the alert last changed.
func dropsRuleAlert(mutes Mutes, a *alert.Alert, changed, now time.Time) bool {
	if a.IsMonitorAlert {
		return false
	}
	for _, t := range []time.Time{changed, now} {
		end := mutes.Last(a, t).RulesDroppedUntil
		if end.After(t) && surelyPrecedes(changed, end) {
			return true
		}
	}
	return false
}

// dropsRepeat reports whether a mute drops the latest repeat of an alert that the destination has.
//
// An operator's mute drops it, because it would page after the fix. A window does so only with
// AtEnd "monitors": otherwise a job that always fails within the window would never page again.
func (r *reader) dropsRepeat(a *alert.Alert) bool {
	if r.isDroppedByMute(a) {
		return true
	}
	changed := r.changeTime(a)
	for _, t := range []time.Time{changed, r.queryStart} {
		if m := r.lastMuting(a, t); m.End.After(t) {
			return !m.Weekly && surelyPrecedes(changed, m.End)
		}
	}
	return false
}

// surelyPrecedes allows for the error of changeTime. A failure in the last seconds of a mute is
// sent, because dropping one from just after the end would lose a page.
func surelyPrecedes(changed, muteEnd time.Time) bool {
	return changed.Add(closeTimeError).Before(muteEnd)
}

// changeTime is a.LastModified by this node's clock. It errs on the late side, and unlike localTime it
// can be after the start of the query: a slow response may show a failure from after a mute's end.
func (r *reader) changeTime(a *alert.Alert) time.Time {
	age := r.scomNow().Sub(alert.MillisOf(a.LastModified)) - r.maxClockLead
	return time.Now().Add(-max(age, 0))
}
