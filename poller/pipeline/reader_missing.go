package pipeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/mirror"
)

// This file has the second phase of a reconcile: it queries by ID the sent alerts that were not in the
// sweep. An alert that SCOM returns is processed like any other row. The others count as absent.

// maxAbsentPerReconcile is how many alerts SCOM may fail to return before a reconcile stops querying.
// That many are absent only if something is wrong. The next reconcile queries the rest.
const maxAbsentPerReconcile = 1000

// listMissing begins the phase.
func (c *reconciler) listMissing() {
	p := c.running
	for _, v := range p.unseen {
		if c.vanished.isCurrent(v) {
			p.missing = append(p.missing, v)
		}
	}
	p.unseen = nil
	c.failedQueries = 0
	c.skippedQueries = 0
	slices.SortFunc(p.missing, func(a, b alert.Version) int {
		return cmp.Or(c.vanished.queryPriority(a.ID)-c.vanished.queryPriority(b.ID), slices.Compare(a.ID[:], b.ID[:]))
	})
}

// queryMissingAlerts sends a short burst of queries, and schedules the next.
func (r *reader) queryMissingAlerts(ctx context.Context) {
	c := r.reconciler
	p := c.running
	c.polled = false
	var pauses time.Duration
	var err error
	for began := time.Now(); err == nil && len(p.missing) > 0 && time.Since(began) < r.maxBurstDuration(); {
		var pause time.Duration
		pause, err = r.queryNextMissing(ctx)
		pauses += pause
		if len(p.absent) >= maxAbsentPerReconcile {
			p.unqueried = append(p.unqueried, p.missing...)
			p.missing = nil
		}
	}
	r.batcher.flush()

	switch {
	case err == nil:
		c.failedQueries = 0
		c.skippedQueries = 0
	case ctx.Err() == nil && !errors.Is(err, errStuck):
		c.shrinkOrSkipQuery(alert.AsFault(err))
		pauses = max(pauses, r.pipeline.cfg.LowerBackoff)
	}
	c.nextQueryAt = time.Now().Add(pauses)
}

// queryNextMissing sends one query, and returns the pause that SCOM is due.
func (r *reader) queryNextMissing(ctx context.Context) (pause time.Duration, err error) {
	c := r.reconciler
	p := c.running
	// Polls may have delivered the closes of some alerts since, and the ledger may already have
	// forgotten them. Querying those alerts would send their closes again.
	p.missing = slices.DeleteFunc(p.missing, func(v alert.Version) bool { return !c.vanished.isCurrent(v) })
	queried := p.missing[:min(c.idsPerQuery.Current, len(p.missing))]
	if len(queried) == 0 {
		return 0, nil
	}

	result, err := r.queryByID(ctx, idQuery{ids: lists.Map(queried, func(v alert.Version) alert.ID { return v.ID })})
	if err != nil {
		return result.pause, err
	}

	p.idQuerySucceeded = true
	found := result.isDecodable
	if _, hasRowWithoutID := found[alert.ID{}]; hasRowWithoutID {
		// A row with an unreadable ID belongs to one of the queried alerts. Narrow the query until
		// only that alert is left.
		if len(queried) > 1 {
			c.idsPerQuery.Current = len(queried) / 2
			return result.pause, nil
		}
		found[queried[0].ID] = false
	}
	for _, v := range queried {
		if _, ok := found[v.ID]; !ok {
			p.absent = append(p.absent, v)
		}
	}
	p.missing = p.missing[len(queried):]
	c.idsPerQuery.Grow(len(queried), time.Now())
	return result.pause, nil
}

// shrinkOrSkipQuery counts a failed query. After a timeout or repeated failures, it reduces the number of
// IDs in a query. An alert whose query keeps failing even alone is skipped. Polls succeed between two
// attempts, so SCOM itself is up.
func (c *reconciler) shrinkOrSkipQuery(fault *alert.Fault) {
	c.log.Debug("a reconcile query failed", "console", fault.Console, "class", fault.Class.String(), "error", fault.Err)
	c.onQueryFailed(fault)
	c.failedQueries++
	p := c.running
	if !retry.ShouldShrink(fault, c.failedQueries) || c.idsPerQuery.Shrink(min(c.idsPerQuery.Current, len(p.missing)), time.Now()) ||
		c.failedQueries < retry.MaxSameQueryTries {
		return
	}

	p.unqueryable = append(p.unqueryable, p.missing[0].ID) // it may or may not have vanished
	p.missing = p.missing[1:]
	c.failedQueries = 0
	c.skippedQueries++
	// If all queries by ID seem to fail, end the reconcile, so that they do not delay the next.
	if c.skippedQueries > mirror.MaxSkippedQueries {
		p.unqueried = append(p.unqueried, p.missing...)
		p.missing = nil
		p.incomplete = true
	}
}

// unqueryableAlertWarning returns a warning about the first of the missing alerts whose queries
// keep failing, or "" if there are none.
func unqueryableAlertWarning(ids []alert.ID) string {
	if len(ids) == 0 {
		return ""
	}
	return fmt.Sprintf("SCOM no longer lists alert %s as open, but the query for it fails, so it stays open at the destination. "+
		"Check it in the Operations console.", ids[0])
}
