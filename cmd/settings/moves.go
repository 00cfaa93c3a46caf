package settings

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"scomconnector/poller/decide"
	"scomconnector/poller/kit/lists"
	"scomconnector/publisher"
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
// paging webhook must have shown that it drops duplicates, by a CloseUrl or by RemindMinutes.
func (d Destination) IgnoresRepeatedAlarms() bool {
	isUnknownReceiver := d.Type == TypeWebhook && !d.HasCloseURL()
	mayShowEach := d.LifeCycle().PeopleReadEnds() || isUnknownReceiver
	pagesEachEvent := d.LifeCycle().IsPager() && mayShowEach && d.entry.RemindMinutes == 0
	return d.DropsDuplicates() && !pagesEachEvent
}

// SameReceiver reports whether the alerts that were sent to one destination are open at the other,
// because both have the same type and address, and the same keys that select a receiver there, such
// as RoutingKey. User names are not compared. Two destinations with LAMs are the same if they share
// a LAM. A webhook is also the same as an entry of another type that posts to its address.
func (d Destination) SameReceiver(other Destination) bool {
	asWebhook := d.Type == TypeWebhook || other.Type == TypeWebhook
	ours, _ := d.receivers(asWebhook) // without the secrets, their references are compared
	theirs, _ := other.receivers(asWebhook)
	return overlap(ours, theirs) && slices.EqualFunc(d.accountKeys(), other.accountKeys(), accountKey.sameAs)
}

// ReceiverChecksums returns a checksum of all that SameReceiver compares, for each of the first
// endpoints, with spaces between them. It covers the present values of the secrets, and is "" if one
// is unreadable. A checksum is too short to reveal a secret. It is stored, so a change of its inputs
// would resend the open alerts at an upgrade.
func (d Destination) ReceiverChecksums() string { return d.receiverChecksums(false) }

// WebhookChecksum returns the ReceiverChecksums of a webhook that has the same receiver.
func (d Destination) WebhookChecksum() string { return d.receiverChecksums(true) }

func (d Destination) receiverChecksums(asWebhook bool) string {
	const maxEndpoints = 5 // a stored flag has no room for more
	var keys, sums []string
	for _, key := range d.accountKeys() {
		text, err := key.resolve()
		if err != nil {
			return ""
		}
		keys = append(keys, text)
	}
	receivers, err := d.receivers(asWebhook)
	if err != nil {
		return ""
	}
	for _, receiver := range receivers {
		sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", strings.ToLower(receiver), keys))
		sums = append(sums, fmt.Sprintf("%x", sum[:4]))
	}
	return strings.Join(sums[:min(len(sums), maxEndpoints)], " ")
}

// receivers returns a text for each endpoint that identifies its receiver. The text includes a port
// other than 80 or 443, because one machine may run a test instance next to the real one. With
// asWebhook, it is the text of a webhook that posts to the same address. The texts may hold a
// secret name, and are never shown. If that secret is unreadable, they hold its reference.
func (d Destination) receivers(asWebhook bool) (all []string, unreadable error) {
	t := typeNamed(d.Type)
	defaultPath := t.DefaultPath
	if asWebhook && d.entry != nil {
		t = typeNamed(TypeWebhook)
	}
	for _, m := range d.Endpoints {
		u, err := url.Parse(m.Address)
		if err != nil {
			continue
		}
		receiver := t.Name + " " + strings.TrimSuffix(strings.TrimSuffix(u.Host, ":80"), ":443")
		if t.PathSelectsAccount {
			all = append(all, receiver+cmp.Or(strings.TrimSuffix(u.Path, "/"), defaultPath)+"?"+u.RawQuery)
			continue
		}
		receiver += " "
		for _, k := range t.Keys {
			if !k.SelectsAccount {
				continue
			}
			value := d.entry.value(k)
			if k.Form == publisher.FormSecretName {
				if value.text, unreadable = resolveAs(k, value.secret); unreadable != nil {
					value.text = value.secret.String()
				}
			}
			receiver += value.text
		}
		all = append(all, receiver)
	}
	return all, unreadable
}

// accountKey is a secret that selects a receiver at the address. Other secrets only authenticate.
type accountKey struct {
	key    publisher.Key
	secret Secret
}

// accountKeys begins with UrlSecret and RoutingKey even if the type lacks them, as stored checksums
// do.
func (d Destination) accountKeys() (all []accountKey) {
	if d.entry == nil {
		return nil
	}
	keys := lists.Filter(typeNamed(d.Type).Keys, func(k publisher.Key) bool {
		return k.SelectsAccount && k.Form == publisher.FormToken
	})
	for _, k := range append([]publisher.Key{publisher.URLSecret, publisher.RoutingKey}, keys...) {
		all = append(all, accountKey{key: k, secret: d.entry.value(k).secret})
	}
	if d.traits().HeadersSelectAccount {
		headers := d.entry.value(publisher.Headers).secrets
		for _, name := range slices.Sorted(maps.Keys(headers)) {
			all = append(all, accountKey{key: publisher.Headers, secret: headers[name]})
		}
	}
	return all
}

func (k accountKey) resolve() (string, error) {
	text, err := resolveAs(k.key, k.secret)
	return trimmed(text), err
}

// sameAs reports whether two keys are equal, although only one may be saved with its Scheme.
func (k accountKey) sameAs(other accountKey) bool {
	a, errA := k.resolve()
	b, errB := other.resolve()
	if errA != nil || errB != nil {
		return k.secret.sameAs(other.secret)
	}
	return a == b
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
