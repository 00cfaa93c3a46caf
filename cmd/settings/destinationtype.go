package settings

import (
	"cmp"
	"slices"

	"scomconnector/poller/kit/lists"
	"scomconnector/publisher"
	"scomconnector/publisher/moogsoft"
	"scomconnector/publisher/normalise"
	"scomconnector/publisher/types"
	"scomconnector/publisher/webhook"
)

const (
	// TypeLAM is the type whose addresses are in MoogServers, so that an entry only selects what is
	// sent.
	TypeLAM = moogsoft.Name
	// TypeWebhook is the type about whose receiver only the entry's keys tell anything.
	TypeWebhook = webhook.Name
)

// TypeNames returns the valid values of Type.
func TypeNames() []string {
	return lists.Map(types.All, func(t *publisher.Type) string { return t.Name })
}

// typeNamed returns the type with the given name. An unknown name, which is rejected elsewhere,
// yields TypeLAM.
func typeNamed(name string) *publisher.Type {
	return types.All[max(slices.IndexFunc(types.All, func(t *publisher.Type) bool { return t.Name == name }), 0)]
}

// ProductName returns a type's display name. An empty type means a LAM. An unknown type, from a
// newer leader, is returned unchanged.
func ProductName(typ string) string {
	if t := typeNamed(typ); t.Name == cmp.Or(typ, TypeLAM) {
		return t.Product
	}
	return typ
}

// declared returns the type's key with this name, or the zero value.
func declared(t *publisher.Type, name string) publisher.Key {
	k, _ := lists.Find(t.Keys, func(k publisher.Key) bool { return k.Name == name })
	return k
}

// traits returns the Traits of the entry's pipeline for a stream.
func (e *DestinationEntry) traits(stream string) publisher.Traits {
	t := typeNamed(e.Type)
	if t.Adapt == nil {
		return t.Traits
	}
	return t.Adapt(e.unresolved(stream))
}

func (d Destination) traits() publisher.Traits {
	if d.entry == nil {
		return typeNamed(d.Type).Traits
	}
	return d.entry.traits(d.Stream)
}

// Paging says how serious an outage of the destination is.
func (d Destination) Paging() publisher.Paging { return d.traits().Paging }

// Pages reports whether the destination is known to page people, whatever the other destinations are.
func (d Destination) Pages() bool {
	p := d.Paging()
	return p == publisher.PagesByRules || p == publisher.PagesAsCluster || d.traits().LifeCycle.IsPager()
}

// Shape returns which fields the destination's events have.
func (d Destination) Shape() *normalise.Shape { return d.traits().Shape }

// Closing returns how the destination's alerts are closed. SCOM's events have no closes.
func (d Destination) Closing() normalise.CloseConfig {
	if d.Stream == StreamEvents {
		return normalise.CloseConfig{}
	}
	return d.traits().Closes
}

// HasCloseURL reports whether closes and test events go to an address of their own.
func (d Destination) HasCloseURL() bool { return d.traits().Closes.HasAddress }

// IsCreateOnly reports whether CloseUrl is none, so that no close, clear or test event is posted.
func (d Destination) IsCreateOnly() bool { return d.traits().Closes.NoCloses }
