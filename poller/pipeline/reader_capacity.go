package pipeline

import (
	"cmp"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/mirror"
)

// maxNewErrorAge is how old an alert of severity Error may be, and still use the entries of the
// delivered map that are reserved for errors.
const maxNewErrorAge = time.Hour

// capacity tracks how many more alerts fit into the delivered map, the replicated map of each
// alert's last delivered version, whose size is limited. The reader's goroutine owns it.
type capacity struct {
	pipeline *Pipeline
	log      hclog.Logger
	clock    *mirror.Clock
	inFlight *inFlight

	// These two describe how the rows since the last replay have fitted into the delivered map.
	oldestOverflow alert.Millis // LastModified of the oldest row that did not fit; zero if all did
	full           bool         // a row did not fit, and even the entries reserved for errors are used up

	free int // at least this many more alerts fit; recounted when it runs low
}

// admit reserves an entry for an alert that is not in the delivered map yet, and reports whether it
// could. In a pipeline of alerts, only recent alerts of severity Error may use the last entries.
func (c *capacity) admit(a *alert.Alert, queryStart time.Time) bool {
	// Try the unreserved entries first. That avoids reading the clock for each row of a large
	// backlog.
	if c.reserveKeepingFree(c.pipeline.cfg.ReservedForErrors) {
		return true
	}
	modified := alert.MillisOf(a.LastModified)
	isEvent := c.pipeline.cfg.Stream == StreamEvents
	isNewError := a.Severity == alert.Error && !a.Closed() &&
		cmp.Or(c.clock.Now(), alert.MillisOf(queryStart)).Sub(modified) <= maxNewErrorAge
	if (isEvent || isNewError) && c.reserve() {
		return true
	}
	c.oldestOverflow = alert.Oldest(c.oldestOverflow, modified)
	c.full = c.full || c.free <= 0
	return false
}

// keepFindings returns a function that restores oldestOverflow and full. A query by ID has its own
// retries, so its rows must not prompt a replay.
func (c *capacity) keepFindings() (restore func()) {
	oldest, full := c.oldestOverflow, c.full
	return func() { c.oldestOverflow, c.full = oldest, full }
}

// reserve reserves an entry in the delivered map, and reports whether one was free.
func (c *capacity) reserve() bool { return c.reserveKeepingFree(0) }

// reserveKeepingFree is like reserve, but fails unless minFree entries remain free afterwards.
func (c *capacity) reserveKeepingFree(minFree int) bool {
	if c.free <= minFree {
		// Count the alerts in flight first. An alert that is committed between the two reads then
		// counts twice, instead of not at all.
		pending := c.inFlight.alertCount()
		c.free = c.pipeline.ledger.RemainingCapacity() - pending
	}
	if c.free <= minFree {
		return false
	}
	c.free--
	return true
}

// overflow lets a full delivered map free entries. While the map is full, the cursor (the time up
// to which alerts are delivered) stays before the oldest alert that did not fit. The map normally
// keeps every closed version that is newer than the cursor. So without overflow, closing an alert
// would never free its entry.
//
// The map keeps closed versions so that they are not sent again when a poll returns them. While the
// map is full, the watches take over that task, and the map may forget them. After a crash,
// those closes are sent once more. The zero value is inactive.
type overflow struct {
	active bool // some rows do not fit into the delivered map
}

// forgetMargin is a safety margin for the time before which closed alerts are forgotten. It is
// needed because the delivered map forgets them in steps of ten seconds.
const forgetMargin = 11 * time.Second

// remember keeps a handled close in its watch while the delivered map is full.
func (c *overflow) remember(row *row) {
	if c.active && row.Closed() {
		row.watch.closedAt = alert.MillisOf(row.LastModified)
		row.watch.closeHidden = false
	}
}

// replayPauseFactor spaces out the replays while new errors still fit into the delivered map. The pause
// is this multiple of the last replay's duration, and the polls in between return those errors.
const replayPauseFactor = 20

// limitCursorToOverflow keeps the result's cursor before the rows that have not fitted into the delivered
// map, and plans their replay. Alerts are read up to the present first, in order to reach the newest
// errors. Later events must wait, or they could take the room that the earlier ones need.
func (r *reader) limitCursorToOverflow(result *pollResult, poll *mirror.Polled) {
	oldest := r.capacity.oldestOverflow
	progress := r.feed.Progress()
	if oldest == 0 {
		if progress.UpToDate {
			r.overflow.active = false
			r.replay.beganAt = time.Time{}
			r.capacity.reportStatus()
		}
		return
	}

	r.capacity.reportStatus()
	from := r.replay.from
	result.position.Started = result.position.Started && from.Started
	result.position.Cursor = min(result.position.Cursor, oldest-1)
	isEvents := r.pipeline.cfg.Stream == StreamEvents
	if !r.replay.dueAt.IsZero() || !progress.UpToDate && !isEvents {
		return
	}

	from.Cursor = max(from.Cursor, result.position.Cursor) // the delivered map may forget older closes
	if r.overflow.active && !r.watched.isFull() {          // the watches have had a whole replay to remember the closes
		result.forgetBefore = max(poll.Newest, progress.Newest).Add(forgetMargin)
	}
	r.overflow.active = true
	pause := time.Since(cmp.Or(r.replay.beganAt, poll.StartedAt))
	if !r.capacity.full {
		pause *= replayPauseFactor
	}
	r.replay.dueAt = time.Now().Add(max(pause, r.pipeline.cfg.LowerBackoff))
}

// reportStatus shows in the status whether the delivered map is full. Changes of alerts in the map
// are still delivered, above all their closes, which free entries again.
func (c *capacity) reportStatus() {
	var why blockage
	switch {
	case c.full && c.pipeline.cfg.Stream == StreamEvents:
		why = blockedBy(alert.CauseTooManyEvents, wording.Facts{})
	case c.full:
		why = blockedBy(alert.CauseTooManyAlerts, wording.Facts{})
	case c.oldestOverflow != 0:
		why = blockedBy(alert.CauseOnlyErrorsSent, wording.Facts{})
	}
	if c.pipeline.live.setBlockage(blockMapFull, why) && why.cause != "" {
		c.log.Error("the limit of open alerts is reached", "oldest", c.oldestOverflow.String())
	}
}
