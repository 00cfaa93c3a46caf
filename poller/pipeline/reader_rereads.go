package pipeline

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/mirror"
)

// Some alerts need a decision at a time when no poll returns them. The reader keeps only their IDs
// and versions, and rereads them by ID, so that the decision is based on SCOM's state at that time.

const (
	// watchInterval is how often the reader checks facts that change without a new LastModified,
	// such as maintenance mode. Such a change must reach the destination within two minutes, so
	// this interval leaves more than a minute for the queries. That suffices for 2,000 watched
	// alerts and 10 SCOM groups, if SCOM responds in 100 ms.
	watchInterval = 45 * time.Second
	// maxConsoleLag is how far one SCOM web console may lag behind another. A row that is older
	// than the last sent version is accepted only if SCOM still returns it after this long. A
	// restart or a failover restarts that wait.
	maxConsoleLag = 2 * time.Minute
	// rereadInterval is the pause after a reread that led to no decision, and between two rereads
	// of an alert that is queued for a pager.
	rereadInterval = 10 * time.Second
	// maxRereads limits the memory of scheduled rereads. Beyond it, a row is sent at once if it
	// would wait for HoldSeconds, for a brief lookup, or for a shorter queue. Other alerts are left
	// for the reconcile, the periodic check of all open alerts.
	maxRereads = 200_000
	// longQueueLength is the length at which a pager's queue counts as long. Resolves and closes
	// are then not queued but reread later, so that the queue has capacity for new alerts.
	longQueueLength = 1000
	// maxStaleRereads is how many rows of a sweep from the Store are read again by ID. Beyond that, a
	// list of all open alerts is quicker.
	maxStaleRereads = 2000
)

// rereadCause is why an alert is read again.
type rereadCause uint8

const (
	rereadAfterHold        rereadCause = iota + 1 // the alert is delayed by HoldSeconds
	rereadStaleRow                                // a sweep would send the alert, but its row is old; see mustRefresh
	rereadAfterBriefLookup                        // the alert waits briefly for its rule or monitor to be fetched
	rereadOlderRow                                // the row is older than the sent version, and must be verified
	rereadInMaintenance                           // the alert is filtered out while in maintenance mode
	rereadAfterLongLookup                         // the alert waits for its rule or monitor until the Filter can decide
	rereadQueuedEvent                             // the alert's queued event must be canceled if maintenance mode begins
	rereadForNewMute                              // the alert's queued event must be canceled if a new mute covers it
	rereadHeld                                    // the alert is held back; it is read before its summary's reminder
	rereadForReminder                             // a reminder is due
	rereadDeferredEnd                             // a resolve or close waits until the pager's queue is shorter
)

// reread is an alert that is scheduled to be read again by ID.
type reread struct {
	cause   rereadCause
	version alert.Version // the version that SCOM returned
	stored  alert.Version // the last version that was committed or in flight at that time
	// raisedAt is when the alert was raised. It is set only for a new alert that waits for its rule
	// or monitor to be fetched. The cursor is kept before this time, because otherwise the alert
	// would stop counting as new.
	raisedAt alert.Millis
	lastSeen time.Time // when the reread was scheduled, usually because SCOM returned the alert
	dueAt    time.Time // earliest time of the reread
	// undeliveredSince is the time from which the status counts this change as undelivered. It is
	// zero if the change does not count as undelivered.
	undeliveredSince time.Time
	notReturned      bool // the last reread did not return the alert
	canceled         bool // the alert's watch no longer points to this reread
}

// is reports whether the alert is scheduled to be read again for this cause. x may be nil.
func (x *reread) is(cause rereadCause) bool { return x != nil && x.cause == cause }

// isForLookup reports whether the alert waits for its rule or monitor to be fetched. x may be nil.
func (x *reread) isForLookup() bool {
	return x.is(rereadAfterBriefLookup) || x.is(rereadAfterLongLookup)
}

// cancelReread ends the alert's wait to be read again, if there is one.
func (w *watch) cancelReread() {
	if w.reread != nil {
		w.reread.canceled = true
		w.reread = nil
	}
}

// outdates reports whether v may be stale data from a lagging console. That is so if v is older
// than x.version, and SCOM returned x.version less than maxConsoleLag ago.
func (x *reread) outdates(v alert.Version) bool {
	return v.LastModified < x.version.LastModified && time.Since(x.lastSeen) < maxConsoleLag
}

