package settings

// Paging says whether a type of destination pages people, which decides how serious its outage is.
// The zero value is invalid.
type Paging int

// The values of Paging.
const (
	// NeverPages is for a chat or a log table.
	NeverPages Paging = iota + 1
	// MayPage is for a receiver about which nothing is known.
	MayPage
	// PagesWithoutPager is for a ticket system, which is assumed to page unless another destination
	// is a pager.
	PagesWithoutPager
	// PagesByRules is for a receiver whose own rules decide which events page.
	PagesByRules
	// PagesAsCluster is like PagesByRules, but each instance of a cluster is a separate
	// destination, and one working instance is enough.
	PagesAsCluster
	// PagesForEveryEvent is for a receiver that may wake somebody even for a warning.
	PagesForEveryEvent
)

// Paging returns the Paging of the destination's type, or PagesForEveryEvent if its entry has
// "Pages": true.
func (d Destination) Paging() Paging {
	if d.entry != nil && d.entry.Pages {
		return PagesForEveryEvent
	}
	return typeNamed(d.Type).paging
}

// Pages reports whether the destination is known to page people, whatever the other destinations are.
func (d Destination) Pages() bool {
	p := d.Paging()
	return p == PagesByRules || p == PagesAsCluster || p == PagesForEveryEvent
}
