// Package summary makes one incident of a storm, or of a monitor that keeps returning. An alert that
// follows too many of its kind is held back, and a summary stands for it. When things are calm, the
// last held alerts are sent, and only then is the summary closed.
//
// The package has no clock, lock or I/O, and all times are by SCOM's clock. Tracker.Decide (held.go)
// follows decide.Policy.Decide for each row. counts.go finds storms and flapping, and summary.go has
// the life of one summary.
//
// A summary is an ordinary alert, except that this package, and not SCOM, supplies its row (row.go).
// So it is queued, retried, reminded and closed like any other. It pages only when a member would.
//
// Two rules cover a crash. A held alert is stored with the number of its summary, and joins it again
// whenever SCOM returns the alert; if that was not stored yet, the alert is judged anew. And a stored
// summary ends only after all open alerts have been read, when each of its alerts has ended, needs no
// page, or is committed as sent.
//
// The counts that precede a summary are not stored. A restart therefore costs at most as many further
// pages as the limit allows.
package summary
