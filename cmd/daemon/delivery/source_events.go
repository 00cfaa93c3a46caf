package delivery

import (
	"context"
	"slices"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/pipeline"
	"scomconnector/poller/scom"
)

// eventSource is a mirror.Source that reads SCOM's events instead of its alerts.
type eventSource struct{ *scom.Client }

// Poll runs the query on SCOM's events.
func (s eventSource) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	return s.PollEvents(ctx, q, row)
}

func (s *pipelineSpec) isEventStream() bool { return s.destination.Stream == settings.StreamEvents }

// isPolled reports whether the pipeline runs with these settings.
func (s *pipelineSpec) isPolled(cfg *settings.Cluster) bool {
	return s.isEventStream() || cfg.IsActiveAlertPolling
}

// adaptToEvents turns the configuration of a pipeline for SCOM's alerts into that of a pipeline for
// SCOM's events. The connector's own heartbeats and alarms are left to the destination's alert
// pipeline, if one runs.
func adaptToEvents(c *pipeline.Config, cfg *settings.Cluster, d settings.Destination) {
	c.Stream = pipeline.StreamEvents
	c.Cycle = cfg.EventPollCycleTime
	c.MinCycle = min(cfg.MinPollCycleTime, cfg.EventPollCycleTime)
	c.SendRepeatCounts = true
	c.Selective = false
	c.HasGroups = false
	c.UsesHost = false

	now := time.Now()
	if back, set := cfg.EventLookback(now); set {
		c.FirstStart = pipeline.FirstStartOpen
		// Compute the start time now. Otherwise it would be counted back from SCOM's first response,
		// which may come much later.
		c.EventsSince = alert.MillisOf(now.Add(-back))
	}
	if cfg.IsActiveAlertPolling &&
		slices.ContainsFunc(cfg.AlertPipelines(), func(a settings.Destination) bool { return a.Name == d.Name }) {
		c.NoSelfEvents = true
		c.HeartbeatInterval = 0
	}
}
