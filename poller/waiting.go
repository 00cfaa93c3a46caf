package poller

import "scomconnector/poller/alert"

// subject is what a search needs of an alert that waits.
type subject struct {
	host, name string
	raised     alert.Millis
	due        alert.Millis // see alert.Event
	severity   alert.Severity
	priority   alert.Priority
	event      bool // false: the version is only to be committed, not sent
}

func subjectOf(e *alert.Event) subject {
	f := &e.Facts
	return subject{f.Host, f.Name, f.Raised, e.Due, f.Severity, f.Priority, true}
}

// Waiting lists, for each alert, the newest change that was read to be sent and is not committed yet. It is safe to call at any time.
func (p *Pipeline) Waiting() []alert.Change {
	p.live.mu.Lock()
	f := p.live.inFlight
	p.live.mu.Unlock()
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	var all []alert.Change
	for _, w := range f.pending {
		if s := w.subject; s.event {
			facts := alert.Facts{Host: s.host, Name: s.name, Raised: s.raised, Severity: s.severity, Priority: s.priority, Gone: s.name == groomed}
			all = append(all, alert.Change{Version: w.newest, Facts: facts})
		}
	}
	return all
}
