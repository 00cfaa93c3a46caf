package pipeline

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// This file adds the reader's results to the Record, the local history that the trace command reads.
// No decision depends on it.

// nopRecord is a Record that discards everything, for a pipeline that has no Record.
type nopRecord struct{}

func (nopRecord) Facts(*alert.Alert) alert.Facts { return alert.Facts{} }
func (nopRecord) AddChange(alert.Change)         {}

// recordUnsent notes in the Record (the local history of outcomes) that a change is not sent.
// detail is an optional explanation.
func (r *reader) recordUnsent(a *alert.Alert, outcome alert.Outcome, detail ...string) {
	c := r.newChange(a, outcome)
	if len(detail) > 0 {
		c.Detail = detail[0]
	}
	r.pipeline.record.AddChange(c)
}

// recordDecision notes in the Record why a row is not sent.
func (r *reader) recordDecision(row *row) {
	change := r.newChange(row.Alert, row.decision.Outcome)
	change.Provisional = row.decision.Action == decide.CoveredByInFlight
	change.RepeatCause = row.decision.RepeatCause
	change.IsBrief = change.State >= alert.StateResolved && change.LastModified.Sub(change.RaisedAt) < r.pipeline.cfg.Hold
	if id, end := r.query.mutes.responsible(row.Alert, row.decision); id != "" {
		change.Detail = id
		change.Delay = r.clock.At(end).Sub(change.LastModified)
	}
	if row.decision.Outcome == alert.OutcomeSummarised {
		change.Detail = row.next.Baseline.HeldBy.ID().String()
	}
	r.pipeline.record.AddChange(change)
}

// newChange returns the history entry for an alert whose outcome the reader has just decided.
func (r *reader) newChange(a *alert.Alert, outcome alert.Outcome) alert.Change {
	c := alert.Change{
		Version: a.Version(),
		Facts:   r.pipeline.record.Facts(a),
		Outcome: outcome,
		At:      alert.MillisOf(time.Now()),
	}
	c.ReadAt = c.At
	c.Delay = delaySince(r.clock.Now(), c.LastModified)
	return c
}

// minRecordedOutage is the shortest outage of SCOM that is recorded. A single failed query is no
// outage.
const minRecordedOutage = 10 * time.Second

// recordOutage records an outage of SCOM that has lasted until now, unless it was very short.
func (r *reader) recordOutage(since, now time.Time) {
	if now.Sub(since) < minRecordedOutage {
		return
	}
	r.pipeline.record.AddChange(alert.Change{
		Version: alert.Version{LastModified: alert.MillisOf(since)},
		Outcome: alert.OutcomeSCOMDown,
		At:      alert.MillisOf(now),
		Detail:  r.pipeline.live.faults().Poll.Summary,
	})
}

// delaySince returns the time from modified to now, both by SCOM's clock. It is never negative.
func delaySince(now, modified alert.Millis) time.Duration {
	if now == 0 { // SCOM's clock is unknown until its first response is complete
		now = alert.MillisOf(time.Now())
	}
	return max(now.Sub(modified), 0)
}

// recordOutages records the outages of the destination and of SCOM that are still going on when the
// pipeline stops.
func (t *term) recordOutages(now time.Time) {
	if s := t.sender; s.outage.failedPosts > 0 {
		s.recordOutage(now)
	}
	live := &t.reader.pipeline.live
	live.mu.Lock()
	pollsFail := live.status.SCOMTries > 0
	since := live.ownStartLocked(live.faultsLocked().Poll)
	live.mu.Unlock()
	if pollsFail {
		t.reader.recordOutage(since, now)
	}
}
