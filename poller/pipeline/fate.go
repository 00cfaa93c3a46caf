package pipeline

import (
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/ledger"
	"scomconnector/poller/rejections"
)

// Fate says whether a destination's people were told of an open alert, or why not. Of an alert's
// fates at several destinations, the greatest is its fate at the site.
type Fate uint8

// The fates, from the least to the greatest.
const (
	// FateUnneeded: the alert is not selected, and would not be sent if it were. For example, it is
	// muted, or older than the first start.
	FateUnneeded   Fate = iota
	FateUnselected      // only the destination's selection keeps the alert from it
	FateSkipped         // the alert is selected, but is older than the first start
	FateWithheld        // the settings delay or skip an alert that may be selected
	FateRejected        // the alert is parked, or is being retried after a rejection
	FatePending         // the alert is on its way, or the pipeline has yet to decide
	FateTold            // the destination has the alert, or a summary stands for it
)

// Fates gives the fates of open alerts at a running pipeline, for a short time after its creation.
// It applies the rules of the pipeline itself, and is not safe for concurrent use.
type Fates struct {
	pipeline  *Pipeline
	started   bool
	isSettled bool // the pipeline has decided about all open alerts, and delivers in time
	retrying  []rejections.Alert
	times     decide.Times
	mutes     muteView
}

// Fates may be called at any time. hasSwept is whether the pipeline has completed a reconcile.
func (p *Pipeline) Fates(hasSwept bool) *Fates {
	now := time.Now()
	scomNow := p.mirror.Clock().Now()
	status := p.Status()
	pos := p.ledger.Position()
	f := &Fates{
		isSettled: hasSwept && !status.Starting && now.Before(status.OverdueAt) && len(status.Lookups.Waiting) == 0,
		pipeline:  p,
		started:   pos.Started,
		times: decide.Times{
			QueryStart:    scomNow,
			PipelineStart: scomNow,
			Floor:         pos.Floor,
			EvaluatedUpTo: max(pos.Cursor, pos.EvaluatedUpTo),
		},
	}
	if !status.Faults.Post.IsConfirmed() { // an outage has its own alarm
		f.retrying = status.Rejected
	}
	f.mutes = muteView{mutes: p.alertMutes(), policy: &p.policy, times: &f.times, now: now, scomNow: scomNow}
	return f
}

// Retrying returns the alerts that are being retried after a rejection.
func (f *Fates) Retrying() []alert.ID {
	return lists.Map(f.retrying, func(r rejections.Alert) alert.ID { return r.ID })
}

// IsTold reports whether the alert's fate is FateTold. Unlike Of, it evaluates no Filter.
func (f *Fates) IsTold(id alert.ID) bool {
	p := f.pipeline
	known := p.withParked(p.known(id))
	isHeld := known.Baseline.HeldBy != 0 && known.Baseline.HeldBy != ledger.EndedWhileHeld
	return isHeld || p.policy.IsOpen(known.Last) && !known.Parked
}

// Of returns the fate of an alert that is not closed. It may set the alert's Workflow.
func (f *Fates) Of(a *alert.Alert) Fate {
	if f.IsTold(a.ID) {
		return FateTold
	}

	p := f.pipeline
	known := p.withParked(p.known(a.ID))
	p.attachWorkflow(a)
	f.mutes.addInputs(a, &known)
	a = p.policy.ReopenIfFailed(a, known, &f.times)
	isMuted := known.Muted || known.DroppedByMute
	isRetried := slices.ContainsFunc(f.retrying, func(r rejections.Alert) bool { return r.ID == a.ID })
	switch {
	case decide.IsAttendedTo(a):
		return FateUnneeded
	case (known.Parked || isRetried) && isMuted:
		return FateWithheld
	case known.Parked || isRetried:
		return FateRejected
	case !f.started:
		return FatePending
	}

	decision, _ := p.policy.Decide(a, known, &f.times)
	// Only the pipeline knows who is in its SCOM groups. It has sent or skipped every alert in them.
	isUnread := decision.Action == decide.Send || decision.Action == decide.Skipped && known.Entry == ledger.Entry{}
	if p.cfg.HasGroups && isUnread && f.isSettled {
		outside := p.policy
		outside.Filter = decide.FilterFunc(func(*alert.Alert) bool { return false })
		decision, _ = outside.Decide(a, known, &f.times)
	}

	// A change makes an older alert new, but a person who takes it needs no page for that.
	isTaken := f.times.PredatesFirstStart(a) && (a.ResolutionState != alert.StateNew || a.Owner != "" || a.TicketID != "")
	switch action := decision.Action; {
	case action == decide.Send, action == decide.VerifyOlder:
		return FatePending
	case action == decide.FilteredOld, action == decide.Filtered && (isMuted || isTaken):
		return FateUnneeded
	case action == decide.Skipped && decision.Outcome != alert.OutcomeAcknowledged:
		return FateSkipped
	case action == decide.Filtered && p.policy.HoldEnd(a, &f.times) <= f.times.QueryStart:
		return FateUnselected
	}
	return FateWithheld
}
