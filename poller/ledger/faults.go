package ledger

import (
	"cmp"
	"net/http"
	"time"

	"scomconnector/poller/alert"
)

// Faults lists the kinds of requests that fail for a pipeline. The status, the log and the alarms
// date an outage by it. Each pipeline continues the list of the previous one, so a restart or a
// failover neither ends an outage nor restarts the wait for its alarm.
type Faults struct {
	Poll    Fault // queries to SCOM
	Post    Fault // posts to the destination
	Connect Fault // connection tests of the destination, which raise no alarm
	// Page is about the alerts that a pager rejects. It is apart from Post because only an accepted
	// alert ends it: a pager may accept every test event and close, and still page nobody.
	Page Fault
}

// Fault says that a kind of request has failed, and has not succeeded since.
type Fault struct {
	Since time.Time // for display
	// Lasted is how long pipelines have observed the fault, or zero if there is no fault. Alarms
	// wait for it and not for Since: an outage may have ended and begun again while no node was
	// running, and the nodes' clocks may differ.
	Lasted     time.Duration
	Cause      alert.Cause // may be empty
	HTTPStatus int         // 0 if there was no response
	URLStatus  int         // see alert.Delivery.FailedURLStatus
	Settings   uint16      // checksum of the destination's settings at the last failure
	// OnlyAlert is set in Faults.Page while only this alert speaks against the pager. The alert may be
	// malformed, so the fault is Unconfirmed.
	OnlyAlert alert.ID

	// The remaining fields are not stored.

	// Unconfirmed is set if the server may be working, but no request is left that could show
	// it. The fault then raises no alarm, and Lasted stands still.
	Unconfirmed  bool
	Inherited    bool      // the fault began under an earlier pipeline
	LastTry      time.Time // when the last failed request began; zero if it was an earlier pipeline's
	Server       string    // the console or endpoint that was tried last
	Summary      string    // what has failed, in a few words
	ResponseText string    // the response, or the request's error
	Error        string    // the failure in full
}

// IsActive reports whether there is a fault.
func (f Fault) IsActive() bool { return f.Lasted > 0 }

// IsConfirmed reports whether there is a fault that is not Unconfirmed.
func (f Fault) IsConfirmed() bool { return f.IsActive() && !f.Unconfirmed }

// MayPassByItself reports whether the failure is of a kind that often ends without anybody's help,
// unlike a wrong address or key.
func (f Fault) MayPassByItself() bool {
	status := cmp.Or(f.URLStatus, f.HTTPStatus)
	return status == 0 || status == http.StatusTooManyRequests || status >= http.StatusInternalServerError
}

// All returns the faults, active or not.
func (f *Faults) All() []*Fault { return []*Fault{&f.Poll, &f.Post, &f.Connect, &f.Page} }

// Delivery returns the fault that an alarm about the destination reports. One rejected alert is no
// such fault.
func (f Faults) Delivery() Fault {
	if f.Page.IsConfirmed() {
		return mostCertain(f.Post, f.Page)
	}
	return f.Post
}

// Destination returns the outage of the destination, whichever of its requests fail.
func (f Faults) Destination() Fault { return mostCertain(f.Post, f.Page, f.Connect) }

// mostCertain returns the first confirmed fault, or else the first active one. The faults describe
// one outage, so a confirmed result is as old as the oldest confirmed fault.
func mostCertain(faults ...Fault) (result Fault) {
	for _, fault := range faults {
		switch {
		case !fault.IsActive():
		case !result.IsActive(), result.Unconfirmed && !fault.Unconfirmed:
			result = fault
		case !fault.Unconfirmed:
			result.Lasted = max(result.Lasted, fault.Lasted)
			if fault.Since.Before(result.Since) {
				result.Since = fault.Since
			}
		}
	}
	return result
}

// Inherit returns the stored faults as a pipeline that starts now continues them.
func (f Faults) Inherit(now time.Time) Faults {
	for _, fault := range f.All() {
		if !fault.IsActive() {
			*fault = Fault{}
			continue
		}
		fault.Inherited = true
		fault.Unconfirmed = !fault.OnlyAlert.IsZero()
		if fault.Since.IsZero() || fault.Since.After(now) {
			fault.Since = now.Add(-fault.Lasted).UTC()
		}
	}
	return f
}

// Update replaces the stored faults by the current ones. It keeps a stored duration until that is
// behind by a tenth or by a minute, so that a long outage costs few commits.
func (f *Faults) Update(current Faults) {
	for i, recorded := range f.All() {
		fault := current.All()[i].stored()
		if behind := fault.Lasted - recorded.Lasted; behind > 0 && behind < min(recorded.Lasted/10, time.Minute) {
			fault.Lasted = recorded.Lasted
		}
		*recorded = fault
	}
}

// stored returns the fields that are stored, with times in whole seconds.
func (f Fault) stored() Fault {
	if !f.IsActive() {
		return Fault{}
	}
	return Fault{
		Since:      f.Since.UTC().Truncate(time.Second),
		Lasted:     max(f.Lasted.Truncate(time.Second), time.Second),
		Cause:      f.Cause,
		HTTPStatus: f.HTTPStatus,
		URLStatus:  f.URLStatus,
		Settings:   f.Settings,
		OnlyAlert:  f.OnlyAlert,
	}
}
