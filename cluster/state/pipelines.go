package state

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// pipelines holds at most MaxPipelines pipelines, by name.
type pipelines map[string]*pipeline

// get returns the named pipeline, or an empty one if there is none. The caller must not change the
// result.
func (ps pipelines) get(name string) *pipeline {
	if p := ps[name]; p != nil {
		return p
	}
	return &noPipeline
}

var noPipeline pipeline // never changed

// pipeline is the replicated state of the delivery to one destination.
type pipeline struct {
	position
	delivered   deliveredMap
	parked      map[alert.ID]*Parked // values are never changed once stored
	parkedBytes int                  // the sum of size() over parked
}

// position holds a pipeline's small fields, which a snapshot copies by value.
type position struct {
	started       bool // the first read is complete
	cursor        alert.Millis
	floor         alert.Millis
	evaluatedUpTo alert.Millis
	rewinds       uint64 // number of rewinds
	accepted      uint64 // versions that the destination has ever accepted
	parkedEver    uint64
	raised        []string // kinds of the raised alarms, sorted; never changed in place
	unconfirmed   []string // likewise, of the alarms whose state at the destination is unknown
	flags         ledger.Flags
	removedAt     time.Time // zero while the settings define the pipeline
	sendRequests  sendRequestList
}

// rewind lowers the cursor, so that all changes from op.To on are read and sent again. It also
// lowers the floor, because the operator wants the alerts of that time.
//
// Commits in flight stem from a reader at the old cursor. They are recognised by the rewind count.
// The cursor would not do, because it may have passed its old value again when a slow commit
// arrives.
func (ps pipelines) rewind(op Rewind) (Result, Parts) {
	p, known := ps[op.Pipeline]
	if !known {
		return reject(ErrNotFound)
	}

	rejected := map[alert.Version]bool{}
	for _, e := range p.parked {
		rejected[e.Version] = true
	}
	p.delivered.updateAll(func(e ledger.Entry) ledger.Entry {
		if e.Last.IsConfirmed() && e.Last.LastModified >= op.To {
			e.Last = op.rewound(e.Last, rejected[e.Last.Version])
		}
		return e
	})
	if op.KeepDelivered && !op.isOld {
		p.flags.Replay = true
		p.evaluatedUpTo = p.currentEvaluatedUpTo()
	}
	p.setBack(op.To)
	p.rewinds++
	return Result{}, partsOf(Part{Kind: PartPipeline, Pipeline: op.Pipeline}, Part{Kind: PartBase, Pipeline: op.Pipeline})
}

// rewound returns what the rewind leaves of a version from its period.
func (op Rewind) rewound(last ledger.Last, isParked bool) ledger.Last {
	hasEnded := op.MinEndState != 0 && last.State >= op.MinEndState && !isParked
	switch {
	case !op.KeepDelivered:
		return ledger.Last{}
	case hasEnded, last.IsClosed():
		// An ended alert must not count as open, or it would bypass the Filter if it is reopened.
		last.State = alert.StateClosed
		last.Delivery = ledger.Resend
		return last
	}
	return last.InDoubt(last.Version)
}

// unpark removes the listed entries. It fails only if none of them is parked.
func (ps pipelines) unpark(op Unpark) (Result, Parts) {
	p, known := ps[op.Pipeline]
	if !known {
		return reject(ErrNotFound)
	}

	var parts []Part
	for _, key := range op.Keys {
		e, parked := p.parked[key]
		if !parked {
			continue
		}
		delete(p.parked, key)
		p.parkedBytes -= e.size()
		parts = append(parts, Part{Kind: PartParked, Pipeline: op.Pipeline, Key: key})
	}
	if len(parts) == 0 {
		return reject(ErrNotFound)
	}
	return Result{}, partsOf(parts...)
}

// set applies a SetPipelines. It adds the totals of each pipeline that it drops to droppedTotals.
func (ps pipelines) set(op SetPipelines, droppedTotals *Totals) (Result, Parts) {
	wanted := make(map[string]bool, len(op.Names))
	for _, name := range op.Names {
		wanted[name] = true
	}

	parts := ps.applyRenames(op.PreviousNames, wanted)
	for _, name := range slices.Sorted(maps.Keys(ps)) {
		p := ps[name]
		if wanted[name] {
			if !p.removedAt.IsZero() {
				p.removedAt = time.Time{}
				parts = append(parts, Part{Kind: PartPipeline, Pipeline: name})
			}
		} else if p.removedAt.IsZero() {
			p.removedAt = op.At
			parts = append(parts, Part{Kind: PartPipeline, Pipeline: name})
		} else if op.At.Sub(p.removedAt) >= RemovedPipelineRetention {
			droppedTotals.Accepted += p.accepted
			droppedTotals.Parked += p.parkedEver
			delete(ps, name)
			parts = append(append(parts, p.parts(name)...), Part{Kind: PartMeta})
		}
	}
	return Result{}, partsOf(parts...)
}

