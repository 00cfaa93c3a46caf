package pipeline

import "time"

const (
	// maxDeliveryDelay is how long a change may take from SCOM to the destination: the connector
	// promises one minute, and needs the remaining seconds to notice a delay.
	maxDeliveryDelay = 58 * time.Second
	// maxUsualPollInterval is the longest poll interval that maxDeliveryDelay allows for. If the
	// operator has chosen a longer interval, that interval is added to maxDeliveryDelay.
	maxUsualPollInterval = 45 * time.Second
	// maxPollAndDeliveryDelay is how long a poll and the delivery of its rows may take before the
	// status stops reporting that everything has arrived.
	maxPollAndDeliveryDelay = 10 * time.Second
)

// freshnessDeadlines are the times at which the status begins to report the destination as behind,
// and as overdue. Each poll that has caught up with SCOM sets new deadlines, which apply once its
// rows are delivered. Nothing else extends the deadlines, so they expire whenever the pipeline
// stalls, for whatever reason. The deadlines use this node's clock, because an alert's timestamp
// does not show when SCOM first returned the alert.
type freshnessDeadlines struct{ behind, overdue time.Time }

// currentDeadlines returns the deadlines for the poll that has just succeeded. They are zero if the
// poll has not caught up with SCOM. They are also zero while the destination may lack other
// changes, such as those that only a check of all open alerts finds.
func (r *reader) currentDeadlines(pollStart time.Time) freshnessDeadlines {
	incomplete := r.awaitsReconcile() || r.rereads.mayBeOverdue ||
		r.pipeline.firing.isIncomplete() || r.reconciler.overdue
	if !r.upToDate() || r.feed.Progress().LastFull.IsZero() || incomplete {
		return freshnessDeadlines{}
	}
	interval := r.pollInterval
	limit := maxDeliveryDelay
	if interval > maxUsualPollInterval {
		limit += interval
	}
	// Only a full poll proves completeness. A fast poll reads just the newest changes, and may miss
	// rows that SCOM returns late.
	completeUpTo := r.feed.Progress().LastFull
	if late := r.rereads.undeliveredSince; !late.IsZero() && late.Before(completeUpTo) {
		completeUpTo = late
	}
	return freshnessDeadlines{behind: pollStart.Add(interval + maxPollAndDeliveryDelay), overdue: completeUpTo.Add(limit)}
}
