package poller

import (
	"maps"
	"time"

	"scomconnector/poller/alert"
)

// skipped are the open alerts that FirstStart "now" leaves out, with when SCOM last showed each. Reconciles show them. The zero value is empty.
type skipped struct {
	shown map[alert.ID]time.Time
}

func (s *skipped) add(id alert.ID, at time.Time) {
	if s.shown == nil {
		s.shown = map[alert.ID]time.Time{}
	}
	if _, again := s.shown[id]; again || len(s.shown) < maxCounted {
		s.shown[id] = at
	}
}

func (s *skipped) remove(id alert.ID) { delete(s.shown, id) }

// compared forgets the alerts that a reconcile, which began then, has not shown.
func (s *skipped) compared(began time.Time) {
	maps.DeleteFunc(s.shown, func(_ alert.ID, at time.Time) bool { return at.Before(began) })
}
