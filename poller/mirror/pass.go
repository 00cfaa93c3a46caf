package mirror

import (
	"cmp"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/window"
)

const (
	// MinPassInterval is the time between two passes while SCOM keeps failing.
	MinPassInterval = 5 * time.Minute
	// MaxSkippedQueries is how many consecutive queries may be skipped. If the next one fails too, the
	// cause is not a single alert that SCOM cannot return.
	MaxSkippedQueries = 3
)

// passSchedule says when the next pass is due. Mirror.mu guards it.
type passSchedule struct {
	dueAt, lastAt time.Time
	changed       chan struct{} // capacity 1; signals that a pass may be due, or may continue
	drained       chan struct{} // capacity 1; signals that a feed has taken rows of the pass, or has left it
}

// newPassSchedule leaves the first pass to the feeds' requests for a while. SCOM's web consoles are
// busy right after a failover.
func newPassSchedule(cfg Config) passSchedule {
	return passSchedule{
		dueAt:   time.Now().Add(3 * cfg.PassDelay),
		lastAt:  time.Now(),
		changed: make(chan struct{}, 1),
		drained: make(chan struct{}, 1),
	}
}

// afterOutage brings the next pass forward after an outage of SCOM. SCOM's clock may have been
// behind meanwhile, and no poll returns changes that are dated before the cursor.
func (s *passSchedule) afterOutage(delay time.Duration) {
	at := time.Now().Add(max(delay, MinPassInterval-time.Since(s.lastAt)))
	if at.Before(s.dueAt) {
		s.dueAt = at
	}
}

// pass is one listing of all open alerts. It consists of several queries if one response cannot hold them
// all, and a failed query is repeated without those before it.
type pass struct {
	mirror *Mirror
	sweeps map[*Feed]*sweep // a feed has left if it has another sweep; guarded by Mirror.mu
	parts  []window.Part    // time ranges of the open alerts
	next   int              // index into parts
	end    SweepEnded

	firstQuery     queryNumber
	failedQueries  int     // consecutive failed queries
	skippedQueries int     // queries skipped since the last successful one, in any pass
	gap            *Unread // the parts that were skipped since the last response; nil if none were
}

// runPasses runs one pass after the other, each when it is due, until the Mirror is closed.
func (m *Mirror) runPasses() {
	last := &pass{parts: []window.Part{{}}}
	for m.ctx.Err() == nil {
		p, wait := m.beginPassIfDue()
		if p == nil {
			retry.Sleep(m.ctx, wait, m.passes.changed)
			continue
		}
		p.parts = window.MergeParts(last.parts)
		p.skippedQueries = last.skippedQueries
		pause := p.run()
		p.finish(pause)
		last = p
	}
}

// beginPassIfDue returns a new pass for all feeds that are up to date, or else how long to wait. A pass
// never competes with catching up.
func (m *Mirror) beginPassIfDue() (*pass, time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.isCurrent() {
		return nil, time.Hour
	}
	feeds := slices.DeleteFunc(slices.Clone(m.live.audience), func(f *Feed) bool { return f.sweep != nil })
	isRequested := m.store.coverage() != CoversAll && slices.ContainsFunc(feeds, func(f *Feed) bool { return f.wantsSweep })
	dueAt := m.passes.dueAt
	if m.store.hasMissingRows() {
		dueAt = slices.MinFunc([]time.Time{dueAt, m.passes.lastAt.Add(missingRowAge + time.Minute)}, time.Time.Compare)
	}
	if time.Now().Before(dueAt) && !isRequested {
		return nil, time.Until(dueAt)
	}

	m.passes.lastAt = time.Now()
	p := &pass{mirror: m, sweeps: map[*Feed]*sweep{}}
	for _, f := range feeds {
		f.sweep = &sweep{wasRequested: f.wantsSweep, overtaking: map[alert.ID]alert.Version{}}
		p.sweeps[f] = f.sweep
		f.push(&SweepBegun{})
	}
	return p, 0
}

// run reads the parts, and returns the pause that SCOM is due after the last one.
func (p *pass) run() (pause time.Duration) {
	m := p.mirror
	for p.next < len(p.parts) && p.end.Abandoned == nil && m.awaitPoll(pause) {
		query := &Query{Origin: FromPass, StartedAt: time.Now(), Date: m.clock.Now(), Feeds: len(p.sweeps)}
		res, err := m.query(m.ctx, request{
			Query:     p.parts[p.next].Query(),
			mustQueue: true,
			publish:   func(rows []*Row, bytes int) { p.pushLocked(&Rows{Query: query, Rows: rows, bytes: bytes}) },
			isFull:    p.isFull,
			drained:   m.passes.drained,
		})
		p.firstQuery = cmp.Or(p.firstQuery, res.number)
		if m.ctx.Err() != nil {
			break
		}
		if err != nil {
			p.onFailure(alert.AsFault(err))
			pause = max(res.took, m.cfg.LowerBackoff)
			continue
		}

		p.failedQueries = 0
		p.skippedQueries = 0
		pause = m.pauseAfterBacklog(m, res.took)
		if res.Incomplete {
			pause = max(pause, time.Second)
			continue
		}
		p.parts[p.next].Rows = res.Rows
		p.end.GroupMissing = p.end.GroupMissing || res.MissingGroups != ""
		p.reportGap()
		p.next++
	}
	return pause
}

