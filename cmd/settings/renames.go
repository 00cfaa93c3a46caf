package settings

import "slices"

// OtherNames are the names that d has in other versions of the settings, the nearest first. It follows PreviousName in both directions,
// so that a rollback undoes a rename. A name that is used again for another address is a new destination, and has none.
func OtherNames(d Destination, versions []*Cluster) []string {
	var all []Destination
	for _, c := range versions {
		all = append(all, c.AllDestinations()...)
	}
	names := []string{d.Name}
	add := func(name string) {
		if name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	add(d.PreviousName)
	returns := slices.ContainsFunc(all, func(o Destination) bool {
		return (o.Name == d.Name || o.PreviousName == d.Name) && d.sharesAddress(o)
	})
	next := 1
	if returns {
		next = 0
	}
	for ; next < len(names); next++ {
		for _, o := range all {
			switch names[next] {
			case o.Name:
				add(o.PreviousName)
			case o.PreviousName:
				add(o.Name)
			}
		}
	}
	return names[1:]
}

func (d Destination) sharesAddress(o Destination) bool {
	return slices.ContainsFunc(d.LAMs, func(a MoogServer) bool {
		return slices.ContainsFunc(o.LAMs, func(b MoogServer) bool { return a.Address == b.Address })
	})
}
