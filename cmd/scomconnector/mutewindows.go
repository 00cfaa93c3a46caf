package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
)

// previewedWindows is for how many new windows a preview reads SCOM's alerts.
const previewedWindows = 5

// printNewWindows says in words what each added or changed window mutes, and warns if its host or name matches no alert.
func printNewWindows(w io.Writer, inUse, next []settings.MuteWindow, preview func(context.Context, v1.MuteOrder) (v1.MutePreview, error)) {
	previews := 0
	for _, window := range next {
		same := func(old settings.MuteWindow) bool {
			return old.MuteSelection == window.MuteSelection && old.Schedule() == window.Schedule()
		}
		if slices.ContainsFunc(inUse, same) {
			continue
		}
		fmt.Fprintf(w, "The window %s mutes %s.\n", v1.OneLine(window.Schedule()), v1.MuteSelection(window.MuteSelection))
		if !window.MutesAlerts() || window.EveryAlert() || previews == previewedWindows {
			continue
		}
		previews++
		// The destination may be new too, and the length does not matter.
		p, err := preview(context.Background(), v1.MuteOrder{MuteSelection: v1.MuteSelection{Host: window.Host, Alert: window.Alert}, Seconds: 60})
		if err != nil {
			fmt.Fprintln(w, "It is not known which alerts match:", v1.OneLine(err.Error()))
			continue
		}
		if matches := p.Matches(); matches != "" {
			fmt.Fprintln(w, matches)
		}
		for _, warning := range p.Warnings() {
			fmt.Fprintln(w, "Warning:", v1.OneLine(warning))
		}
	}
}
