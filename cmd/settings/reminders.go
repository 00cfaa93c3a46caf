package settings

import (
	"slices"
	"strconv"
	"time"

	"scomconnector/poller/syncback"
)

// RemindKey is the key that turns reminders on. They are off by default, because at an existing
// destination they would page for each open monitor alert whose incident was resolved.
const RemindKey = "RemindMinutes"

// remindKey specifies RemindMinutes. It is for the types that silently accept a second event for an
// open alert, and for chats, which are reminded only when a SCOM rule fires again.
func (e *DestinationEntry) remindKey() key {
	return durationKey(RemindKey, &e.RemindMinutes, time.Minute, 0, 24*time.Hour)
}

// ProposedReminders returns the RemindMinutes that is recommended for the type. It returns "" if
// the type has no recommendation, or if the entry sets the key itself.
func (n *EntryBuilder) ProposedReminders() string {
	if n.typ.remindMinutes == 0 || n.Has(RemindKey) {
		return ""
	}
	return strconv.Itoa(n.typ.remindMinutes)
}

// suggestReminders advises setting RemindMinutes for PagerDuty. The parser does not raise this
// warning, because the node's status would then show it permanently.
func (c *checker) suggestReminders(s *Cluster, e *DestinationEntry, path string) {
	getsAlerts := slices.ContainsFunc(s.AlertPipelines(), func(d Destination) bool { return d.Name == e.Name })
	if e.Type == TypePagerDuty && getsAlerts && !e.setsRemind {
		c.warn(path, `add "%s": %d to %s, so that a fault that lasts or comes back pages again after a resolve; `+
			"0 ends this advice",
			RemindKey, typeNamed(e.Type).remindMinutes, e.Name)
	}
}

func (c *Cluster) syncsAcknowledged() bool {
	return slices.ContainsFunc(c.Destinations, func(e DestinationEntry) bool {
		return slices.Contains(e.SyncBack, string(syncback.ActionAcknowledge))
	})
}
