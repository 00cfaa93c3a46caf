package convergence

import (
	"fmt"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
)

// sending are a destination's keys that say when it is sent an alert. The zero value sets none.
type sending struct {
	changes   string // Changes
	startNow  bool   // FirstStart
	noRepeats bool   // SendRepeatCounts
	perMinute int    // MaxRequestsPerMinute
	hold      time.Duration
}

// drawSending gives keys to a third of the destinations.
func (s *site) drawSending(all []destination) {
	for i := range all {
		if s.oneIn(3) {
			all[i].sending = sending{
				changes: pick(s, "", "state", "open-close"), startNow: s.oneIn(3), noRepeats: s.oneIn(4),
				perMinute: pick(s, 0, 0, 60, 120), hold: pick(s, 0, 0, 20*time.Second, 90*time.Second),
			}
		}
	}
}

func (k sending) addTo(entry object) {
	if k.changes != "" {
		entry["Changes"] = k.changes
	}
	if k.startNow {
		entry["FirstStart"] = "now"
	}
	if k.noRepeats {
		entry["SendRepeatCounts"] = false
	}
	if k.perMinute > 0 {
		entry["MaxRequestsPerMinute"] = k.perMinute
	}
	if k.hold > 0 {
		entry["HoldSeconds"] = k.hold.Seconds()
	}
}

func (k sending) describe() string {
	entry := object{}
	if k.addTo(entry); len(entry) == 0 {
		return ""
	}
	return fmt.Sprint(", ", entry)
}

// delays reports whether a new alert may have to wait.
func (k sending) delays() bool { return k.perMinute > 0 || k.hold > 0 }

// noteStarts keeps for each receiver a time by which its pipeline had made its first start, since data was last lost.
func (s *site) noteStarts(c config, status v1.Status) {
	for _, d := range c.active() {
		started := slices.ContainsFunc(status.Pipelines, func(p v1.Pipeline) bool { return p.Name == d.pipeline() && !p.Cursor.IsZero() })
		if started && !d.startedBy.After(s.dataLost) {
			d.startedBy = time.Now()
		}
	}
}

// beforeStart reports whether t may be before the destination's first start.
func (d difference) beforeStart(t time.Time) bool {
	return !d.destination.startedBy.After(d.dataLost) || t.Before(d.destination.startedBy)
}

// leftOut reports whether the destination's own keys explain the difference of an open alert.
func (d difference) leftOut() bool {
	k, now := d.destination.sending, d.alert.now()
	opened := len(d.received) > 0 && !d.received[len(d.received)-1].closes && !d.received[len(d.received)-1].dropped
	switch {
	case d.alert.closed():
		return false
	case k.startNow && d.beforeStart(now.LastModified) && (len(d.received) == 0 || d.sentBeforeLoss()):
		return true
	case k.hold > 0 && time.Since(now.TimeAdded) < k.hold+overdue && (!opened || d.sentBeforeLoss()):
		return true
	case k.changes == "" || !opened:
		return false
	}
	return k.changes == "open-close" || slices.ContainsFunc(d.alert.versions, func(v scomtest.Alert) bool {
		last := d.received[len(d.received)-1].modified
		return v.ResolutionState == now.ResolutionState && (v.LastModified.Equal(last) || v.LastModified.After(last) && d.echo(v))
	})
}

// unsentAfterLoss reports whether the destination's own keys withhold a change that only the lost data showed to be needed.
func (d difference) unsentAfterLoss() bool {
	k, now := d.destination.sending, d.alert.now()
	// A pager ignores the acknowledgement of an incident whose resolve only the lost data knew of.
	for n := len(d.received); n > 1 && d.received[n-1].needsOpen && d.received[n-1].dropped && !d.alert.closed(); n-- {
		d.received = d.received[:n-1]
	}
	if len(d.received) == 0 || !d.sentBeforeLoss() && !d.olderCopy.has(d.received[len(d.received)-1].at) {
		return false
	}
	if !d.alert.closed() { // restored data may have the state that the alert is in again
		return k.changes != ""
	}
	chat := k.changes != "" && !d.destination.moogsoft
	return (k.startNow || chat) && d.beforeStart(now.TimeResolved) || now.TimeResolved.Sub(now.TimeAdded) < k.hold
}

// paced reports whether the status shows that the destination's changes wait for its own limit.
func (d difference) paced(status v1.Status) bool {
	return d.destination.perMinute > 0 &&
		slices.ContainsFunc(status.Pipelines, func(p v1.Pipeline) bool { return p.Name == d.destination.pipeline() && p.Phase == "rate-limited" })
}

// checkHolds looks for alerts that were opened at a receiver before their hold had ended.
func (s *site) checkHolds() {
	for _, d := range s.versions[0].destinations {
		for _, a := range s.alerts {
			_, received := d.state(d.key(a))
			early := func(e event) bool { return !e.closes && e.at.Before(a.now().TimeAdded.Add(d.hold)) }
			if d.hold > 0 && !a.ordered[d.receiver] && slices.ContainsFunc(received, early) {
				s.fail(a.name, "%s was opened at %s during its hold", a.name, d.host)
			}
		}
	}
}
