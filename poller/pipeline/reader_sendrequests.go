package pipeline

import (
	"context"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/retry"
)

// sendRequestRetryDelay is the pause before SCOM is queried again for a requested alert that could
// not be sent.
const sendRequestRetryDelay = 10 * time.Second

// sendRequests is the reader's state for the send command, with which an operator requests that
// alerts be sent regardless of the Filter. The reader queries these alerts by ID, between two
// polls.
type sendRequests struct {
	// nextQueryAt delays the next query if the last query failed, or left a request unfulfilled.
	nextQueryAt time.Time
	// due lists the requested alerts for the next query.
	due []alert.ID
	// changed is closed when a new request arrives, which prompts the reader's next step.
	changed <-chan struct{}
}

// noSendRequests is a SendRequests that is always empty.
type noSendRequests struct{}

func (noSendRequests) Changed() <-chan struct{}                 { return nil }
func (noSendRequests) List() []alert.ID                         { return nil }
func (noSendRequests) Cancel(context.Context, []alert.ID) error { return nil }

// sendRequestsDue collects the requested alerts that are not in flight yet, and reports whether the
// next query should read them.
func (r *reader) sendRequestsDue() bool {
	requests := &r.sendRequests
	requests.due = requests.due[:0]
	for _, id := range r.pipeline.sendRequests.List() {
		if !r.isInFlight(id) && len(requests.due) < alert.MaxQueryIDs {
			requests.due = append(requests.due, id)
		}
	}
	if len(requests.due) == 0 || time.Now().Before(requests.nextQueryAt) {
		return false
	}

	// List the requests again, because the sender may have completed one in the meantime.
	stillRequested := r.pipeline.sendRequests.List()
	requests.due = slices.DeleteFunc(requests.due, func(id alert.ID) bool { return !slices.Contains(stillRequested, id) })
	return len(requests.due) > 0
}

// isInFlight reports whether a version of the alert has been read but is not committed yet.
func (r *reader) isInFlight(id alert.ID) bool {
	_, found := r.inFlight.newest(id)
	return found
}

// queryRequestedAlerts reads the requested alerts that are due, and flushes their events to the
// sender. It cancels the request for an alert that SCOM does not return, or whose row cannot be
// decoded.
func (r *reader) queryRequestedAlerts(ctx context.Context) {
	requests := &r.sendRequests
	requests.nextQueryAt = time.Now().Add(sendRequestRetryDelay)
	result, err := r.queryByID(ctx, idQuery{ids: requests.due, isRequested: true})
	if !slices.ContainsFunc(requests.due, func(id alert.ID) bool { return !r.isInFlight(id) }) {
		requests.nextQueryAt = time.Time{} // no request needs a retry, so a new request need not wait
	}

	r.batcher.flush()
	if err != nil {
		r.log.Debug("alerts requested with the send command cannot be read yet", "error", err)
		return
	}
	gone := slices.DeleteFunc(slices.Clone(requests.due), func(id alert.ID) bool { return result.isDecodable[id] })
	r.cancelSendRequests(ctx, gone)
}

// cancelSendRequests cancels the send requests for alerts that SCOM has not returned.
func (r *reader) cancelSendRequests(ctx context.Context, gone []alert.ID) {
	if len(gone) == 0 {
		return
	}
	cancel := func(ctx context.Context) error { return r.pipeline.sendRequests.Cancel(ctx, gone) }
	if err := retry.CommitAccepted(ctx, cancel); err != nil {
		r.log.Debug("SCOM does not return an alert requested with the send command; the request is kept", "error", err)
	}
}

// processRequestedRow sends a requested alert in its current state, even if it was sent before.
func (r *reader) processRequestedRow(ctx context.Context, row *row) error {
	r.query.requested[row.ID] = false // a console may return the same row twice
	if r.isInFlight(row.ID) {
		return nil
	}

	policy := &r.pipeline.policy
	row.known = r.pipeline.known(row.ID)
	switch last := row.known.Last; {
	case last.IsNewerThan(row.Version()):
		// The row is older than the delivered version. The request stays, and is retried until SCOM
		// returns a current row, or a later query confirms that the older row is valid.
		r.scheduleReread(row, rereadOlderRow)
		return nil
	case !last.Exists() && !r.capacity.reserve():
		r.recordUnsent(row.Alert, alert.OutcomeOverCapacity)
		return nil
	}

	row.noWorkflow = r.pipeline.attachWorkflow(row.Alert) < r.pipeline.workflowNeeds.Mapping &&
		!policy.IsEndState(row.ResolutionState)
	// The alert's workflow (its rule or monitor) may not be fetched yet. An operator is waiting, so
	// postpone the alert only once for that lookup.
	if row.noWorkflow && row.watch.lookup.elapsed() < sendRequestRetryDelay/2 {
		r.requestLookup(row, r.pipeline.workflowNeeds.Max(), true)
		return nil
	}

	if err := r.batcher.beginItem(ctx); err != nil {
		return err
	}
	row.watch.cancelReread()
	row.known = decide.Known{} // the event opens the alert anew
	row.next.Last = policy.Opened(row.Alert)
	return r.encodeEvent(ctx, row)
}
