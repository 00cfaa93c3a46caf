package settings

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"scomconnector/poller/kit/lists"
	"scomconnector/publisher"
	"scomconnector/publisher/normalise"
)

// checkEntries applies the rules for Destinations. It must run after MoogServers has been checked.
func (c *Cluster) checkEntries(r *reader) {
	lamHasAddress := map[string]bool{}
	indexByName := map[string]int{}
	for _, m := range c.MoogServers {
		lamHasAddress[m.Destination] = lamHasAddress[m.Destination] || m.Address != ""
	}

	for i := range c.Destinations {
		e := &c.Destinations[i]
		path := fmt.Sprintf("Destinations[%d]", i)
		e.setsFilter = r.isSet(path + ".Filter")
		e.setsMapping = r.isSet(path + ".Mapping")
		e.setsEventFilter = r.isSet(path + ".EventFilter")
		e.setsEventMapping = r.isSet(path + ".EventMapping")
		e.setsOwnChanges = r.isSet(path + ".SendOwnChanges")
		if e.Name == "" || r.hasFault(path+".Type") {
			continue
		}
		e.checkKeys(r, path)
		e.checkSending(r, path)
		e.checkStreams(r, path, c.IsActiveEventPolling)

		if first, twice := indexByName[e.Name]; twice {
			r.addFault(path+".Name", "", "%q is also the name of Destinations[%d]", e.Name, first)
		}
		indexByName[e.Name] = i

		hasAddress, isLAMName := lamHasAddress[e.Name]
		switch {
		case e.Type != TypeLAM && isLAMName:
			r.addFault(path+".Name", "",
				"%q is a Destination in MoogServers: choose another name, or leave Type out if its LAMs are meant", e.Name)
		case e.Type != TypeLAM:
			e.checkAddress(r, path)
			c.checkSyncBack(r, path, e)
			e.checkSharedAddress(r, path, c.Destinations[:i])
		case !isLAMName && len(e.givenNonLAMKeys(r, path)) > 0:
			r.addFault(path+".Type", strings.Join(TypeNames()[1:], ", "), "is missing")
		case !hasAddress:
			r.addFault(path+".Name", "", "no LAM in MoogServers has the Destination %q and an address", e.Name)
		}
		if !r.hasFault(path + ".Mapping") {
			c.checkSelection(r, path, e)
		}
	}

	c.checkPreviousNames(r)
	c.checkUnless(r)
	if n := len(c.Pipelines()); n > maxPipelines && c.IsActiveEventPolling {
		r.addFault("IsActiveEventPolling", "",
			"needs %d cursors for alerts and events, but a cluster keeps at most %d: remove events from some Streams",
			n, maxPipelines)
	}
}

// givenNonLAMKeys returns the keys that the entry sets, and that a LAM's entry cannot have.
func (e *DestinationEntry) givenNonLAMKeys(r *reader, path string) []string {
	return lists.Filter(nonLAMKeys(), func(name string) bool { return r.isSet(path + "." + name) })
}

// nonLAMKeys lists the keys that only an entry with a Type can have.
var nonLAMKeys = sync.OnceValue(func() (names []string) {
	common := new(DestinationEntry).commonKeys()
	for _, k := range destinationTable(new(DestinationEntry)) {
		if _, isCommon := findKey(common, k.name); !isCommon {
			names = append(names, k.name)
		}
	}
	return names
})

// checkKeys rejects keys of other destination types, which would have no effect.
func (e *DestinationEntry) checkKeys(r *reader, path string) {
	if e.Type == TypeLAM && !r.isSet(path+".Type") && r.isSet(path+".Url") {
		return // Type is missing, and that is the only fault worth reporting
	}
	typeKeys := new(DestinationEntry).typeKeys(typeNamed(e.Type))
	for _, k := range e.givenNonLAMKeys(r, path) {
		if _, belongs := findKey(typeKeys, k); belongs {
			continue
		}
		if e.Type == TypeLAM {
			r.addFault(path+"."+k, "", "does not belong to a LAM's entry: MoogServers has the LAM's address and credentials")
			continue
		}
		r.addFault(path+"."+k, "", "does not belong to the Type %s", e.Type)
	}
}

