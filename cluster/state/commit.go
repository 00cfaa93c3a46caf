package state

import (
	"slices"

	"scomconnector/poller/alert"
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
	if p.recordVersions(c) {
		parts = append(parts, Part{Kind: PartDelta, Pipeline: c.Pipeline})
	}
	for i := range c.Parked {
		p.park(&c.Parked[i])
		parts = append(parts, Part{Kind: PartParked, Pipeline: c.Pipeline, Key: c.Parked[i].Key})
	}
	if len(p.sendRequests) > 0 {
		parts = append(parts, p.completeSendRequests(c.Pipeline, c.sentOrParked())...)
	}
	p.raised = updateRaised(p.raised, c.Raised, c.Cleared)
	p.advance(c)
	return Result{}, partsOf(parts...)
}

func newPipeline() *pipeline { return &pipeline{parked: map[alert.ID]*Parked{}} }

// checkCommit returns the reason to reject c, or nil.
func (p *pipeline) checkCommit(c *Commit) error {
	if c.Rewinds != p.rewinds {
		return ErrRewound
	}
	if !p.delivered.fits(c.Forget, c.Sent, c.Handled) {
		return ErrFull
	}
	if len(c.Raised) > 0 && len(updateRaised(p.raised, c.Raised, c.Cleared)) > maxAlarmKinds {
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

// recordVersions applies c to the delivered map, and reports whether the map changed.
//
// Sent comes first, so that a version is counted even if Handled has a newer version of the same
// alert. Forgetting comes last, so that a commit has the same effect whole as in pieces, of which
// only the last forgets.
func (p *pipeline) recordVersions(c *Commit) bool {
	changed := false
	for _, v := range c.Sent {
		if p.delivered.put(v) {
			p.accepted++
			changed = true
		}
	}
	for _, v := range c.Handled {
		changed = p.delivered.put(v) || changed
	}
	return p.delivered.forget(c.Forget) || changed
}

// advance moves the pipeline's position. The cursor only rises, and the floor is set once.
func (p *pipeline) advance(c *Commit) {
	if c.Start && !p.started {
		p.started = true
		p.floor = c.Floor
	}
	if c.Cursor != 0 { // zero means "unchanged", but would exceed a cursor before 1970
		p.cursor = max(p.cursor, c.Cursor)
	}
}

// updateRaised returns the sorted set of kinds, with raise added and then cleared removed.
func updateRaised(kinds, raise, cleared []string) []string {
	if len(raise)+len(cleared) == 0 {
		return kinds
	}
	out := slices.Concat(kinds, raise)
	slices.Sort(out)
	out = slices.Compact(out)
	return slices.DeleteFunc(out, func(k string) bool { return slices.Contains(cleared, k) })
}