// rereads holds the alerts that are scheduled to be read again. The zero value is empty.
type rereads struct {
	list             []*reread       // may include canceled ones; see pending
	idsPerQuery      retry.QuerySize // how many alerts a query requests
	nextQueryAt      time.Time       // earliest time of the next query
	polled           bool            // there was a poll since the last reread
	undeliveredSince time.Time       // earliest undeliveredSince of all rereads
	mayBeOverdue     bool            // some waiting changes may already be overdue at the destination
	staleRows        int             // at most this many rows of sweeps wait for rereadStaleRow
	// verifiedOlderRows collects the older rows that a query for rereadOlderRow still returns.
	verifiedOlderRows []*alert.Alert
}

// pending returns the rereads that are not canceled.
func (c *rereads) pending() []*reread {
	c.list = slices.DeleteFunc(c.list, func(x *reread) bool { return x.canceled })
	if len(c.list) == 0 {
		c.list = nil // release the memory of a storm
	}
	return c.list
}

// put schedules the alert's reread, which replaces any earlier one.
func (c *rereads) put(w *watch, x reread) {
	if w.reread == nil {
		w.reread = new(reread)
		c.list = append(c.list, w.reread)
	}
	*w.reread = x
}

// canScheduleReread is false if maxRereads is reached, or the pipeline reads SCOM's events, which
// cannot be queried by ID.
func (r *reader) canScheduleReread(row *row) bool {
	hasCapacity := row.watch.reread != nil || len(r.rereads.list) < maxRereads
	return hasCapacity && r.pipeline.cfg.Stream == StreamAlerts
}

// scheduleReread schedules the alert to be read again, and reports whether it could.
func (r *reader) scheduleReread(row *row, cause rereadCause) bool {
	if !r.canScheduleReread(row) {
		return false
	}
	all := &r.rereads
	now := time.Now()
	previous := cmp.Or(row.watch.reread, &reread{})
	entry := reread{cause: cause, version: row.Version(), stored: row.known.Last.Version, lastSeen: now}
	switch cause {
	case rereadAfterHold:
		entry.dueAt = r.query.start.Add(r.pipeline.policy.HoldEnd(row.Alert, &r.query.times).Sub(r.query.mutes.scomNow) + decide.MaxClockError)
		entry.undeliveredSince = entry.dueAt
	case rereadStaleRow:
		all.staleRows++
		if all.staleRows == maxStaleRereads && r.query.Origin == mirror.FromStore {
			r.pipeline.mirror.DistrustStore() // the sweep begins anew
		}
		if r.summaries.MustBeDecidedLast(row.Alert) { // rereads are sorted by this time
			entry.dueAt = now
		}
	case rereadInMaintenance: // aligned across alerts and pipelines, so that few queries serve all
		entry.dueAt = now.Add(watchInterval - now.Sub(now.Truncate(watchInterval)))
	case rereadQueuedEvent: // aligned in the same way
		entry.dueAt = now.Add(rereadInterval - now.Sub(now.Truncate(rereadInterval)))
	case rereadAfterBriefLookup, rereadAfterLongLookup:
		// The change may have happened during the pause before this poll. So it counts as
		// undelivered since its LastModified, but for no more than one poll interval. The method
		// mayBeOverdue accounts for older changes.
		//
		// The reread is normally brought forward when the lookup of the rule or monitor ends. The
		// due time set here is a fallback, in case SCOM deletes the alert.
		unreadFor := min(delaySince(r.query.times.QueryStart, entry.version.LastModified),
			max(r.pollInterval, maxUsualPollInterval)+decide.MaxClockError)
		entry.dueAt = now.Add(maxConsoleLag)
		entry.undeliveredSince = cmp.Or(previous.undeliveredSince, now.Add(-unreadFor))
		if cause == rereadAfterLongLookup && len(all.list) <= alert.MaxQueryIDs {
			entry.dueAt = now.Add(maxLookupBackoff)
		} else if cause == rereadAfterBriefLookup && !row.known.Last.Exists() && !r.pipeline.policy.IsEndState(row.ResolutionState) {
			entry.raisedAt = alert.MillisOf(row.TimeAdded)
		}
	case rereadOlderRow:
		if previous.cause == rereadOlderRow && previous.stored == entry.stored {
			if r.query.verifiesOlderRows && !row.known.InFlight {
				all.verifiedOlderRows = append(all.verifiedOlderRows, new(*row.Alert))
			}
			return true
		}
		entry.dueAt = now.Add(maxConsoleLag)
	}
	all.put(row.watch, entry)
	return true
}

