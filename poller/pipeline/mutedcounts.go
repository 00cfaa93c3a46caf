package pipeline

import (
	"maps"
	"sync"

	"scomconnector/poller/alert"
)

// mutedCounts counts the open alerts that each mute withholds. An alert counts once, even if it is
// withheld from several destinations. The zero value is ready, and safe for concurrent use.
type mutedCounts struct {
	mu               sync.Mutex         // guards the fields below
	pipelinesByAlert map[mutedAlert]int // how many pipelines withhold each alert
	alertsByMute     map[string]int     // number of alerts, by the mute's ID
}

// mutedAlert identifies an alert together with the mute that withholds it.
type mutedAlert struct {
	muteID  string
	alertID alert.ID
}

// MutedCounts returns how many open alerts the running pipelines withhold, by mute ID. If several
// mutes cover an alert, it is counted under the mute that ends last. The result is never nil.
func (s *Shared) MutedCounts() map[string]int {
	s.muted.mu.Lock()
	defer s.muted.mu.Unlock()
	counts := map[string]int{}
	maps.Copy(counts, s.muted.alertsByMute)
	return counts
}

// add counts one more pipeline that withholds the alert.
func (c *mutedCounts) add(m mutedAlert) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pipelinesByAlert == nil {
		c.pipelinesByAlert = map[mutedAlert]int{}
		c.alertsByMute = map[string]int{}
	}
	c.pipelinesByAlert[m]++
	if c.pipelinesByAlert[m] == 1 {
		c.alertsByMute[m.muteID]++
	}
}

// remove undoes one call of add.
func (c *mutedCounts) remove(m mutedAlert) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pipelinesByAlert[m]--
	if c.pipelinesByAlert[m] > 0 {
		return
	}
	delete(c.pipelinesByAlert, m)
	c.alertsByMute[m.muteID]--
	if c.alertsByMute[m.muteID] == 0 {
		delete(c.alertsByMute, m.muteID)
	}
}
