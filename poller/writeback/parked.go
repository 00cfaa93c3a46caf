package writeback

import (
	"context"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/retry"
)

// writeTimeSlack allows for SCOM reporting its time in whole seconds. A change that is dated up to
// this long after a request's rejection may still be that request's own write.
const writeTimeSlack = 5 * time.Second

// unhealthyRepeatInterval is how often a close is retried that SCOM has rejected because the
// alert's monitor is unhealthy.
const unhealthyRepeatInterval = 15 * time.Minute

// ParkedRequest is a request that SCOM has rejected, and that is parked: set aside for an operator.
type ParkedRequest struct {
	Request
	RejectedAt time.Time
	Reason     string
}

// ParkedRequests gives access to the parked requests. It is valid for one term of leadership.
type ParkedRequests interface {
	// List returns all parked requests. It is local and cheap.
	List() []ParkedRequest
	// Discard removes the requests with these IDs, if they are still parked.
	Discard(ctx context.Context, ids []string) error
	// OpenAlerts lists up to limit alerts that are open at a destination, so SCOM should return
	// them.
	OpenAlerts(limit int) []alert.ID
}

// watchParked periodically discards the parked requests that no longer need a person, until ctx
// ends. While nothing is parked, SCOM is not queried.
func (w *Writer) watchParked(ctx context.Context) {
	var absentSince map[string]time.Time
	for retry.Sleep(ctx, recheckInterval) {
		var obsolete []ParkedRequest
		obsolete, absentSince = w.reviewParked(ctx, absentSince)
		if len(obsolete) == 0 {
			continue
		}

		ids := lists.Map(obsolete, func(q ParkedRequest) string { return q.ID })
		if err := w.parked.Discard(ctx, ids); err != nil { // the next review finds them again
			w.log.Debug("parked close requests could not be removed", "error", err)
			continue
		}
		for _, q := range obsolete {
			_, gone := absentSince[q.ID]
			w.log.Info("a parked close request is no longer needed, and was removed",
				"request", q.ID, "alert", q.Alert.String(), "unknown_to_scom", gone)
		}
	}
}

// repeatUnhealthyCloses periodically repeats the parked closes that SCOM rejected because the
// alert's monitor was unhealthy. A monitor can recover without closing its alert. The request stays
// parked until watchParked sees that the alert is closed.
func (w *Writer) repeatUnhealthyCloses(ctx context.Context) {
	for retry.Sleep(ctx, unhealthyRepeatInterval) {
		for _, q := range w.parked.List() {
			if q.State == alert.StateClosed && strings.Contains(q.Reason, alert.SkippedUnhealthy) {
				// The fields were written before the rejection, and a person may have changed them
				// since.
				q.Fields = nil
				w.Repeat(q.Request)
			}
		}
	}
}

// reviewParked queries SCOM for the alerts of all parked requests, and returns the requests that
// are obsolete. absentSince maps a request's ID to the time since which SCOM has not returned its
// alert, and previous is that map from the last review. A missing alert makes a request obsolete
// only after absenceTimeout, and not while SCOM seems to hide alerts from the connector's account.
// The same rule applies to requests in the outbox.
func (w *Writer) reviewParked(
	ctx context.Context, previous map[string]time.Time,
) (obsolete []ParkedRequest, absentSince map[string]time.Time) {
	absentSince = map[string]time.Time{}
	for chunk := range slices.Chunk(w.parked.List(), maxGroupSize) {
		var ids, controls []alert.ID
		for _, q := range chunk {
			ids = append(ids, q.Alert)
		}
		if len(previous) > 0 {
			controls = w.controlAlerts(ids)
		}
		snap, err := w.read(ctx, ids, controls)
		if err != nil { // the pipelines that poll SCOM already report its faults
			w.log.Debug("the alerts of parked close requests could not be read", "error", err)
			continue
		}

		for _, q := range chunk {
			if a := snap.alerts[q.Alert]; a != nil && q.isObsolete(a, snap) {
				obsolete = append(obsolete, q)
			}
			if snap.contains(q.Alert) {
				continue
			}
			absentSince[q.ID] = snap.queryStart
			if !previous[q.ID].IsZero() && !snap.hidesAlerts() {
				absentSince[q.ID] = previous[q.ID]
			}
			if snap.queryStart.Sub(absentSince[q.ID]) >= absenceTimeout {
				obsolete = append(obsolete, q)
			}
		}
	}
	return obsolete, absentSince
}

// isObsolete reports whether the parked request no longer needs an operator. That is always so if
// the alert is closed, and was last modified after the rejection. Otherwise the alert must have the
// requested fields, and must need no change of state. A request that sets only fields or a comment
// never passes this second test. The test is strict so that a close from before the rejection does
// not hide a failed reopening, field or comment from the operator.
func (q ParkedRequest) isObsolete(a *alert.Alert, snap snapshot) bool {
	rejectedAt := q.RejectedAt
	if snap.serverDate != 0 {
		rejectedAt = rejectedAt.Add(snap.serverDate.Time().Sub(snap.queryStart)) // convert to SCOM's clock
	}
	switch {
	case a.Closed() && a.LastModified.Sub(rejectedAt) > writeTimeSlack:
		return true
	case q.KeepState, withFields(a, q.Fields) != *a:
		return false
	}
	return q.needsNoStateChange(a)
}
