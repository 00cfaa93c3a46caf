package v1

import (
	"cmp"
	"slices"

	"scomconnector/poller/kit/human"
)

// RemindersNote is displayed after the number of alerts that are sent at the end of a mute.
const RemindersNote = "Postponed reminders are counted. More reminders follow for alerts that were already sent, if their faults last."

// CloseFirstAdvice is for an operator whose mute holds back alerts of faults that are already over.
const CloseFirstAdvice = "Alerts of rules do not close themselves. To keep an alert from being sent, close it in SCOM first."

// ActiveMutes returns the mutes that have begun, the most important first, for lists that may be
// truncated. Mutes of the connector's own alarms come first, because they hide an outage. Mutes of
// all alerts follow. Within each group, mutes that suppress more alerts come first.
func ActiveMutes(all []Mute) []Mute {
	active := slices.DeleteFunc(slices.Clone(all), func(m Mute) bool { return !m.Active })
	slices.SortStableFunc(active, func(a, b Mute) int {
		return cmp.Or(b.breadth()-a.breadth(), b.mutedCount()-a.mutedCount())
	})
	return active
}

// breadth ranks the mute by how much it can hide. A higher value is listed earlier.
func (m Mute) breadth() int {
	switch {
	case m.Alarms:
		return 2
	case !m.isNarrowed():
		return 1
	}
	return 0
}

func (m Mute) mutedCount() int {
	if m.HeldBack == nil {
		return 0
	}
	return *m.HeldBack
}

// HeldBackBy returns the sum of the mutes' HeldBack. known is false if a mute of alerts has no
// count.
func HeldBackBy(mutes []Mute) (count int, known bool) {
	for _, m := range mutes {
		if m.HeldBack == nil && m.MutesAlerts() {
			return 0, false
		}
		count += m.mutedCount()
	}
	return count, true
}

// HeldBackText formats HeldBackBy for display, such as "3 alerts held back". It returns "" if the
// mutes cover only alarms.
func HeldBackText(mutes ...Mute) string {
	count, known := HeldBackBy(mutes)
	switch {
	case !slices.ContainsFunc(mutes, Mute.MutesAlerts):
		return ""
	case !known:
		return "not known how many alerts are held back"
	case count == 0:
		return "no alert held back"
	}
	return human.Count(count, "alert", "alerts") + " held back"
}
