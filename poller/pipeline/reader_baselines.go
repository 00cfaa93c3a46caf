package pipeline

import (
	"context"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/ledger"
)

const (
	// baselineLifetime is how long a baseline is kept after SCOM has last returned its alert. It is
	// renewed in the second half of that time.
	baselineLifetime = 30 * 24 * time.Hour
	// maxNewBaselines is how many baselines may wait for a commit. It limits the memory of the first
	// reconcile (the check of all open alerts), which may create a baseline for each open alert.
	maxNewBaselines = 5000
)

// newBaselines lists the alerts whose watch has an uncommitted baseline.
type newBaselines struct {
	ids    []alert.ID
	failed int // how many there were when a commit last failed
}

// updateBaseline keeps next for the coming commit if it differs from known, or is due for renewal.
func (r *reader) updateBaseline(id alert.ID, w *watch, known, next ledger.Baseline) {
	now := max(r.query.times.QueryStart, alert.MillisOf(r.query.start))
	if next == known && known.ExpiresAt.Sub(now) > baselineLifetime/2 {
		return
	}
	if known.Kind == ledger.NoBaseline && !r.capacity.reserveKeepingFree(r.pipeline.cfg.ReservedForErrors) {
		return
	}
	if w.baseline == nil {
		r.newBaselines.ids = append(r.newBaselines.ids, id)
	}
	w.baseline = new(next)
	w.baseline.ExpiresAt = max(now.Add(baselineLifetime), known.ExpiresAt)
}

// commitBaselinesIfMany limits the uncommitted baselines. It does not retry a failed commit for every
// row.
func (r *reader) commitBaselinesIfMany(ctx context.Context) {
	if len(r.newBaselines.ids) >= r.newBaselines.failed+maxNewBaselines {
		r.commitBaselines(ctx)
	}
}

// commitBaselines commits the new baselines and summaries directly. The sender commits
// nothing while the destination is down, so a failover at that time would lose the baselines, and a
// rise in severity would go unnoticed. A failed commit is retried after the next query.
func (r *reader) commitBaselines(ctx context.Context) {
	ids := r.newBaselines.ids
	c := Commit{Flags: r.summaries.edit()}
	if len(ids) == 0 && c.Flags == nil {
		return
	}
	for _, id := range ids {
		c.Baselines = append(c.Baselines, ledger.BaselineUpdate{ID: id, Baseline: *r.watched.get(id).baseline})
	}
	if err := retry.CommitAccepted(ctx, func(ctx context.Context) error { return r.pipeline.ledger.Commit(ctx, c) }); err != nil {
		r.log.Debug("baselines are not recorded yet", "error", err)
		r.newBaselines.failed = len(ids)
		return
	}

	for _, id := range ids {
		r.watched.edit(id, func(w *watch) { w.baseline = nil })
	}
	r.newBaselines = newBaselines{}
	r.summaries.committed = r.summaries.Stored()
}