// applyRenames moves each renamed pipeline to its new name. It skips a rename if the previous name
// is still wanted. It also skips it if the new name already has a pipeline, so that settings that
// keep naming the previous name can be applied again. The exception is a blank pipeline that was
// only adopted from a yielding node: the renamed pipeline absorbs it.
func (ps pipelines) applyRenames(previousNames map[string]string, wanted map[string]bool) []Part {
	var parts []Part
	for _, name := range slices.Sorted(maps.Keys(previousNames)) {
		previous := previousNames[name]
		renamed, known := ps[previous]
		existing, taken := ps[name]
		if !known || !wanted[name] || wanted[previous] {
			continue
		}
		canAbsorb := taken && existing.isBlank() && !renamed.isBlank()
		if taken && !canAbsorb {
			continue
		}

		oldParts := renamed.parts(previous)
		if taken && !renamed.absorb(existing) {
			continue
		}
		parts = append(parts, oldParts...)
		parts = append(parts, renamed.parts(name)...)
		delete(ps, previous)
		ps[name] = renamed
	}
	return parts
}

// isBlank reports whether nothing was ever read or delivered.
func (p *pipeline) isBlank() bool {
	unread := !p.started && p.cursor == 0 && p.floor == 0
	return unread && p.accepted == 0 && p.delivered.count == 0
}

// absorb copies the parked entries, alarms, flags and send requests of a blank pipeline into p. If
// the entries or alarms do not fit, it changes nothing and returns false.
func (p *pipeline) absorb(blank *pipeline) bool {
	var fresh []Parked
	for key, e := range blank.parked {
		if p.parked[key] == nil {
			fresh = append(fresh, *e)
		}
	}
	merged, fits := p.withAlarmsAndFlags(blank.raised, blank.unconfirmed, blank.flags)
	if p.checkParked(fresh) != nil || !fits {
		return false
	}

	p.position = merged
	parkedEver := p.parkedEver + blank.parkedEver
	for i := range fresh {
		p.park(&fresh[i])
	}
	p.parkedEver = parkedEver
	for _, request := range blank.sendRequests {
		p.sendRequests.put(request)
	}
	return true
}

// withAlarmsAndFlags adds those of another copy of the pipeline, and reports whether they fit.
func (p position) withAlarmsAndFlags(raised, unconfirmed []string, flags ledger.Flags) (_ position, fits bool) {
	p.raised = ledger.Union(p.raised, raised)
	p.unconfirmed = ledger.Union(p.unconfirmed, unconfirmed)
	p.flags = p.flags.Merge(flags)
	return p, len(ledger.Union(p.raised, p.unconfirmed)) <= maxAlarmKinds
}

// parts returns all parts of the pipeline.
func (p *pipeline) parts(name string) []Part {
	parts := []Part{{Kind: PartPipeline, Pipeline: name}, {Kind: PartBase, Pipeline: name}}
	for key := range p.parked {
		parts = append(parts, Part{Kind: PartParked, Pipeline: name, Key: key})
	}
	for _, request := range p.sendRequests {
		parts = append(parts, Part{Kind: PartSendRequest, Pipeline: name, Key: request.Alert})
	}
	return parts
}

// adopt applies an AdoptPipeline. An interrupted merge repeats the op, so existing entries stay
// unchanged. An entry with the same key is the same rejected version, and this cluster may have
// newer details about it.
func (ps pipelines) adopt(op *AdoptPipeline) (Result, Parts) {
	p, known := ps[op.Pipeline]
	if !known {
		if len(ps) >= MaxPipelines {
			return reject(ErrFull)
		}
		p = newPipeline()
	}

	merged, fits := p.withAlarmsAndFlags(op.Raised, op.Unconfirmed, op.Flags)
	if !fits {
		return reject(ErrFull)
	}
	fresh := p.notYetParked(op.Parked)
	if err := p.checkParked(fresh); err != nil {
		return reject(err)
	}
	if known && len(fresh) == 0 && reflect.DeepEqual(merged, p.position) {
		return Result{}, nil
	}

	ps[op.Pipeline] = p
	p.position = merged
	parts := []Part{{Kind: PartPipeline, Pipeline: op.Pipeline}}
	for i := range fresh {
		p.park(&fresh[i])
		parts = append(parts, Part{Kind: PartParked, Pipeline: op.Pipeline, Key: fresh[i].Key})
	}
	return Result{}, partsOf(parts...)
}

// notYetParked returns the entries of list that are not parked, each key once.
func (p *pipeline) notYetParked(list []Parked) []Parked {
	var out []Parked
	seen := make(map[alert.ID]bool, len(list))
	for i := range list {
		if key := list[i].Key; p.parked[key] == nil && !seen[key] {
			seen[key] = true
			out = append(out, list[i])
		}
	}
	return out
}
