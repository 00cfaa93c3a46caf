package summary

import (
	"iter"
	"maps"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

const (
	// gatherTime delays a storm's summary, so that the number in its title means something.
	gatherTime = 30 * time.Second
	// A summary is over once none of its alerts has opened or ended for this long. Ends count, because
	// the last servers would otherwise page in the middle of the recovery.
	stormCalm = 5 * time.Minute
	flapCalm  = 30 * time.Minute
)

// Summary stands for the alerts that it holds, its members.
type Summary struct {
	ledger.Summary
	members        map[alert.ID]member
	isMonitorAlert bool
	changedAt      alert.Millis // when a member last opened or ended
	// inherited is set while an earlier pipeline may have added members that this one has not read.
	inherited bool
	released  bool // it admits no more alerts, and its members are sent one by one

	modifiedAt  alert.Millis // the LastModified of its row
	repeats     int64        // the RepeatCount of its row
	hasRepeated bool         // a member's rule has failed again since the row was last made
}

// member is an open alert that a summary holds.
type member struct {
	label   string // its host and object
	repeats int64
	reading int // Tracker.reading when SCOM last returned it
}

// ID returns the summary's alert ID.
func (s *Summary) ID() alert.ID { return s.Number.ID() }

// Members yields the alerts that the summary holds.
func (s *Summary) Members() iter.Seq[alert.ID] { return maps.Keys(s.members) }

// Release ends the summary: its members are sent one by one, and then it is closed.
func (s *Summary) Release() { s.released = true }

// IsReleased reports whether the members are to be sent.
func (s *Summary) IsReleased() bool { return s.released }

// HasEnded reports whether the summary stands for nothing any more.
func (s *Summary) HasEnded() bool { return s.released && !s.inherited && len(s.members) == 0 }

// HasRepeatedSince reports whether a member's rule has failed again since the summary's last version.
func (s *Summary) HasRepeatedSince(last ledger.Last) bool {
	return s.hasRepeated || s.modifiedAt > last.LastModified
}

// IsDue reports whether the summary must be opened at the destination, if it is not open yet.
func (s *Summary) IsDue(now alert.Millis) bool {
	hasGathered := s.Held > 0 && !isWithin(s.BeganAt, now, gatherTime)
	return !s.released && (s.Flaps || hasGathered)
}

// admits reports whether a new alert of the summary's kind joins it.
func (s *Summary) admits(now alert.Millis) bool {
	stormLasts := now < s.AdmitsUntil && isWithin(s.AdmitsUntil, now, 2*StormWindow)
	return !s.released && (s.Flaps || stormLasts)
}

// fits reports whether the alert is of the summary's kind, which its severity may have changed.
func (s *Summary) fits(a *alert.Alert) bool {
	if s.Flaps {
		return s.Kind == flapKind(a)
	}
	return s.Kind == stormKind(a)
}

// isOver reports whether things are calm, and at most limit members would page.
func (s *Summary) isOver(now alert.Millis, limit int) bool {
	calm := stormCalm
	if s.Flaps {
		calm = flapCalm
	}
	if !s.isMonitorAlert { // a rule's open alert does not prove a fault, so it is never sent later
		limit = 0
	}
	return !s.inherited && len(s.members) <= limit && !isWithin(s.changedAt, now, calm)
}

// put adds a member, or updates it.
func (s *Summary) put(id alert.ID, m member) {
	s.members[id] = m
	s.Held = max(s.Held, len(s.members))
}

// remove takes out an alert that has ended or needs no summary any more. An inherited summary may
// have counted it without knowing its ID.
func (s *Summary) remove(id alert.ID, now alert.Millis) {
	delete(s.members, id)
	s.Held = max(s.Held-1, len(s.members))
	s.changedAt = now
}
