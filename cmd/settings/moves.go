package settings

import (
	"net/url"
	"strings"
)

// Move is a destination that keeps its cursor and its list of sent alerts, although it may now
// point to another receiver.
type Move struct {
	From Origin
	To   Destination
}

// Moves returns the destinations of alerts that have another receiver in next. It leaves out
// receivers whose alerts expire, because these are sent all open alerts repeatedly anyway.
func (o Origins) Moves(next *Cluster) (all []Move) {
	for _, to := range next.AlertPipelines() {
		if from, known := o.ByPipeline[to.Pipeline()]; known && !to.LifeCycle().NeedsRefresh &&
			!to.SameReceiver(from.Destination) {
			all = append(all, Move{From: from, To: to})
		}
	}
	return all
}

// SameReceiver reports whether the alerts that were sent to one destination are open at the other,
// because both have the same type and address, and the same keys that select a receiver there, such
// as RoutingKey. User names are not compared. Two destinations with LAMs are the same if they share
// a LAM.
func (d Destination) SameReceiver(other Destination) bool {
	if d.Type != other.Type || !overlap(d.receivers(), other.receivers()) {
		return false
	}
	if d.Type == TypeLAM {
		return true
	}

	a := d.entry
	b := other.entry
	sameAccount := a.UrlSecret.sameAs(b.UrlSecret) && a.RoutingKey.sameAs(b.RoutingKey) &&
		strings.EqualFold(a.RuleId, b.RuleId)
	if sameAccount && d.Type == TypeApex {
		return a.ApiKey.sameAs(b.ApiKey)
	}
	return sameAccount
}

// receivers returns a text for each endpoint that identifies its receiver. The text includes a port
// other than 80 or 443, because one machine may run a test instance next to the real one. For a
// webhook or LAM it includes the path, because one host usually serves many of them.
func (d Destination) receivers() (all []string) {
	for _, m := range d.Endpoints {
		if u, err := url.Parse(m.Address); err == nil {
			receiver := strings.TrimSuffix(strings.TrimSuffix(u.Host, ":80"), ":443")
			if d.Type == TypeWebhook || d.Type == TypeLAM {
				receiver += strings.TrimSuffix(u.Path, "/")
			}
			all = append(all, receiver)
		}
	}
	return all
}

// sameAs reports whether two secrets are equal. It compares their values if this process can read
// both, and otherwise their references. Two references to one file are always equal, so a change of
// that file's content is not detected.
func (s Secret) sameAs(other Secret) bool {
	a, errA := s.Resolve()
	b, errB := other.Resolve()
	if errA != nil || errB != nil {
		return s.String() == other.String()
	}
	return trimmed(a) == trimmed(b)
}
