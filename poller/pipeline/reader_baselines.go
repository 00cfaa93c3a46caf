package pipeline

import (
	"context"
	"maps"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/ledger"
)

// A baseline stores the severity, the repeat count and the time of the last repeat of an alert that
// was not sent to a pager or chat. Later rows are compared with it, to notice when the alert gets
// worse. Baselines are extra entries in the delivered map, the replicated map of each alert's last
// delivered version.

// storedBaseline returns the alert's baseline from the delivered map.
func (p *Pipeline) storedBaseline(id alert.ID) decide.Baseline {
	return ledger.ReadBaseline(id, p.ledger.Sent)
}

// maxNewBaselines is how many baselines may wait for a commit. It limits the memory of the first
// reconcile (the check of all open alerts), which may create a baseline for each open alert.
const maxNewBaselines = 5000

// baseline returns the alert's newest baseline, which may not be committed yet.
func (r *reader) baseline(id alert.ID) decide.Baseline {
	return ledger.ReadBaseline(id, r.baselineEntry)
}

// baselineEntry looks up key among the uncommitted entries, and then in the delivered map.
func (r *reader) baselineEntry(key alert.ID) (alert.Version, bool) {
	if v, isNew := r.newBaselines[key]; isNew {
		return v, true
	}
	return r.pipeline.ledger.Sent(key)
}

// needsBaseline reports whether the row is compared with its alert's baseline, and may change it.
// last is the alert's last handled version. A Resolved alert needs its baseline even while it is
// unchanged, because the baseline may be missing or about to expire.
func (r *reader) needsBaseline(a *alert.Alert, last alert.Version) bool {
	policy := &r.pipeline.policy
	return policy.KeepsBaselines() && (a.Version() != last || a.FailedSinceResolved || policy.WatchesResolved(a))
}

// updateBaseline stores the alert's baseline if that has changed, or is due for renewal. A baseline
// expires if SCOM does not return its alert for 30 days (parkedRowTTL).
func (r *reader) updateBaseline(ctx context.Context, a *alert.Alert, known decide.Known) {
	next := r.pipeline.policy.NextBaseline(a, known, &r.query.times)
	if next.Kind == decide.NoBaseline {
		return
	}
	if next.KnowsRepeats() {
		next.RepeatedAt = max(next.RepeatedAt, known.Baseline.RepeatedAt) // the delivered map ignores an earlier time
	}
	key := ledger.BaselineKey(a.ID)
	entry, _ := r.baselineEntry(key)
	expires := entry.LastModified
	now := max(r.query.times.QueryStart, alert.MillisOf(time.Now()))
	if next == known.Baseline && expires.Sub(now) > parkedRowTTL/2 {
		return
	}
	if expires == 0 && !r.capacity.reserveKeepingFree(r.pipeline.cfg.ReservedForErrors) {
		return
	}

	countBefore := len(r.newBaselines)
	r.addBaselineEntry(key, ledger.EncodeBaseline(next, max(now.Add(parkedRowTTL), expires)))
	if next.RepeatedAt > known.Baseline.RepeatedAt {
		r.addBaselineEntry(ledger.BaselineRepeatKey(a.ID), ledger.EncodeBaselineRepeat(next.RepeatedAt))
	}
	r.commitBaselinesIfMany(ctx, countBefore)
}

// storeSentRepeat stores the time and count of the last repeat of a SCOM rule's alert. The alert's
// current version must already be in the delivered map. After a restart or failover, the next
// pipeline can then distinguish an edit of the alert from a new repeat, and knows how long the rule
// has been quiet.
func (r *reader) storeSentRepeat(ctx context.Context, a *alert.Alert, known decide.Known) {
	state, seen := r.reminders.byAlert[a.ID]
	if !seen || state.IsMonitorAlert || state.RepeatCount == 0 || known.InFlight {
		return
	}
	key := ledger.SentRepeatKey(a.ID)
	encoded := ledger.EncodeSentRepeat(state.LastRepeat())
	entry, found := r.baselineEntry(key)
	if encoded <= entry.LastModified || encoded <= r.scomNow() {
		return
	}
	if !found && !r.capacity.reserveKeepingFree(r.pipeline.cfg.ReservedForErrors) {
		return
	}

	countBefore := len(r.newBaselines)
	r.addBaselineEntry(key, encoded)
	r.commitBaselinesIfMany(ctx, countBefore)
}

// addBaselineEntry adds an entry for the next commitBaselines.
func (r *reader) addBaselineEntry(key alert.ID, at alert.Millis) {
	if r.newBaselines == nil {
		r.newBaselines = map[alert.ID]alert.Version{}
	}
	r.newBaselines[key] = alert.Version{ID: key, LastModified: at, State: alert.StateClosed}
}

// commitBaselinesIfMany commits the new entries each time their number reaches another multiple of
// maxNewBaselines. countBefore is their number before the latest additions. Using multiples keeps a
// failed commit from being retried for every row.
func (r *reader) commitBaselinesIfMany(ctx context.Context, countBefore int) {
	if len(r.newBaselines)/maxNewBaselines > countBefore/maxNewBaselines {
		r.commitBaselines(ctx)
	}
}

// commitBaselines commits the new entries directly, not through the sender. The sender commits
// nothing while the destination is down, so a failover at that time would lose the baselines, and a
// rise in severity would go unnoticed. A failed commit is retried after the next query.
func (r *reader) commitBaselines(ctx context.Context) {
	if len(r.newBaselines) == 0 {
		return
	}
	c := Commit{Handled: slices.Collect(maps.Values(r.newBaselines))}
	if err := retry.CommitAccepted(ctx, func(ctx context.Context) error { return r.pipeline.ledger.Commit(ctx, c) }); err != nil {
		r.log.Debug("baselines are not recorded yet", "error", err)
		return
	}
	r.newBaselines = nil
}