// onDecided cancels the reread of an alert whose row was decided without waiting. A duplicate does
// not cancel the verification of an older row, because it may come from a lagging console.
func (r *reader) onDecided(row *row) {
	awaitsVerification := row.decision.Action == decide.Duplicate && !r.query.verifiesOlderRows && row.watch.reread.is(rereadOlderRow)
	if !awaitsVerification {
		row.watch.cancelReread()
	}
}

// dueRereads returns the rereads that are due. They are sorted by cause, so that few queries serve
// them, and then by due time. It also drops rereads of queued events that are no longer needed.
func (r *reader) dueRereads(now time.Time) (due []reread) {
	queueCapacity := longQueueLength - r.inFlight.alertCount()
	if queueCapacity < alert.MaxQueryIDs { // wait until a full query fits, instead of one query per post
		queueCapacity = 0
	}
	for _, entry := range r.rereads.pending() {
		if id := entry.version.ID; entry.cause == rereadQueuedEvent && !r.maintenanceWouldWithdraw(id) {
			r.watched.edit(id, (*watch).cancelReread)
			continue
		}
		if entry.cause == rereadDeferredEnd {
			queueCapacity--
		}
		if !now.Before(entry.dueAt) && (entry.cause != rereadDeferredEnd || queueCapacity >= 0) {
			due = append(due, *entry)
		}
	}
	slices.SortFunc(due, func(a, b reread) int {
		return cmp.Or(cmp.Compare(a.cause, b.cause), a.dueAt.Compare(b.dueAt),
			slices.Compare(a.version.ID[:], b.version.ID[:]))
	})
	return due
}

// runDueRereads reads alerts that are due, in one short burst of queries, and reports whether it
// has sent any. It sends none while catching up, or before a poll and a pause have followed the
// last burst.
func (r *reader) runDueRereads(ctx context.Context) bool {
	all := &r.rereads
	began := time.Now()
	if len(all.list) == 0 || !all.polled || began.Before(all.nextQueryAt) || r.feed.Progress().IsMidCatchUp {
		return false
	}
	due := r.dueRereads(began)
	if len(due) == 0 {
		return false
	}

	all.polled = false
	var pauses time.Duration
	var err error
	for err == nil && len(due) > 0 && time.Since(began) < r.maxBurstDuration() {
		var ids []alert.ID
		cause := due[0].cause
		for ; len(due) > 0 && due[0].cause == cause && len(ids) < all.idsPerQuery.Current; due = due[1:] {
			ids = append(ids, due[0].version.ID)
		}
		var pause time.Duration
		pause, err = r.rereadByID(ctx, ids, cause)
		pauses += pause
	}

	all.nextQueryAt = time.Now().Add(pauses)
	r.batcher.flush()
	return true
}

// rereadByID runs one query for the alerts, and reschedules the alerts that it leaves undecided. It
// returns the pause that SCOM is due.
func (r *reader) rereadByID(ctx context.Context, ids []alert.ID, cause rereadCause) (pause time.Duration, err error) {
	all := &r.rereads
	now := time.Now()
	if first := r.watched.get(ids[0]).reread; first.is(rereadInMaintenance) {
		r.pipeline.live.reportRereadInterval(now.Sub(first.lastSeen))
	}
	// A query that verifies older rows is not limited to the configured SCOM groups, because an
	// alert that is open at the destination is updated even if it has left them.
	verifies := cause == rereadOlderRow
	result, err := r.queryByID(ctx, idQuery{ids: ids, inGroups: !verifies, verifiesOlderRows: verifies})
	r.acceptOlderRows(ctx)
	switch {
	case err == nil:
		all.idsPerQuery.Grow(len(ids), now)
	case !errors.Is(err, errStuck):
		all.idsPerQuery.Shrink(len(ids), now)
		r.log.Debug("alerts cannot be read again by id", "error", err)
	}

	for _, id := range ids {
		switch entry := r.watched.get(id).reread; {
		case entry == nil || entry.dueAt.After(now):
		case err != nil || result.isDecodable[id]:
			entry.dueAt = now.Add(rereadInterval)
			entry.undeliveredSince = cmp.Or(entry.undeliveredSince, now)
		case entry.notReturned && now.Sub(entry.lastSeen) >= maxConsoleLag:
			// The alert was deleted, or has left the groups.
			r.watched.edit(id, (*watch).cancelReread)
		default:
			entry.dueAt = now.Add(maxConsoleLag)
			entry.undeliveredSince = time.Time{}
			entry.notReturned = true
		}
	}
	return result.pause, err
}

