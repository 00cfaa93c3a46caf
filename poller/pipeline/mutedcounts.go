package pipeline

import (
	"sync"
	"unique"

	"scomconnector/poller/alert"
)

// mutedCounts counts the open alerts that each mute withholds. An alert counts once, even if it is
// withheld from several destinations. The zero value is ready, and safe for concurrent use.
type mutedCounts struct {
	mu               sync.Mutex
	pipelinesByAlert map[mutedAlert]int // how many pipelines withhold each alert
}

// mutedAlert identifies an alert together with the mute that withholds it.
type mutedAlert struct {
	muteID  unique.Handle[string]
	alertID alert.ID
}

// MutedCounts returns how many open alerts the running pipelines withhold, by mute ID. If several
// mutes cover an alert, it is counted under the mute that ends last. The result is never nil.
func (s *Shared) MutedCounts() map[string]int {
	s.muted.mu.Lock()
	defer s.muted.mu.Unlock()
	counts := map[string]int{}
	for m := range s.muted.pipelinesByAlert {
		counts[m.muteID.Value()]++
	}
	return counts
}

// MutedAlerts returns the open alerts that a mute withholds from any destination. An alert may occur twice.
func (s *Shared) MutedAlerts() (ids []alert.ID) {
	s.muted.mu.Lock()
	defer s.muted.mu.Unlock()
	for m := range s.muted.pipelinesByAlert {
		ids = append(ids, m.alertID)
	}
	return ids
}

// move counts the alert under another mute, for one pipeline. The zero handle stands for no mute.
func (c *mutedCounts) move(id alert.ID, from, to unique.Handle[string]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pipelinesByAlert == nil {
		c.pipelinesByAlert = map[mutedAlert]int{}
	}
	if m := (mutedAlert{muteID: from, alertID: id}); c.pipelinesByAlert[m] > 1 {
		c.pipelinesByAlert[m]--
	} else {
		delete(c.pipelinesByAlert, m)
	}
	if to != (unique.Handle[string]{}) {
		c.pipelinesByAlert[mutedAlert{muteID: to, alertID: id}]++
	}
}
