package daemon

import (
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/settings"
)

const alarmMutesFileName = "alarm-mutes.json"

// alarmMutes keeps a copy of the mutes of alarms on disk. A node that restarts without a leader
// cannot complete its replicated state, and would otherwise raise an alarm that an operator has
// muted.
type alarmMutes struct {
	store *mute.Store
	file  alarmFile
	log   hclog.Logger
	saved []savedMute
}

// savedMute is one mute in the file of alarmMutes.
type savedMute struct {
	ID          string    `json:"id"`
	Destination string    `json:"destination,omitempty"`
	From        time.Time `json:"from"`
	Until       time.Time `json:"until"`
}

func (m *alarmMutes) load() {
	if err := m.file.read(&m.saved); err != nil {
		m.log.Warn("the saved mutes of alarms cannot be read; until there is a leader, the no-leader alarm may be sent despite a mute",
			"error", err)
	}
}

// save writes the unexpired mutes to disk if they have changed. Call it only while there is a
// leader, so that the replicated state is current.
func (m *alarmMutes) save() {
	current := m.replicated()
	current = slices.DeleteFunc(current, func(s savedMute) bool { return s.Until.Before(time.Now()) })
	if slices.Equal(current, m.saved) {
		return
	}

	m.saved = current
	if err := m.file.write(current, len(current)); err != nil {
		m.log.Warn("the mutes of alarms cannot be saved; after a restart of this node, the no-leader alarm may be sent despite a mute",
			"error", err)
	}
}

// replicated returns the mutes of alarms in the replicated state, without those that have a
// schedule.
func (m *alarmMutes) replicated() (all []savedMute) {
	for _, r := range m.store.List().Rules {
		if r.Alarms && r.Schedule == "" {
			all = append(all, savedMute{ID: r.ID, Destination: r.Destination, From: r.From.UTC(), Until: r.Until.UTC()})
		}
	}
	return all
}

// covers reports whether the alarms to a destination of cfg are muted now.
func (m *alarmMutes) covers(cfg *settings.Cluster, destination string) bool {
	history := settings.History{}.With(cfg)
	version := history[0].Number

	byID := map[string]state.Mute{}
	for _, s := range slices.Concat(m.saved, m.replicated()) {
		// Either copy may be outdated. A mute can only be shortened, so the earlier end applies.
		if other, known := byID[s.ID]; !known || s.Until.Before(other.Until) {
			byID[s.ID] = state.Mute{
				ID:              s.ID,
				Destination:     s.Destination,
				SettingsVersion: version,
				From:            s.From,
				Until:           s.Until,
				Alarms:          true,
			}
		}
	}

	now := time.Now()
	mutes := mute.NewList(slices.Collect(maps.Values(byID)), history).ForDestination(destination, version)
	return now.Before(mutes.AlarmsMutedUntil(now))
}