// acceptOlderRows processes rows that are older than the sent version, but that SCOM still returns
// after maxConsoleLag. Such a row shows that SCOM's clock was set back. acceptOlderRows backdates
// the stored versions, so that the rows count as ordinary changes. A change that is undone during
// the wait is never sent.
func (r *reader) acceptOlderRows(ctx context.Context) {
	rows := r.rereads.verifiedOlderRows
	r.rereads.verifiedOlderRows = nil
	if len(rows) == 0 {
		return
	}
	backdated := Commit{Overwrites: true}
	for _, a := range rows {
		if known := r.pipeline.withParked(r.pipeline.known(a.ID)); known.Last.Exists() {
			backdated.Handled = append(backdated.Handled, decide.Backdated(a.Version(), known))
		}
	}
	err := retry.CommitAccepted(ctx, func(ctx context.Context) error { return r.pipeline.ledger.Commit(ctx, backdated) })
	if err != nil {
		return
	}

	for _, a := range rows {
		if r.processRow(ctx, a) != nil {
			return
		}
	}
}

// limitCursorToRereads keeps the result's cursor before alerts that wait for a reread, so that the
// next pipeline reads them again. See limitsCursor for the exceptions. It also summarizes the
// rereads for the status.
func (r *reader) limitCursorToRereads(result *pollResult) {
	var count [rereadDeferredEnd + 1]int64
	all := &r.rereads
	all.undeliveredSince = time.Time{}
	all.mayBeOverdue = false
	all.staleRows = 0
	var onHold []alert.ID
	for _, entry := range all.pending() {
		count[entry.cause]++
		if entry.cause == rereadAfterHold {
			onHold = append(onHold, entry.version.ID)
		}
		if entry.cause == rereadStaleRow && !entry.notReturned {
			all.staleRows++
		}
		if r.limitsCursor(entry) {
			result.position.Cursor = min(result.position.Cursor, alert.Oldest(entry.raisedAt, entry.version.LastModified)-1)
		}
		all.mayBeOverdue = all.mayBeOverdue || r.mayBeOverdue(entry)
		if !entry.undeliveredSince.IsZero() &&
			(all.undeliveredSince.IsZero() || entry.undeliveredSince.Before(all.undeliveredSince)) {
			all.undeliveredSince = entry.undeliveredSince
		}
	}

	r.pipeline.live.deferredEnds.Store(count[rereadDeferredEnd])
	r.pipeline.live.onHold.Store(&onHold)
	switch {
	case r.pipeline.cfg.HasGroups:
	case count[rereadInMaintenance] == 0:
		r.pipeline.live.rereadInterval.Store(0)
	default:
		r.pipeline.live.rereadInterval.CompareAndSwap(0, int64(watchInterval))
	}
}

// mayBeOverdue reports whether the pending reread delays a change that may already be overdue at
// the destination.
func (r *reader) mayBeOverdue(x *reread) bool {
	switch x.cause {
	case rereadAfterLongLookup:
		return !x.notReturned
	case rereadAfterBriefLookup:
		age := r.query.times.QueryStart.Sub(x.version.LastModified)
		return age > max(r.pollInterval, maxUsualPollInterval)+decide.MaxClockError
	case rereadDeferredEnd:
		return !x.notReturned && !r.pipeline.policy.IsPrecaution(x.version, r.pipeline.known(x.version.ID))
	default:
		return false
	}
}

// limitsCursor reports whether the committed cursor must stay before the alert of this reread. It
// is false for open alerts that may be arbitrarily old. After a restart, the first reconcile finds
// those alerts instead.
func (r *reader) limitsCursor(x *reread) bool {
	if x.isForLookup() && x.version.State != alert.StateClosed {
		return x.cause == rereadAfterBriefLookup && x.version.LastModified >= r.query.times.FirstLookbackFrom
	}
	return x.cause == rereadAfterHold || x.cause == rereadOlderRow || x.cause == rereadDeferredEnd || x.isForLookup()
}
