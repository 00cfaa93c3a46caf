package settings

import "slices"

// EchoPolicy says which echoes a destination is sent. An echo is a change in SCOM that the
// connector itself made.
type EchoPolicy uint8

// The values of EchoPolicy.
const (
	EchoAll EchoPolicy = iota
	EchoOnlyCloses
	EchoNone
)

// EchoPolicy returns which echoes are sent to a destination of alerts.
//
// A close request does not identify the destination that it came from. So by default, echoes are
// withheld only from a sole Moogsoft, where an echo would reopen a resolved alert.
//
// Even there, the echo of a close is usually sent, because a repeat that was in flight may have
// reopened the alert after an operator closed it. It is withheld only if it would not clear the
// alert, and no other destination can have requested the close.
func (c *Cluster) EchoPolicy(d Destination) EchoPolicy {
	others := slices.DeleteFunc(c.AlertPipelines(), func(o Destination) bool { return o.Name == d.Name })
	sendAll := c.SendOwnChanges || !d.IsMoogsoft() || slices.ContainsFunc(others, Destination.IsMoogsoft)
	for i := range c.Destinations {
		if e := &c.Destinations[i]; e.Name == d.Name && e.setsOwnChanges {
			sendAll = e.SendOwnChanges
		}
	}

	switch {
	case sendAll:
		return EchoAll
	case len(others) > 0, c.SeverityMap["Closed"] == 0:
		return EchoOnlyCloses
	}
	return EchoNone
}

// IsMoogsoft reports whether the destination is one of Moogsoft's products.
func (d Destination) IsMoogsoft() bool { return typeNamed(d.Type).IsMoogsoft }
