package poller

import (
	"context"
	"slices"
	"time"

	"scomconnector/poller/window"
)

// How long a query waits for other pipelines that may want the same answer. It goes on as soon as none is missing.
const (
	// gatherTime is for those that their destination may hold up.
	gatherTime = 50 * time.Millisecond
	// gatherLong is the same before a long read, which is worth more.
	gatherLong = 250 * time.Millisecond
	// gatherReady is for those that need nothing but a processor to come. A busy machine must not multiply the load on SCOM.
	gatherReady = time.Second
)

// Sharing says with which other pipelines one reads SCOM. With the zero value it reads alone.
type Sharing struct {
	Budget *Budget
	// Selection is equal for pipelines whose Sources give the same answers, so that one Source can read for all of them.
	Selection string
	// Pipelines is how many have that Selection, so that the first one to start waits for the others.
	Pipelines int
	// Prepare is called before the pipeline takes an answer from another pipeline's Source. Its error counts as the query's. It may be nil.
	Prepare func(ctx context.Context) error
}

// share holds the pipelines of one Selection.
//
// Each of them keeps its own position and chooses its own queries, so sharing can cost time, but never an alert: a member gets the whole
// answer to its query or an error, as from a Source (round.go). What the share adds is timing. Members that are up to date meet before each
// query, and agree on its kind; so their queries come at the same moment and are alike.
type share struct {
	members   []*member
	meeting   *meeting      // nil: none
	summons   chan struct{} // closed while there is a meeting
	gathering []*round      // not begun, so that others can join
}

// member is one pipeline in its share.
type member struct {
	budget *Budget
	share  *share
	p      *Pipeline
	queue  *queue

	inStep   bool // up to date: it is summoned to meetings, and they wait for it
	resting  bool // it is in step, and waits for nothing but the summons
	expected bool // it was at a meeting, and its query is still to come
	asking   bool
	long     bool // of its last request
	quorum   int  // of its next round
	charges  [lanes]charge
	// batchSize changes only while the reader waits for a round to begin, so it reads this without the lock.
	batchSize batchSize
}

// agenda is what the members at a meeting do next: all that any of them needs.
type agenda struct {
	depth     window.Depth
	beginPass bool      // a reconcile begins
	continues bool      // a reconcile that is under way asks its next query
	at        time.Time // when the meeting ended; zero: there was none
}

type meeting struct {
	opened  time.Time
	present []*member
	agenda  agenda
	over    chan struct{}
}

func newMember(p *Pipeline, q *queue) *member {
	b := p.sharing.Budget
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.shares[p.sharing.Selection]
	if s == nil {
		if b.shares == nil {
			b.shares = map[string]*share{}
		}
		s = &share{summons: make(chan struct{})}
		b.shares[p.sharing.Selection] = s
	}
	m := &member{budget: b, share: s, p: p, queue: q, quorum: p.sharing.Pipelines, batchSize: unshared}
	s.members = append(s.members, m)
	return m
}

func (m *member) leave() {
	b, s := m.budget, m.share
	b.mu.Lock()
	defer b.mu.Unlock()
	s.members = slices.DeleteFunc(s.members, func(other *member) bool { return other == m })
	if len(s.members) == 0 {
		delete(b.shares, m.p.sharing.Selection)
	}
	s.proceed(b)
}

// setInStep says whether the member takes part in the meetings. If so, it returns a channel that is closed for the next one.
func (m *member) setInStep(inStep bool) (summons <-chan struct{}) {
	m.budget.mu.Lock()
	defer m.budget.mu.Unlock()
	m.expected, m.resting = false, inStep
	if m.inStep = inStep; inStep {
		summons = m.share.summons
	} else {
		m.charges[laneNew] = charge{}
	}
	m.share.proceed(m.budget)
	return summons
}

// meet summons the other members that are in step, waits briefly for them, and returns what all have agreed on.
func (m *member) meet(ctx context.Context, wish agenda) agenda {
	b, s := m.budget, m.share
	b.mu.Lock()
	if s.meeting == nil {
		s.meeting = &meeting{opened: time.Now(), over: make(chan struct{})}
		close(s.summons)
	}
	here := s.meeting
	a := &here.agenda
	a.depth, a.beginPass, a.continues = max(a.depth, wish.depth), a.beginPass || wish.beginPass, a.continues || wish.continues
	m.inStep, m.resting, here.present = true, false, append(here.present, m)
	s.proceed(b)
	b.mu.Unlock()

	b.await(ctx, here.over, func() {
		ready := slices.ContainsFunc(s.members, func(m *member) bool { return m.resting })
		if s.meeting == here && (!ready || time.Since(here.opened) >= gatherReady) {
			s.endMeeting()
		}
	})
	b.mu.Lock()
	defer b.mu.Unlock()
	return here.agenda
}

// await waits until done is closed, and calls impatient under the lock after each gatherTime. False: ctx has ended.
func (b *Budget) await(ctx context.Context, done <-chan struct{}, impatient func()) bool {
	tick := time.NewTicker(gatherTime)
	defer tick.Stop()
	for {
		select {
		case <-done:
			return true
		case <-ctx.Done():
			return false
		case <-tick.C:
			b.mu.Lock()
			impatient()
			b.mu.Unlock()
		}
	}
}

// proceed ends the meeting, and begins the rounds, that have nobody left to wait for.
func (s *share) proceed(b *Budget) {
	if s.meeting != nil && !slices.ContainsFunc(s.members, func(m *member) bool { return m.inStep && !slices.Contains(s.meeting.present, m) }) {
		s.endMeeting()
	}
	for _, rd := range slices.Clone(s.gathering) {
		if len(s.members) >= rd.quorum && !slices.ContainsFunc(s.members, rd.awaits) {
			rd.begin(b)
		}
	}
}

// endMeeting goes on without the absent members. They are not waited for again until they have caught up.
func (s *share) endMeeting() {
	for _, m := range s.members {
		m.expected = slices.Contains(s.meeting.present, m)
		if m.inStep = m.expected; !m.inStep {
			m.charges[laneNew] = charge{}
		}
	}
	s.meeting.agenda.at = time.Now()
	close(s.meeting.over)
	s.meeting, s.summons = nil, make(chan struct{})
}
