package cli

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// mutedAlertsAdvice explains how to keep alerts of rules, such as those from a nightly reboot, from
// paging when a mute ends.
const mutedAlertsAdvice = v1.CloseFirstAdvice +
	` Next time, --at-end monitors, or "AtEnd": "monitors" in a window, lets a rule page only at its next failure.`

func listMutes(ctx context.Context, t terminal, n *nodeClient, _ string) error {
	all, err := n.Mutes(ctx)
	// A restarted node gets the newest state only from a leader.
	if s, statusErr := n.Status(ctx); statusErr == nil && s.Leader == "" {
		fmt.Fprintln(t.err, "warning: there is no leader, so this node may not know all mutes")
	}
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
			by = human.Join(", next exception ", "the settings: "+m.Schedule, string(m.NextException))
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

func removeMute(ctx context.Context, t terminal, n *nodeClient, id string) error {
	if err := n.confirmPlan(ctx, t, "end-mute", url.Values{"id": {id}}, "End it now?"); err != nil {
		return err
	}
	ended, err := n.EndMute(ctx, id)
	if err != nil {
		return err
	}
	printMuteWarning(t, ended)
	return n.printResult(t, ended, page.MuteEnded(ended))
}
