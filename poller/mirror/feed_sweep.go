package mirror

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

// sweep is a feed's running sweep.
type sweep struct {
	// For a sweep from the Store.
	query *Query // nil for a pass
	next  int    // index of the next slot

	// For a pass.
	items        queue
	wasRequested bool
	// overtaking has the versions that polls and refreshes have given the feed during the pass.
	overtaking map[alert.ID]alert.Version
}

// RequestSweep makes the feed yield all open alerts, once its polls are up to date. The next SweepBegun
// fulfils the request.
func (f *Feed) RequestSweep() {
	f.mirror.mu.Lock()
	defer f.mirror.mu.Unlock()
	f.requestSweep()
}

// requestSweep is RequestSweep for a caller that holds Mirror.mu.
func (f *Feed) requestSweep() {
	f.wantsSweep = true
	retry.Wake(f.mirror.passes.changed)
	retry.Wake(f.ready)
}

// abandonSweep ends the running sweep, if there is one, and requests another. The caller holds Mirror.mu.
func (f *Feed) abandonSweep() {
	if f.sweep != nil {
		f.sweep = nil
		f.requestSweep()
		retry.Wake(f.mirror.passes.drained)
	}
}

// nextOfSweep returns the next item of a sweep, or nil. The caller holds Mirror.mu.
func (f *Feed) nextOfSweep() Item {
	m := f.mirror
	storeIsUsable := m.isCurrent() && m.store.coverage() == CoversAll
	isInStoreSweep := f.sweep != nil && f.sweep.query != nil
	switch {
	case f.wantsSweep && storeIsUsable && f.poller == m.live && f.lastPoll != nil && !isInStoreSweep:
		// Do not wait for a running pass. Its end requests another sweep.
		f.wantsSweep = false
		f.sweep = &sweep{query: &Query{Origin: FromStore, StartedAt: f.lastPoll.StartedAt, Date: f.lastPoll.Date, Feeds: len(m.feeds)}}
		retry.Wake(m.passes.drained)
		return &SweepBegun{}
	case f.sweep == nil:
		return nil
	case !isInStoreSweep:
		return f.nextOfPass()
	case !storeIsUsable:
		f.abandonSweep()
		return nil
	}

	var rows []*Row
	if rows, f.sweep.next = m.store.chunk(f.sweep.next); len(rows) > 0 {
		return &Rows{Query: f.sweep.query, Rows: rows}
	}
	f.endSweep()
	return &SweepEnded{}
}

// nextOfPass returns the next item of a pass, or nil. It leaves out an alert of which the feed has got
// another version meanwhile. The row may be much older, and could page for an alert that has closed.
func (f *Feed) nextOfPass() Item {
	s := f.sweep
	item := s.items.pop()
	switch item := item.(type) {
	case *SweepEnded:
		f.endSweep()
	case *Rows:
		retry.Wake(f.mirror.passes.drained)
		if len(s.overtaking) > 0 {
			return item.without(func(r *Row) bool {
				v, isOvertaken := s.overtaking[r.ID]
				return isOvertaken && v != r.Version
			})
		}
	}
	return item
}

func (f *Feed) endSweep() {
	f.sweep = nil
	retry.Wake(f.mirror.passes.changed) // the feed may have requested the next
}

// noteOvertaking remembers the rows of a poll or a refresh during a pass. The caller holds Mirror.mu.
func (f *Feed) noteOvertaking(rows []*Row) {
	if f.sweep == nil || f.sweep.overtaking == nil {
		return
	}
	for _, r := range rows {
		f.sweep.overtaking[r.ID] = r.Version
	}
}
