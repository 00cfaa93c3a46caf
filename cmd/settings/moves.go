package settings

import (
	"net/url"
	"slices"
	"strings"
)

// Move is a destination that keeps its cursor and its list of sent alerts, although it may have become another receiver.
type Move struct{ From, To Destination }

// Moves are the destinations of alerts that have other receivers, another UrlSecret or another RoutingKey in next. A LAM that stays shows that
// it is still the same Moogsoft. One that forgets alerts is left out, because it is sent all open alerts again and again anyway.
func (c *Cluster) Moves(next *Cluster) (all []Move) {
	for _, to := range next.OfAlerts() {
		from, known := c.Predecessor(to)
		if !known || to.LifeCycle().Forgets {
			continue
		}
		same := overlap(from.receivers(), to.receivers())
		if a, b := from.entry, to.entry; same && a != nil && b != nil {
			same = a.UrlSecret.sameAs(b.UrlSecret) && a.RoutingKey.sameAs(b.RoutingKey)
		}
		if !same {
			all = append(all, Move{from, to})
		}
	}
	return all
}

// Predecessor is the destination of alerts whose pipeline d, of the next version of the settings, continues.
func (c *Cluster) Predecessor(d Destination) (Destination, bool) {
	all := c.OfAlerts()
	for _, name := range append([]string{d.Name}, OtherNames(d, []*Cluster{c})...) {
		if i := slices.IndexFunc(all, func(o Destination) bool { return o.Name == name }); i >= 0 {
			return all[i], true
		}
	}
	return Destination{}, false
}

// receivers are the hosts, with a port other than the usual two: one machine may run a test instance next to the real one. A webhook's
// path counts too, since one host mostly serves many.
func (d Destination) receivers() (all []string) {
	for _, m := range d.LAMs {
		if u, err := url.Parse(m.Address); err == nil {
			receiver := strings.TrimSuffix(strings.TrimSuffix(u.Host, ":80"), ":443")
			if d.Type == TypeWebhook {
				receiver += strings.TrimSuffix(u.Path, "/")
			}
			all = append(all, receiver)
		}
	}
	return all
}

// sameAs compares the secrets themselves if this process can read both, and else their references.
func (s Secret) sameAs(other Secret) bool {
	a, errA := s.Resolve()
	b, errB := other.Resolve()
	if errA != nil || errB != nil {
		return s.String() == other.String()
	}
	return trimmed(a) == trimmed(b)
}
