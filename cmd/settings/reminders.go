package settings

import (
	"slices"
	"time"

	"scomconnector/poller/syncback"
)

// remindKey is the key that sets the interval of reminders of lasting faults, or turns them off with 0.
const remindKey = "RemindMinutes"

func (e *DestinationEntry) remindKey() key {
	return durationKey(remindKey, &e.RemindMinutes, time.Minute, 0, 24*time.Hour)
}

func (c *Cluster) syncsAcknowledged() bool {
	return slices.ContainsFunc(c.Destinations, func(e DestinationEntry) bool {
		return slices.Contains(e.SyncBack, string(syncback.ActionAcknowledge))
	})
}