// awaitPoll pauses between two queries of a pass, and then waits until a poll has succeeded since the
// pause began. So a query that fails again has not failed because SCOM is down. It returns false if the
// Mirror is closed.
func (m *Mirror) awaitPoll(pause time.Duration) bool {
	began := time.Now()
	hasPolled := func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.isCurrent() && !m.live.polledAt.Before(began)
	}
	if pause == 0 {
		return m.ctx.Err() == nil
	}
	retry.Sleep(m.ctx, pause)
	for m.ctx.Err() == nil && !hasPolled() {
		retry.Sleep(m.ctx, time.Hour, m.passes.changed)
	}
	return m.ctx.Err() == nil
}

// onFailure halves the part whose query has failed, after a timeout or repeated failures. A part that
// cannot be split is skipped in the end.
func (p *pass) onFailure(fault *alert.Fault) {
	m := p.mirror
	m.Log.Debug("a reconcile query failed", "console", fault.Console, "class", fault.Class.String(), "error", fault.Err)
	p.push(&PassFailed{Fault: fault})
	p.failedQueries++
	if !retry.ShouldShrink(fault, p.failedQueries) {
		return
	}
	part := p.parts[p.next]
	if halves := part.Split(m.clock.Now()); len(halves) > 1 {
		p.parts = slices.Replace(p.parts, p.next, p.next+1, window.Part{Span: halves[0]}, window.Part{Span: halves[1]})
		return
	}
	if p.failedQueries < retry.MaxSameQueryTries {
		return
	}

	p.end.Incomplete = true
	p.failedQueries = 0
	p.skippedQueries++
	if p.skippedQueries > MaxSkippedQueries {
		p.end.Abandoned = fault
		p.parts = []window.Part{{}}
		return
	}
	p.gap = cmp.Or(p.gap, &Unread{Span: part.Span})
	p.gap.Span.To = part.To
	p.gap.Fault = fault
	p.next++
}

// reportGap reports the skipped parts. That waits until the next part succeeds, because the cause may be
// that SCOM fails for all parts.
func (p *pass) reportGap() {
	if p.gap != nil {
		p.push(p.gap)
		p.gap = nil
	}
}

// finish ends the pass for the Store and the feeds, and schedules the next one after at least the pause.
func (p *pass) finish(pause time.Duration) {
	m := p.mirror
	if m.ctx.Err() != nil {
		return
	}
	if p.end.Abandoned == nil {
		p.reportGap()
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	interval := m.cfg.PassInterval
	if interval > MinPassInterval { // a shorter one is a promise
		interval += time.Duration(m.Rand() * float64(interval) / 10)
	}
	if p.end.Incomplete {
		interval = min(interval, MinPassInterval)
		m.store.noteGap()
	} else {
		m.store.finishPass(p.firstQuery)
	}
	m.passes.dueAt = time.Now().Add(max(interval-time.Since(m.passes.lastAt), pause))

	p.pushLocked(&p.end)
	// A feed that has missed the pass gets it from the Store, or else takes part in the next one.
	for _, f := range m.feeds {
		hasMissedPass := f.sweep == nil || f.sweep != p.sweeps[f]
		if hasMissedPass && m.store.coverage() == CoversAll {
			f.requestSweep()
		}
	}
}

func (p *pass) push(item Item) {
	p.mirror.mu.Lock()
	defer p.mirror.mu.Unlock()
	p.pushLocked(item)
}

func (p *pass) pushLocked(item Item) {
	for f, s := range p.sweeps {
		if f.sweep != s {
			delete(p.sweeps, f)
			continue
		}
		s.items.push(item)
		if s.items.bytes > maxQueuedBytes {
			f.abandonSweep()
		}
		retry.Wake(f.ready)
	}
}

// isFull reports whether the pass must wait. The fastest feed that has requested the pass sets its pace,
// so that a slow feed, which was left behind, gets to the end of the next one.
func (p *pass) isFull() bool {
	var anyFeed, anyRoom, anyRequester, anyRequesterRoom bool
	for f, s := range p.sweeps {
		if f.sweep == s {
			hasRoom := s.items.bytes < minQueuedBytes
			anyFeed = true
			anyRoom = anyRoom || hasRoom
			anyRequester = anyRequester || s.wasRequested
			anyRequesterRoom = anyRequesterRoom || s.wasRequested && hasRoom
		}
	}
	if anyRequester {
		return !anyRequesterRoom
	}
	return anyFeed && !anyRoom
}
