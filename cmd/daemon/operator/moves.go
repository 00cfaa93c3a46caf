package operator

import (
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
)

// moves lists the destinations that the unmasked settings point at another receiver.
func (c Cluster) moves(next *settings.Cluster) (all []v1.Move) {
	for _, m := range c.CurrentSettings.OriginsOf(next).Moves(next) {
		all = append(all, v1.Move{
			Destination: m.To.Name,
			Open:        new(c.countOpenAt(m.From.Destination)),
			Resent:      m.To.DropsDuplicates(),
		})
	}
	return all
}

// countOpenAt counts the alerts that were delivered to the destination, and have not ended there.
func (c Cluster) countOpenAt(d settings.Destination) int {
	return c.State.CountOpen(d.Pipeline(), d.LifeCycle().FirstEndState())
}
