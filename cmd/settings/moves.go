package settings

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"scomconnector/poller/decide"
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

// DropsDuplicates reports whether the receiver ignores a second event for an open alert. Only then
// is a new receiver sent the alerts that are open at the old one, as the two may really be one system.
// A chat cannot drop duplicates, nor can a receiver that gets no closes.
func (d Destination) DropsDuplicates() bool {
	lifeCycle := d.LifeCycle()
	return !lifeCycle.IsChat() && lifeCycle.Ends != decide.EndsNotSent
}

// IgnoresRepeatedAlarms reports whether an alarm may be sent again without waking anybody anew. A
// paging webhook must have shown that it drops duplicates, by a CloseUrl or by reminders.
func (d Destination) IgnoresRepeatedAlarms() bool {
	pagesEachEvent := d.Type == TypeWebhook && d.entry.Pages && d.entry.CloseUrl == "" && d.entry.RemindMinutes == 0
	return d.DropsDuplicates() && !pagesEachEvent
}

// SameReceiver reports whether the alerts that were sent to one destination are open at the other,
// because both have the same type and address, and the same keys that select a receiver there, such
// as RoutingKey. User names are not compared. Two destinations with LAMs are the same if they share
// a LAM.
func (d Destination) SameReceiver(other Destination) bool {
	return overlap(d.receivers(), other.receivers()) &&
		slices.EqualFunc(d.accountKeys(), other.accountKeys(), Secret.sameAs)
}

// ReceiverChecksums returns a checksum of all that SameReceiver compares, for each of the first
// endpoints, with spaces between them. It covers the present values of the secrets, and is "" if one
// is unreadable. A checksum is too short to reveal a secret. It is stored, so a change of its inputs
// would resend the open alerts at an upgrade.
func (d Destination) ReceiverChecksums() string {
	const maxEndpoints = 5 // a stored flag has no room for more
	var keys, sums []string
	for _, secret := range d.accountKeys() {
		key, err := secret.Resolve()
		if err != nil {
			return ""
		}
		keys = append(keys, trimmed(key))
	}
	for _, receiver := range d.receivers() {
		sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", strings.ToLower(receiver), keys))
		sums = append(sums, fmt.Sprintf("%x", sum[:4]))
	}
	return strings.Join(sums[:min(len(sums), maxEndpoints)], " ")
}

// accountKeys returns the secrets that select a receiver at the address. Other secrets only
// authenticate.
func (d Destination) accountKeys() []Secret {
	if d.entry == nil {
		return nil
	}
	keys := []Secret{d.entry.UrlSecret, d.entry.RoutingKey}
	if d.Type == TypeApex {
		keys = append(keys, d.entry.ApiKey)
	}
	// At a pager such as Jira, a header selects the team. If it is only a new token, the pager
	// recognises its open alerts by the key with which it closes them.
	if d.entry.Pages && d.entry.closeURL() != nil {
		for _, name := range slices.Sorted(maps.Keys(d.entry.Headers)) {
			keys = append(keys, d.entry.Headers[name])
		}
	}
	return keys
}

// receivers returns a text for each endpoint that identifies its receiver. The text includes a port
// other than 80 or 443, because one machine may run a test instance next to the real one. For a
// webhook or LAM it includes the path and the query, because one host usually serves many of them.
func (d Destination) receivers() (all []string) {
	for _, m := range d.Endpoints {
		if u, err := url.Parse(m.Address); err == nil {
			receiver := d.Type + " " + strings.TrimSuffix(strings.TrimSuffix(u.Host, ":80"), ":443")
			if d.Type == TypeWebhook || d.Type == TypeLAM {
				receiver += strings.TrimSuffix(u.Path, "/") + "?" + u.RawQuery
			} else {
				receiver += " " + d.entry.RuleId
			}
			all = append(all, receiver)
		}
	}
	return all
}

// sameAs reports whether two secrets are equal. It compares their values if this process can read
// both, and otherwise their references.
func (s Secret) sameAs(other Secret) bool {
	a, errA := s.Resolve()
	b, errB := other.Resolve()
	if errA != nil || errB != nil {
		return s.String() == other.String()
	}
	return trimmed(a) == trimmed(b)
}
