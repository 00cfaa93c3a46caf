package summary

import (
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/ledger"
)

// The stored summaries of a destination must fit twice into one command of the cluster. These limits
// leave room for about 50 of flapping and 20 more of storms. Beyond them, alerts are sent one by one.
const (
	maxStoredBytes      = 24 << 10
	maxBytesForFlapping = 18 << 10
	fixedBytes          = 48 // of a stored summary, without its texts
)

// Config holds the settings of a Tracker.
type Config struct {
	Destination string
	// Limit is how many alerts of one kind are sent within StormWindow. Zero turns all summaries off.
	Limit  int
	Policy *decide.Policy
	// Label returns the text by which a summary names one of its members. It may be nil.
	Label func(*alert.Alert) string
	// Route returns the alert.Alert.Route of a summary that would hold the alert. It may be nil.
	Route func(*alert.Alert) string
}

// Tracker holds the summaries of one destination. It is not safe for concurrent use.
type Tracker struct {
	Config
	counts    counts
	summaries []*Summary // oldest first
	reading   int        // how many readings of all open alerts have begun
}

// NewTracker returns a tracker that continues the stored summaries.
func NewTracker(cfg Config, stored []ledger.Summary) *Tracker {
	t := &Tracker{Config: cfg, counts: newCounts()}
	for _, record := range stored {
		s := newSummary(record)
		s.inherited = true
		s.released = cfg.Limit == 0
		t.summaries = append(t.summaries, s)
	}
	return t
}

// All returns the summaries, oldest first. The list must not be changed.
func (t *Tracker) All() []*Summary { return t.summaries }

// Stored returns what must survive a restart.
func (t *Tracker) Stored() (stored []ledger.Summary) {
	for _, s := range t.summaries {
		stored = append(stored, s.Summary)
	}
	return stored
}

// Find returns the summary with this ID, or nil.
func (t *Tracker) Find(id alert.ID) *Summary {
	if !id.IsSummary() { // this is called for each row
		return nil
	}
	found, _ := lists.Find(t.summaries, func(s *Summary) bool { return s.ID() == id })
	return found
}

// Forget drops a summary that HasEnded, and that the destination does not have.
func (t *Tracker) Forget(ended *Summary) {
	t.summaries = lists.Filter(t.summaries, func(s *Summary) bool { return s != ended })
}

// Advance releases the summaries that are over. All changes up to now must have been decided.
func (t *Tracker) Advance(now alert.Millis) {
	t.counts.sweep(now)
	for _, s := range t.summaries {
		wasNoStorm := s.unproven && !s.gathers(now)
		if wasNoStorm && !s.released {
			delete(t.counts.lastStorm, s.Kind) // or its members would join the next unproven summary
		}
		if wasNoStorm || s.isOver(now, t.Limit) {
			s.Release()
		}
	}
}

// UntilNextOpening returns the time until a storm's summary becomes due, if one is still gathering.
func (t *Tracker) UntilNextOpening(now alert.Millis) (wait time.Duration, gathers bool) {
	for _, s := range t.summaries {
		if s.gathers(now) {
			return s.BeganAt.Add(gatherTime).Sub(now), true
		}
	}
	return 0, false
}

// BeginReading must be called before SCOM is asked for all open alerts.
func (t *Tracker) BeginReading() { t.reading++ }

// FinishReading must be called once all open alerts have been read. It drops the members that SCOM has
// not returned since BeginReading.
func (t *Tracker) FinishReading(now alert.Millis) {
	for _, s := range t.summaries {
		for id, m := range s.members {
			if m.reading != t.reading {
				s.remove(id, now)
			}
		}
		if s.inherited { // it is unknown when a member last changed
			s.changedAt = now
		}
		s.inherited = false
		s.Held = len(s.members)
	}
}

// admit counts a new alert, and returns the summary that it joins, or nil. The alert may have ended
// before it was sent, and then counts only as flapping.
func (t *Tracker) admit(a *alert.Alert, now alert.Millis) *Summary {
	record := ledger.Summary{BeganAt: now}
	if t.Route != nil {
		record.Route = t.Route(a)
	}
	kind := kindsOf(a, record.Route)
	var returns int
	var lasted time.Duration
	if a.IsMonitorAlert { // a rule's alerts on one object may be different faults
		returns, lasted = t.counts.addReturn(a, kind, now)
		if s := t.admitting(kind.flap, now); s != nil {
			return s
		}
	}
	// Alerts that HoldSeconds has dropped count by their duration, or four blips would defeat it.
	flaps := returns > flapLimit && (!hasEnded(a) || lasted >= t.Policy.Hold)
	if hasEnded(a) && !flaps {
		return nil
	}

	// A summary of flapping counts towards a storm too, or one flapping switch would open hundreds.
	until := t.counts.addDue(a, kind, now, t.Limit)
	storm := t.admitting(kind.storm, now)
	stormMayReturn := returns > 1 && !hasEnded(a) && t.counts.hadStorm(kind, now)
	switch inStorm := storm != nil || until != 0 || stormMayReturn; {
	case !inStorm && flaps:
		record.Kind = kind.flap
		record.Flaps = true
		return t.begin(a, record)
	case !inStorm, hasEnded(a):
		return nil
	case storm == nil:
		record.Kind = kind.storm
		record.AdmitsUntil = now.Add(gatherTime)
		if storm = t.begin(a, record); storm == nil {
			return nil
		}
		storm.unproven = true
	}
	storm.unproven = storm.unproven && until == 0
	storm.AdmitsUntil = max(storm.AdmitsUntil, until)
	return storm
}

// admitting returns the summary that new alerts of this kind join, or nil.
func (t *Tracker) admitting(kind uint64, now alert.Millis) *Summary {
	found, _ := lists.Find(t.summaries, func(s *Summary) bool { return s.Kind == kind && s.admits(now) })
	return found
}

// begin adds a summary whose events are modelled on a. It returns nil if that cannot be stored.
func (t *Tracker) begin(a *alert.Alert, record ledger.Summary) *Summary {
	var err error
	record.TemplateJSON, err = encodeTemplate(a, record.Flaps)
	size := storedBytes(record)
	for _, s := range t.summaries {
		size += storedBytes(s.Summary)
	}
	if err != nil || size > maxStoredBytes || record.Flaps && size > maxBytesForFlapping {
		return nil
	}

	// Two destinations get different numbers, because their summaries hold different alerts.
	record.Number = alert.SummaryNumber(checksum(t.Destination, record.Kind, record.BeganAt))
	for record.Number <= ledger.EndedWhileHeld || t.Find(record.Number.ID()) != nil {
		record.Number++
	}
	s := newSummary(record)
	t.summaries = append(slices.Clip(t.summaries), s)
	return s
}

func storedBytes(record ledger.Summary) int {
	return fixedBytes + len(record.TemplateJSON) + len(record.Route)
}
