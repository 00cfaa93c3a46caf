package state

import "time"

// Mute keeps alerts or alarms from being sent for a while. Package mute says what its fields mean.
type Mute struct {
	ID          string
	From, Until time.Time
	Host        string
	Alert       string
	Destination string
	Settings    uint64 // the version in which Destination had this name
	All, Alarms bool
	By, Comment string
}

// mutes are sorted by ID. The list is replaced, and never changed.
type mutes []Mute

// Mutes also lists those that have ended. The caller must not change the list. Another list has another first element, so the
// address of that shows a change.
func (s *State) Mutes() []Mute {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.mutes
}
