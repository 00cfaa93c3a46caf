package delivery

import (
	"context"
	"slices"
	"time"

	"scomconnector/cmd/settings"
	"scomconnector/poller"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom"
)

// eventSource reads SCOM's events.
type eventSource struct{ *scom.Client }

// Poll implements poller.Source.
func (s eventSource) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Answer, error) {
	return s.PollEvents(ctx, q, row)
}

func (l *line) events() bool { return l.destination.Stream == settings.StreamEvents }

func (l *line) isPolled(cfg *settings.Cluster) bool { return l.events() || cfg.IsActiveAlertPolling }

// source is what the line's pipeline reads.
func (f *feed) source(l *line) poller.Source {
	if l.events() {
		return ofGroups(eventSource{f.scom}, l.destination.Groups, nil)
	}
	return ofGroups(withHosts{Source: f.scom, lists: f.computers}, l.destination.Groups, f.watchers[l.selection()])
}

// asEvents changes the settings of a pipeline of alerts to those of one of events. Heartbeats and alarms are
// left to the pipeline of alerts, if the destination has one that runs.
func asEvents(c *poller.Config, cfg *settings.Cluster, d settings.Destination) {
	c.Stream = poller.StreamEvents
	c.Cycle, c.MinCycle = cfg.EventPollCycleTime, min(cfg.MinPollCycleTime, cfg.EventPollCycleTime)
	c.Reconcile, c.SendRepeatCounts, c.Selective, c.Grouped = 0, true, false, false
	c.ByHost = false
	now := time.Now()
	if back, set := cfg.EventsSince(now); set {
		c.FirstStart, c.Since = poller.FirstOpen, alert.MillisOf(now.Add(-back)) // SCOM may answer much later
	}
	if cfg.IsActiveAlertPolling && slices.ContainsFunc(cfg.OfAlerts(), func(a settings.Destination) bool { return a.Name == d.Name }) {
		c.AlertsOnly, c.Heartbeat = true, 0
	}
}
