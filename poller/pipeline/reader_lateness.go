package pipeline

import (
	"fmt"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/mirror"
)

// lateRows counts the rows that SCOM returns late, that is, long after their LastModified. The
// counts last as long as the pipeline.
type lateRows struct {
	total, late int // recently measured rows, and how many of them were late
	// reported is the cause in the current warning, or notLate if there is no warning.
	reported latenessCause
}

// latenessCause is the likely reason for late rows. A warning about a greater value replaces a
// warning about a smaller value.
type latenessCause uint8

const (
	notLate         latenessCause = iota
	causeSlowCommit               // SCOM's database commits slowly, so polls must look further back (Config.Overlap)
	causeWrongClock               // a clock is wrong: nearly all rows are late, or one is very late
)

const (
	// minRowsForClockCheck is how many rows it takes to tell a wrong clock from a few slow commits.
	minRowsForClockCheck = 20
	// maxCommitDuration is longer than any commit in SCOM's database. If a row exceeds the limit of
	// lateness by this much, a clock must be wrong.
	maxCommitDuration = 5 * time.Minute
)

// classify counts a row with the given lateness, and returns the likely cause if the lateness
// exceeds limit.
func (l *lateRows) classify(lateness, limit time.Duration) latenessCause {
	l.total++
	// Give recent rows more weight, because a clock may go wrong at any time.
	if l.total > 2*minRowsForClockCheck {
		l.total /= 2
		l.late /= 2
	}
	if lateness <= limit {
		return notLate
	}
	l.late++
	nearlyAllLate := l.total >= minRowsForClockCheck && l.late >= l.total*9/10
	if lateness >= maxCommitDuration+limit || nearlyAllLate {
		return causeWrongClock
	}
	return causeSlowCommit
}

// measureLateness returns a lower bound on how long SCOM took to make the row's version visible,
// and warns if that is too long. Time in which we did not query SCOM does not count, whether it was
// a short pause or an outage.
//
// Only the rows of regular polls are measured. The result is also zero if the delay may have
// another reason: the alert was waiting to be read again by ID, is flagged to be sent again, or may
// have just joined one of the configured SCOM groups.
func (r *reader) measureLateness(row *row) (lateness time.Duration) {
	mayHaveJoinedGroup := r.pipeline.cfg.HasGroups && !row.committed.Exists()
	if r.query.Origin != mirror.FromPoll || row.watch.reread != nil || row.known.Last.NeedsResend() || mayHaveJoinedGroup {
		return 0
	}

	v := row.Version()
	now := r.clock.Now()
	limit := (r.pipeline.cfg.Overlap + r.pipeline.cfg.SettleDelay) / 2
	if now <= v.LastModified {
		r.lateRows.classify(0, limit)
		return 0
	}
	age := now.Sub(v.LastModified)
	lateness = max(age-r.query.Window.UnpolledFor(v.LastModified, time.Now()), 0)
	if r.pipeline.cfg.Stream == StreamAlerts {
		r.pipeline.metrics.lateness.Observe(lateness.Seconds())
	}
	r.pipeline.live.set(func(s *Status) { s.Lateness = max(s.Lateness, lateness) })

	cause := r.lateRows.classify(lateness, limit)
	if cause > r.lateRows.reported {
		r.lateRows.reported = cause
		r.warnLateness(v.ID, cause, lateness, limit)
	}
	return lateness
}

// warnLateness warns, in the status and in the log, that SCOM returns changes late.
func (r *reader) warnLateness(id alert.ID, cause latenessCause, lateness, limit time.Duration) {
	maxTolerated := r.pipeline.cfg.Overlap + r.pipeline.cfg.SettleDelay
	text := fmt.Sprintf("SCOM showed a change %s after its time; more than %s would be missed until the next reconcile: raise OverlapSeconds",
		lateness.Round(time.Second), maxTolerated)
	if cause == causeWrongClock {
		text = fmt.Sprintf("SCOM shows changes %s after their time by the console's clock: the console's clock may be ahead of the database's; compare them. If they agree, raise OverlapSeconds: a change more than %s late would be missed until the next reconcile",
			lateness.Round(time.Second), maxTolerated)
	}
	r.pipeline.live.setWarning(warnLate, text)
	r.log.Warn("SCOM shows changes late", "alert", id.String(),
		"seconds", lateness.Seconds(), "limit", limit.Seconds(), "clock", cause == causeWrongClock)
}
