package settings

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"scomconnector/poller/syncback"
	"scomconnector/publisher"
)

// SyncBackConfig configures how a destination is queried for the actions that people have taken
// there.
type SyncBackConfig struct {
	syncback.Config
	API publisher.Config
}

// SyncsBack reports whether the destination has SyncBack.
func (d Destination) SyncsBack() bool { return d.entry != nil && d.entry.apiURL() != "" }

// SyncsClosesBack reports whether the destination's SyncBack includes close.
func (d Destination) SyncsClosesBack() bool {
	return d.SyncsBack() && slices.Contains(d.entry.SyncBack, string(syncback.ActionClose))
}

// SyncBackDestinations returns the destinations that have SyncBack.
func (c *Cluster) SyncBackDestinations() []Destination {
	return slices.DeleteFunc(c.AllDestinations(), func(d Destination) bool { return !d.SyncsBack() })
}

// SyncBackConfig returns the SyncBack configuration, with all secrets resolved. d.SyncsBack must be
// true.
func (c *Cluster) SyncBackConfig(d Destination) (cfg SyncBackConfig, err error) {
	entry := d.entry
	typ := typeNamed(d.Type)
	cfg.Config = syncback.Config{
		Destination: d.Name,
		Product:     typ.Product,
		Server:      entry.apiURL(),
		SendsFields: entry.Changes == "all",
	}
	for _, action := range entry.SyncBack {
		cfg.Actions = append(cfg.Actions, syncback.Action(action))
	}

	cfg.API, err = c.PublisherConfig(d)
	if err != nil {
		return cfg, err
	}
	cfg.API.Endpoints[0].URL = entry.apiURL()
	resolved, err := entry.resolved(d.Stream, true)
	cfg.API.Kind, cfg.Source = typ.SyncBack.Open(resolved)
	return cfg, err
}

// apiURL returns the address that SyncBack reads, or "" if the entry has no SyncBack.
func (e *DestinationEntry) apiURL() string {
	t := typeNamed(e.Type).SyncBack
	if t == nil || len(e.SyncBack) == 0 {
		return ""
	}
	return cmp.Or(e.ApiUrl, t.APIURL(urlOrigin(e.Url)))
}

func (e *DestinationEntry) syncBackKeys() []key {
	return []key{
		choiceListKey("SyncBack", &e.SyncBack, string(syncback.ActionClose), string(syncback.ActionAcknowledge),
			string(syncback.ActionTicket)),
		linkKey("ApiUrl", &e.ApiUrl),
	}
}

func (c *Cluster) checkSyncBack(r *reader, path string, e *DestinationEntry) {
	if e.apiURL() == "" {
		return
	}
	mapping := c.Mapping
	if e.setsMapping {
		mapping = e.Mapping
	}
	if slices.ContainsFunc(slices.Collect(maps.Keys(mapping)), func(field string) bool {
		return strings.EqualFold(field, "signature")
	}) {
		r.addFault(path+".SyncBack", "",
			"finds alerts by their default signature: give this destination a Mapping without signature")
	}
	if !slices.Contains(e.Streams, StreamAlerts) {
		r.addFault(path+".SyncBack", "", "needs alerts in Streams")
	}
	if publisher.IsUnencrypted(e.ApiUrl) {
		r.warn(path+".ApiUrl", "is not encrypted: others on the network can read the credentials, and close alerts")
	}
}

// OffersSyncBack reports whether the entry could have SyncBack, and does not set it.
func (n *EntryBuilder) OffersSyncBack() bool { return n.typ.SyncBack != nil && !n.Has("SyncBack") }
