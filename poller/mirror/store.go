package mirror

import (
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"scomconnector/poller/alert"
)

// DefaultStoreBytes limits a Store to between 40,000 and 90,000 alerts, by the length of their texts.
const DefaultStoreBytes = 40 << 20

// missingRowAge is how long the Store keeps an alert that passes do not list, and that no poll has
// closed. The account may only have lost sight of it for a while.
const missingRowAge = 10 * time.Minute

// Store is a cache of the open alerts, with a size limit. It is safe for concurrent use.
//
// Queries overlap, a web console may lag, and SCOM's clock may go back. So of two rows of an alert, it
// keeps the one whose query began later, and not the one with the later LastModified.
type Store struct {
	maxBytes int

	mu     sync.Mutex
	slots  []slot // a row keeps its index, so that a sweep can walk through them while they change
	index  map[alert.ID]int32
	free   []int32 // indexes of the empty slots
	bytes  int
	victim int // the slots before this index were searched for a row that is not Critical
	sample int // index of the slot that displaceOlder has looked at last

	lastQuery queryNumber
	running   []queryNumber // oldest first
	// closed has the queries that have closed alerts, for as long as an earlier query is running.
	closed map[alert.ID]queryNumber

	listedBy queryNumber            // first query of the last complete pass; zero if the Store may have gaps
	missing  map[alert.ID]time.Time // since when passes have not listed these stored alerts
	// The last query that began before some gap arose: of unknown rows, and of a row that did not fit.
	// Only a pass that begins later fills the gap.
	gap, overflow queryNumber
}

// queryNumber counts the queries in the order of their start.
type queryNumber uint64

type slot struct {
	row   *Row // nil if the slot is empty
	query queryNumber
	// lastModified is the row's. A search for a row to displace then need not load each row from memory.
	lastModified alert.Millis
}

// Coverage says which open alerts a Store is sure to have. An incomplete Store never means that no
// other alert is open.
type Coverage uint8

// The coverages, from the least to the most.
const (
	CoversSome     Coverage = iota
	CoversCritical          // others have not fitted. If Critical alerts alone fill the Store, it has the newer ones
	CoversAll
)

func newStore(maxBytes int) *Store {
	return &Store{maxBytes: maxBytes, index: map[alert.ID]int32{}, closed: map[alert.ID]queryNumber{}}
}

// OpenRows returns the rows in the Store. Their InMaintenance may date from the last pass. The coverage is
// CoversSome unless polls are up to date.
func (m *Mirror) OpenRows() (iter.Seq[*Row], Coverage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	coverage := CoversSome
	if m.isCurrent() {
		coverage = m.store.coverage()
	}
	return func(yield func(*Row) bool) {
		for rows, next := m.store.chunk(0); len(rows) > 0; rows, next = m.store.chunk(next) {
			for _, r := range rows {
				if !yield(r) {
					return
				}
			}
		}
	}, coverage
}

// OpenAlerts is like OpenRows, but unpacks them. Each alert is valid until the next.
func (m *Mirror) OpenAlerts() (iter.Seq[*alert.Alert], Coverage) {
	rows, coverage := m.OpenRows()
	return func(yield func(*alert.Alert) bool) {
		var a alert.Alert
		for r := range rows {
			if !yield(r.Unpack(&a).Alert) {
				return
			}
		}
	}, coverage
}

// OpenRow returns an alert's row in the Store, or nil.
func (m *Mirror) OpenRow(id alert.ID) *Row {
	m.store.mu.Lock()
	defer m.store.mu.Unlock()
	if i, isStored := m.store.index[id]; isStored {
		return m.store.slots[i].row
	}
	return nil
}

// DistrustStore makes sweeps read SCOM, until a pass has renewed the Store.
func (m *Mirror) DistrustStore() { m.store.noteGap() }

func (s *Store) coverage() Coverage {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.maxBytes == 0, s.listedBy <= s.gap, len(s.missing) > 0:
		return CoversSome
	case s.listedBy <= s.overflow:
		return CoversCritical
	}
	return CoversAll
}

// chunk returns the next rows from this index on, and the index after them.
func (s *Store) chunk(from int) (rows []*Row, next int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	rows = make([]*Row, 0, maxChunkRows)
	for next = from; next < len(s.slots) && len(rows) < maxChunkRows; next++ {
		if r := s.slots[next].row; r != nil {
			rows = append(rows, r)
		}
	}
	return rows, next
}

// beginQuery returns the number for a query's rows. The caller must call endQuery.
func (s *Store) beginQuery() queryNumber {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastQuery++
	s.running = append(s.running, s.lastQuery)
	return s.lastQuery
}

