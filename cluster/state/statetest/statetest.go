// Package statetest provides sample commands for the tests of raftnode and etcdnode. They cannot be
// in package clustertest, because that package imports a backend.
package statetest

import (
	"slices"
	"strings"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/hostname"
	"scomconnector/poller/ledger"
)

// Mutes returns SetMute commands for the samples of a release. They use the longest texts and every
// field. Each mute's ID contains prefix.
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
	listed := state.Mute{
		ID:            prefix + "-listed",
		From:          at,
		Until:         at.Add(time.Hour),
		Hosts:         hostname.NewList("web01", "db*", "sql07.contoso.com"),
		Object:        "C:",
		AtEndMonitors: true,
	}
	endedEarly := state.Mute{ID: prefix + "-ended", From: at, Until: at.Add(time.Hour), All: true}
	return []state.Op{
		state.SetMute{Mute: longest},
		state.SetMute{Mute: listed},
		state.SetMute{Mute: state.Mute{ID: listed.ID, Until: at.Add(2 * time.Hour), Revision: 1}},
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

// Summaries returns a Commit for the samples of a release. It has the summaries of a storm and of a
// flapping monitor with their members, and an entry of each kind. Each alert's ID begins with tag.
func Summaries(p state.PipelineInfo, tag byte) state.Commit {
	at := alert.MillisOf(time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC))
	storm := ledger.Summary{
		Number: 1000 + alert.SummaryNumber(tag), Kind: 1 << 60, TemplateJSON: `{"Name":"Größe"}`, Route: "ops", HasNews: true,
		Held: 4, HeldAtOpening: 3, BeganAt: at, WaitsUntil: at.Add(5 * time.Minute),
	}
	flapping := ledger.Summary{Number: 2000 + alert.SummaryNumber(tag), Kind: 2, Flaps: true, TemplateJSON: `{"Name":"link"}`, Held: 1, BeganAt: at}
	c := state.Commit{Pipeline: p.Name, Rewinds: p.Rewinds}
	c.Flags = p.Flags.Edit(func(f *ledger.Flags) {
		f.Summaries = append(slices.Clone(f.Summaries), storm, flapping)
		f.Receivers = []string{"a1"}
		f.Faults.Page = ledger.Fault{Since: at.Time(), Lasted: time.Minute, HTTPStatus: 400, Settings: 5, OnlyAlert: alert.ID{tag}}
	})

	for _, s := range []ledger.Summary{storm, flapping} {
		c.Sent = append(c.Sent, ledger.Last{Version: alert.Version{ID: s.Number.ID(), LastModified: at}, Delivery: ledger.Sent})
	}
	for delivery := ledger.Sent; delivery <= ledger.Moved; delivery++ {
		c.Handled = append(c.Handled, ledger.Last{
			Version:  alert.Version{ID: alert.ID{tag, 15: byte(delivery)}, LastModified: at},
			Delivery: delivery,
			Severity: alert.Warning,
			Repeat:   alert.Repeat{At: at - 9, Count: 300, IsCounted: true, Unreported: delivery == ledger.Sent, Postponed: delivery == ledger.Moved},
		})
	}
	for i, heldBy := range []alert.SummaryNumber{storm.Number, storm.Number, storm.Number, storm.Number, flapping.Number, ledger.EndedWhileHeld, 0} {
		c.Baselines = append(c.Baselines, ledger.BaselineUpdate{ID: alert.ID{tag, 14: 1, 15: byte(i)}, Baseline: ledger.Baseline{
			Kind:       ledger.BaselineOlder + ledger.BaselineKind(i),
			Severity:   alert.Error,
			Repeats:    7,
			HeldBy:     heldBy,
			RepeatedAt: at - 8,
			ExpiresAt:  at.Add(7 * 24 * time.Hour),
		}})
	}
	return c
}
