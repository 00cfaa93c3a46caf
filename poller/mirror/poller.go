package mirror

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/window"
)

const (
	// maxFutureSkew is how far a row's LastModified may be ahead of SCOM's clock and still be used as
	// the starting point of the next fast poll, which reads only the newest changes.
	maxFutureSkew = 15 * time.Minute
	// missingGroupTimeout is how long the cursor stands still when SCOM cannot find one of the groups.
	// The wait is needed because a transient error of a web console can look like a missing group.
	missingGroupTimeout = 30 * time.Second
)

// poller sends the queries that its window chooses, one at a time, and passes the results to its feeds.
type poller struct {
	mirror  *Mirror
	ctx     context.Context
	cancel  context.CancelFunc
	adopted chan struct{} // capacity 1; signals new feeds, which wait for a poll
	drained chan struct{} // capacity 1; signals that a feed has taken rows, or has left
	tryNow  chan struct{} // ends the pause after a failure; unbuffered, so that it shortens no later pause

	// Only the poller's goroutine uses these fields.
	cadence         cadence
	retries         retryState
	resumed         bool // it has begun at a cursor, and not with a first read
	missingGroups   string
	groupsChangedAt time.Time
	hosts           *alert.HostStatus // of the last response; nil before the first

	// Mirror.mu guards the fields below. While isBusy, the poller's goroutine owns the window.
	window    window.Window
	feeds     []*Feed
	audience  []*Feed // the feeds of the running or the last poll; the others join at the next
	isBusy    bool
	hasNew    bool      // a feed has not had a complete poll yet
	isCurrent bool      // the last poll has read up to the present
	polledAt  time.Time // when a poll last succeeded
	activity  Activity
}

func newPoller(m *Mirror, w window.Window) *poller {
	p := &poller{
		mirror:  m,
		window:  w,
		resumed: w.Position().Started,
		adopted: make(chan struct{}, 1),
		drained: make(chan struct{}, 1),
		tryNow:  make(chan struct{}),
	}
	p.activity.IsIdle = true
	p.ctx, p.cancel = context.WithCancel(m.ctx)
	return p
}

// adopt adds feeds that stand where w does. The caller holds Mirror.mu.
func (p *poller) adopt(w *window.Window, feeds ...*Feed) {
	p.window.Serve(w)
	p.hasNew = true
	p.feeds = append(p.feeds, feeds...)
	for _, f := range feeds {
		f.poller = p
	}
}

// remove takes a feed away. The caller holds Mirror.mu.
func (p *poller) remove(f *Feed) {
	isGone := func(other *Feed) bool { return other == f }
	p.feeds = slices.DeleteFunc(p.feeds, isGone)
	p.audience = slices.DeleteFunc(slices.Clone(p.audience), isGone) // a loop may be walking through it
	retry.Wake(p.drained)
	if len(p.feeds) == 0 && p != p.mirror.live {
		p.mirror.stopPoller(p)
	}
}

// run polls until the poller is stopped.
func (p *poller) run() {
	for query := p.beginPoll(); query != nil; query = p.beginPoll() {
		pause, item := p.poll(query)
		p.endPoll(item, pause)
		if p.retries.failing() {
			retry.Sleep(p.ctx, pause, p.retries.consoleUp, p.tryNow)
		} else {
			retry.Sleep(p.ctx, pause, p.adopted)
		}
	}
}

// beginPoll chooses the next query. It returns nil if the poller is stopped.
func (p *poller) beginPoll() *Query {
	m := p.mirror
	m.mu.Lock()
	defer m.mu.Unlock()
	if p.ctx.Err() != nil {
		return nil
	}
	p.isBusy = true
	p.audience = slices.Clone(p.feeds)

	q := &Query{Origin: FromHistory, StartedAt: time.Now(), Date: m.clock.Now(), Feeds: len(p.feeds)}
	q.Plan = p.window.Next(q.StartedAt, q.Date)
	q.Window = new(p.window)
	if q.Plan.Kind.IsRegular() && !p.hasNew {
		q.Origin = FromPoll
	}
	p.activity.NextTry = time.Time{}
	isTest := q.Plan.Kind == window.KindProbe || q.Plan.Kind == window.KindDate && p.resumed
	if !isTest {
		p.activity = Activity{Plan: q.Plan, IsFirst: !p.window.Position().Started}
	}
	return q
}

