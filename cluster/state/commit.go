package state

import (
	"slices"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// commit applies a Commit as a whole or not at all. It runs all checks before it changes anything.
func (ps pipelines) commit(c *Commit) (Result, Parts) {
	p, known := ps[c.Pipeline]
	if !known {
		if len(ps) >= MaxPipelines {
			return reject(ErrFull)
		}
		p = newPipeline()
	}
	if err := p.checkCommit(c); err != nil {
		return reject(err)
	}

	ps[c.Pipeline] = p
	parts := []Part{{Kind: PartPipeline, Pipeline: c.Pipeline}}
	sent, changed := p.delivered.record(c)
	p.accepted += sent
	if changed {
		parts = append(parts, Part{Kind: PartDelta, Pipeline: c.Pipeline})
	}
	for i := range c.Parked {
		p.park(&c.Parked[i])
		parts = append(parts, Part{Kind: PartParked, Pipeline: c.Pipeline, Key: c.Parked[i].Key})
	}
	if len(p.sendRequests) > 0 {
		parts = append(parts, p.completeSendRequests(c.Pipeline, c.sentOrParked())...)
	}
	p.raised = without(ledger.Union(p.raised, c.Raised), c.Cleared)
	p.unconfirmed = without(ledger.Union(p.unconfirmed, c.Unconfirmed), slices.Concat(c.Raised, c.Cleared))
	p.flags.Apply(c.Flags)
	p.advance(c)
	return Result{}, partsOf(parts...)
}

func newPipeline() *pipeline { return &pipeline{parked: map[alert.ID]*Parked{}} }

// checkCommit returns the reason to reject c, or nil.
func (p *pipeline) checkCommit(c *Commit) error {
	if c.Rewinds != p.rewinds {
		return ErrRewound
	}
	if !p.delivered.fits(c) {
		return ErrFull
	}
	raised := slices.Concat(c.Raised, c.Unconfirmed)
	if len(raised) > 0 && len(without(ledger.Union(p.raised, p.unconfirmed, raised), c.Cleared)) > maxAlarmKinds {
		return ErrFull
	}
	return p.checkParked(c.Parked)
}

// checkParked returns ErrParkedFull if parking list would exceed a limit. An entry that is already
// parked, or is listed twice, counts once.
func (p *pipeline) checkParked(list []Parked) error {
	if len(list) == 0 {
		return nil
	}
	count := len(p.parked)
	bytes := p.parkedBytes
	sizeByKey := make(map[alert.ID]int, len(list))

	for i := range list {
		key, size := list[i].Key, list[i].size()
		if old, repeated := sizeByKey[key]; repeated {
			bytes -= old
		} else if old, known := p.parked[key]; known {
			bytes -= old.size()
		} else {
			count++
		}
		sizeByKey[key] = size
		bytes += size
	}

	if count > MaxParked || bytes > MaxParkedBytes {
		return ErrParkedFull
	}
	return nil
}

// park stores a copy of e. It replaces an entry with the same key, which is not counted again.
func (p *pipeline) park(e *Parked) {
	if old, known := p.parked[e.Key]; known {
		p.parkedBytes -= old.size()
	} else {
		p.parkedEver++
	}
	kept := *e
	p.parked[e.Key] = &kept
	p.parkedBytes += kept.size()
}

// size returns the bytes that the entry counts against MaxParkedBytes.
func (e *Parked) size() int {
	const fixed = 64 // the key, version, time and status
	return fixed + len(e.Reason) + len(e.Endpoint) + len(e.ResponseText) + len(e.Payload)
}

// advance moves the pipeline's position. The floor is set once, and the times rise unless c sets
// them back.
func (p *pipeline) advance(c *Commit) {
	if c.Start && !p.started {
		p.started = true
		p.floor = c.Floor
	}
	if c.Cursor != 0 { // zero means "unchanged", but would exceed a cursor before 1970
		p.cursor = max(p.cursor, c.Cursor)
	}
	if !c.isOld {
		p.evaluatedUpTo = max(p.currentEvaluatedUpTo(), c.EvaluatedUpTo)
	}
	if c.SetBack != 0 {
		p.setBack(c.SetBack)
	}
}

func (p *pipeline) setBack(to alert.Millis) {
	p.cursor = min(p.cursor, to)
	p.floor = min(p.floor, to)
	p.evaluatedUpTo = min(p.evaluatedUpTo, to)
}

// without removes the unwanted kinds of alarms from kinds. The result is nil if none is left.
func without(kinds, unwanted []string) []string {
	return ledger.Union(slices.DeleteFunc(kinds, func(k string) bool { return slices.Contains(unwanted, k) }))
}
