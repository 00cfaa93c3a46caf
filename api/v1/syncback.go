package v1

import "time"

// SyncBack is how SCOM follows one destination. The first three counts are of the alerts that it was sent as open.
type SyncBack struct {
	Destination string `json:"destination"`
	Fault       string `json:"fault,omitempty"` // why SCOM does not follow; empty: it does
	Compared    int    `json:"compared"`        // their state at the destination is known
	Uncompared  int    `json:"uncompared"`      // a new leader has not looked them up yet
	Unmatched   int    `json:"unmatched"`       // the API does not show them as ours: suppressed, or from before SyncBack was set
	// Ended counts the alerts that have ended at the destination and are open in SCOM, and Undecided those of them that need a decision.
	Ended     int `json:"ended"`
	Undecided int `json:"undecided"`
	// EndedAlerts are up to 20 of them: first those that need a decision, then the newest.
	EndedAlerts []EndedAlert `json:"endedAlerts,omitempty"`
	// SampleKeys are the signatures of up to 20 open alerts that the destination should show, for testing an API key.
	SampleKeys []string `json:"sampleKeys,omitempty"`
}

// EndedAlert has ended at a destination, and is open in SCOM.
type EndedAlert struct {
	Alert     string    `json:"alert"` // its id in SCOM
	Cause     string    `json:"cause"` // unhealthy, timer, old, no_person or skipped. More may be added
	Why       string    `json:"why"`   // that for people
	Undecided bool      `json:"undecided"`
	At        time.Time `json:"at,omitzero"`
}

// SyncBackOf is nil if the destination has no SyncBack, or if this node has no report of the leader.
func (s *Status) SyncBackOf(destination string) *SyncBack {
	for i, b := range s.SyncBacks {
		if b.Destination == destination {
			return &s.SyncBacks[i]
		}
	}
	return nil
}
