package pipeline

import (
	"maps"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

const (
	// maxCountedAlerts limits the memory used to count filtered, skipped or muted alerts. Further
	// alerts are not counted.
	maxCountedAlerts = 200_000
	// filterSweepInterval is how often filterCount forgets alerts that SCOM no longer returns.
	filterSweepInterval = time.Hour
)

// filterCount counts the alerts that the operator's Filter has passed or filtered out. A filtered
// alert counts once, however often SCOM returns it. An alert that is filtered out first and passes
// later counts only as passed.
type filterCount struct {
	live     *liveStatus
	filtered map[alert.ID]time.Time // when SCOM last returned each filtered alert
	// filteredCloses has the LastModified of each close that the Filter excluded during maintenance
	// mode. It is used only for a chat; see keepCloseFiltered.
	filteredCloses map[alert.ID]alert.Millis
	retention      time.Duration // an alert that was not returned for this long will not be returned again
	sweptAt        time.Time     // when expired alerts were last removed from the maps
}

func newFilterCount(reconcileInterval time.Duration, live *liveStatus) *filterCount {
	return &filterCount{
		live:           live,
		filtered:       make(map[alert.ID]time.Time),
		filteredCloses: map[alert.ID]alert.Millis{},
		retention:      3*reconcileInterval + filterSweepInterval,
	}
}

// countFiltered counts an alert that is filtered out, unless it is counted already.
func (s *filterCount) countFiltered(id alert.ID, now time.Time) {
	if _, counted := s.filtered[id]; !counted {
		if now.Sub(s.sweptAt) > filterSweepInterval {
			maps.DeleteFunc(s.filtered, func(_ alert.ID, last time.Time) bool { return now.Sub(last) > s.retention })
			maps.DeleteFunc(s.filteredCloses, func(id alert.ID, _ alert.Millis) bool { return s.filtered[id].IsZero() })
			s.sweptAt = now
		}
		if len(s.filtered) >= maxCountedAlerts {
			return
		}
		s.live.filtered.Add(1)
	}
	s.filtered[id] = now
}

// countPassed counts an alert that passes the Filter, and stops counting it as filtered.
func (s *filterCount) countPassed(id alert.ID) {
	s.live.passed.Add(1)
	if _, filtered := s.filtered[id]; filtered {
		delete(s.filtered, id)
		s.live.filtered.Add(-1)
	}
}

// keepCloseFiltered applies to a chat. If the Filter has excluded a close during maintenance mode,
// the close stays excluded after the maintenance. Polls keep returning the newest rows until there
// are newer ones, so on a quiet system they return the close long after the maintenance. The close
// is remembered only in memory. If it were stored as delivered, the alert would bypass the Filter
// when an operator rewinds the cursor.
func (r *reader) keepCloseFiltered(a *alert.Alert, known decide.Known, decision decide.Decision) decide.Decision {
	policy := &r.pipeline.policy
	hidden := r.filterCount.filteredCloses
	modified := alert.MillisOf(a.LastModified)
	switch {
	case !policy.InterruptsPeople || policy.IsPager || known.HasLast || !a.Closed():
	case hidden[a.ID] == modified:
		return decide.Decision{Action: decide.Filtered}
	case decision.Action == decide.Filtered && a.InMaintenance && len(hidden) < maxCountedAlerts:
		hidden[a.ID] = modified
	}
	return decision
}

// skippedAlerts are the open alerts that pass the Filter, but are not sent because they are old or
// acknowledged. The maps hold the time at which SCOM last returned each. Reconciles, the periodic
// checks of all open alerts, keep them up to date. The zero value is empty.
//
// They are not stored, so after a restart, failover or rewind of the cursor, their count can be
// missing or wrong for about two minutes.
type skippedAlerts struct {
	older        map[alert.ID]time.Time // skipped because they predate a first start with FirstStart "now"
	acknowledged map[alert.ID]time.Time // skipped because acknowledged alerts do not page
}

func (s *skippedAlerts) add(id alert.ID, at time.Time, acknowledged bool) {
	if s.older == nil {
		s.older = map[alert.ID]time.Time{}
		s.acknowledged = map[alert.ID]time.Time{}
	}
	lastSeen := s.older
	if acknowledged {
		lastSeen = s.acknowledged
	}
	if len(lastSeen) < maxCountedAlerts {
		lastSeen[id] = at
	}
}

func (s *skippedAlerts) remove(id alert.ID) {
	delete(s.older, id)
	delete(s.acknowledged, id)
}

// forgetUnseenSince forgets the alerts that SCOM has not returned since a reconcile pass began.
func (s *skippedAlerts) forgetUnseenSince(passStart time.Time) {
	unseen := func(_ alert.ID, at time.Time) bool { return at.Before(passStart) }
	maps.DeleteFunc(s.older, unseen)
	maps.DeleteFunc(s.acknowledged, unseen)
}
