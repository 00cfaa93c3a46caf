package summary

import (
	"iter"
	"maps"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

const (
	// gatherTime delays a storm's summary, so that the number in its title means something. It is also
	// the least time between two triggers of a summary.
	gatherTime = 30 * time.Second
	// A summary is over once none of its alerts has opened or ended for this long. Ends count, because
	// the last servers would otherwise page in the middle of the recovery.
	stormCalm = 5 * time.Minute
	flapCalm  = 30 * time.Minute
)

// Summary stands for the alerts that it holds, its members.
type Summary struct {
	ledger.Summary
	heading     *alert.Alert // the decoded TemplateJSON
	members     map[alert.ID]member
	changedAt   alert.Millis // when a member last opened or ended
	triggeredAt alert.Millis // when it was last sent as open
	// inherited is set while an earlier pipeline may have added members that this one has not read.
	inherited bool
	// unproven is set while only an earlier storm suggests that this is one. If it is still set when
	// the summary is due, the summary is released, and its members are judged anew.
	unproven bool
	released bool // it admits no more alerts, and its members are sent one by one
}

// member is an open alert that a summary holds.
type member struct {
	label   string // its host and object
	repeat  alert.Repeat
	reading int // Tracker.reading when SCOM last returned it

	withheld      bool // it would not be sent now, for example because of a mute
	needsReminder bool // it would get reminders, if it had been sent
	acknowledged  bool
}

func newSummary(record ledger.Summary) *Summary {
	s := &Summary{Summary: record, members: map[alert.ID]member{}}
	s.heading = s.Heading()
	return s
}

// ID returns the summary's alert ID.
func (s *Summary) ID() alert.ID { return s.Number.ID() }

// Members yields the alerts that the summary holds.
func (s *Summary) Members() iter.Seq[alert.ID] { return maps.Keys(s.members) }

func (s *Summary) hasMember(matches func(member) bool) bool {
	for _, m := range s.members {
		if matches(m) {
			return true
		}
	}
	return false
}

// Release ends the summary: its members are sent one by one, and then it is closed.
func (s *Summary) Release() { s.released = true }

// IsReleased reports whether the members are to be sent.
func (s *Summary) IsReleased() bool { return s.released }

// HasEnded reports whether the summary stands for nothing any more.
func (s *Summary) HasEnded() bool { return s.released && !s.inherited && len(s.members) == 0 }

// wasSent reports whether people are told of the members, or are about to be.
func (s *Summary) wasSent() bool { return s.Flaps || s.HeldAtOpening > 0 }

// IsWanted reports whether the summary may page, because one of its members would.
func (s *Summary) IsWanted() bool {
	if len(s.members) == 0 {
		return s.Flaps || s.Held > 0 // an inherited summary may not know its members yet
	}
	return s.hasMember(func(m member) bool { return !m.withheld || m.needsReminder })
}

// NeedsReminder reports whether one of the members would get reminders.
func (s *Summary) NeedsReminder() bool {
	return s.hasMember(func(m member) bool { return m.needsReminder })
}

// IsDue reports whether the summary must be opened at the destination, if it is not open yet.
func (s *Summary) IsDue(now alert.Millis) bool {
	return !s.released && !s.gathers(now) && s.IsWanted()
}

func (s *Summary) gathers(now alert.Millis) bool {
	return !s.Flaps && isWithin(s.BeganAt, now, gatherTime)
}

// IsDueAgain reports whether the summary must be sent again, although it is open at the destination.
func (s *Summary) IsDueAgain(now alert.Millis) bool {
	return s.HasNews && !s.released && !isWithin(s.triggeredAt, now, gatherTime) && s.IsWanted()
}

// admits reports whether a new alert of the summary's kind joins it.
func (s *Summary) admits(now alert.Millis) bool {
	stormLasts := now < s.AdmitsUntil && isWithin(s.AdmitsUntil, now, 2*StormWindow)
	return !s.released && (s.Flaps || stormLasts)
}

// keeps reports whether a member may stay. It is judged anew if its urgency has changed.
func (s *Summary) keeps(a *alert.Alert) bool {
	wasNoStorm := s.unproven && s.released
	return !wasNoStorm && a.Severity == s.heading.Severity && a.Priority == s.heading.Priority
}

// isOver reports whether things are calm, and at most limit members would page.
func (s *Summary) isOver(now alert.Millis, limit int) bool {
	calm := stormCalm
	if s.Flaps {
		calm = flapCalm
	}
	if !s.heading.IsMonitorAlert { // a rule's open alert does not prove a fault, so it is never sent later
		limit = 0
	}
	return !s.inherited && len(s.members) <= limit && !isWithin(s.changedAt, now, calm)
}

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
