package v1

import "time"

// SyncBack is the status of the feature of that name, which reads one destination's alert states
// and copies them back to SCOM. Compared, Uncompared and Unmatched count alerts that were sent to
// the destination as open.
type SyncBack struct {
	Destination string `json:"destination"`
	Fault       string `json:"fault,omitempty"` // why SyncBack does not work; empty while it works
	Compared    int    `json:"compared"`        // alerts whose state at the destination is known
	Uncompared  int    `json:"uncompared"`      // alerts that a new leader has not looked up yet
	// Unmatched counts the alerts that the destination's API does not attribute to this connector,
	// for example because the destination suppressed them or they were sent before SyncBack was
	// turned on.
	Unmatched int `json:"unmatched"`
	// Ended counts the alerts that have ended at the destination but are open in SCOM.
	Ended     int `json:"ended"`
	Undecided int `json:"undecided"` // the part of Ended that needs an operator's decision
	// EndedAlerts lists up to 20 of the Ended alerts: first the undecided, then the newest.
	EndedAlerts []EndedAlert `json:"endedAlerts,omitempty"`
	// SampleKeys are the deduplication keys of up to 20 open alerts that the destination should
	// show. Looking them up tests whether an API key can see the connector's alerts.
	SampleKeys []string `json:"sampleKeys,omitempty"`
}

// EndedAlert is an alert that has ended at a destination but is open in SCOM.
type EndedAlert struct {
	Alert string `json:"alert"` // the alert's ID in SCOM
	// Cause is why the alert stays open in SCOM. Later releases may add values.
	//   - "unhealthy": its SCOM monitor is still unhealthy
	//   - "timer": the destination's timer ended it, or may have
	//   - "old": it ended over 24 hours ago, or before SyncBack was set to close alerts
	//   - "no_person": it is not certain that a person ended it
	//   - "skipped": its state has changed in SCOM, or SCOM rejected the close
	Cause     string    `json:"cause"`
	Why       string    `json:"why"`       // Cause, for display
	Undecided bool      `json:"undecided"` // the alert needs an operator's decision
	At        time.Time `json:"at,omitzero"`
}

// SyncBackOf returns the destination's SyncBack status. It returns nil if the destination has no
// SyncBack, or if this node has no report from the leader.
func (s *Status) SyncBackOf(destination string) *SyncBack {
	for i, b := range s.SyncBacks {
		if b.Destination == destination {
			return &s.SyncBacks[i]
		}
	}
	return nil
}
