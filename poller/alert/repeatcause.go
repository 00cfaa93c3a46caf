package alert

// RepeatCause says why people were not sent the last repeat of a rule's alert. A repeat is
// a further failure of the rule while its alert is open.
type RepeatCause uint8

// The values of RepeatCause. Their numbers are stored on disk, so new values must be added at the
// end.
const (
	NoRepeatCause           RepeatCause = iota
	RepeatNoReminders                   // the destination does not track repeats
	RepeatWithinInterval                // the rule keeps failing, and its reminder interval has not ended
	RepeatTooSoon                       // without RemindMinutes or while people work on it, a repeat is sent only after a long pause
	RepeatStoppedByState                // the alert's state stops reminders
	RepeatInMaintenance                 // the monitored object is in maintenance mode
	RepeatFiltered                      // the Filter excludes the alert
	RepeatOutsideGroups                 // the alert is outside the destination's SCOM groups
	RepeatPostponed                     // postponed by a mute
	RepeatDroppedByOperator             // dropped by an operator's mute; only in the records of earlier releases
	RepeatDroppedForPager               // dropped by a mute that discards rules' failures (AtEnd "monitors")
	RepeatAwaitsSyncBack                // the alert may have ended at the destination, and be about to close in SCOM
	RepeatWithNewState                  // the same row has acknowledged the alert
	RepeatOverQuota                     // too many reminders were due at once
)

// IsMute reports whether the cause is a mute. Change.Detail is then the mute's ID, and the mute
// ends Change.Delay after the change.
func (c RepeatCause) IsMute() bool {
	return c == RepeatPostponed || c == RepeatDroppedByOperator || c == RepeatDroppedForPager
}
