package convergence

import (
	"slices"
	"time"

	"scomconnector/poller/scom/scomtest"
)

// People are not told of an alert that they know already: an older one, or an Acknowledged one. They must be told of news.

// planNews raises one alert of each kind that people know, and later makes news of it. Random changes seldom do that, and
// seldom leave the alert open until it is checked.
func (s *site) planNews() {
	if !slices.ContainsFunc(s.versions[0].destinations, destination.isForPeople) {
		return
	}
	warning, inMaintenance := selectedByAll, selectedByAll
	warning.Severity, inMaintenance.InMaintenance = scomtest.Warning, true
	for _, news := range []struct {
		row    scomtest.Alert
		change func(*site, *alert)
	}{
		{warning, toError},
		{selectedByAll, (*site).repeat},
		{inMaintenance, (*site).toggleMaintenance},
		{inState(selectedByAll, resolved), setState(0)},
		{inState(warning, acknowledged), toError},
		{inState(selectedByAll, acknowledged), setState(0)},
	} {
		news.row.LastModified = time.Now().Add(-time.Hour)
		a := s.raise(news.row)
		a.untouched = true
		s.after(s.between(overdue+moment, 2*overdue), func() {
			news.change(s, a)
			s.observe(a)
		})
	}
}

// knownToPeople reports whether that may explain why the destination lacks an open alert.
func (d difference) knownToPeople() bool {
	unchanged := d.alert.versions[d.alert.index(d.alert.now().LastModified)]
	older := d.destination.startNow && (d.datedBeforeStart(d.alert.versions[0]) || d.datedBeforeStart(unchanged))
	return d.withheldAsAcknowledged() || d.scheduledInMute() || older && !d.hasNews()
}

func (d difference) withheldAsAcknowledged() bool {
	i := acknowledgedAt(d.alert.versions)
	return i >= 0 && d.heedsAcknowledged() && !d.roseSinceAcknowledged(i)
}

// surelySeen reports whether the destination's pipeline has had a calm while to read what SCOM showed from one time to the other, and
// has kept its data since.
func (d difference) surelySeen(from, to time.Time) bool {
	from = latest(from, d.destination.startedBy)
	kept := !d.beforeStart(from) && !d.olderCopy.overlap(span{from, time.Now()}) && !d.split.overlap(span{from, time.Now()})
	if !kept || len(d.steps) > 0 || d.everHad(func(o destination) bool { return o.groups != nil || o.removed }) {
		return false
	}
	troubles := slices.Concat(d.excused, d.restarts, d.lags, d.packs.failing)
	if r := d.destination.receiver; !r.isPager() { // only a pager's pipeline reads on during an outage
		r.change(func() {
			if troubles = append(troubles, r.excused...); r.fault != healthy {
				troubles = append(troubles, span{r.faultSince, time.Now()})
			}
		})
	}
	for ; to.Sub(from) > moment; from = from.Add(lookEvery) {
		if !troubles.overlap(span{from, from.Add(moment)}) {
			return true
		}
	}
	return false
}

// acknowledgedAt is the first Acknowledged version of those since the alert was last New or had ended, or -1. If it has been
// Assigned since, the polls may have missed that time, so an earlier one counts too.
func acknowledgedAt(all []version) (first int) {
	first = -1
	for i, v := range slices.Backward(all) {
		switch {
		case v.ResolutionState == acknowledged:
			first = i
		case v.ResolutionState == scheduled:
		case first >= 0 || i == len(all)-1:
			return first
		}
	}
	return first
}

// roseSinceAcknowledged reports whether that version was seen, and the alert is now more severe than ever before.
func (d difference) roseSinceAcknowledged(acked int) bool {
	all := d.alert.versions
	severe := func(v version) bool { return v.Severity >= d.alert.now().Severity }
	rose := d.alert.since(severe)
	changed := slices.IndexFunc(all[acked:], func(v version) bool { return severe(v) || v.ResolutionState != acknowledged })
	return d.surelySeen(all[acked].at, all[acked+changed].at) && !slices.ContainsFunc(all, func(v version) bool { return severe(v) && v.at.Before(rose.at) })
}

