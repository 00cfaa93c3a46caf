package pipeline

import (
	"context"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/share"
)

// maxFutureSkew is how far a row's LastModified may be ahead of SCOM's clock and still be used as
// the starting point of the next fast poll, which reads only the newest changes.
const maxFutureSkew = 15 * time.Minute

// queryState describes the reader's query in progress, or its last query if none is running.
type queryState struct {
	start         time.Time
	times         decide.Times // the times that package decide compares rows with
	mutes         muteView
	ignoresGroups bool              // the query is by ID, and may return alerts outside Config.Groups
	isLivePoll    bool              // a regular poll, as opposed to a first read or catching up
	timing        share.QueryTiming // set when the query ends; the query may have been shared

	newestModified  alert.Millis // greatest LastModified of the rows processed so far
	newestPlausible alert.Millis // like newestModified, ignoring rows beyond maxPlausible
	maxPlausible    alert.Millis // SCOM's time plus maxFutureSkew; zero while that time is unknown
}

// resetNewest forgets the rows of the previous query. scomNow is zero if SCOM's time is unknown.
func (q *queryState) resetNewest(scomNow alert.Millis) {
	q.newestModified = 0
	q.newestPlausible = 0
	q.maxPlausible = 0
	if scomNow != 0 {
		q.maxPlausible = scomNow.Add(maxFutureSkew)
	}
}

// updateElapsed refreshes times.QueryElapsed if a row with this LastModified needs it. Only rows
// modified after the query's start need it, and reading the clock for every row would slow down
// large responses.
func (q *queryState) updateElapsed(modified alert.Millis) {
	if modified > q.times.QueryStart {
		q.times.QueryElapsed = time.Since(q.start)
	}
}

// updateNewest records the LastModified of a row that has been processed.
func (q *queryState) updateNewest(modified alert.Millis) {
	q.newestModified = max(q.newestModified, modified)
	if q.maxPlausible == 0 || modified <= q.maxPlausible {
		q.newestPlausible = max(q.newestPlausible, modified)
	}
}

// runQuery sends one request to SCOM, and calls onRow for each returned row. It then passes the row
// to processRow, or to parkUndecodable if it cannot be decoded. The returned duration excludes time
// spent waiting for the sender.
func (r *reader) runQuery(
	ctx context.Context, req share.Request, onRow func(alert.Row) error,
) (resp alert.Response, took time.Duration, err error) {
	r.beginQuery(req.Query)
	var lastRows []alert.Row
	resp, r.query.timing, err = r.member.Poll(ctx, req, func(row alert.Row) error {
		if err := onRow(row); err != nil {
			return err
		}
		if row.Err != nil {
			return r.parkUndecodable(ctx, row)
		}
		modified := alert.MillisOf(row.Alert.LastModified)
		r.query.updateElapsed(modified)
		if r.summaries.MustBeDecidedLast(row.Alert) {
			row.Alert = new(*row.Alert) // the source reuses it
			lastRows = append(lastRows, row)
		} else if err := r.processUnlessUnchanged(ctx, row); err != nil {
			return err
		}
		r.query.updateNewest(modified)
		return nil
	}, func() time.Duration { return r.batcher.blockedFor })
	for ; err == nil && len(lastRows) > 0; lastRows = lastRows[1:] { // a failed query is repeated
		err = r.processUnlessUnchanged(ctx, lastRows[0])
	}
	r.commitBaselines(ctx)
	return resp, r.query.timing.Took, err
}

// beginQuery resets all state that lasts for one query.
func (r *reader) beginQuery(q alert.Query) {
	r.batcher.blockedFor = 0
	r.capacity.oldestOverflow = 0
	r.capacity.full = false
	r.capacity.free = 0

	r.query.start = time.Now()
	r.query.ignoresGroups = r.pipeline.cfg.HasGroups && len(q.IDs) > 0 && !q.InGroups
	r.setTimes()
	r.query.resetNewest(r.clock.now())
}

// backgroundQuery runs a query that is not a poll, such as a read of alerts by ID or a part of the
// periodic check of all open alerts. It runs as background load on SCOM (share.LaneBacklog), and is
// shared only with pipelines that send the identical query.
func (r *reader) backgroundQuery(ctx context.Context, q alert.Query, onRow func(alert.Row)) (alert.Response, time.Duration, error) {
	if slices.ContainsFunc(q.IDs, alert.ID.IsSummary) {
		var err error
		if q.IDs, err = r.answerForSummaries(ctx, q.IDs, onRow); len(q.IDs) == 0 {
			return alert.Response{}, 0, err
		}
	}
	req := share.Request{Query: q, Similarity: share.Identical, Lane: share.LaneBacklog}
	return r.runQuery(ctx, req, func(row alert.Row) error {
		onRow(row)
		return nil
	})
}
