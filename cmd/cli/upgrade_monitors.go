package cli

import (
	"context"
	"fmt"
	"strings"
)

// findParkedMonitorCloses reports a SCOM that is not known to be 2019 or later. A web console shows
// that only by its CSRF token.
func findParkedMonitorCloses(_ context.Context, site *upgradeSite) []upgradeEffect {
	for _, console := range site.status.SCOM {
		f := console.Features
		if f == nil || f.CSRF == "yes" || strings.Contains(f.Version, "SDK 10.") {
			continue
		}
		return []upgradeEffect{{Text: fmt.Sprintf("%s is SCOM %s, so a request to close a monitor's alert will be parked, "+
			`unless CloseUnhealthyMonitor is "reset" and the reset succeeds`, console.Name, f.Version)}}
	}
	return nil
}
