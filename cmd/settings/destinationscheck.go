package settings

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"scomconnector/poller/normalise"
	"scomconnector/publisher"
)

// checkEntries applies the rules of Destinations, after those of MoogServers.
func (c *Cluster) checkEntries(r *reader) {
	lams, seen := map[string]bool{}, map[string]int{}
	for _, m := range c.MoogServers {
		lams[m.Destination] = lams[m.Destination] || m.Address != ""
	}
	for i := range c.Destinations {
		e, path := &c.Destinations[i], fmt.Sprintf("Destinations[%d]", i)
		e.ownFilter, e.ownMapping = r.given(path+".Filter"), r.given(path+".Mapping")
		e.ownEventFilter, e.ownEventMapping = r.given(path+".EventFilter"), r.given(path+".EventMapping")
		e.setsOwnChanges = r.given(path + ".SendOwnChanges")
		if e.Name == "" || r.faulted(path+".Type") {
			continue
		}
		e.checkKeys(r, path)
		e.checkStreams(r, path, c.IsActiveEventPolling)
		if first, twice := seen[e.Name]; twice {
			r.fault(path+".Name", "", "%q is also the name of Destinations[%d]", e.Name, first)
		}
		seen[e.Name] = i
		has, known := lams[e.Name]
		switch {
		case e.Type != TypeLAM && known:
			r.fault(path+".Name", "", "%q is a Destination in MoogServers: choose another name, or leave Type out if its LAMs are meant", e.Name)
		case e.Type != TypeLAM:
			e.checkAddress(r, path)
		case !known && len(e.ownKeys(r, path)) > 0:
			r.fault(path+".Type", strings.Join([]string{TypeWebhook, TypeApex, TypeAzure}, ", "), "is missing")
		case !has:
			r.fault(path+".Name", "", "no LAM in MoogServers has the Destination %q and an address", e.Name)
		}
		if !r.faulted(path + ".Mapping") {
			c.checkSelection(r, path, e)
		}
	}
	c.checkPrevious(r)
	if n := len(c.Pipelines()); n > mostPipelines && c.IsActiveEventPolling {
		r.fault("IsActiveEventPolling", "", "makes %d positions of alerts and events, and a cluster keeps %d: leave events out of some Streams", n, mostPipelines)
	}
}

// ownKeys are the given keys that a LAM's entry does not have.
func (e *DestinationEntry) ownKeys(r *reader, path string) []string {
	var all []string
	for _, k := range destinationTable(new(DestinationEntry)) {
		if r.given(path+"."+k.name) && !slices.Contains(keysOfAll, k.name) {
			all = append(all, k.name)
		}
	}
	return all
}

// checkKeys refuses keys of other types, which would have no effect.
func (e *DestinationEntry) checkKeys(r *reader, path string) {
	if e.Type == TypeLAM && !r.given(path+".Type") && r.given(path+".Url") {
		return // the Type is missing, which is the one thing to say
	}
	for _, k := range e.ownKeys(r, path) {
		if slices.Contains(keysOfType[e.Type], k) {
			continue
		}
		if e.Type == TypeLAM {
			r.fault(path+"."+k, "", "does not belong to a LAM's entry: MoogServers has the LAM's address and credentials")
			continue
		}
		r.fault(path+"."+k, "", "does not belong to the Type %s", e.Type)
	}
}

// checkAddress checks where the destination is, and what it needs to log on.
func (e *DestinationEntry) checkAddress(r *reader, path string) {
	if e.Url == "" && !r.faulted(path+".Url") {
		r.fault(path+".Url", "an address that begins with http:// or https://", "is missing")
	}
	if e.Url != "" {
		if _, why := reachable(e.Url); why != "" {
			r.useless(path+".Url", "such as https://events.contoso.com/scom", "%s", why)
		}
	}
	if strings.HasPrefix(e.Url, "http://") && !isLoopbackLink(e.Url) && e.Type != TypeAzure {
		r.warn(path+".Url", "is not encrypted: others on the network can read alerts and credentials")
	}
	switch e.Type {
	case TypeWebhook:
		e.checkWebhook(r, path)
	case TypeApex:
		e.required(r, path, "ApiKey", AcceptedSecret, !e.ApiKey.IsZero())
	case TypeAzure:
		e.checkAzure(r, path)
	}
}

// required reports a key that this type needs.
func (e *DestinationEntry) required(r *reader, path, key, accepted string, is bool) {
	if !is && !r.faulted(path+"."+key) {
		r.fault(path+"."+key, accepted, "is missing: %s needs it", e.Type)
	}
}

var (
	ruleID     = regexp.MustCompile(`^dcr-[0-9a-fA-F]{32}$`)
	streamName = regexp.MustCompile(`^Custom-\w+$`)
)

