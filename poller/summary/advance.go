package summary

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/ledger"
)

// SendBatches ends the batches that are due. A large one becomes a summary. A small one is sent by name,
// but only if its alerts can be read from SCOM.
func (t *Tracker) SendBatches(now alert.Millis, canRead bool) {
	for _, s := range t.summaries {
		switch {
		case s.released, !s.IsBatch(), !s.hasWaited(now):
		case s.Held == 0, s.Held <= maxByName && canRead:
			s.Release()
		default:
			t.open(s, now)
		}
	}
}

// UntilNextBatch returns the time until a batch is due, or limit if that is shorter.
func (t *Tracker) UntilNextBatch(now alert.Millis, limit time.Duration) time.Duration {
	for _, s := range t.summaries {
		if s.IsBatch() && !s.hasWaited(now) {
			limit = min(limit, s.WaitsUntil.Sub(now))
		}
	}
	return limit
}

// CountSentByName returns how many alerts wait in batches that are too small for a summary.
func (t *Tracker) CountSentByName() (count int) {
	for _, s := range t.summaries {
		if s.IsBatch() && !s.released && s.Held <= maxByName {
			count += s.Held
		}
	}
	return count
}

// open makes a summary of a batch. It takes over the members of the earlier summaries of its kind.
func (t *Tracker) open(s *Summary, now alert.Millis) {
	for _, earlier := range t.summaries {
		if earlier.Kind != s.Kind || earlier.IsBatch() || earlier.released || earlier.inherited {
			continue
		}
		s.Held += earlier.Held
		for id, m := range earlier.members {
			earlier.remove(id)
			s.put(id, m)
			t.EditBaseline(id, func(b *ledger.Baseline) { b.HeldBy = s.Number })
		}
		earlier.hasRecovered = false
		earlier.WaitsUntil = now
	}
	s.HeldAtOpening = max(s.countObjects(s.brokenObjects(now)), 1)
	s.noteChange(now)
	s.readAt = now
}

// Review decides about the summaries that were sent. All changes up to now must have been decided.
func (t *Tracker) Review(now alert.Millis) {
	t.counts.sweep(now)
	for _, s := range t.summaries {
		if !s.IsBatch() && !s.released && !s.inherited {
			t.review(s, now)
		}
	}
	t.makeRoom(now)
}

func (t *Tracker) review(s *Summary, now alert.Millis) {
	s.namesMembers = s.Flaps && s.hasMember(func(m member) bool { return !isWithin(m.failedAt, now, longestWait) })
	if !s.hasWaited(now) || t.awaitsSuccessor(s) {
		return
	}

	switch broken := len(s.members) - s.withheld; {
	case len(s.members) == 0:
		s.Release()
	case s.Flaps, broken == 0:
	case !s.heading.IsMonitorAlert: // a rule's open alert does not prove a fault
	case broken <= maxByName:
		s.namesMembers = true
	case 2*broken <= s.HeldAtOpening, broken > s.HeldAtOpening: // its title misleads
		record := ledger.Summary{Kind: s.Kind, Route: s.Route, TemplateJSON: s.TemplateJSON, BeganAt: now}
		if successor := t.add(record); successor != nil {
			t.open(successor, now)
		}
	}
}

// awaitsSuccessor reports whether a batch of the summary's kind waits, or a summary that the destination
// has not accepted yet. To end the summary then would read as an all-clear.
func (t *Tracker) awaitsSuccessor(s *Summary) bool {
	return slices.ContainsFunc(t.summaries, func(other *Summary) bool {
		return other.Kind == s.Kind && other != s && other.Held > 0 && !t.IsAccepted(other.ID())
	})
}

// makeRoom ends a calm summary if the stored ones leave little room for the next storm. It takes the
// oldest of those whose end pages least.
func (t *Tracker) makeRoom(now alert.Millis) {
	lasting := lists.Filter(t.summaries, func(s *Summary) bool { return !s.released })
	storms := lists.Filter(lasting, func(s *Summary) bool { return !s.Flaps })
	if storedBytes(lasting...) <= roomyBytes || storedBytes(storms...) <= minBytesForStorms {
		return
	}
	calm := lists.Filter(storms, func(s *Summary) bool { return !s.inherited && s.hasWaited(now) && t.IsAccepted(s.ID()) })
	if len(calm) == 0 {
		return
	}
	s := slices.MinFunc(calm, func(a, b *Summary) int {
		return cmp.Or(cmp.Compare(t.pagesAtEnd(a), t.pagesAtEnd(b)), cmp.Compare(a.WaitsUntil, b.WaitsUntil))
	})

	s.Release()
	if t.pagesAtEnd(s) > 0 {
		return
	}
	for id := range s.members {
		s.remove(id)
		t.EditBaseline(id, func(b *ledger.Baseline) { // only a rise or its rule's next failure sends the alert
			b.Kind = ledger.BaselineDropped
			b.Severity = s.heading.Severity
		})
	}
}

// pagesAtEnd returns how many members must be sent by name if the summary ends early. Those are the
// faults that are known to last, at a pager that resolves the summary's incident.
func (t *Tracker) pagesAtEnd(s *Summary) int {
	if s.heading.IsMonitorAlert && !t.Policy.OnlyShowsMessages() {
		return len(s.members)
	}
	return 0
}

// AlertsToRead yields the held alerts that must be read again, because no poll returns an unchanged alert.
// It yields an alert that is to be sent at each call, until its row is decided.
func (t *Tracker) AlertsToRead(now alert.Millis) iter.Seq[alert.ID] {
	ids := t.advanceDeadServers(now)
	for _, s := range t.summaries {
		isStale := s.isStale(now)
		if isStale {
			s.readAt = now
		}
		switch {
		case isStale, s.released:
			ids = slices.AppendSeq(ids, s.Members())
		case s.namesMembers:
			for id, m := range s.members {
				if !m.withheld {
					ids = append(ids, id)
				}
			}
		}
	}
	return slices.Values(ids)
}

// isStale reports whether the members are due to be read again, because no poll shows that maintenance mode
// has begun. An hour after the last change, the reconciles are soon enough.
func (s *Summary) isStale(now alert.Millis) bool {
	maxAge := stormCalm
	if s.IsBatch() { // it is about to page
		maxAge = time.Minute
	}
	return isWithin(s.WaitsUntil, now, time.Hour) && !isWithin(max(s.readAt, s.BeganAt), now, maxAge)
}
