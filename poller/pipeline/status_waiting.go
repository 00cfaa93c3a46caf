package pipeline

import (
	"cmp"

	"scomconnector/poller/alert"
)

// eventSummary holds details of a change that was read from SCOM but is not committed yet.
// Pipeline.Waiting returns them, so that operators can search for alerts that are still waiting.
type eventSummary struct {
	title    *alertTitle // nil if the pipeline keeps no local history of alerts
	raisedAt alert.Millis
	dueAt    alert.Millis // when the event became due, if the settings delay it
	severity alert.Severity
	priority alert.Priority
	isEvent  bool // false if the version is only to be committed, not sent
}

// alertTitle holds the names that describe an alert to people. It is allocated separately from its
// eventSummary, so that an entry of inFlight stays within the 128 bytes that a Go map stores
// inline. With larger entries, delivering a backlog takes 25 % longer.
type alertTitle struct{ name, host, object string }

func summarizeEvent(e *alert.Event) eventSummary {
	f := &e.Facts
	s := eventSummary{raisedAt: f.RaisedAt, dueAt: e.DueAt, severity: f.Severity, priority: f.Priority, isEvent: true}
	if f.Name != "" || f.Host != "" {
		s.title = &alertTitle{name: f.Name, host: f.Host, object: f.Object}
	}
	return s
}

// Waiting returns, for each alert, the newest change that was read to be sent and is not committed
// yet. It is safe to call at any time.
func (p *Pipeline) Waiting() []alert.Change {
	p.live.mu.Lock()
	versions := p.live.inFlight
	p.live.mu.Unlock()
	if versions == nil {
		return nil
	}
	versions.mu.Lock()
	defer versions.mu.Unlock()
	var changes []alert.Change
	for _, entry := range versions.byAlert {
		if summary := entry.subject; summary.isEvent {
			title := cmp.Or(summary.title, &alertTitle{})
			facts := alert.Facts{
				Host: title.host, Name: title.name, Object: title.object,
				RaisedAt: summary.raisedAt, Severity: summary.severity, Priority: summary.priority,
				Vanished: title.name == groomedAlertName,
			}
			changes = append(changes, alert.Change{Version: entry.newest, Facts: facts})
		}
	}
	return changes
}
