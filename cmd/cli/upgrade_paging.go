package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
)

// findNewPages says which destinations get new defaults that can page. The running release counts
// the alerts, in a dry run of settings that name those defaults.
func findNewPages(ctx context.Context, site *upgradeSite) (effects []upgradeEffect) {
	text, added := site.settings.WithPagingDefaults(site.text)
	if len(added) == 0 {
		return nil
	}
	simulation, err := site.client.Simulate(ctx, text, v1.SimulateQuery{})
	counts := map[string]v1.SimulatedEffect{}
	for _, d := range simulation.Destinations {
		if d.Effect != nil {
			counts[d.Name] = *d.Effect
		}
	}
	describeCount := func(n int) string {
		if err != nil {
			return "Their number is unknown: " + err.Error()
		}
		if simulation.More {
			return "That is at least " + formatOpenAlerts(n) + " now"
		}
		return "That is " + formatOpenAlerts(n) + " now"
	}

	add := func(format string, args ...any) {
		effects = append(effects, upgradeEffect{Text: fmt.Sprintf(format, args...)})
	}
	for _, name := range slices.Sorted(maps.Keys(added)) {
		if slices.Contains(added[name], "Changes") {
			add(`Acknowledged alerts will page at %s. %s. Close them first, or write "Changes": "state" if only people acknowledge`,
				name, describeCount(counts[name].Opened))
		}
		if slices.Contains(added[name], settings.RemindKey) {
			add(`Reminders begin at %s, so a fault that lasts or returns is sent again. To turn them off, write "RemindMinutes": 0`, name)
		}
		// Either key can cause these: an Acknowledged alert had no reminders.
		if n := counts[name].Reminded; n > 0 {
			add("Reminders will follow at %s for %s of monitors. Each pages unless its incident is open, so upgrade by day",
				name, formatOpenAlerts(n))
		}
	}
	return effects
}
