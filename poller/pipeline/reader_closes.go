package pipeline

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// markClose sets e.Precaution and e.MayNotBeOpen if e ends an alert. These fields warn that the
// destination may have no open alert to close. For every e it also sets IsLogEntry, which is true
// if the pipeline reads SCOM's events instead of its alerts.
func (r *reader) markClose(e *alert.Event, a *alert.Alert) {
	e.IsLogEntry = r.pipeline.cfg.Stream == StreamEvents
	if !r.pipeline.policy.IsEndState(e.State) || e.IsLogEntry {
		return
	}
	last, pending := r.inFlight.newest(e.ID)
	known := decide.Known{Last: last, HasLast: true, InFlight: true}
	if !pending {
		known = r.pipeline.known(e.ID)
	}
	if r.pipeline.policy.IsOpen(known) {
		known = r.pipeline.withParked(known)
	}
	r.pipeline.policy.AnnotateClose(e, a, known, &r.query.times)
}
