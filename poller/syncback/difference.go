package syncback

import (
	"context"
	"maps"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// difference is an action that SCOM has not followed. It lasts while its alert is open.
type difference struct {
	Request
	why   string // empty: SCOM has followed a close, which the destination was not sent yet
	noted time.Time
}

func (w *Worker) hasEnded(id alert.ID) bool {
	v, found := w.Ledger.Sent(id)
	return !found || w.Ledger.Ends(v.State)
}

// noteResult remembers why SCOM has not followed a request, or that it has.
func (w *Worker) noteResult(r Request, problem string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch old := w.report.differences[r.Alert]; {
	case old.ID == r.ID && (old.why != "" || problem == ""), old.Action == Close && old.why != "" && r.Action != Close:
	case old.Action == r.Action && r.At.Before(old.At): // a new leader reads the newest first
	case problem != "":
		w.report.differences[r.Alert] = difference{r, problem, time.Now()}
		if r.Action != Ticket { // an old console rejects each ticket
			w.Log.Warn("SCOM does not follow the destination", "alert", r.Alert.String(), "action", r.Action, "from", r.From, "why", problem)
		}
	case r.Action == Close:
		w.report.differences[r.Alert] = difference{Request: r, noted: time.Now()}
	case old.Action == r.Action && r.Action != Ticket:
		delete(w.report.differences, r.Alert)
	}
}

// failure is why SCOM has not followed this very request; empty if that is not known.
func (w *Worker) failure(r Request) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if d := w.report.differences[r.Alert]; d.ID == r.ID {
		return d.why
	}
	return ""
}

// noteOpen ends the difference of an alert that is open at the destination again.
func (w *Worker) noteOpen(id alert.ID, at time.Time) {
	const precision = 2 * time.Second
	w.mu.Lock()
	defer w.mu.Unlock()
	if d := w.report.differences[id]; d.Action == Close && d.At.Sub(at) < precision {
		delete(w.report.differences, id)
		if d.why != "" {
			w.reopened[d.ID] = id
		}
	}
}

// checkReopened finds alerts that were closed for a person, and reopened before a poll of SCOM saw the close. The pipeline sees no change.
func (w *Worker) checkReopened(ctx context.Context) {
	due := map[alert.ID]Request{}
	w.mu.Lock()
	for id, d := range w.report.differences {
		if d.why == "" && time.Since(d.noted) > overdue && !w.hasEnded(id) && len(due) < alert.MaxQueryIDs {
			due[id] = d.Request
		}
	}
	w.mu.Unlock()
	if len(due) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, interval)
	defer cancel()
	for _, id := range w.OpenInSCOM(ctx, slices.Collect(maps.Keys(due))) {
		if r, asked := due[id]; asked {
			w.noteResult(r, "it was closed, and then reopened in SCOM; `scomconnector send` opens it at the destination again")
		}
	}
}
