package state

import (
	"maps"
	"slices"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

type modelPipe struct {
	started                      bool
	cursor, floor, evaluatedUpTo alert.Millis
	entries                      map[alert.ID]ledger.Entry
	parked                       map[alert.ID]Parked
	raised, unconfirmed          map[string]bool
	flags                        ledger.Flags
	totals                       Totals
	rewinds                      uint64
	removed                      time.Time
}

func (p *modelPipe) put(id alert.ID, e ledger.Entry) {
	p.entries[id] = e
	if e == (ledger.Entry{}) {
		delete(p.entries, id)
	}
}

// record spells out the rules, so that it does not depend on the methods of ledger.Last.
func (p *modelPipe) record(last ledger.Last, overwrites bool) (replaces bool) {
	e := p.entries[last.ID]
	switch {
	case e.Last == last:
	case e.Last.Delivery == ledger.Unsent:
		replaces = !overwrites
	case overwrites:
		replaces = true
	case last.Delivery != ledger.Attempted:
		replaces = e.Last.Delivery == ledger.Attempted || last.LastModified >= e.Last.LastModified
	}
	if replaces {
		e.Last = last
		p.put(last.ID, e)
	}
	return replaces
}

func (p *modelPipe) commitEntries(c Commit) {
	for _, last := range c.Sent {
		if p.record(last, c.Overwrites) {
			p.totals.Accepted++
		}
	}
	for _, last := range c.Handled {
		p.record(last, c.Overwrites)
	}
	for _, b := range c.Baselines {
		p.put(b.ID, ledger.Entry{Last: p.entries[b.ID].Last, Baseline: b.Baseline})
	}
	bound := c.Forget - c.Forget%10_000
	for id, e := range p.entries {
		if e.Last.State == 255 && e.Last.LastModified < bound {
			e.Last = ledger.Last{}
		}
		if e.Baseline.ExpiresAt < bound {
			e.Baseline = ledger.Baseline{}
		}
		p.put(id, e)
	}
}

func (p *modelPipe) commit(c Commit) {
	p.commitEntries(c)
	for _, e := range c.Parked {
		if _, known := p.parked[e.Key]; !known {
			p.totals.Parked++
		}
		p.parked[e.Key] = e
	}
	for _, k := range c.Unconfirmed {
		p.unconfirmed[k] = true
	}
	for _, k := range c.Raised {
		p.raised[k] = true
		delete(p.unconfirmed, k)
	}
	for _, k := range c.Cleared {
		delete(p.raised, k)
		delete(p.unconfirmed, k)
	}
	p.flags.Apply(c.Flags)
	if c.Start && !p.started {
		p.started = true
		p.floor = c.Floor
	}
	p.cursor = max(p.cursor, c.Cursor)
	p.evaluatedUpTo = max(p.evaluatedUpTo, c.EvaluatedUpTo)
	if c.SetBack != 0 {
		p.setBack(c.SetBack)
	}
}

func (p *modelPipe) setBack(to alert.Millis) {
	p.cursor = min(p.cursor, to)
	p.floor = min(p.floor, to)
	p.evaluatedUpTo = min(p.evaluatedUpTo, to)
}

func (p *modelPipe) rewind(op Rewind) {
	p.rewinds++
	p.setBack(op.To)
	p.flags.Replay = p.flags.Replay || op.KeepDelivered
	parked := slices.Collect(maps.Values(p.parked))
	for id, e := range p.entries {
		last := &e.Last
		if last.Delivery == ledger.Unsent || last.Delivery == ledger.Attempted || last.LastModified < op.To {
			continue
		}
		isParked := slices.ContainsFunc(parked, func(x Parked) bool { return x.Version == last.Version })
		last.Delivery = ledger.Resend
		switch {
		case !op.KeepDelivered:
			*last = ledger.Last{}
		case last.State == 255:
		case op.MinEndState > 0 && last.State >= op.MinEndState && !isParked:
			last.State = 255
		default:
			last.State = 0
		}
		p.put(id, e)
	}
}

// checkCursors holds each cursor against where it was.
func checkCursors(t *testing.T, c Command, before []PipelineInfo, s *State) {
	t.Helper()
	switch op := c.Op.(type) {
	case Rewind, SetPipelines:
		return
	case Commit:
		if op.SetBack != 0 {
			return
		}
	}
	for _, was := range before {
		if is, ok := s.Pipeline(was.Name); !ok || is.Cursor < was.Cursor {
			t.Errorf("%T moved the cursor of %s from %v back to %v", c.Op, was.Name, was.Cursor, is.Cursor)
		}
	}
}