func (s *Store) endQuery(query queryNumber) {
	s.mu.Lock()
	defer s.mu.Unlock()
	wasOldest := s.running[0] == query
	s.running = slices.DeleteFunc(s.running, func(other queryNumber) bool { return other == query })
	if wasOldest {
		maps.DeleteFunc(s.closed, func(_ alert.ID, closer queryNumber) bool { return !s.isOvertaking(closer) })
	}
}

// isOvertaking reports whether an earlier query is still running.
func (s *Store) isOvertaking(query queryNumber) bool {
	return len(s.running) > 0 && s.running[0] < query
}

// put stores the open alerts among a query's rows, and removes the closed ones.
func (s *Store) put(rows []*Row, query queryNumber) {
	if s.maxBytes == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range rows {
		i, isStored := s.index[r.ID]
		isOutdated := s.closed[r.ID] > query || isStored && s.slots[i].query > query
		if r.isUndecodable() || isOutdated {
			continue
		}

		delete(s.missing, r.ID)
		switch {
		case r.State == alert.StateClosed:
			if isStored {
				s.remove(i)
			}
			if s.isOvertaking(query) {
				s.closed[r.ID] = query
			}
		case isStored && s.slots[i].row.checksum == r.checksum:
			s.slots[i].query = query
		default:
			s.set(slot{row: r, query: query, lastModified: r.LastModified})
		}
	}
}

// set stores a row in place of its alert's last one. If it does not fit, only a Critical row stays,
// and displaces others.
func (s *Store) set(next slot) {
	r := next.row
	i, isStored := s.index[r.ID]
	if isStored {
		s.bytes -= s.slots[i].row.size()
		s.slots[i] = slot{} // so that it is not displaced
	}
	fits := s.makeRoom(r)

	switch {
	case !fits && isStored:
		delete(s.index, r.ID)
		s.free = append(s.free, i)
		return
	case !fits:
		return
	case isStored:
	case len(s.free) > 0:
		i = s.free[len(s.free)-1]
		s.free = s.free[:len(s.free)-1]
	default:
		i = int32(len(s.slots))
		s.slots = append(s.slots, slot{})
	}
	s.index[r.ID] = i
	s.slots[i] = next
	s.bytes += r.size()
	if r.severity != alert.Error {
		s.victim = min(s.victim, int(i))
	}
}

// makeRoom displaces rows until r fits, and reports whether it does.
func (s *Store) makeRoom(r *Row) bool {
	for s.bytes+r.size() > s.maxBytes {
		s.overflow = s.lastQuery
		if r.severity != alert.Error || s.bytes == 0 {
			return false
		}
		if !s.displaceOne() && !s.displaceOlder(r) {
			return false
		}
	}
	return true
}

// displaceOne removes a row that is not Critical, and reports whether there was one.
func (s *Store) displaceOne() bool {
	for ; s.victim < len(s.slots); s.victim++ {
		if r := s.slots[s.victim].row; r != nil && r.severity != alert.Error {
			s.remove(int32(s.victim))
			return true
		}
	}
	return false
}

// displaceOlder removes the oldest of the next few rows if it is older than r, and reports whether it
// was. A search of all rows would make a pass quadratic.
func (s *Store) displaceOlder(r *Row) bool {
	const sampleSize = 4
	oldest := -1
	for compared := 0; compared < sampleSize; { // makeRoom has checked that not all slots are empty
		s.sample = (s.sample + 1) % len(s.slots)
		other := &s.slots[s.sample]
		if other.row == nil {
			continue
		}
		if oldest < 0 || other.lastModified < s.slots[oldest].lastModified {
			oldest = s.sample
		}
		compared++
	}

	isOlder := s.slots[oldest].lastModified < r.LastModified
	if isOlder {
		s.remove(int32(oldest))
	}
	return isOlder
}

func (s *Store) remove(i int32) {
	r := s.slots[i].row
	s.bytes -= r.size()
	delete(s.index, r.ID)
	delete(s.missing, r.ID)
	s.slots[i] = slot{}
	s.free = append(s.free, i)
}

// noteGap notes that rows may be missing or wrong until the next pass.
func (s *Store) noteGap() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gap = s.lastQuery
}

// finishPass notes that the queries from first on have listed all open alerts.
func (s *Store) finishPass(first queryNumber) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listedBy = first
	missedBefore := s.missing
	s.missing = map[alert.ID]time.Time{}
	for i, stored := range s.slots {
		if stored.row == nil || stored.query >= first {
			continue
		}
		switch since, wasMissing := missedBefore[stored.row.ID]; {
		case !wasMissing:
			s.missing[stored.row.ID] = time.Now()
		case time.Since(since) < missingRowAge:
			s.missing[stored.row.ID] = since
		default:
			s.remove(int32(i))
		}
	}
}

func (s *Store) hasMissingRows() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.missing) > 0
}
