package settings

import (
	"fmt"
	"slices"
)

// linkedNames returns the names that d has in other versions of the settings, nearest first. It
// follows PreviousName in both directions, so that a rollback undoes a rename. A destination that
// reuses a name for another receiver is new, and does not inherit that name's links.
func linkedNames(d Destination, versions History) []string {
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

	existedBefore := slices.ContainsFunc(all, func(o Destination) bool {
		sameName := o.Name == d.Name || o.PreviousName == d.Name
		return sameName && d.SameReceiver(o)
	})
	next := 1
	if existedBefore {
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

// BlockedRenames explains each PreviousName in next that cannot take effect, because another
// receiver still has the new name.
func (c *Cluster) BlockedRenames(next *Cluster) (all []string) {
	for _, d := range next.Pipelines() {
		holder, taken := c.pipeline(d.Pipeline())
		previous, _ := c.pipeline(Destination{Name: d.PreviousName, Stream: d.Stream}.Pipeline())
		if taken && d.SameReceiver(previous) && !d.SameReceiver(holder) {
			all = append(all,
				fmt.Sprintf("PreviousName: %s cannot be renamed to %s, which is in use: remove %[2]s first, and rename in a second change",
					d.PreviousName, d.Name))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
