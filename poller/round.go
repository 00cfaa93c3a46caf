package poller

import (
	"context"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// likeness says how much wider than its own a member lets a shared query be.
type likeness uint8

const (
	// identical is for a member that looks for the size of query which SCOM can answer.
	identical likeness = iota
	// similar allows bounds that differ by nearBounds. A pipeline that is further behind would make the query long for all.
	similar
	// recent joins any two polls: both members have just read up to the present, so that only the overlap differs.
	recent
)

const nearBounds = time.Minute

// request is a member's query, and how it may be asked.
type request struct {
	q        alert.Query
	likeness likeness
	lane     lane
	long     bool // it waits until the Budget has room
}

// turn describes how a request was served.
type turn struct {
	round   uint64
	members []*member     // who shared the query; read only
	took    time.Duration // of SCOM's time: without waits for destinations
	ended   time.Time     // when the last row had come
	random  float64       // in [0,1), the same for all members, so that they also retry together
}

// round is one query to SCOM, for one or more members.
type round struct {
	request // q covers those of all riders
	share   *share
	met     bool     // it follows a meeting
	inStep  bool     // of the member that opened it
	quorum  int      // members that the share is about to have
	riders  []*rider // fixed once it has begun
	opened  time.Time
	begun   chan struct{}
	turn    turn
	fanOut  *fanOut // nil: the only rider asks by itself
}

// rider is a member's part in a round.
type rider struct {
	*member
	own alert.Query
	spool
}

// ask is Source.Poll, shared with the other members that ask for about the same at this moment. blocked returns how long row has waited for
// the destination.
func (m *member) ask(ctx context.Context, req request, row func(alert.Row) error, blocked func() time.Duration) (alert.Answer, turn, error) {
	rd, me := m.board(req)
	defer m.alight(rd, me)
	begun := m.budget.await(ctx, rd.begun, func() {
		if time.Since(rd.opened) >= rd.patience() {
			rd.begin(m.budget)
		} else {
			rd.share.proceed(m.budget)
		}
	})
	if !begun {
		return alert.Answer{}, turn{ended: time.Now()}, ctx.Err()
	}
	if rd.fanOut != nil {
		return rd.fanOut.follow(ctx, me, row)
	}
	began := time.Now()
	answer, err := m.p.source.Poll(ctx, rd.q, row)
	t := rd.turn
	t.ended = time.Now()
	t.took = max(t.ended.Sub(began)-blocked(), 0)
	m.p.metrics.polled(m.p.cfg.Stream, outcome(ctx, err), t.took)
	return answer, t, err
}

// board joins a round that fits the request, or opens one.
func (m *member) board(req request) (*round, *rider) {
	b, s := m.budget, m.share
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.IndexFunc(s.gathering, func(rd *round) bool { return rd.fits(req) })
	if i < 0 {
		i = len(s.gathering)
		s.gathering = append(s.gathering, &round{
			request: req, share: s, met: m.expected, inStep: m.inStep, quorum: m.quorum, opened: time.Now(), begun: make(chan struct{}),
		})
	}
	rd, me := s.gathering[i], &rider{member: m, own: req.q}
	rd.q.From, rd.q.To, rd.q.Slow = min(rd.q.From, req.q.From), max(rd.q.To, req.q.To), rd.q.Slow || req.q.Slow
	rd.riders = append(rd.riders, me)
	m.asking, m.long, m.resting, m.expected, m.quorum = true, req.long, false, false, 0
	s.proceed(b)
	return rd, me
}

// fits reports whether one query can serve the request and the riders so far.
func (rd *round) fits(req request) bool {
	a, b := rd.q, req.q
	switch {
	case rd.likeness != req.likeness, rd.lane != req.lane, rd.long != req.long,
		a.InGroups != b.InGroups, a.Open != b.Open, a.OpenOr != b.OpenOr, !slices.Equal(a.IDs, b.IDs),
		(a.From == 0) != (b.From == 0), (a.To == 0) != (b.To == 0):
		return false
	case req.likeness == identical:
		return a.From == b.From && a.To == b.To
	case req.likeness == similar:
		return a.From.Sub(b.From).Abs() <= nearBounds && a.To.Sub(b.To).Abs() <= nearBounds
	}
	return true
}

// awaits reports whether m may be about to join. Members that are behind have no meetings, but those that began together stay in step.
func (rd *round) awaits(m *member) bool {
	if rd.inStep {
		return rd.met && m.expected
	}
	return !m.inStep && (!m.asking || rd.long && !m.long)
}

// patience is how long the round waits for missing members.
func (rd *round) patience() time.Duration {
	switch {
	case rd.met:
		return gatherReady
	case rd.long:
		return gatherLong
	}
	return gatherTime
}

// begin closes the round to further members and has SCOM asked, unless it must wait for room or has begun already.
func (rd *round) begin(b *Budget) {
	i := slices.Index(rd.share.gathering, rd)
	if i < 0 || rd.long && !b.hasRoomLocked() {
		return
	}
	rd.share.gathering = slices.Delete(rd.share.gathering, i, i+1)
	b.rounds++
	rd.turn = turn{round: b.rounds, random: rd.riders[0].p.rand()}
	size := b.batchSizeIn(rd)
	for _, r := range rd.riders {
		rd.turn.members, r.batchSize = append(rd.turn.members, r.member), size
	}
	if rd.lane == laneBacklog && rd.q.Slow {
		b.backlog = append(b.backlog, rd)
	}
	if len(rd.riders) > 1 {
		rd.fanOut = startFanOut(b, rd)
	} else {
		rd.q = rd.riders[0].own // others may have widened it, and left
	}
	close(rd.begun)
}

// finish says that SCOM has ended its answer.
func (b *Budget) finish(rd *round) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.backlog = slices.DeleteFunc(b.backlog, func(other *round) bool { return other == rd })
}

// alight ends a rider's part, however far the round is.
func (m *member) alight(rd *round, me *rider) {
	b, s := m.budget, m.share
	b.mu.Lock()
	m.asking = false
	if i := slices.Index(s.gathering, rd); i >= 0 {
		if rd.riders = slices.DeleteFunc(rd.riders, func(r *rider) bool { return r == me }); len(rd.riders) == 0 {
			s.gathering = slices.Delete(s.gathering, i, i+1)
		}
		b.mu.Unlock()
		return
	}
	b.mu.Unlock()
	if rd.fanOut != nil {
		rd.fanOut.leave(me)
		return
	}
	b.finish(rd)
}

// waitsForDestinations reports whether the answer is held up on our side.
func (rd *round) waitsForDestinations() bool {
	if rd.fanOut != nil {
		return rd.fanOut.waiting.Load()
	}
	return rd.riders[0].p.board.queueFull.Load()
}
