package pipeline

import (
	"cmp"
	"context"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/mirror"
)

// maxRowAge is how long after the start of its query a sweep's row counts as current. See mustRefresh.
const maxRowAge = 10 * time.Second

// queryState describes the query whose rows the reader is deciding.
type queryState struct {
	*mirror.Query
	start time.Time    // when the reader began with these rows, which may be long after the query began
	times decide.Times // the times that package decide compares rows with
	mutes muteView

	isStale       bool // the rows belong to a sweep, and may be older than maxRowAge
	ignoresGroups bool // the query is by ID, and may return alerts outside Config.Groups
	// requested holds the alerts if an operator has requested them with the send command. A value is
	// true until the alert's row is decided.
	requested map[alert.ID]bool
	// verifiesOlderRows is set in a query for rereadOlderRow.
	verifiesOlderRows bool
}

// lastRows are the rows that summary.Tracker.MustBeDecidedLast keeps until their poll or sweep ends.
type lastRows struct{ ofPoll, ofSweep []*mirror.Rows }

// beginQuery prepares for rows of q. If q is nil, the rows are not from the feed, and are current.
func (r *reader) beginQuery(q *mirror.Query) {
	if q == nil {
		q = &mirror.Query{Origin: mirror.FromHistory, StartedAt: time.Now(), Date: r.clock.Now()}
	}
	r.query = queryState{Query: q, start: time.Now()}
	r.query.isStale = q.Origin == mirror.FromStore || q.Origin == mirror.FromPass && time.Since(q.StartedAt) > maxRowAge
	r.capacity.free = 0
	r.setTimes()
}

// onRows decides the rows of a poll or a sweep, or only counts them if the destination cannot take them.
func (r *reader) onRows(ctx context.Context, item *mirror.Rows) {
	last := &r.lastRows.ofSweep
	if !item.IsSweep() {
		last = &r.lastRows.ofPoll
		if r.polling != item.Query {
			*last = nil // a cancelled poll is repeated
		}
		r.polling = item.Query
	}

	r.beginQuery(item.Query)
	if postponed := r.decideOrCount(ctx, item.Rows, r.summaries.MustBeDecidedLast); postponed != nil {
		*last = append(*last, &mirror.Rows{Query: item.Query, Rows: postponed})
	}
}

// decideLastRows decides the rows that onRows has postponed.
func (r *reader) decideLastRows(ctx context.Context, items []*mirror.Rows) {
	for _, item := range items {
		r.beginQuery(item.Query)
		r.decideOrCount(ctx, item.Rows, nil)
	}
}

// decideOrCount is decideRows for rows of the feed. It counts the rows that the destination cannot take,
// and arranges that the feed yields them again.
func (r *reader) decideOrCount(ctx context.Context, rows []*mirror.Row, isLast func(*alert.Alert) bool) (postponed []*mirror.Row) {
	if !r.isPaused() {
		var err error
		postponed, err = r.decideRows(ctx, rows, isLast)
		r.pauseIfStuck(err)
		if r.capacity.oldestOverflow != 0 {
			r.keepBookmark()
		}
		if err == nil {
			return postponed
		}
	}
	r.countWaiting(rows)
	return nil
}

// decideRows passes each row to processRow, or to parkUndecodable if it cannot be decoded. It leaves
// out and returns the rows for which isLast is true, unless that is nil.
func (r *reader) decideRows(ctx context.Context, rows []*mirror.Row, isLast func(*alert.Alert) bool) (postponed []*mirror.Row, err error) {
	for _, packed := range rows {
		if r.query.IsSweep() {
			r.reconciler.markSeen(packed.ID)
		}
		if r.replay.hasCounted {
			r.pipeline.live.waiting.remove(packed.ID)
		}
		if r.skipIfStillFiltered(packed) {
			continue
		}

		switch row := packed.Unpack(&r.unpacked); {
		case row.Err != nil:
			err = r.parkUndecodable(ctx, row)
		case isLast != nil && isLast(row.Alert):
			postponed = append(postponed, packed)
		default:
			r.query.updateElapsed(alert.MillisOf(row.Alert.LastModified))
			err = r.processRow(ctx, row.Alert)
			r.rememberIfFiltered(packed)
		}
		if err != nil {
			return nil, err
		}
	}
	return postponed, nil
}

// updateElapsed refreshes times.QueryElapsed if a row with this LastModified needs it. Only rows
// modified after the query's start need it, and reading the clock for every row would slow down
// large responses.
func (q *queryState) updateElapsed(modified alert.Millis) {
	if modified > q.times.QueryStart {
		q.times.QueryElapsed = time.Since(q.StartedAt)
	}
}

// idQuery is a query for alerts by ID.
type idQuery struct {
	ids      []alert.ID
	inGroups bool // see alert.Query
	// See queryState.
	isRequested, verifiesOlderRows bool
}

// idResult is the result of an idQuery.
type idResult struct {
	// isDecodable has the alerts for which SCOM has returned a row, and the zero ID for a row without one.
	isDecodable map[alert.ID]bool
	pause       time.Duration // before the next query by ID
}

// queryByID reads the alerts, and decides their rows. While SCOM works on the query, the reader follows
// the polls, so the caller must not rely on anything that rows can change.
func (r *reader) queryByID(ctx context.Context, q idQuery) (result idResult, err error) {
	query := &mirror.Query{Origin: mirror.FromHistory, StartedAt: time.Now(), Date: r.clock.Now()}
	var refreshed mirror.Refreshed
	if ids := slices.DeleteFunc(slices.Clone(q.ids), alert.ID.IsSummary); len(ids) > 0 {
		refreshed, err = r.feed.Refresh(ctx, alert.Query{IDs: ids, InGroups: q.inGroups}, func(item mirror.Item) { r.follow(ctx, item) })
	}
	result = idResult{isDecodable: make(map[alert.ID]bool, len(q.ids)), pause: refreshed.Pause}
	for _, packed := range refreshed.Rows {
		result.isDecodable[packed.ID] = packed.Unpack(&r.unpacked).Err == nil
	}

	r.beginQuery(query)
	r.query.ignoresGroups = r.pipeline.cfg.HasGroups && !q.inGroups
	r.query.verifiesOlderRows = q.verifiesOlderRows
	if q.isRequested {
		r.query.requested = make(map[alert.ID]bool, len(q.ids))
		for _, id := range q.ids {
			r.query.requested[id] = true
		}
	}

	defer r.capacity.keepFindings()()
	postponed, decideErr := r.decideRows(ctx, refreshed.Rows, r.summaries.MustBeDecidedLast)
	if decideErr == nil {
		_, decideErr = r.decideRows(ctx, postponed, nil)
	}
	if decideErr == nil {
		decideErr = r.answerForSummaries(ctx, q.ids, result.isDecodable)
	}
	r.commitBaselines(ctx)
	return result, cmp.Or(err, decideErr)
}

// maxBurstDuration returns how long queries by ID may run back to back in one step.
func (r *reader) maxBurstDuration() time.Duration { return max(r.pollInterval/4, 250*time.Millisecond) }
