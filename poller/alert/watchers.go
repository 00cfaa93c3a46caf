package alert

import "strings"

// WatchersPath is the path of every agent's watcher. SCOM does not translate it.
const WatchersPath = "Microsoft.SystemCenter.AgentWatchersGroup"

// OfWatcher reports whether the alert is about an agent's watcher. No group of computers contains one.
func (a *Alert) OfWatcher() bool {
	return strings.EqualFold(strings.TrimSpace(a.ObjectPath), WatchersPath)
}
