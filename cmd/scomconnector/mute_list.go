package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// mutedAlertsAdvice explains how to keep alerts of rules, such as those from a nightly reboot, from
// paging when a mute ends.
const mutedAlertsAdvice = "Alerts of rules do not close themselves. To keep an alert from being sent, close it in SCOM first. " +
	`Next time, --at-end monitors, or "AtEnd": "monitors" in a window, lets a rule page only at its next failure.`

// fetchMutes returns the mutes. It warns if there is no leader, because a restarted node gets the
// newest state only from a leader.
func fetchMutes(t terminal, n *nodeClient) ([]v1.Mute, error) {
	all, err := n.Mutes(context.Background())
	if s, statusErr := n.Status(context.Background()); statusErr == nil && s.Leader == "" {
		fmt.Fprintln(t.err, "warning: there is no leader, so this node may not know all mutes")
	}
	return all, err
}

func listMutes(t terminal, n *nodeClient, _ string) error {
	all, err := fetchMutes(t, n)
	switch {
	case err != nil:
		return err
	case n.json:
		return printJSON(t, v1.MuteList{Mutes: all})
	case len(all) == 0:
		fmt.Fprintln(t.out, "Nothing is muted.")
		return nil
	}

	table := newTable(t.out, "ID\tMUTES\tBEGINS\tENDS\tAT END\tSENT AT END\tSET BY\tCOMMENT")
	for _, m := range all {
		begins := formatMuteTime(m.From)
		held := "unknown"
		by := m.By
		if m.Active {
			begins = "active"
		}
		if m.HeldBack != nil {
			held = human.Number(*m.HeldBack)
		}
		if m.Schedule != "" {
			by = "the settings: " + m.Schedule
		}
		printRow(table, m.ID, m.String(), begins, formatMuteTime(m.Until), string(cmp.Or(m.AtEnd, v1.AtEndAll)), held, by,
			m.Comment)
	}
	if err := table.Flush(); err != nil {
		return err
	}

	for _, note := range muteListNotes(all) {
		fmt.Fprintf(t.out, "\n%s\n", human.Wrap(note, 0, helpWidth))
	}
	return nil
}

func muteListNotes(all []v1.Mute) []string {
	var notes []string
	if slices.ContainsFunc(all, mutesAlertsNow) {
		notes = append(notes, "SENT AT END counts the open alerts that are sent when the mute ends. "+v1.RemindersNote)
	}
	if slices.ContainsFunc(all, func(m v1.Mute) bool { return m.AtEnd == v1.AtEndMonitors }) {
		notes = append(notes, "AT END monitors: "+v1.AtEndMonitors.Effect())
	}
	if slices.ContainsFunc(all, mayPageForRules) {
		notes = append(notes, mutedAlertsAdvice)
	}
	return notes
}

func mutesAlertsNow(m v1.Mute) bool { return m.Active && m.MutesAlerts() }

// mayPageForRules reports whether the end of the mute is known to send alerts, and would page for
// the alerts of rules too.
func mayPageForRules(m v1.Mute) bool {
	return m.HeldBack != nil && *m.HeldBack > 0 && m.AtEnd != v1.AtEndMonitors
}

func removeMute(t terminal, n *nodeClient, id string) error {
	all, err := fetchMutes(t, n)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(m v1.Mute) bool { return strings.EqualFold(m.ID, id) })
	if i < 0 {
		return hintedError{
			err:  fmt.Errorf("there is no mute %q, or it has ended", clip(id, 40)),
			hint: "scomconnector mute list shows the mutes and their IDs",
		}
	}
	mute := all[i]
	// A weekly window needs no confirmation. The node rejects its removal, and names its place in
	// the settings.
	if mute.Schedule == "" {
		if !n.json {
			fmt.Fprintf(t.out, "Mute %s covers %s.\nIt lasts %s.\n", v1.OneLine(mute.ID), mute.MuteSelection, mutePeriod(mute))
			fmt.Fprintln(t.out, human.Wrap(describeEarlyEnd(mute, all), 0, helpWidth))
		}
		if err := n.confirm(t, "End it now?"); err != nil {
			return err
		}
	}
	ended, err := n.EndMute(context.Background(), mute.ID)
	if err != nil {
		return err
	}
	printMuteWarning(t, ended)

	text := "Mute " + ended.ID + " has ended."
	if ended.HeldBack != nil && *ended.HeldBack > 0 {
		text += " The leader now sends " + formatOpenAlerts(*ended.HeldBack) + page.ExceptStillMuted(mute, all) + "."
	}
	return n.printResult(t, ended, text)
}

// describeEarlyEnd explains what is sent if the mute ends now.
func describeEarlyEnd(m v1.Mute, all []v1.Mute) string {
	if !m.Active {
		return "It has not begun, so it holds back nothing."
	}

	var sentences []string
	if m.MutesAlerts() {
		sentences = append(sentences, describeReleasedAlerts(m, all), v1.RemindersNote)
		if m.AtEnd == v1.AtEndMonitors {
			sentences = append(sentences, m.AtEnd.Effect())
		} else if m.HeldBack == nil || *m.HeldBack > 0 {
			sentences = append(sentences, mutedAlertsAdvice)
		}
	}
	if m.Alarms {
		sentences = append(sentences,
			"If SCOM cannot be read, a destination is down, or there is no leader, that alarm is sent.")
	}
	return strings.Join(sentences, " ")
}

func describeReleasedAlerts(m v1.Mute, all []v1.Mute) string {
	switch {
	case m.HeldBack == nil:
		return "Ending it sends the open alerts that it holds back. This node does not know their number."
	case *m.HeldBack == 0:
		return "It holds back no open alert that would be sent."
	}
	return "Ending it sends " + formatOpenAlerts(*m.HeldBack) + page.ExceptStillMuted(m, all) + "."
}
