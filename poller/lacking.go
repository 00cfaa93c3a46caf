package poller

import (
	"time"

	"scomconnector/poller/alert"
)

// groupGoneAfter is how long the cursor waits for a missing group: a console's passing errors can look the same.
const groupGoneAfter = 30 * time.Second

// lacksRows shows what a poll's answer lacks, and reports whether the cursor still waits for that.
func (r *reader) lacksRows(ans alert.Answer) bool {
	r.noteHosts(ans.Hosts)
	return r.awaitsGroups(ans.MissingGroups) || ans.Incomplete
}

// awaitsGroups shows which groups a poll lacks, and reports whether the cursor still waits for them.
func (r *reader) awaitsGroups(missing string) (waits bool) {
	r.p.live.set(func(s *Status) {
		if s.MissingGroups != missing {
			s.MissingGroups, s.Regrouped = missing, time.Now()
		}
		waits = missing != "" && time.Since(s.Regrouped) < groupGoneAfter
	})
	return waits
}

// noteHosts has the open alerts judged again once some have another host.
func (r *reader) noteHosts(h alert.Hosts) {
	if !r.p.cfg.ByHost {
		h = alert.Hosts{WatchersFault: h.WatchersFault}
	}
	if r.hosts != nil && r.hosts.Revision != h.Revision {
		r.recon.owe()
	}
	r.hosts = &h
	r.p.live.set(func(s *Status) { s.Hosts = h })
}