// checkAddress checks the destination's address, and runs the checks of its type.
func (e *DestinationEntry) checkAddress(r *reader, path string) {
	t := typeNamed(e.Type)
	e.Url = cmp.Or(e.Url, t.DefaultURL)
	switch {
	case r.hasFault(path + ".Url"):
	case e.Url == "":
		r.addFault(path+".Url", acceptedURLs(t), "is missing")
	case mailScheme.MatchString(e.Url) != t.SendsMail:
		r.addFault(path+".Url", acceptedURLs(t), "does not suit the Type %s", e.Type)
	}
	if e.Url != "" {
		if _, problem := parseAndCheckHost(e.Url); problem != "" {
			r.warnInvalid(path+".Url", "such as https://events.contoso.com/scom", "%s", problem)
		}
	}
	e.checkValues(r, path)
	if publisher.IsUnencrypted(e.Url) {
		r.warn(path+".Url", "is not encrypted: others on the network can read alerts and credentials")
	}
}

func acceptedURLs(t *publisher.Type) string {
	if t.SendsMail {
		return "an address such as smtp://relay.contoso.com:25, or smtps:// for TLS at once"
	}
	return "an address that begins with http:// or https://"
}

// checkSharedAddress warns if two entries would overwrite each other's fields of one alert. This is not
// a fault, because their Filters may never overlap.
func (e *DestinationEntry) checkSharedAddress(r *reader, path string, earlier []DestinationEntry) {
	t := typeNamed(e.Type)
	for _, other := range earlier {
		selectsOtherAccount := func(k publisher.Key) bool { return k.SelectsAccount && !reflect.DeepEqual(e.value(k), other.value(k)) }
		sameAccount := other.Type == e.Type && sameAddress(e.Url, other.Url) && !slices.ContainsFunc(t.Keys, selectsOtherAccount)
		collides := e.Mapping["signature"] == other.Mapping["signature"] && !maps.Equal(e.Mapping, other.Mapping)
		if t.SharesAlerts && sameAccount && collides {
			r.warn(path+".Url", "is also that of destination %s: an alert that both select is one alert there, with the fields "+
				`of either Mapping. For two alerts, map "signature" to "event.signature + '::%s'"`, other.Name, e.Name)
		}
	}
}

// checkSelection checks the entry's Computers, and compiles the expressions that select and map its
// alerts and events.
func (c *Cluster) checkSelection(r *reader, path string, e *DestinationEntry) {
	events := normalise.Config{ForSCOMEvents: true, Shape: e.traits(StreamEvents).Shape}
	if e.setsEventFilter || e.setsEventMapping {
		events.Filter = e.EventFilter
		events.Mapping = e.EventMapping
		checkExpressions(r, path+".Event", events)
	}

	checkHosts(r, path+".Computers", e.Computers)

	traits := e.traits(StreamAlerts)
	cfg := normalise.Config{Computers: e.Computers, Shape: traits.Shape, Closes: traits.Closes}
	if e.setsFilter {
		cfg.Filter = e.Filter
	}
	if e.setsMapping {
		cfg.Mapping = e.Mapping
	}
	checkExpressions(r, path+".", cfg)
	// The shared Mapping has so far been checked only against Moogsoft's fields.
	if !e.setsMapping && cfg.Shape != nil && cfg.Shape.IsIdentityField != nil {
		_, err := normalise.Compile(normalise.Config{Mapping: c.Mapping, Shape: cfg.Shape})
		for _, f := range normalise.FaultsOf(err) {
			if !r.hasFault(f.Key) {
				r.addFault(f.Key, "", "%s. Give destination %s its own Mapping", oneLine(f.Err), e.Name)
			}
		}
	}
}

// checkPreviousNames checks that each PreviousName is unique, and is not the name of an existing
// destination.
func (c *Cluster) checkPreviousNames(r *reader) {
	names := map[string]bool{}
	renamedTo := map[string]string{}
	for _, d := range c.AllDestinations() {
		names[d.Name] = true
		if d.Type == TypeLAM && d.PreviousName != "" {
			renamedTo[d.PreviousName] = d.Name
		}
	}

	for i, e := range c.Destinations {
		key := fmt.Sprintf("Destinations[%d].PreviousName", i)
		if e.PreviousName == "" || r.hasFault(key) {
			continue
		}
		if names[e.PreviousName] {
			r.addFault(key, "", "%q is still the name of a destination, which keeps its cursor", e.PreviousName)
		}
		if other, twice := renamedTo[e.PreviousName]; twice {
			r.addFault(key, "", "%q is also the previous name of destination %q", e.PreviousName, other)
		}
		renamedTo[e.PreviousName] = e.Name
	}
}
