package jira

import (
	"context"
	"encoding/json"
	"slices"
	"sync"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
)

// session is a Session that keeps a reminder from opening a second alert after a fall in severity.
type session struct{ publisher.Session }

// peak is an open alert's highest severity, with the priority that it had then.
type peak struct {
	severity alert.Severity
	priority json.RawMessage
}

// Track implements publisher.Tracker. An update gets the alias and the priority of its alert's peak. The
// priority matters if a person has closed the alert, because a later rise would only raise its counter.
// The peaks are not stored, so after a restart, one reminder can open an alert with the lower severity.
func (session) Track(d *publisher.Destination) publisher.PublishFunc {
	var mu sync.Mutex // guards peaks
	peaks := map[alert.ID]peak{}
	return func(ctx context.Context, batch []alert.Event, o alert.PublishOptions) alert.Delivery {
		batch = slices.Clone(batch)
		mu.Lock()
		for i := range batch {
			e := &batch[i]
			var fields map[string]json.RawMessage
			switch highest := peaks[e.ID]; {
			case e.Kind != "", publisher.IsClose(e), json.Unmarshal(e.Body, &fields) != nil:
				delete(peaks, e.ID)
			case e.IsUpdate && e.Facts.Severity < highest.severity:
				fields["priority"] = highest.priority
				e.Body = publisher.CompactJSON(fields)
				e.Facts.Severity = highest.severity
			default:
				peaks[e.ID] = peak{severity: e.Facts.Severity, priority: fields["priority"]}
			}
		}
		mu.Unlock()
		return d.Publish(ctx, batch, o)
	}
}
