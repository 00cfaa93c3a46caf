package writeback

import (
	"context"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
)

// snapshot holds the alerts of a group of requests, as SCOM returned them to one query.
type snapshot struct {
	ids         []alert.ID // the IDs of the requests' alerts
	alerts      map[alert.ID]*alert.Alert
	undecodable map[alert.ID]bool // returned, but could not be decoded
	serverDate  alert.Millis      // the SCOM server's time, from the response
	queryStart  time.Time         // this node's time at the start of the query
	// controlAlerts counts the control alerts in the query, and controlsReturned those in the
	// response. A control alert is one that SCOM should return. Such alerts are added after a
	// request's alert was missing, to test whether SCOM hides alerts.
	controlAlerts, controlsReturned int
	stateQueries                    map[stateQuery][]alert.ID // caches the results of stateSetBetween
}

// contains reports whether SCOM returned the alert, even if its row could not be decoded.
func (s snapshot) contains(id alert.ID) bool { return s.alerts[id] != nil || s.undecodable[id] }

// isUnknownAlert reports whether err, from a call about this alert, means that SCOM does not know
// the alert. SCOM documents neither a status nor a message for that case.
func (s snapshot) isUnknownAlert(id alert.ID, err error) bool {
	return alert.AsFault(err).Rejected && !s.contains(id)
}

// hidesAlerts reports whether SCOM has left out more than half of the control alerts, which it
// should all have returned.
func (s snapshot) hidesAlerts() bool { return 2*s.controlsReturned < s.controlAlerts }

// readGroup reads the current state of the group's alerts from SCOM.
func (w *Writer) readGroup(ctx context.Context, group []Request) (snapshot, error) {
	var ids, controls []alert.ID
	for _, q := range group {
		ids = append(ids, q.Alert)
	}
	if slices.ContainsFunc(group, func(q Request) bool { return !w.progressOf(q.ID).absentSince.IsZero() }) {
		controls = w.controlAlerts(ids)
	}

	snap, err := w.read(ctx, ids, controls)
	if err != nil {
		return snap, err
	}

	w.recordResponse()
	w.saveFailureDates(snap)
	for _, q := range group {
		if snap.contains(q.Alert) {
			progress := w.progressOf(q.ID)
			progress.absentSince = time.Time{}
			progress.lastRead = snap.alerts[q.Alert]
		}
	}
	return snap, nil
}

// read fetches alerts from SCOM in one query. ids names the alerts that the caller needs. controls
// names further alerts that SCOM should return, to test whether it hides alerts.
func (w *Writer) read(ctx context.Context, ids, controls []alert.ID) (snapshot, error) {
	snap := snapshot{
		ids:          ids,
		alerts:       map[alert.ID]*alert.Alert{},
		undecodable:  map[alert.ID]bool{},
		stateQueries: map[stateQuery][]alert.ID{},
		queryStart:   time.Now(),
	}
	response, err := w.target.Poll(ctx, alert.Query{
		IDs: append(ids, withoutIDs(controls, ids)...),
	}, func(r alert.Row) error {
		if r.Alert == nil {
			snap.undecodable[r.ID] = true
		} else if old := snap.alerts[r.ID]; old == nil || isNewerRow(r.Alert, old) {
			a := *r.Alert
			snap.alerts[r.ID] = &a
		}
		return nil
	})
	snap.serverDate = response.ServerDate
	if err != nil {
		return snap, err
	}

	// Poll may have waited for a log-on before it sent the query. Leave that wait out, so that
	// queryStart and serverDate describe the same moment.
	snap.queryStart = time.Now().Add(-response.Duration)
	snap.controlAlerts = len(controls)
	snap.controlsReturned = lists.Count(controls, snap.contains)
	return snap, nil
}

// isNewerRow reports whether row a is newer than row b, when one response contains the same alert
// twice. If both have the same time, the row that is not closed wins, since closing it again does
// no harm.
func isNewerRow(a, b *alert.Alert) bool {
	return a.LastModified.After(b.LastModified) || a.LastModified.Equal(b.LastModified) && b.Closed()
}
