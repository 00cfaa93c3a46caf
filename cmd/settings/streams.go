package settings

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/typedtime"
	"scomconnector/publisher/normalise"
)

// The streams of data that SCOM provides.
const (
	StreamAlerts = "alerts"
	StreamEvents = "events"
)

// maxPipelines is below the replicated state's limit of 64, to leave space for removed pipelines,
// which are kept for a while.
const maxPipelines = 56

// Pipelines returns each destination once for every stream that it is sent: first all pipelines of
// alerts, then those of events, if events are polled.
func (c *Cluster) Pipelines() []Destination {
	all := c.AllDestinations()
	out := slices.DeleteFunc(slices.Clone(all), func(d Destination) bool {
		return !slices.Contains(d.streams, StreamAlerts)
	})
	for _, d := range all {
		if c.IsActiveEventPolling && slices.Contains(d.streams, StreamEvents) {
			d.Stream = StreamEvents
			d.Filter = d.eventFilter
			d.Mapping = d.eventMapping
			d.GlobalFilter = ""
			d.Unless = nil
			out = append(out, d)
		}
	}
	return out
}

// pipeline returns the destination whose pipeline has this name. It builds all destinations, so a loop
// over them uses pipelinesByName.
func (c *Cluster) pipeline(name string) (Destination, bool) {
	return lists.Find(c.Pipelines(), func(d Destination) bool { return d.Pipeline() == name })
}

func (c *Cluster) pipelinesByName() map[string]Destination {
	byName := map[string]Destination{}
	for _, d := range c.Pipelines() {
		byName[d.Pipeline()] = d
	}
	return byName
}

// AlertPipelines returns the Pipelines that carry alerts.
func (c *Cluster) AlertPipelines() []Destination {
	return slices.DeleteFunc(c.Pipelines(), func(d Destination) bool { return d.Stream == StreamEvents })
}

// EventPipelines returns the Pipelines that carry SCOM's events.
func (c *Cluster) EventPipelines() []Destination {
	return slices.DeleteFunc(c.Pipelines(), func(d Destination) bool { return d.Stream != StreamEvents })
}

// parseEventStart validates the value of EventStart.
func parseEventStart(s string) (text, problem string) {
	if _, err := typedtime.Zoned(s); err != nil && s != "" {
		return s, "is not a time with a time zone"
	}
	return s, ""
}

// EventLookback returns how far back a new pipeline of events begins. ok is false if EventStart is
// not set, so that FirstStart and InitialLookback decide.
func (c *Cluster) EventLookback(now time.Time) (back time.Duration, ok bool) {
	at, err := typedtime.Zoned(c.EventStart)
	if err != nil {
		return 0, false
	}
	const clockSkew = time.Minute // SCOM's clock may be ahead
	return min(max(now.Sub(at), 0)+clockSkew, MaxLookback), true
}

// applyEventSelection replaces the shared selection of events with the entry's own.
func (d *Destination) applyEventSelection(e *DestinationEntry) {
	if e.setsEventFilter {
		d.eventFilter = e.EventFilter
	}
	if e.setsEventMapping {
		d.eventMapping = e.EventMapping
	}
	d.streams = e.Streams
}

// checkEvents checks the shared keys for SCOM's events.
func (c *Cluster) checkEvents(r *reader) {
	cfg := normalise.Config{Filter: c.EventFilter, Mapping: maps.Clone(c.EventMapping), ForSCOMEvents: true}
	checkExpressions(r, "Event", cfg)
	if !c.IsActiveEventPolling {
		const unused = "is not used, since IsActiveEventPolling is false"
		if c.EventFilter != "" {
			r.warn("EventFilter", unused)
		}
		if len(c.EventMapping) > 0 {
			r.warn("EventMapping", unused)
		}
		return
	}
	if len(c.ScomServers) > 0 && !c.HasEvents() && !r.hasFault("ScomServers") {
		r.addFault("IsActiveEventPolling", "false, or true with a server that has events",
			"no server in ScomServers has events: a web console has alerts only. "+
				`Set Api of a management server to "sdk", or Url to an SDK gateway's address (scomconnector gateway)`)
	}
}

