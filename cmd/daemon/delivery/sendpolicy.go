package delivery

import (
	"scomconnector/cmd/settings"
	"scomconnector/poller/pipeline"
)

// applySendPolicy copies a destination's send policy (which changes are sent, and when) into its
// pipeline's configuration. Unlike an alert, a SCOM event never changes, so only the setting
// FirstStart applies to a pipeline for SCOM's events.
func applySendPolicy(c *pipeline.Config, s settings.SendPolicy, stream string) {
	c.FirstStart = s.FirstStart
	if stream == settings.StreamEvents {
		return
	}
	c.Changes = s.Changes
	c.SendRepeatCounts = s.SendRepeatCounts
	c.Hold = s.HoldSeconds
	c.SummariseAfter = s.SummariseAfter
	c.SendSkipped = s.SendSkipped
	c.RemindInterval = s.Remind
	c.SyncsAcknowledged = s.SyncsAcknowledged
	c.RequestsPerMinute = s.MaxRequestsPerMinute
}
