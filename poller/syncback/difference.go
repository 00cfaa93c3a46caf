package syncback

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// Difference is an alert that has ended (was closed or resolved) at the destination, but is still
// open in SCOM.
type Difference struct {
	Alert alert.ID
	Cause EndCause
	Why   string
	At    time.Time // when the alert ended at the destination
}

// EndCause says why an alert that has ended at the destination was not closed in SCOM. Its values
// are labels of a metric.
type EndCause string

// The values of EndCause.
const (
	EndUnhealthy EndCause = "unhealthy" // the alert's monitor is unhealthy
	EndByTimer   EndCause = "timer"     // a timer at the destination has ended the alert, or may have
	EndOld       EndCause = "old"       // the end is too old, or happened before ActionClose was configured
	EndNoPerson  EndCause = "no_person" // it is not certain that a person has ended the alert
	EndSkipped   EndCause = "skipped"   // SCOM's state has changed since, or SCOM has rejected the close
)

// EndCauses lists all values of EndCause.
var EndCauses = []EndCause{EndUnhealthy, EndByTimer, EndOld, EndNoPerson, EndSkipped}

// NeedsDecision reports whether an operator has to close the alert or send it again. The other
// causes are routine at an ordinary site.
func (c EndCause) NeedsDecision() bool { return c == EndNoPerson || c == EndSkipped }

// cause returns why SCOM may not reflect the request. It is empty if the request has no doubt and
// still waits, or was withdrawn. A request that has succeeded has a cause too, usually EndSkipped,
// which applies if the alert turns out to be open in SCOM nevertheless.
func (r *trackedRequest) cause() EndCause {
	switch {
	case strings.Contains(r.problem, alert.SkippedUnhealthy):
		// A person did request the close, even if a later edit at the destination makes that look
		// doubtful.
		return EndUnhealthy
	case r.predatesSetting && r.doubt.Cause.NeedsDecision():
		return EndOld
	case r.doubt != Doubt{}:
		return r.doubt.Cause
	case r.completedAt.IsZero(), r.problem == reasonWithdrawn:
		return ""
	case r.predatesSetting, r.problem == alert.SkippedOld:
		return EndOld
	}
	return EndSkipped
}

// reason explains in words why SCOM does not reflect the person's action. It is empty unless such a
// difference is known. One possible reason is that the alert was closed and reopened between two
// polls of SCOM. The connector then sees no change, and sends no event.
func (r *trackedRequest) reason() string {
	switch {
	case r.cause() == "", r.notOpenInSCOM:
		return ""
	case r.openInSCOM:
		return cmp.Or(r.doubt.Why, r.problem, "it was closed, and then reopened in SCOM")
	}
	return cmp.Or(r.doubt.Why, r.problem)
}

// addDifferences adds to the status the actions at the destination that SCOM does not reflect, and
// the warnings about them.
func (w *Worker) addDifferences(ctx context.Context, s *Status) {
	var requests, overdueCloses []*trackedRequest
	for _, a := range w.alerts {
		sent, open := w.lastSent(a.id)
		r := a.request
		if !open || r == nil || a.readAt.Before(a.validAfter) {
			continue
		}
		if r.Action == ActionAcknowledge && sent.State != alert.StateNew {
			continue
		}
		requests = append(requests, r)
		if r.Action == ActionClose && r.cause().NeedsDecision() && w.isOverdue(a) {
			overdueCloses = append(overdueCloses, r)
		}
	}

	w.querySCOM(ctx, overdueCloses)
	for id, r := range w.failedTickets {
		if _, open := w.lastSent(id); open {
			requests = append(requests, r)
		} else if time.Since(r.completedAt) > gracePeriod {
			delete(w.failedTickets, id)
		}
	}

	requests = slices.DeleteFunc(requests, func(r *trackedRequest) bool { return r.reason() == "" })
	slices.SortFunc(requests, func(a, b *trackedRequest) int {
		return cmp.Or(b.At.Compare(a.At), cmp.Compare(a.ID, b.ID))
	})
	warned := map[Action][]*trackedRequest{}
	for _, r := range requests {
		if !r.logged && r.Action != ActionTicket { // not logged, since an old web console rejects every ticket number
			r.logged = true
			w.Log.Warn("SCOM does not follow the destination",
				"alert", r.Alert.String(), "action", r.Action, "from", r.From, "why", r.reason())
		}
		if r.Action == ActionClose && (r.openInSCOM || !r.cause().NeedsDecision()) {
			s.Ended = append(s.Ended, Difference{Alert: r.Alert, Cause: r.cause(), Why: r.reason(), At: r.At})
		}
		if !r.openInSCOM { // an alert confirmed as open in SCOM degrades the status instead of warning
			warned[r.Action] = append(warned[r.Action], r)
		}
	}

	descriptions := map[Action]string{
		ActionClose:       "ended there, but still open in SCOM",
		ActionAcknowledge: "acknowledged there, but not in SCOM",
		ActionTicket:      "with a ticket problem (if the web console cannot write TicketId, remove ticket from SyncBack)",
	}
	for _, action := range slices.Sorted(maps.Keys(warned)) {
		all := warned[action]
		s.Warnings = append(s.Warnings, fmt.Sprintf("destination %s: %s %s. The latest is %s: %s",
			w.cfg.Destination, human.Count(len(all), "alert", "alerts"),
			descriptions[action], all[0].Alert, all[0].reason()))
	}
}

// isOverdue reports whether an alert's state at the destination has differed from SCOM for longer
// than gracePeriod. For a request without a doubt, the period normally begins when the request
// leaves the outbox. But if the difference was already overdue when this Worker started, the period
// does not begin again.
func (w *Worker) isOverdue(a *watchedAlert) bool {
	r := a.request
	since := laterOf(r.At, a.sentAt)
	if r.doubt == (Doubt{}) && w.startedAt.Sub(since) < gracePeriod {
		since = laterOf(since, r.completedAt)
	}
	return !a.unconfirmed && a.isKnown() && time.Since(since) > gracePeriod
}

// querySCOM records for each close request whether its alert is still open in SCOM. The Ledger of
// sent alerts cannot show that, since it can be minutes behind SCOM, for example during an outage
// of the destination. Of the alerts that were open at the last check, only as many as fit into one
// query are checked again.
func (w *Worker) querySCOM(ctx context.Context, closes []*trackedRequest) {
	ctx, cancel := context.WithTimeout(ctx, pollInterval/3)
	defer cancel()
	rechecked := 0
	closes = slices.DeleteFunc(closes, func(r *trackedRequest) bool {
		if r.openInSCOM {
			rechecked++
		}
		return r.openInSCOM && rechecked > alert.MaxQueryIDs
	})

	for chunk := range slices.Chunk(closes, alert.MaxQueryIDs) {
		ids := lists.Map(chunk, func(r *trackedRequest) alert.ID { return r.Alert })
		open, err := w.OpenInSCOM(ctx, ids)
		if err != nil { // the pipelines that poll SCOM already report its faults
			return
		}
		for _, r := range chunk {
			r.openInSCOM = slices.Contains(open, r.Alert)
			r.notOpenInSCOM = !r.openInSCOM
		}
	}
}
