package settings

import "slices"

// otherNames are the names that d has in other versions of the settings, the nearest first. It follows PreviousName in both directions,
// so that a rollback undoes a rename. A name that is used again for another receiver is a new destination, and has none.
func otherNames(d Destination, versions History) []string {
	var all []Destination
	for _, v := range versions {
		all = append(all, v.Settings().AllDestinations()...)
	}
	names := []string{d.Name}
	add := func(name string) {
		if name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	add(d.PreviousName)
	returns := slices.ContainsFunc(all, func(o Destination) bool {
		return (o.Name == d.Name || o.PreviousName == d.Name) && d.SameReceiver(o)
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
