package decide

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

const (
	// LookupTimeout is how long AwaitLookupBriefly waits, not counting Known.LookupUncounted.
	LookupTimeout = time.Minute
	// maxNewAlertAge is the age up to which an alert counts as new. It covers a failover or a
	// restart, but not the backlog of a long outage.
	maxNewAlertAge = 10 * time.Minute
)

// FilterFunc adapts a function to the Filter interface.
type FilterFunc func(*alert.Alert) bool

// Wants reports whether the function selects the alert.
func (f FilterFunc) Wants(a *alert.Alert) bool { return f(a) }

// decideWithoutWorkflow makes a row wait for the lookup of its workflow (its rule or monitor) if
// the decision or the event's content depends on the result. The preliminary decision d assumes
// that the alert is selected wherever the Filter needs the missing fields.
//
// An alert that is sent without its workflow stays open at the destination until it ends in SCOM,
// whatever the lookup returns later.
func (p *Policy) decideWithoutWorkflow(a *alert.Alert, known Known, times *Times, d Decision) Decision {
	undecided := p.IsFilterUndecided(a, known, times)
	ended := p.IsEndState(a.ResolutionState)
	inTime := known.LookupElapsed-known.LookupUncounted < LookupTimeout
	// AwaitLookup needs no place among the waiting rows, because a reconcile finds the alert again.
	mayWaitBriefly := inTime && !known.CannotWait
	switch {
	case d.Action == Skipped && undecided: // only selected alerts count as skipped
		return Decision{Action: AwaitLookup}
	// An alert counts as muted only if the Filter selects it. So wait for the lookup, but not for
	// ever, because it may fail.
	case d.Outcome == alert.OutcomeMuted && undecided && !ended && mayWaitBriefly:
		return Decision{Action: AwaitLookupBriefly}
	case d.Action != Send, !undecided && (ended || !known.MappingNeedsLookup):
		return d
	case ended && p.PeopleReadEnds(): // without the Filter, people would get the closes of other teams' alerts
		return Decision{Action: AwaitLookup}
	case !undecided && !inTime: // the alert is selected, and only a field of its event is missing
		return d
	case !ended && !p.IsOpen(known.Last) && known.Last.Delivery != ledger.Attempted && !p.wasNewAtLookup(a, known, times):
		return Decision{Action: AwaitLookup}
	case mayWaitBriefly:
		return Decision{Action: AwaitLookupBriefly}
	}
	return d
}

// IsFilterUndecided reports whether the decision about a row depends on fields that the Filter uses
// and that are not looked up yet.
func (p *Policy) IsFilterUndecided(a *alert.Alert, known Known, times *Times) bool {
	strict := *p
	strict.Filter = p.StrictFilter
	return known.FilterNeedsLookup && strict.decideChange(a, known, times) != p.decideChange(a, known, times)
}

// wasNewAtLookup reports whether the alert was new when it began to wait for its lookup. An old
// alert that has changed does not count, because it has probably been filtered out before.
func (p *Policy) wasNewAtLookup(a *alert.Alert, known Known, times *Times) bool {
	raised := alert.MillisOf(a.TimeAdded)
	unseenFrom := times.PipelineStart
	if times.ResumedAtCursor && !times.IsReplay {
		unseenFrom = max(times.EvaluatedUpTo+1, times.Floor)
	}
	return raised >= min(unseenFrom, times.PipelineStart) && !times.isInFuture(raised) &&
		times.QueryStart.Sub(raised) < maxNewAlertAge+p.Hold+known.LookupElapsed
}

// MissesWorkflow reports whether a row is sent without workflow fields that the Filter needs to
// select it, or that the Mapping needs to build the event of an open alert.
func (p *Policy) MissesWorkflow(a *alert.Alert, known Known) bool {
	ended := p.IsEndState(a.ResolutionState)
	selects := !known.Last.Exists() || !ended && !p.IsOpen(known.Last)
	if known.MappingNeedsLookup && !ended {
		return true
	}
	return known.FilterNeedsLookup && selects && !p.StrictFilter.Wants(a)
}
