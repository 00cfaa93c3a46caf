package publisher

import (
	"net/http"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// This file has the rules for strict receivers (RequestFormat.Strict). A strict receiver checks
// each event against its own state, and may reject any number of events in a row, including a test
// event. So a response that usually concerns a single event decides that event at once, without a
// search. Such a response does not prove that the receiver works, so the caller parks nothing until
// another alert has been accepted.

// minRejectedAlerts is how many different open alerts a strict receiver must reject, while it
// accepts none, before the receiver itself is suspected.
const minRejectedAlerts = 3

// invalidEventStatuses are the statuses with which a strict receiver rejects the content of one event.
var invalidEventStatuses = []int{
	http.StatusBadRequest, http.StatusConflict, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity,
}

// IsClose reports whether the event ends an alert or an alarm.
func IsClose(e *alert.Event) bool {
	isClosedAlert := e.State == alert.StateClosed && !e.IsLogEntry
	return e.Precaution || e.IsResolve || isClosedAlert
}

// skipUnneeded marks as unneeded the superseded closes, and the updates that RequestFormat.Skips selects.
func (a *attempt) skipUnneeded() {
	skips := a.dest.format.Skips
	for i := range a.batch {
		e := &a.batch[i]
		keepsState := skips == SkipsFalls && e.PreviousState == e.State
		isSelected := skips == SkipsUpdates || keepsState
		isSkippedUpdate := isSelected && e.IsUpdate && !e.Pages && !IsClose(e)
		if isSkippedUpdate || e.IsSuperseded {
			a.results[i] = alert.EventUnneeded
		}
	}
}

// decideStrict sets the result of event i, which was posted alone and not accepted, if the receiver
// is strict and its response concerns that event. It reports whether it has set the result.
func (a *attempt) decideStrict(ep *endpoint, i int, out result) bool {
	if a.dest.format.Strict && out.pausedByServer() && !out.unsent {
		a.suspectEvent(ep, singleRejection{event: i, result: out, acceptedBefore: ep.acceptedRequests.Load()})
	}
	mayConcernEvent := out.class == classUnclear || out.class == classTooLarge
	if !a.dest.format.Strict || !mayConcernEvent {
		return false
	}

	event := &a.batch[i]
	rejection := ep.rejection(out, ep.acceptedRequests.Load())
	switch {
	case out.status == http.StatusNotFound, out.status == http.StatusGone:
		if event.Precaution && out.status == http.StatusNotFound {
			a.results[i] = alert.EventUnneeded
			return true
		}
		if !IsClose(event) {
			return false
		}
		rejection.Summary = ep.displayName() + " rejects its close (HTTP " + statusText(out.status) + ")"
		rejection.Remedy = alert.CauseEventUnknownAlert.Remedy()
	case slices.Contains(invalidEventStatuses, out.status), out.refusal == RefusesEvent:
		if event.Kind == "" && !IsClose(event) && ep.countInvalidAlert(event.ID) {
			return false
		}
	default:
		return false
	}

	if a.dest.format.goesToCloseURL(a.batch, []int{i}) {
		rejection.Summary = ep.displayName() + " rejects its close at CloseUrl (HTTP " + statusText(out.status) + ")"
	}
	rejection.Unproven = true
	a.reject(ep, i, rejection)
	return true
}

// countInvalidAlert records that an open alert was rejected as invalid, and reports whether the
// receiver is now the more likely cause.
func (ep *endpoint) countInvalidAlert(id alert.ID) bool {
	if len(ep.invalidAlerts) < minRejectedAlerts && !slices.Contains(ep.invalidAlerts, id) {
		ep.invalidAlerts = append(ep.invalidAlerts, id)
	}
	ep.mu.Lock()
	defer ep.mu.Unlock()
	return len(ep.invalidAlerts) == minRejectedAlerts && time.Since(ep.health.lastOK) >= blanketRejectionMaxAge
}

// mayBeUnknownClose reports whether a strict receiver's 404 for several events may concern only a
// close among them.
func (a *attempt) mayBeUnknownClose(piece []int, out result) bool {
	return a.dest.format.Strict && out.class == classUnclear && out.status == http.StatusNotFound && len(piece) > 1 &&
		slices.ContainsFunc(piece, func(i int) bool { return IsClose(&a.batch[i]) })
}

// markUnconfirmed updates the picked events if their request may have taken effect although its
// response was lost.
func markUnconfirmed(batch []alert.Event, pick []int, out result) {
	if out.class != classLost && out.status != http.StatusGatewayTimeout {
		return
	}
	for _, i := range pick {
		batch[i].MayNotBeOpen = IsClose(&batch[i])
		batch[i].NewToDestination = false
	}
}

// ForgetFailure clears the failure that a delivery has recorded for the endpoints. The caller uses
// it when it has found an event at fault, or has no event left to try.
func (d *Destination) ForgetFailure() {
	for _, ep := range d.endpoints {
		ep.mu.Lock()
		ep.health.clearFailure()
		ep.mu.Unlock()
	}
}
