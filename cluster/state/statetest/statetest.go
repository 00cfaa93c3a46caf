// Package statetest provides sample commands for the tests of raftnode and etcdnode. They cannot be
// in package clustertest, because that package imports a backend.
package statetest

import (
	"strings"
	"time"

	"scomconnector/cluster/state"
)

// Mutes returns SetMute commands for the samples of a release. They use the longest texts and every
// field except those of an extended mute. Each mute's ID contains prefix.
func Mutes(prefix string) []state.Op {
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	longest := state.Mute{
		ID:              prefix + "-longest",
		From:            at,
		Until:           at.Add(8 * time.Hour),
		Host:            "db*" + strings.Repeat("h", 1021),
		Alert:           strings.Repeat("ö", 512),
		Destination:     strings.Repeat("d", state.MaxNameBytes),
		SettingsVersion: 3,
		Alarms:          true,
		By:              strings.Repeat("b", 1024),
		Comment:         strings.Repeat("c", 1024),
	}
	endedEarly := state.Mute{ID: prefix + "-ended", From: at, Until: at.Add(time.Hour), All: true}
	return []state.Op{
		state.SetMute{Mute: longest},
		state.SetMute{Mute: endedEarly},
		state.SetMute{Mute: state.Mute{ID: endedEarly.ID, Until: at.Add(time.Minute)}},
		state.SetMute{Mute: state.Mute{
			ID:    prefix + "-forgotten",
			From:  at.AddDate(0, 0, -9),
			Until: at.AddDate(0, 0, -8),
			Host:  "web01",
		}},
		state.SetMute{ForgetBefore: at.Add(-state.MuteRetention)},
	}
}