// poll runs the query. It returns the pause before the next one, and the item that ends the poll for the
// feeds, which is nil if the poll was cancelled.
func (p *poller) poll(q *Query) (time.Duration, Item) {
	m := p.mirror
	rows := newPolledRows(q)
	res, err := m.query(p.ctx, p.requestFor(q, rows))
	switch {
	case p.ctx.Err() != nil:
		return 0, nil
	case errors.Is(err, ErrBacklog):
		p.window.CancelLeap()
		return res.took, nil
	case err != nil:
		return p.onFailure(q.Plan, alert.AsFault(err), res.took)
	}

	polled := &Polled{Query: q, Response: res.Response, Newest: rows.newest}
	polled.Pause = p.onResponse(polled, rows, res.took)
	polled.Interval = p.cadence.interval
	polled.after = new(p.window)
	return polled.Pause, polled
}

// requestFor returns the request for a poll, whose rows it counts in rows.
func (p *poller) requestFor(q *Query, rows *polledRows) request {
	plan := q.Plan
	req := request{
		Query:     plan.Query,
		mustQueue: plan.Query.Open || p.cadence.catchUpDuration >= maxCatchUpWithoutQueuing,
		onRow:     rows.add,
		publish:   func(rows []*Row, bytes int) { p.push(&Rows{Query: q, Rows: rows, bytes: bytes}) },
		isFull:    p.isFull,
		drained:   p.drained,
	}
	// A web console must pass a test before its first use. Only a Provisional query may run while
	// that test is in progress. A probe (the empty query after a failed poll) is never Provisional.
	// Otherwise the probe could succeed on a console that fails the test, and the poll's failure
	// would be blamed on the poll's time range.
	req.Provisional = p.resumed && p.window.Progress().ReadUpTo == 0 && plan.Kind != window.KindProbe
	// A DateOnly query reads only the console's clock, and succeeds even if SCOM's database is
	// down. So it is not used at the first start or during an outage, when a success must prove
	// that the database is up.
	req.DateOnly = plan.Kind == window.KindDate && p.window.Position().Started && !p.retries.failing()
	return req
}

// push passes an item to the feeds of the running poll. The caller holds Mirror.mu.
func (p *poller) push(item Item) {
	for _, f := range p.audience {
		f.push(item)
	}
}

// isFull reports whether even the fastest feed has enough rows to take. The caller holds Mirror.mu.
func (p *poller) isFull() bool {
	hasRoom := func(f *Feed) bool { return f.polls.bytes < minQueuedBytes }
	return len(p.audience) > 0 && !slices.ContainsFunc(p.audience, hasRoom)
}

// onResponse moves the window past a response, completes polled, and returns the pause.
func (p *poller) onResponse(polled *Polled, rows *polledRows, took time.Duration) time.Duration {
	plan := polled.Plan
	resp := polled.Response
	// If SCOM's clock was set back, the range of this query may have started too late.
	if p.followClock(polled); polled.SetBackTo != 0 {
		return took
	}
	// A catch-up reads in slices, which are short time ranges. If the first slice finds no recent
	// changes, all the remaining time is read in one query, called a leap. The leap follows without a
	// pause, because the slice has brought nothing new.
	leapsNext := p.window.DecideLeap(plan, rows.newest, cmp.Or(resp.ServerDate, alert.MillisOf(polled.StartedAt)))
	polled.EndsOutage = len(plan.Query.IDs) == 0
	if polled.EndsOutage && p.awaitsMissingRows(resp) {
		if leapsNext {
			return 0
		}
		return max(p.mirror.cfg.MinCycle, time.Second, took)
	}

	p.window.OnResponse(plan, window.Response{
		Date:            resp.ServerDate,
		LocalTime:       alert.MillisOf(polled.StartedAt),
		FinishedAt:      time.Now(),
		Rows:            resp.Rows,
		Newest:          rows.newest,
		NewestSettled:   rows.newestSettled,
		NewestPlausible: rows.newestPlausible,
		OtherConsole:    resp.Console != p.retries.failedConsole,
	}, polled.StartedAt)
	if plan.Kind == window.KindProbe {
		p.onProbeSucceeded()
		return took // then the failed query is retried, or a smaller one
	}

	polled.IsComplete = true
	pause := p.pauseAfterPoll(plan, took, resp.Rows, rows.changes)
	if leapsNext {
		return 0
	}
	return pause
}

