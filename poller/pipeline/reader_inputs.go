package pipeline

import (
	"cmp"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// This file gathers the inputs for package decide: the policy, the times of a query, and the known
// state of an alert.

// Policy returns the rules that decide which alerts a pipeline with these settings sends.
func (c Config) Policy(filter decide.Filter) decide.Policy {
	return decide.Policy{
		LifeCycle:         c.LifeCycle,
		Filter:            filter,
		Changes:           c.Changes,
		Hold:              c.Hold,
		Lookback:          c.InitialLookback,
		Selective:         c.Selective || c.Changes.IsPartial() || c.Hold > 0,
		HasGroups:         c.HasGroups,
		SendSkipped:       c.SendSkipped,
		RemindInterval:    c.RemindInterval,
		SyncsAcknowledged: c.SyncsAcknowledged,
	}
}

// known returns the alert's entry in the delivered map (part of the replicated state): its last
// committed version and severity. It ignores versions that are still in flight.
func (p *Pipeline) known(id alert.ID) (k decide.Known) {
	k.Last, k.HasLast = p.ledger.Sent(id)
	if k.HasLast && p.policy.TracksSeverity() {
		k.SeverityToExceed = p.ledger.Severity(id)
	}
	return k
}

// withParked returns k with Parked filled in. Parked is true if the last version could not be
// delivered, and was stored for an operator. The check computes a hash, so callers use it only
// where a rule needs Parked.
func (p *Pipeline) withParked(k decide.Known) decide.Known {
	k.Parked = k.HasLast && !k.InFlight && p.ledger.IsParked(versionKey(k.Last))
	return k
}

// readStart describes the position and state in which a pipeline began to read.
type readStart struct {
	earliestRead     alert.Millis // how far back a poll could read at the start
	evaluatedUpTo    alert.Millis // changes up to this time may have been filtered or skipped before the start
	startedAt        time.Time    // by this node's clock
	rewound          bool         // an operator has moved the cursor back at some time
	isReplay         bool         // this pipeline rereads the past, because the cursor was moved back
	resumed          bool         // an earlier pipeline had completed the first read of all open alerts
	selectionChanged bool         // Filter, Groups or Computers differ from the previous pipeline's
}

// setTimes computes the times that package decide compares rows with. It is called once per query,
// because doing so for each row would slow down the processing of large responses by half.
func (r *reader) setTimes() {
	if r.clock.now() != 0 {
		// Convert the time of the ledger's last data loss to SCOM's clock. Never lower the result:
		// if SCOM's clock was set back since the loss, a new conversion would be too early.
		r.lastDataLoss = max(r.lastDataLoss, r.clock.at(r.pipeline.ledger.LastDataLoss()))
	}
	r.query.times = decide.Times{
		QueryStart:          r.clock.now(),
		Floor:               r.window.Position().Floor,
		FirstLookbackFrom:   r.window.Progress().FirstLookbackFrom,
		EarliestRead:        r.window.EarliestRead(),
		PipelineStart:       r.clock.at(r.start.startedAt),
		EarliestReadAtStart: r.start.earliestRead,
		EvaluatedUpTo:       r.start.evaluatedUpTo,
		LastDataLoss:        cmp.Or(r.lastDataLoss, alert.MillisOf(r.pipeline.ledger.LastDataLoss())),
		IsReplay:            r.start.isReplay,
		ResumedAtCursor:     r.start.resumed,
	}
	if r.start.rewound {
		r.query.times.RewoundUpTo = r.query.times.PipelineStart
	}
}

// gatherKnown fills inputs with the known state of the row's alert. It works in place, because
// copying a decide.Known at each step would slow down the processing of large responses.
func (r *reader) gatherKnown(a *alert.Alert, inputs *rowInputs) {
	v := inputs.version
	k := &inputs.known
	inputs.inFlightBatch = r.addLastVersion(v, k)
	inputs.tracked = k.HasLast
	if !inputs.tracked {
		// A full delivered map may have forgotten the closed alert to free its capacity.
		k.Last, k.HasLast = r.overflow.closed[a.ID]
	}
	if r.pipeline.workflowNeeds != (alert.WorkflowNeeds{}) {
		r.addLookupInputs(a, k)
	}
	if r.needsBaseline(a, k.Last) {
		k.Baseline = r.baseline(a.ID)
	}
	if k.HasLast && v == k.Last {
		return
	}
	r.addChangeInputs(a, k)
}

// addLastVersion initializes k with the newest version of v's alert that is in flight or in the
// delivered map, and with its severity. It returns the batch of the newest version in flight, or
// zero.
func (r *reader) addLastVersion(v alert.Version, k *decide.Known) (inFlightBatch uint64) {
	// Check inFlight before the ledger. A version is committed to the ledger before it leaves
	// inFlight, so this order cannot miss it.
	entry, inFlight := r.inFlight.getUnlessWithdrawn(v.ID)
	// A withdrawn version (one whose queued event was canceled) may still be committed. If an older
	// row were sent meanwhile, the ledger would keep the withdrawn version and ignore the sent one.
	// So for an older row, the withdrawn version still counts as in flight.
	newerInFlight := entry.count > 0 && entry.newest.LastModified > v.LastModified
	if !inFlight && !newerInFlight {
		*k = r.pipeline.known(v.ID)
		return entry.newestBatch
	}

	*k = decide.Known{Last: entry.newest, HasLast: true, InFlight: true}
	if r.pipeline.policy.TracksSeverity() {
		k.SeverityToExceed = entry.subject.severity
		if !entry.reopened {
			k.SeverityToExceed = r.pipeline.policy.NextSeverity(r.pipeline.ledger.Severity(v.ID), k.SeverityToExceed)
		}
	}
	return entry.newestBatch
}

// addLookupInputs attaches the alert's workflow (its SCOM rule or monitor) from the cache. It
// records in k whether the workflow must still be fetched, and how long that has taken so far.
func (r *reader) addLookupInputs(a *alert.Alert, k *decide.Known) {
	available := r.pipeline.attachWorkflow(a)
	k.FilterNeedsLookup = available < r.pipeline.workflowNeeds.Filter
	k.MappingNeedsLookup = available < r.pipeline.workflowNeeds.Mapping
	k.AwaitsLookup = r.rereads.byAlert[a.ID].cause.isLookup()
	k.LookupElapsed = r.lookups.byAlert[a.ID].elapsed()
	k.LookupUncounted = r.lookups.byAlert[a.ID].uncountedTime()
}

// addChangeInputs adds the inputs to k that are needed only if the row differs from k.Last.
func (r *reader) addChangeInputs(a *alert.Alert, k *decide.Known) {
	if r.pipeline.policy.InterruptsPeople {
		k.DroppedByMute = !r.pipeline.policy.IsOpen(*k) && r.isDroppedByMute(a)
	}
	if k.HasLast {
		k.RepeatCountOnly = r.repeats.onlyRepeatCountChanged(a, k.Last)
		k.IsEcho = r.pipeline.isEcho(a, k.Last)
		if r.pipeline.cfg.Changes.IsPartial() || r.pipeline.policy.InterruptsPeople || k.Last.State == alert.StateClosed {
			*k = r.pipeline.withParked(*k)
		}
	}
	k.OnHold = r.rereads.has(a.ID, rereadAfterHold)
	k.MayBeOutsideGroups = r.query.ignoresGroups
	k.Muted = !r.pipeline.policy.IsOpen(*k) && r.isMuted(a)
}
