package state

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Record is a small fact of any kind. This package does not read its JSON, so a new kind of fact needs
// only a new Table, and no new kind of command.
type Record struct {
	Table, Key string
	Version    uint64 // counts the record's changes
	JSON       string // empty once the record is removed
}

// SetRecord adds, changes or removes a record. It is rejected with ErrStale unless IfVersion is the
// record's version, or 0 for a new record.
//
// An empty JSON removes the record, whatever its version. That is final: the key stays stored and
// cannot be used again. So when the two sides of a pair merge, a removal wins in either order.
type SetRecord struct {
	Table, Key string
	IfVersion  uint64
	JSON       string
}

// recordList is sorted by table and key, and has at most maxRecords entries. It is copied on write.
type recordList []Record

// Records returns the records of a table that are not removed, sorted by key.
func (s *State) Records(table string) (records []Record) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, r := range s.records {
		if r.Table == table && !r.isRemoved() {
			records = append(records, r)
		}
	}
	return records
}

func (r Record) isRemoved() bool { return r.JSON == "" }

func (r Record) part() Part { return Part{Kind: PartRecord, Name: r.Table + "/" + r.Key} }

func (rs recordList) find(table, key string) (int, bool) {
	return slices.BinarySearchFunc(rs, Record{Table: table, Key: key}, func(a, b Record) int {
		return cmp.Or(strings.Compare(a.Table, b.Table), strings.Compare(a.Key, b.Key))
	})
}

func (rs *recordList) set(op SetRecord) (Result, Parts) {
	var old Record
	i, known := rs.find(op.Table, op.Key)
	if known {
		old = (*rs)[i]
	}
	next := Record{Table: op.Table, Key: op.Key, Version: old.Version + 1, JSON: op.JSON}
	wasRemoved := known && old.isRemoved()
	switch {
	case next.isRemoved() && wasRemoved:
		return Result{}, nil
	case !next.isRemoved() && (wasRemoved || op.IfVersion != old.Version):
		return reject(ErrStale)
	}

	parts := []Part{next.part()}
	if !known && len(*rs) >= maxRecords {
		forgotten := slices.IndexFunc(*rs, Record.isRemoved)
		if forgotten < 0 {
			return reject(ErrFull)
		}
		parts = append(parts, (*rs)[forgotten].part())
		*rs = slices.Delete(slices.Clone(*rs), forgotten, forgotten+1)
	}
	rs.put(next)
	return Result{}, partsOf(parts...)
}

func (rs *recordList) put(r Record) {
	i, known := rs.find(r.Table, r.Key)
	later := (*rs)[i:]
	if known {
		later = later[1:]
	}
	*rs = slices.Concat((*rs)[:i], recordList{r}, later)
}

// addRecords hands over all records, including the removed ones.
func (m *merger) addRecords() {
	m.state.mu.RLock()
	defer m.state.mu.RUnlock()
	for _, r := range m.state.records {
		m.add(SetRecord{Table: r.Table, Key: r.Key, JSON: r.JSON})
	}
}

// adapt drops a yielding side's record if this side has its own, unless the op removes it.
func (rs recordList) adapt(op SetRecord) Op {
	if _, known := rs.find(op.Table, op.Key); known && op.JSON != "" {
		return nil
	}
	return op
}

func validateRecord(op *SetRecord) error {
	if len(op.JSON) > maxRecordBytes {
		return fmt.Errorf("a record of %d bytes is more than the %d it may have", len(op.JSON), maxRecordBytes)
	}
	if strings.Contains(op.Table, "/") {
		return errors.New("the name of a table must not have a slash")
	}
	return errors.Join(checkName("table", op.Table), checkName("key", op.Key))
}

func (f *codec) setRecord(x *SetRecord) {
	f.string(&x.Table, &x.Key, &x.JSON)
	f.number(&x.IfVersion)
}

func (f *codec) record(x *Record) {
	f.string(&x.Table, &x.Key, &x.JSON)
	f.number(&x.Version)
}

func listRecords(s *State) (out []Part) {
	for _, r := range s.records {
		out = append(out, r.part())
	}
	return out
}

func (rs recordList) findPart(p Part) (int, bool) {
	table, key, _ := strings.Cut(p.Name, "/")
	return rs.find(table, key)
}

func findRecord(s *State, p Part) *Record {
	i, known := s.records.findPart(p)
	if !known {
		return nil
	}
	return &s.records[i]
}

func putRecord(s *State, p Part, _ uint64, r Record) error {
	if r.part() != p {
		return errRecord
	}
	s.records.put(r)
	return nil
}

func removeRecord(s *State, p Part) {
	if i, known := s.records.findPart(p); known {
		s.records = slices.Concat(s.records[:i], s.records[i+1:])
	}
}
