package pipeline

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// usage is the load on a fakeSCOM.
type usage struct {
	queries, rows int
	busy          time.Duration // the sum over all queries
	longAtOnce    int           // the most queries for all open alerts at a time
}

// meter measures the usage.
type meter struct {
	mu   sync.Mutex
	used usage
	long int
}

// query counts a query from now until end is called.
func (m *meter) query(q alert.Query, rows *int) (end func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	began := time.Now()
	m.long += boolInt(q.Open)
	m.used.longAtOnce = max(m.used.longAtOnce, m.long)
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.long -= boolInt(q.Open)
		m.used.queries++
		m.used.rows += *rows
		m.used.busy += time.Since(began)
	}
}

// take returns the usage since the last call.
func (m *meter) take() usage {
	m.mu.Lock()
	defer m.mu.Unlock()
	used := m.used
	m.used = usage{}
	return used
}

// site is several pipelines that read one SCOM.
type site struct {
	*rig   // the first
	all    []*rig
	common Shared
	raised map[alert.ID]time.Time
}

func newSite(t *testing.T, pipelines int) *site {
	s := &site{raised: map[alert.ID]time.Time{}}
	s.rig = newRig(t, nil)
	s.scom.perPoll = 20 * time.Millisecond
	s.all = []*rig{s.rig}
	for range pipelines - 1 {
		s.add()
	}
	s.shared = &s.common
	return s
}

// add makes a pipeline that has not begun.
func (s *site) add() *rig {
	r := newRig(s.t, func(c *Config) { c.Name = fmt.Sprint("other", len(s.all)) })
	r.scom, r.shared, r.mirrors = s.scom, &s.common, s.mirrors
	s.all = append(s.all, r)
	return r
}

// apart gives each pipeline a selection of its own.
func (s *site) apart() {
	for _, r := range s.all {
		r.selects = r.cfg.Name
	}
}

func (s *site) each(do func(*rig)) {
	for _, r := range s.all {
		do(r)
	}
}

// raise makes n new alerts now.
func (s *site) raise(n int) {
	for range n {
		s.raised[s.scom.set(len(s.raised), 0, 0).ID] = time.Now()
	}
}

// old makes n alerts that have been open for hours.
func (s *site) old(n int) {
	for i := range n {
		s.raised[s.scom.setAt(len(s.raised), 0, time.Now().Add(-5*time.Hour+time.Duration(i)*time.Second), 0).ID] = time.Time{}
	}
}

// flow raises 40 alerts a minute for so long.
func (s *site) flow(d time.Duration) {
	const every = 1500 * time.Millisecond
	for range d / every {
		s.raise(1)
		s.pass(every)
	}
}

// delays are those of the alerts that were raised from then on and that r has taken, the shortest first.
func (s *site) delays(r *rig, since time.Time) []time.Duration {
	var all []time.Duration
	for _, x := range r.lam.taken() {
		if at := s.raised[x.v.ID]; !at.Before(since) {
			all = append(all, x.at.Sub(at))
		}
	}
	if len(all) == 0 {
		s.t.Fatalf("%s has taken no new alert", r.cfg.Name)
	}
	slices.Sort(all)
	return all
}

// finish checks that every destination has every alert, once.
func (s *site) finish() {
	s.t.Helper()
	s.pass(2 * time.Minute)
	for _, r := range s.all {
		r.delivered()
		if n := r.repeated(); n > 0 {
			s.t.Errorf("%s got %d changes twice", r.cfg.Name, n)
		}
		r.end()
	}
}
