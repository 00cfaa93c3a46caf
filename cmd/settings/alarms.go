package settings

import (
	"slices"

	"scomconnector/poller/kit/lists"
)

// AlarmsKey is the key that, when false, withholds the connector's alarms that are not about the
// destination itself.
const AlarmsKey = "Alarms"

// GetsAlarms reports whether the destination receives alarms about faults outside its own pipeline.
// The clear of an alarm depends only on AcceptsSelfEvents, because the alarm may have been sent
// before Alarms was set to false.
func (d Destination) GetsAlarms() bool { return d.AcceptsSelfEvents() && !d.alarmsOff }

// EarlierPagerWithAlarms returns the name of an earlier destination of the entry's type that
// already pages for the connector's alarms. It returns "" if there is none, if the type itself is
// not a pager, or if the entry sets Alarms.
func (n *EntryBuilder) EarlierPagerWithAlarms() string {
	if !n.typ.LifeCycle.IsPager() || n.Has(AlarmsKey) {
		return ""
	}
	c, _ := n.Parse("") // faults are reported when the change is previewed
	e, _ := lists.Find(c.Destinations[:max(len(c.Destinations)-1, 0)], func(e DestinationEntry) bool {
		return e.Type == n.typ.Name && e.Alarms
	})
	return e.Name
}

// warnOfNoAlarms warns if there are destinations but none gets the connector's alarms, or if some
// page but none of those gets them. The parser does not raise this warning, because the status
// would then show it permanently at a site that wants no alarms.
func (c *Checker) warnOfNoAlarms(s *Cluster) {
	if s.HasDestination() && !slices.ContainsFunc(s.AllDestinations(), Destination.GetsAlarms) {
		c.Warn("Destinations", `no destination gets the connector's own alarms, so nobody is told of an outage: `+
			`remove "%s": false from an entry, or add a destination that is not a log table`, AlarmsKey)
		return
	}

	pagesForAlarms := func(d Destination) bool { return d.Pages() && d.GetsAlarms() }
	if s.hasPager() && !slices.ContainsFunc(s.AllDestinations(), pagesForAlarms) {
		c.Warn("Destinations",
			`no destination that pages gets the connector's own alarms, so an outage of SCOM pages nobody: `+
				`remove "%s": false from the entry of one that pages`, AlarmsKey)
	}
}

// LastPagerRemoved is the warning about a change that leaves no destination that pages.
const LastPagerRemoved = "this change removes the last destination that is known to page, so alerts and outages may page nobody"

func (c *Cluster) hasPager() bool { return slices.ContainsFunc(c.AllDestinations(), Destination.Pages) }

// LosesLastPager reports whether before has a paging destination and c has none. It is false if c
// has no destination at all, because that case has its own message.
func (c *Cluster) LosesLastPager(before *Cluster) bool {
	return before.hasPager() && c.HasDestination() && !c.hasPager()
}

// Pagers returns the destinations of alerts that are known to page.
func (c *Cluster) Pagers() []Destination { return lists.Filter(c.AlertPipelines(), Destination.Pages) }

// KeepsPagerSelections reports whether each selection of before's pagers is also that of one of c's,
// so that no alert can lose its pager.
func (c *Cluster) KeepsPagerSelections(before *Cluster) bool {
	kept := lists.Map(c.Pagers(), Destination.SelectionText)
	return !slices.ContainsFunc(before.Pagers(), func(d Destination) bool { return !slices.Contains(kept, d.SelectionText()) })
}