// followClock updates the estimate of SCOM's time, and sets the cursor back if it is ahead of that time.
func (p *poller) followClock(polled *Polled) {
	m := p.mirror
	resp := polled.Response
	m.clock.set(resp)
	polled.Ahead = resp.ServerDate.Sub(alert.MillisOf(time.Now().Add(-resp.Duration)))

	cursor := p.window.Position().Cursor
	polled.SetBackTo, polled.NeedsSweep = p.window.FollowClock(resp.ServerDate, polled.StartedAt, time.Now())
	if polled.NeedsSweep {
		m.store.noteGap()
	}
	if polled.SetBackTo != 0 {
		m.Log.Warn("the cursor was ahead of the console's clock, and is set back",
			"console", resp.Console, "from", cursor.String(), "to", polled.SetBackTo.String())
	}
}

// awaitsMissingRows reports whether a poll's response is incomplete, so that the poll must be repeated.
func (p *poller) awaitsMissingRows(resp alert.Response) bool {
	if p.hosts != nil && (p.hosts.Revision != resp.HostStatus.Revision || p.hosts.ListFault != resp.HostStatus.ListFault) {
		p.mirror.store.noteGap() // its rows may have other hosts now
	}
	p.hosts = &resp.HostStatus

	if p.missingGroups != resp.MissingGroups {
		p.missingGroups = resp.MissingGroups
		p.groupsChangedAt = time.Now()
	}
	awaitsGroups := p.missingGroups != "" && time.Since(p.groupsChangedAt) < missingGroupTimeout
	return awaitsGroups || resp.Incomplete
}

// endPoll passes on the poll's last item, unless that is nil, and lets the pollers merge.
func (p *poller) endPoll(item Item, pause time.Duration) {
	m := p.mirror
	m.mu.Lock()
	defer m.mu.Unlock()
	p.isBusy = false
	if item != nil {
		p.push(item)
	}

	polled, _ := item.(*Polled)
	if polled != nil && polled.EndsOutage && p.retries.failing() {
		p.retries.onRecovery()
		m.passes.afterOutage(m.cfg.PassDelay)
	}
	if p.retries.failing() {
		p.activity.NextTry = time.Now().Add(pause).UTC()
	}
	p.isCurrent = polled != nil && polled.IsComplete && polled.EndsOutage && p.window.Progress().UpToDate
	if p.isCurrent && p.ctx.Err() == nil {
		m.live = cmp.Or(m.live, p)
		p.hasNew = false
		p.polledAt = time.Now()
		p.cadence.catchUpDuration = 0
		p.activity.IsIdle = !polled.Plan.Kind.CatchingUp()
		retry.Wake(m.passes.changed)
		m.mergePollers()
	}
}

// ErrBacklog aborts a leap (one query for a long time range that seemed quiet) when that range
// turns out to contain many changes.
var ErrBacklog = errors.New("too many changes for one query")

// polledRows collects the facts about one poll's rows that the window and the cadence need.
type polledRows struct {
	plan         window.Plan
	maxPlausible alert.Millis // SCOM's time plus maxFutureSkew; zero while that time is unknown
	knownUpTo    alert.Millis // time of the newest row of earlier polls

	newest           alert.Millis // greatest LastModified
	newestPlausible  alert.Millis // greatest LastModified up to maxPlausible
	newestSettled    alert.Millis // greatest LastModified up to plan.SettledUpTo
	changes          int          // rows after knownUpTo
	rowsInQuietRange int          // rows in the time range that a leap expects to be quiet
}

func newPolledRows(q *Query) *polledRows {
	rows := &polledRows{plan: q.Plan, knownUpTo: q.Window.Progress().NewestPlausible}
	if q.Date != 0 {
		rows.maxPlausible = q.Date.Add(maxFutureSkew)
	}
	return rows
}

// add takes account of one row. It returns ErrBacklog if a leap has returned too many rows.
func (p *polledRows) add(a *alert.Alert) error {
	modified := alert.MillisOf(a.LastModified)
	p.newest = max(p.newest, modified)
	if p.maxPlausible == 0 || modified <= p.maxPlausible {
		p.newestPlausible = max(p.newestPlausible, modified)
	}
	if modified <= p.plan.SettledUpTo {
		p.newestSettled = max(p.newestSettled, modified)
	}
	if modified > p.knownUpTo {
		p.changes++
	}

	if p.plan.InQuietTime(modified) {
		p.rowsInQuietRange++
	}
	if p.rowsInQuietRange >= window.MaxQuietRows {
		return ErrBacklog
	}
	return nil
}
