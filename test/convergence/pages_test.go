package convergence

import (
	"slices"
	"strings"
	"sync"
	"time"

	"scomconnector/poller/scom/scomtest"
)

// pageSlack is how long after a poll has shown an alert's end a trigger may still begin.
const pageSlack = time.Second

// pages compares the triggers that PagerDuty gets with what their sender had read from SCOM. It is safe for concurrent use.
type pages struct {
	mu       sync.Mutex
	ends     map[string]map[string][]shownEnd // by host and alert id, since the host's process started
	triggers []trigger                        // not checked yet
}

// shownEnd is a version in the state Resolved or Closed, and when a node first had it.
type shownEnd struct{ modified, at time.Time }

// trigger is a request that pages, whether or not the receiver has accepted it.
type trigger struct {
	event
	to   *receiver
	from string
	ends map[string][]shownEnd // of its sender; pages.mu guards it
}

func hostOf(address string) string {
	host, _, _ := strings.Cut(address, ":")
	return host
}

// noteStart forgets what an earlier process on the host has read.
func (p *pages) noteStart(host string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ends == nil {
		p.ends = map[string]map[string][]shownEnd{}
	}
	p.ends[host] = map[string][]shownEnd{}
}

// notePoll is called once the node has the rows: a write to the test's network returns only when it was read.
func (p *pages) notePoll(client string, rows []*scomtest.Alert) {
	p.mu.Lock()
	defer p.mu.Unlock()
	ends := p.ends[hostOf(client)]
	for _, row := range rows {
		same := func(e shownEnd) bool { return e.modified.Equal(row.LastModified) }
		if row.ResolutionState >= resolved && !slices.ContainsFunc(ends[row.ID], same) {
			ends[row.ID] = append(ends[row.ID], shownEnd{row.LastModified, time.Now()})
		}
	}
}

// shown reports whether a poll has shown this end to a node since its process started.
func (p *pages) shown(id string, modified time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, ends := range p.ends {
		if slices.ContainsFunc(ends[id], func(e shownEnd) bool { return e.modified.Equal(modified) }) {
			return true
		}
	}
	return false
}

func (p *pages) noteRequest(to *receiver, client string, body []byte) {
	events, err := to.decode(body)
	if err != nil || events[0].closes || events[0].needsOpen {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	events[0].at = time.Now()
	p.triggers = append(p.triggers, trigger{events[0], to, hostOf(client), p.ends[hostOf(client)]})
}

// checkPages looks for triggers of alerts whose end the sender knew. An end that looks older than the trigger's version does not count:
// the node has to take it for the row of a lagging console at first.
func (s *site) checkPages() {
	s.pages.mu.Lock()
	defer s.pages.mu.Unlock()
	triggers := s.pages.triggers
	s.pages.triggers = nil
	for _, t := range triggers {
		d := s.versions[0].destinations[slices.IndexFunc(s.versions[0].destinations, func(d destination) bool { return d.receiver == t.to })]
		i := slices.IndexFunc(s.alerts, func(a *alert) bool { return a.index(t.modified) >= 0 && d.key(a) == t.key })
		if i < 0 || s.alerts[i].ordered[t.to] {
			continue
		}
		a := s.alerts[i]
		s.observe(a)
		wasRemoved := slices.ContainsFunc(s.versions, func(c config) bool {
			return !slices.ContainsFunc(c.active(), func(o destination) bool { return o.receiver == t.to })
		})
		for _, end := range t.ends[a.id] {
			if wasRemoved && s.applied.After(end.at) { // ends are remembered only while there is a pager
				continue
			}
			if t.at.Sub(end.at) > pageSlack && end.modified.After(t.modified) && a.index(end.modified) > a.index(t.modified) {
				s.fail(a.name, "%s triggered %s at %s at %s, although a poll had shown its end at %s", t.from, a.name, d.host, clock(t.at), clock(end.at))
			}
		}
	}
}
