package settings

import "slices"

// AlarmsKey false withholds the connector's alarms that are not about the destination itself.
const AlarmsKey = "Alarms"

// GetsAlarms reports whether the destination is told of faults outside its own pipeline. Clears go wherever TakesOwn holds,
// since an alarm may be older than the key.
func (d Destination) GetsAlarms() bool { return d.TakesOwn() && !d.alarmsOff }

// PagerWithAlarms names an earlier destination of the entry's type that already pages for the connector's alarms. It is empty
// if there is none, or if the entry has its own value.
func (n *NewEntry) PagerWithAlarms() string {
	if n.typ.paging != PagesForEveryEvent || n.Has(AlarmsKey) {
		return ""
	}
	c, _ := n.Parsed("") // the plan reports the faults
	for _, e := range c.Destinations[:max(len(c.Destinations)-1, 0)] {
		if e.Type == n.typ.name && e.Alarms {
			return e.Name
		}
	}
	return ""
}

// warnOfNoAlarms is no warning of the settings themselves, since the status would show that for as long as a site wants it so.
func (c *checker) warnOfNoAlarms(s *Cluster) {
	if s.HasDestination() && !slices.ContainsFunc(s.AllDestinations(), Destination.GetsAlarms) {
		c.warn("Destinations", `no destination gets the connector's own alarms, so nobody is told of an outage: `+
			`remove "%s": false from an entry, or add a destination of another type than %s`, AlarmsKey, TypeAzure)
	}
}