// HasEvents reports whether any server appears to provide SCOM's events, judging by the settings
// alone.
func (c *Cluster) HasEvents() bool {
	return slices.ContainsFunc(c.ScomServers, ScomServer.mayHaveEvents)
}

// mayHaveEvents reports whether the server appears to be queried through SCOM's SDK, directly or
// through a gateway. A gateway is recognised by a Url that does not follow from ScomAddressHost, or
// by an unusual port.
func (s ScomServer) mayHaveEvents() bool {
	hasOnlyURL := s.Url != "" && s.ScomAddressHost == ""
	if s.Api == apiSDK || hasOnlyURL {
		return true
	}

	host := s.ScomAddressHost
	if _, after, ok := strings.Cut(host, "://"); ok {
		host = after
	}
	if s.Url != "" && !strings.HasSuffix(s.Url, "://"+strings.TrimRight(host, "/")+"/OperationsManager") {
		return true
	}
	_, port, err := net.SplitHostPort(strings.TrimRight(host, "/"))
	return err == nil && port != "443" && port != "80"
}

// checkStreams checks the entry's Streams, and sets their default for a LAM. A LAM gets both
// streams by default, as it does without an entry. A LAM with Groups gets events only if Streams
// names them, because earlier releases sent it none.
func (e *DestinationEntry) checkStreams(r *reader, path string, eventsPolled bool) {
	key := path + ".Streams"
	if e.Type == TypeLAM && !r.isSet(key) && len(e.Groups) == 0 {
		e.Streams = []string{StreamAlerts, StreamEvents}
		return
	}

	wantsEvents := slices.Contains(e.Streams, StreamEvents)
	switch {
	case r.hasFault(key):
	case len(e.Streams) == 0, !eventsPolled && !slices.Contains(e.Streams, StreamAlerts):
		r.addFault(key, `["alerts"]`, "without alerts nothing would be sent")
	case wantsEvents && !eventsPolled:
		r.warn(key, "names events, which are not read, since IsActiveEventPolling is false: only alerts are sent")
	case eventsPolled && e.Type == TypeLAM && !r.isSet(key):
		r.warn(path+".Groups", "keeps events from this destination, unless Streams names them")
	case eventsPolled && !wantsEvents:
		for _, name := range []string{"EventFilter", "EventMapping", "EventStream"} {
			if r.isSet(path + "." + name) {
				r.warn(path+"."+name, "is not used, since Streams names no events")
			}
		}
	}
}

// eventNotes describes which destinations start or stop receiving SCOM's events.
func eventNotes(oldCfg, newCfg *Cluster) []string {
	firstStartByName := func(c *Cluster) map[string]string {
		all := map[string]string{}
		for _, d := range c.EventPipelines() {
			all[d.Name] = c.SendPolicy(d).FirstStart
		}
		return all
	}
	before := firstStartByName(oldCfg)
	after := firstStartByName(newCfg)

	var notes []string
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if before[name] == "" {
			since := "new events from now on"
			if newCfg.EventStart != "" {
				since = "those since " + newCfg.EventStart
			} else if after[name] != "now" {
				since = "those of the last " + formatHours(newCfg.InitialLookback)
			}
			notes = append(notes, fmt.Sprintf("destination %s also receives SCOM's events, beginning with %s", name, since))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if after[name] == "" {
			notes = append(notes, fmt.Sprintf("destination %s no longer receives events; the cursor is kept for 7 days", name))
		}
	}
	return notes
}

// AllGroups returns the sorted entries of all destinations' Groups, without duplicates.
func (c *Cluster) AllGroups() []string { return groupsOf(c.Pipelines()) }

func groupsOf(destinations []Destination) (names []string) {
	for _, d := range destinations {
		names = append(names, d.Groups...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
