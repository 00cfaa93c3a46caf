package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// heldBackAdvice is for the night's reboot alerts, which would all page at the end of a mute.
const heldBackAdvice = "Alerts of rules do not close themselves. To keep an alert from being sent, close it in SCOM first; " +
	"for a pager, acknowledging it is normally enough."

// allMutes warns if the list may be incomplete: a node that restarts gets the newest state only from a leader.
func allMutes(t terminal, n *node) ([]v1.Mute, error) {
	all, err := n.Mutes(context.Background())
	if notFound(err) {
		return nil, withoutMutes(n)
	}
	if s, statusErr := n.Status(context.Background()); statusErr == nil && s.Leader == "" {
		fmt.Fprintln(t.err, "warning: there is no leader, so this node may not know all mutes")
	}
	return all, err
}

func listMutes(t terminal, n *node, _ string) error {
	all, err := allMutes(t, n)
	switch {
	case err != nil:
		return err
	case n.json:
		return printJSON(t, v1.MuteList{Mutes: all})
	case len(all) == 0:
		fmt.Fprintln(t.out, "Nothing is muted.")
		return nil
	}
	table := newTable(t.out, "ID\tMUTES\tBEGINS\tENDS\tSENT AT END\tSET BY\tCOMMENT")
	holding := false
	for _, m := range all {
		begins, held, by := muteStamp(m.From), "unknown", m.By
		if m.Active {
			begins = "active"
		}
		if m.HeldBack != nil {
			held = human.Number(*m.HeldBack)
			holding = holding || *m.HeldBack > 0
		}
		if m.Schedule != "" {
			by = "the settings: " + m.Schedule
		}
		row(table, m.ID, m.String(), begins, muteStamp(m.Until), held, by, m.Comment)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if holding {
		fmt.Fprintf(t.out, "\nSENT AT END counts the open alerts that are sent when the mute ends.\n%s\n", human.Wrap(heldBackAdvice, 0, helpWidth))
	}
	return nil
}

func removeMute(t terminal, n *node, id string) error {
	all, err := allMutes(t, n)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(m v1.Mute) bool { return strings.EqualFold(m.ID, id) })
	if i < 0 {
		return hinted{fmt.Errorf("there is no mute %q, or it has ended", clip(id, 40)), "scomconnector mute list shows the mutes and their IDs"}
	}
	m := all[i]
	if m.Schedule == "" { // there is nothing to confirm about a window: the node refuses, and says where it is in the settings
		if !n.json {
			fmt.Fprintf(t.out, "Mute %s covers %s.\nIt lasts %s.\n", v1.OneLine(m.ID), m.MuteSelection, mutePeriod(m))
			fmt.Fprintln(t.out, human.Wrap(endingEffect(m, all), 0, helpWidth))
		}
		if err := n.agreed(t, "End it now?"); err != nil {
			return err
		}
	}
	ended, err := n.EndMute(context.Background(), m.ID)
	if err != nil {
		return err
	}
	text := "Mute " + ended.ID + " has ended."
	if ended.HeldBack != nil && *ended.HeldBack > 0 {
		text += " The leader now sends " + openAlerts(*ended.HeldBack) + exceptStillMuted(m, all) + "."
	}
	return n.say(t, ended, text)
}

// endingEffect says what is sent if the mute ends now.
func endingEffect(m v1.Mute, all []v1.Mute) string {
	var alerts, alarms string
	switch {
	case !m.Active:
		return "It has not begun, so it holds back nothing."
	case !m.MutesAlerts():
	case m.HeldBack == nil:
		alerts = "Ending it sends the open alerts that it holds back. This node does not know their number. " + heldBackAdvice
	case *m.HeldBack == 0:
		alerts = "It holds back no open alert that would be sent."
	default:
		alerts = "Ending it sends " + openAlerts(*m.HeldBack) + exceptStillMuted(m, all) + ". " + heldBackAdvice
	}
	if m.Alarms {
		alarms = "If SCOM cannot be read, or there is no leader, that alarm is sent."
	}
	return human.Join(" ", alerts, alarms)
}

// exceptStillMuted qualifies the count of m, which includes the alerts that a shorter mute covers too.
func exceptStillMuted(m v1.Mute, all []v1.Mute) string {
	mayOverlap := func(other v1.Mute) bool { return other.ID != m.ID && other.Active && other.MutesAlerts() }
	if slices.ContainsFunc(all, mayOverlap) {
		return ", except any that another mute covers"
	}
	return ""
}
