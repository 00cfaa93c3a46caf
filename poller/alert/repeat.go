package alert

// Repeat says which repeats of a sent alert have been dealt with. SCOM counts a repeat each time an
// alert's rule fails again. Only destinations with reminders keep a Repeat.
type Repeat struct {
	At    Millis // when the rule last repeated; zero if it never has, or if an edit hides the time
	Count uint32
	// IsCounted is false if Count and At are unknown, because the alert is a monitor's, or was sent
	// while repeats were not tracked. It is also false, although At is set, for a count that release
	// 0.7.0 has shortened.
	IsCounted bool
	// Unreported is set if a repeat was withheld, as by a mute or the selection, and no event has
	// reported the fault since. The next repeat is then sent even if no pause precedes it.
	Unreported bool
	// Postponed is set if a reminder waits for the end of a mute.
	Postponed bool
}
