package pipeline

import (
	"cmp"

	"scomconnector/poller/alert"
)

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