// hasNews reports whether an older alert has surely become more severe, repeated while New, been reopened, or begun to match the Filter.
func (d difference) hasNews() bool {
	all, now := d.alert.versions, d.alert.now()
	after := slices.IndexFunc(all, func(v version) bool { return !d.datedBeforeStart(v) })
	if after < 1 || len(d.steps) > 0 || d.olderCopy.overlap(span{all[after].at, time.Now()}) || d.everHad(func(o destination) bool { return o.groups != nil }) {
		return false
	}
	atStart := all[:after] // the pipeline may have begun with any of these
	selected := func(v version) bool { return d.everHad(func(o destination) bool { return o.selects(v) }) }
	switch {
	case !d.surelySeen(time.Time{}, all[after].at) && slices.ContainsFunc(all, version.isWorkedOn):
		return false // as during an upgrade
	case !slices.ContainsFunc(atStart, func(v version) bool { return v.Severity >= now.Severity }):
		return true
	case !slices.ContainsFunc(atStart, selected) && d.surelySeen(time.Time{}, all[after].at):
		return true
	}
	for i := after; i < len(all); i++ {
		before, v := all[i-1], all[i]
		reopened := before.ResolutionState >= resolved || d.heedsAcknowledged() && before.ResolutionState == acknowledged && v.ResolutionState == 0
		repeated := v.ResolutionState == 0 && v.RepeatCount > before.RepeatCount && !v.IsMonitorAlert
		if reopened && d.surelySeen(before.at, v.at) || repeated && i == d.alert.index(now.LastModified) {
			return true
		}
	}
	return false
}

func (v version) isWorkedOn() bool {
	return v.ResolutionState != 0 || v.Owner != "" || v.TicketID != ""
}

// checkOldAlerts looks for alerts from before the history that people were told of although they were no news.
func (s *site) checkOldAlerts() {
	if !s.rewound.IsZero() || len(s.steps) > 0 { // an old alert may look like a new one
		return
	}
	for _, to := range s.versions[0].destinations {
		for _, a := range s.alerts {
			_, received := to.state(to.key(a))
			if !to.isForPeople() || !to.startNow || !a.raised().Before(s.began) || a.ordered[to.receiver] || len(received) == 0 {
				continue
			}
			d := difference{site: s, config: s.versions[0], alert: a, destination: to}
			switch first := slices.IndexFunc(received, func(e event) bool { return !e.closes }); {
			case first != 0 && to.peopleReadEnds() && !d.mayBeNews(received[0]): // or its announcement was tried
				s.fail(a.name, "%s was told of the close of %s, which it had not announced", to.host, a.name)
			case first >= 0 && !d.mayBeNews(received[first]):
				s.fail(a.name, "%s announced %s, which is older than its first start and no news", to.host, a.name)
			}
		}
	}
}

// mayBeNews reports whether an older alert's versions up to e's allow its announcement. So does any change that may have come before the
// pipeline first read the alert.
func (d difference) mayBeNews(e event) bool {
	all := d.alert.upTo(e.modified)
	if d.lags.overlap(span{d.began, e.at}) { // the node may have seen later versions first
		all = slices.DeleteFunc(slices.Clone(d.alert.versions), func(v version) bool { return v.at.After(e.at) })
	}
	// The close of a vanished alert has the date of an open version, which may itself have been the news.
	if i := d.alert.index(e.modified); e.closes && d.alert.versions[i].ResolutionState >= resolved {
		all = all[:i]
	}
	if len(all) > 1 && !d.surelySeen(time.Time{}, all[1].at) {
		return true
	}
	for i, v := range all {
		returned := d.heedsAcknowledged() && v.ResolutionState == 0 && acknowledgedAt(all[:i]) >= 0
		excluded := d.everHad(func(o destination) bool { return !o.selects(v) })
		if returned || excluded || v.Severity > all[max(i-1, 0)].Severity || v.RepeatCount > all[0].RepeatCount || v.ResolutionState >= resolved {
			return true
		}
	}
	return false
}
