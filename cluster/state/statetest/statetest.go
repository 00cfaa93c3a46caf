// Package statetest provides sample commands for the tests of raftnode and etcdnode. They cannot be
// in package clustertest, because that package imports a backend.
package statetest

import (
	"fmt"
	"strings"
	"time"

	"scomconnector/cluster/state"
)

// MutesAndMarks returns SetMute and PasswordMark commands for the samples of a release. They use
// the longest texts and every field except those of an extended mute, and exceed the limit of
// password marks. Each mute's ID and account's name contains prefix.
func MutesAndMarks(prefix string) []state.Op {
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
	ops := []state.Op{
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

	for i := range 65 {
		ops = append(ops, state.PasswordMark{
			Account:      fmt.Sprintf(`CONTOSO\%s%d`, prefix, i),
			SecretHash:   uint16(i * 1000),
			At:           at.Add(time.Duration(i) * time.Second),
			WorkedAt:     at.Add(-time.Hour),
			FailingSince: at.Add(-time.Minute),
		})
	}
	return ops
}