// checkAzure checks the rule that takes the rows, and how to log on: in one of three ways.
func (e *DestinationEntry) checkAzure(r *reader, path string) {
	e.required(r, path, "RuleId", "dcr- and 32 digits", e.RuleId != "")
	e.required(r, path, "Stream", "a name such as Custom-ScomAlerts", e.Stream != "")
	if e.RuleId != "" && !ruleID.MatchString(e.RuleId) {
		r.fault(path+".RuleId", "dcr- and 32 digits", "%q is not the immutableId of a data collection rule, which is not its name", Clip(e.RuleId))
	}
	for key, name := range map[string]string{"Stream": e.Stream, "EventStream": e.EventStream} {
		if name != "" && !streamName.MatchString(name) {
			r.fault(path+"."+key, "a name such as Custom-ScomAlerts", "%q is not the name of a stream in a data collection rule", Clip(name))
		}
	}
	for key, link := range map[string]string{"Url": e.Url, "Authority": e.Authority} {
		if strings.HasPrefix(link, "http://") {
			r.fault(path+"."+key, "an address that begins with https://", "begins with http://, which Azure does not take")
		}
	}
	ways := 0
	for _, is := range []bool{!e.ClientSecret.IsZero(), e.ClientCertFile != "", e.ManagedIdentity} {
		if is {
			ways++
		}
	}
	switch {
	case r.faulted(path + ".ClientSecret"):
	case ways != 1:
		r.fault(path, "", "needs exactly one of ClientSecret, ClientCertFile and ManagedIdentity")
	case !e.ManagedIdentity:
		e.required(r, path, "TenantId", "the tenant's id or one of its domains", e.TenantId != "")
		e.required(r, path, "ClientId", "the application's id", e.ClientId != "")
	}
}

// keyedByPath are receivers whose whole address is the key.
var keyedByPath = []string{"hooks.slack.com", "discord.com"}

func (e *DestinationEntry) checkWebhook(r *reader, path string) {
	if e.Username != "" && e.Password.IsZero() && !r.faulted(path+".Password") {
		r.fault(path+".Password", AcceptedSecret, "is empty although there is a Username")
	}
	if u, err := url.Parse(e.Url); err == nil && slices.Contains(keyedByPath, u.Hostname()) && len(steps(u.Path)) > 2 {
		r.warn(path+".Url", "has a key in its path, and is shown on the pages and in the log: give the secret part in UrlSecret")
	}
	if e.WrapName != "events" && e.Body != publisher.BodyWrapped {
		r.warn(path+".WrapName", "is not used, since Body is %s", e.Body)
	}
	if len(e.BodySecrets) > 0 && e.Body == publisher.BodyList {
		r.fault(path+".BodySecrets", "", "has no place in a list: set Body to object or wrapped")
	}
	for name := range e.Headers {
		if !isHeaderName(name) {
			r.fault(path+".Headers."+name, "letters, digits and -", "is no name of a header")
		} else if slices.ContainsFunc(ownHeaders, func(h string) bool { return strings.EqualFold(h, name) }) {
			r.fault(path+".Headers."+name, "", "is set by the connector itself")
		}
	}
}

// ownHeaders describe the request, and would make it unreadable if they were wrong.
var ownHeaders = []string{"Content-Length", "Content-Encoding", "Transfer-Encoding", "Host", "Connection"}

func isHeaderName(s string) bool {
	return s != "" && strings.Trim(strings.ToLower(s), "abcdefghijklmnopqrstuvwxyz0123456789-_") == ""
}

// checkSelection compiles the entry's own expressions.
func (c *Cluster) checkSelection(r *reader, path string, e *DestinationEntry) {
	if events := (normalise.Config{Events: true, Shape: e.shape(StreamEvents)}); e.ownEventFilter || e.ownEventMapping {
		events.Filter, events.Mapping = e.EventFilter, e.EventMapping
		checkExpressions(r, path+".Event", events)
	}
	cfg := normalise.Config{Computers: e.Computers, Shape: e.shape(StreamAlerts)}
	if e.ownFilter {
		cfg.Filter = e.Filter
	}
	if e.ownMapping {
		cfg.Mapping = e.Mapping
	}
	checkExpressions(r, path+".", cfg)
}

// checkPrevious checks the names that destinations had before.
func (c *Cluster) checkPrevious(r *reader) {
	names, previous := map[string]bool{}, map[string]string{}
	for _, d := range c.AllDestinations() {
		names[d.Name] = true
		if d.Type == TypeLAM && d.PreviousName != "" {
			previous[d.PreviousName] = d.Name
		}
	}
	for i, e := range c.Destinations {
		key := fmt.Sprintf("Destinations[%d].PreviousName", i)
		if e.PreviousName == "" || r.faulted(key) {
			continue
		}
		if names[e.PreviousName] {
			r.fault(key, "", "%q is still the name of a destination, which keeps its position", e.PreviousName)
		}
		if other, twice := previous[e.PreviousName]; twice {
			r.fault(key, "", "%q is also the previous name of destination %q", e.PreviousName, other)
		}
		previous[e.PreviousName] = e.Name
	}
}
