package pipeline

import (
	"time"

	"scomconnector/poller/alert"
)

// This file decides which alerts and repeats of SCOM rules a mute drops for good, instead of
// sending them when it ends. The decision depends only on when the rule failed (fired). So a node
// that becomes leader after the mute comes to the same result.

// isDroppedByMute reports whether a mute drops this alert, so that it is not sent when the mute
// ends. That happens only at a pager, and only to the alert of a SCOM rule. The mute must have the
// setting AtEnd "monitors", which sends only monitors' alerts at the end.
func (r *reader) isDroppedByMute(a *alert.Alert) bool {
	if r.query.mutes == nil || !r.pipeline.policy.IsPager {
		return false
	}
	return dropsRuleAlert(r.query.mutes, a, r.changeTime(a))
}

// dropsRuleAlert reports whether the alert's rule last failed during a mute with AtEnd "monitors".
// The parameter changed is a.LastModified by this node's clock. It stands in for the time of the
// last repeat, which SCOM does not return.
func dropsRuleAlert(mutes Mutes, a *alert.Alert, changed time.Time) bool {
	if a.IsMonitorAlert {
		return false
	}
	isCovered := func(t time.Time) bool { return surelyPrecedes(t, mutes.LastPeriod(a, t).RulesDroppedUntil) }
	if !isCovered(changed) {
		return false
	}
	// If the rule failed only once, before the mute, an edit during the mute must not drop the
	// alert.
	raised := changed.Add(a.TimeAdded.Sub(a.LastModified))
	return a.RepeatCount > 0 || isCovered(raised)
}

// dropsRepeat reports whether a mute drops the latest repeat of an alert that the destination has.
func (r *reader) dropsRepeat(a *alert.Alert) bool {
	if r.query.mutes == nil {
		return false
	}
	return r.isDroppedByMute(a) || operatorDropsRepeat(r.query.mutes, a, r.changeTime(a), r.query.start)
}

// operatorDropsRepeat reports whether a one-time mute, set by an operator, drops the alert's latest
// repeat. If the repeat were sent after the mute, it would page for a fault that is already fixed.
// A weekly mute only postpones the repeat, because otherwise a job that always fails within the
// window would never page again.
func operatorDropsRepeat(mutes Mutes, a *alert.Alert, changed, now time.Time) bool {
	for _, t := range []time.Time{changed, now} {
		if m := mutes.LastPeriod(a, t); m.End.After(t) {
			return !m.Weekly && surelyPrecedes(changed, m.End)
		}
	}
	return false
}

// surelyPrecedes reports whether the time of a change is before muteEnd, even allowing for the
// error of converting between clocks. A failure in the last seconds of a mute is therefore sent.
// That is safer than dropping a failure from just after the mute, which would lose a page.
func surelyPrecedes(changed, muteEnd time.Time) bool {
	return changed.Add(timeConversionError).Before(muteEnd)
}

// changeTime returns a.LastModified by this node's clock, and errs on the late side. Unlike
// localTime, it can return a time after the start of the query. That matters if a mute ends during
// a slow response, which may then contain a failure from after the mute.
func (r *reader) changeTime(a *alert.Alert) time.Time {
	age := r.scomNow().Sub(alert.MillisOf(a.LastModified)) - r.maxClockLead
	return time.Now().Add(-max(age, 0))
}
