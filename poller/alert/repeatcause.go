package alert

// RepeatCause says why a pager or chat was not sent the last repeat of a rule's alert. It refines
// a Fate instead of being one, so that releases up to 0.6.0 still understand the entry.
type RepeatCause uint8

// The causes. Their numbers are on disk: new ones are added at the end.
const (
	NoRepeatCause        RepeatCause = iota
	RepeatNoReminders                // the destination has no RemindMinutes
	RepeatWithinInterval             // the rule keeps failing, and its reminder interval has not ended
	RepeatTooSoon                    // at a chat or while Acknowledged: no quiet interval came before it
	RepeatStoppedByState             // the alert's state stops reminders
	RepeatInMaintenance
	RepeatFiltered
	RepeatOutsideGroups
	RepeatPostponed         // by a window
	RepeatDroppedByOperator // by an operator's mute
	RepeatDroppedForPager   // by a mute with AtEnd "monitors"
	RepeatAwaitsSyncBack    // a close may be on its way from the destination
	RepeatWithNewState      // the same row has changed the alert's state
	RepeatOverQuota         // too many reminders were due at once
)

// IsMute reports whether the cause is a mute. Change.Said is then the mute's ID, and the mute ends
// Change.Delay after the change.
func (c RepeatCause) IsMute() bool {
	return c == RepeatPostponed || c == RepeatDroppedByOperator || c == RepeatDroppedForPager
}
