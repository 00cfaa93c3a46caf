package settings

import (
	"cmp"
	"slices"
	"time"

	"scomconnector/poller/decide"
)

// SendPolicy controls when a destination is sent the alerts that it selects.
type SendPolicy struct {
	Changes              decide.Changes
	FirstStart           string // "open", "now"
	SendRepeatCounts     bool
	SummariseAfter       int           // 0: no summaries
	MaxRequestsPerMinute int           // 0: no limit
	HoldSeconds          time.Duration //nolint:staticcheck // named as the key

	// SendSkipped also sends the open alerts that an earlier FirstStart "now" has skipped. It is
	// set if the entry itself has FirstStart "open".
	SendSkipped bool
	// Remind is the value of RemindMinutes. It is zero for a chat.
	Remind time.Duration
	// SyncsAcknowledged is set if some destination's SyncBack has acknowledge. It is set only for
	// a pager, so that a change of SyncBack does not restart the other pipelines.
	SyncsAcknowledged bool
}

const (
	maxHold = 15 * time.Minute
	// maxRequestRate is the most requests per minute that can still be spread evenly.
	maxRequestRate = 60_000

	defaultSummariseAfter = 10
	maxSummariseAfter     = 100
)

func (e *DestinationEntry) sendingKeys() []key {
	return []key{
		choiceKey("Changes", &e.Changes, decide.ChangesAll, decide.ChangesState, decide.ChangesOpenClose),
		choiceKey("FirstStart", &e.FirstStart, "open", "now"),
		boolKey("SendRepeatCounts", &e.SendRepeatCounts),
		intKey("MaxRequestsPerMinute", &e.MaxRequestsPerMinute, 0, maxRequestRate),
		intKey("SummariseAfter", &e.SummariseAfter, 0, maxSummariseAfter),
		durationKey("HoldSeconds", &e.HoldSeconds, time.Second, 0, maxHold),
	}
}

// checkSending records whether the entry sets the keys whose zero value is meaningful, and warns of
// keys that have no effect.
func (e *DestinationEntry) checkSending(r *reader, path string) {
	e.setsRepeats = r.isSet(path + ".SendRepeatCounts")
	e.setsRequestRate = r.isSet(path + ".MaxRequestsPerMinute")
	e.setsSummaries = r.isSet(path + ".SummariseAfter")
	e.setsRemind = r.isSet(path + "." + remindKey)
	if changes := e.changes(); changes != "all" && e.SendRepeatCounts {
		r.warn(path+".SendRepeatCounts", "is not used, since Changes is %s", changes)
	}
	if e.SummariseAfter > 0 && !e.getsSummaries() {
		r.warn(path+".SummariseAfter", "is not used, since only pagers and chats get summaries")
	}
	if e.setsRemind && e.isChat() && e.Type != TypeWebhook { // a webhook has its own check
		r.warn(path+"."+remindKey, "is not used, since a chat gets no reminders")
	}
}

// getsSummaries reports whether the entry is a pager or a chat. Other receivers need every alert.
func (e *DestinationEntry) getsSummaries() bool { return e.isPager() || e.isChat() }

func (e *DestinationEntry) summariseAfter() int {
	switch {
	case !e.getsSummaries():
		return 0
	case e.setsSummaries:
		return e.SummariseAfter
	}
	return defaultSummariseAfter
}

// changes returns the value of Changes that applies to the entry.
func (e *DestinationEntry) changes() decide.Changes {
	return cmp.Or(e.Changes, e.traits(StreamAlerts).DefaultChanges())
}

// SendPolicy returns the policy for d. The keys of its entry take precedence over the defaults of
// its type, and these over the shared keys.
func (c *Cluster) SendPolicy(d Destination) SendPolicy {
	e := DestinationEntry{Type: d.Type}
	if i := slices.IndexFunc(c.Destinations, func(e DestinationEntry) bool { return e.Name == d.Name }); i >= 0 {
		e = c.Destinations[i]
	}

	defaults := e.traits(StreamAlerts)
	policy := SendPolicy{
		Changes:              e.changes(),
		FirstStart:           cmp.Or(e.FirstStart, defaults.FirstStart, c.FirstStart),
		SendRepeatCounts:     c.SendRepeatCounts,
		MaxRequestsPerMinute: defaults.MaxRequestsPerMinute,
		HoldSeconds:          e.HoldSeconds,
		SummariseAfter:       e.summariseAfter(),
		SendSkipped:          e.FirstStart == "open",
		Remind:               defaults.Remind,
	}
	if e.setsRemind && !e.isChat() {
		policy.Remind = e.RemindMinutes
	}
	policy.SyncsAcknowledged = e.isPager() && c.syncsAcknowledged()
	if e.setsRepeats {
		policy.SendRepeatCounts = e.SendRepeatCounts
	}
	if e.setsRequestRate {
		policy.MaxRequestsPerMinute = e.MaxRequestsPerMinute
	}
	return policy
}

// LifeCycle returns how the destination treats an alert from its opening to its end. The type's
// life cycle does not apply to SCOM's events.
func (d Destination) LifeCycle() decide.LifeCycle {
	cycle := d.traits().LifeCycle
	cycle.NoTestEvents = cycle.NoTestEvents || cycle.InterruptsPeople()
	if d.Stream == StreamEvents {
		return decide.LifeCycle{NoTestEvents: cycle.NoTestEvents}
	}
	return cycle
}

// usesLookback reports whether InitialLookback can affect any destination.
func (c *Cluster) usesLookback() bool {
	return c.FirstStart != "now" || slices.ContainsFunc(c.AllDestinations(), func(d Destination) bool {
		return d.LifeCycle().IsPager() || c.SendPolicy(d).FirstStart != "now"
	})
}

// describeFirstStart describes the alerts that a destination first gets when it is added to a
// running cluster.
func (c *Cluster) describeFirstStart(d Destination) string {
	switch s := c.SendPolicy(d); {
	case s.FirstStart == "now":
		return "changes from now on"
	case !d.LifeCycle().GetsPrecautions(), d.LifeCycle().IsPager():
		return "all open alerts"
	}
	return "all open alerts and what changed in the last " + formatHours(c.InitialLookback)
}

func (e *DestinationEntry) isPager() bool { return e.traits(StreamAlerts).LifeCycle.IsPager() }

func (e *DestinationEntry) isChat() bool { return e.traits(StreamAlerts).LifeCycle.IsChat() }
