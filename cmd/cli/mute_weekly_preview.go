package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/hostname"
	"scomconnector/poller/kit/human"
)

// maxPreviewedWindows limits the number of new mute windows for which a preview reads SCOM's
// alerts.
const maxPreviewedWindows = 5

type previewMuteFunc func(context.Context, v1.MuteOrder) (v1.MutePreview, error)

// printNewWindows previews the weekly mute windows that a change of the settings adds or alters.
// For each selection of alerts it prints the muted periods. For up to maxPreviewedWindows of them,
// it also prints the matches, or warns that there are none. preview is nil if SCOM's alerts cannot
// be read.
func printNewWindows(ctx context.Context, w io.Writer, inUse, next []settings.MuteWindow, preview previewMuteFunc) {
	plansInUse := settings.MutePlans(inUse)
	previews := 0
	for _, plan := range settings.MutePlans(next) {
		if slices.ContainsFunc(plansInUse, plan.Equal) {
			continue
		}

		printPeriods(w, plan)
		if !plan.MutesAlerts() {
			continue
		}
		printEndOfPeriods(w, plan)

		if preview != nil && previews < maxPreviewedWindows && hasMatchesToPreview(plan) {
			previews++
			printMatches(ctx, w, plan, preview)
		}
	}
}

func printPeriods(w io.Writer, plan settings.MutePlan) {
	subject := human.Plural(len(plan.Windows), "A window mutes", human.Number(len(plan.Windows))+" windows mute")
	fmt.Fprintf(w, "%s %s, each week in the zone %s:\n", subject, v1.MuteSelection(plan.MuteSelection), plan.TimeZone)
	for _, period := range plan.Periods() {
		fmt.Fprintf(w, "  %s\n", period)
	}
	for _, window := range plan.Windows {
		if len(window.Except) > 0 {
			date := v1.DateOf(window.Week.NextException(time.Now()))
			next := cmp.Or(date.InWords(), "none, because all have passed or fall on other days")
			fmt.Fprintf(w, "Next exception to %s %s: %s.\n", window.Days, window.Hours, next)
		}
	}
}

func printEndOfPeriods(w io.Writer, plan settings.MutePlan) {
	var withMonitors []string
	for _, window := range plan.Windows {
		if window.EndsWithMonitors() {
			withMonitors = append(withMonitors, window.Days+" "+window.Hours)
		}
	}

	var text string
	switch len(withMonitors) {
	case 0:
		text = v1.AtEndAll.Effect()
	case len(plan.Windows):
		text = v1.AtEndMonitors.Effect()
	default:
		text = fmt.Sprintf("%s But a rule that fails during %s pages only at its next failure.",
			v1.AtEndAll.Effect(), human.List(withMonitors, "or"))
	}
	fmt.Fprintln(w, human.Wrap(v1.OneLine(text), 0, helpWidth))
}

// hasMatchesToPreview reports whether to preview the alerts that the plan matches. It is false if
// the plan matches every alert, or if a host is invalid for a new mute. The node would reject the
// preview for such a host, and a warning about the settings has already named the cause.
func hasMatchesToPreview(plan settings.MutePlan) bool {
	if plan.MatchesEveryAlert() {
		return false
	}
	return !slices.ContainsFunc(plan.HostNames(), func(host string) bool { return hostname.Check(host) != nil })
}

func printMatches(ctx context.Context, w io.Writer, plan settings.MutePlan, preview previewMuteFunc) {
	// Omit the destination, which may not exist yet. The mute's length does not affect the matches.
	selection := v1.MuteSelection{Host: plan.Host, Hosts: plan.Hosts, Alert: plan.Alert, Object: plan.Object}
	p, err := preview(ctx, v1.MuteOrder{MuteSelection: selection, Seconds: 60})
	if err != nil {
		fmt.Fprintln(w, "It is not known which alerts match:", v1.OneLine(err.Error()))
		return
	}

	if matches := p.Matches(); matches != "" {
		fmt.Fprintln(w, matches)
	}
	for _, warning := range p.Warnings() {
		fmt.Fprintln(w, "Warning:", v1.OneLine(warning))
	}
}
