package alarm

import (
	"maps"
	"slices"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/settings"
)

// savedMute is the copy of a mute of alarms. A node that restarts without a leader cannot complete
// its replicated state, and would otherwise raise an alarm that an operator has muted.
type savedMute struct {
	ID          string    `json:"id"`
	Destination string    `json:"destination,omitempty"`
	From        time.Time `json:"from"`
	Until       time.Time `json:"until"`
}

// updateMutes copies the unexpired mutes while there is a leader, so that the replicated state is
// current.
func (w *Watcher) updateMutes(view cluster.View) {
	if health.HasWorkingLeader(view) && !w.IsStopping() {
		w.mutes = slices.DeleteFunc(w.replicatedMutes(), func(m savedMute) bool { return m.Until.Before(time.Now()) })
	}
}

// replicatedMutes returns the mutes of alarms in the replicated state, without those that have a
// schedule.
func (w *Watcher) replicatedMutes() (all []savedMute) {
	for _, r := range w.Mutes.List().Rules {
		if r.Alarms && r.Schedule == "" {
			all = append(all, savedMute{ID: r.ID, Destination: r.Destination, From: r.From.UTC(), Until: r.Until.UTC()})
		}
	}
	return all
}

// mutedDestinations returns a function that reports whether the alarms to a destination of cfg are
// muted now.
func (w *Watcher) mutedDestinations(cfg *settings.Cluster) func(destination string) bool {
	history := settings.History{}.With(cfg)
	version := history[0].Number

	byID := map[string]state.Mute{}
	for _, m := range slices.Concat(w.mutes, w.replicatedMutes()) {
		// Either copy may be outdated. The earlier end applies, because a needless alarm is better
		// than a missed one.
		if other, known := byID[m.ID]; !known || m.Until.Before(other.Until) {
			byID[m.ID] = state.Mute{
				ID:              m.ID,
				Destination:     m.Destination,
				SettingsVersion: version,
				From:            m.From,
				Until:           m.Until,
				Alarms:          true,
			}
		}
	}

	list := mute.NewList(slices.Collect(maps.Values(byID)), history)
	now := time.Now()
	return func(destination string) bool {
		return now.Before(list.ForDestination(destination, version).AlarmsMutedUntil(now))
	}
}
