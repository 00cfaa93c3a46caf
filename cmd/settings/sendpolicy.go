package settings

import (
	"cmp"
	"slices"
	"time"

	"github.com/tailscale/hujson"

	"scomconnector/poller/decide"
)

// SendPolicy controls when a destination is sent the alerts that it selects. In a destinationType
// it holds the type's defaults, where an empty value defers to the shared key.
type SendPolicy struct {
	Changes              string // "all", "state", "open-close"
	FirstStart           string // "open", "now"
	SendRepeatCounts     bool
	MaxRequestsPerMinute int           // 0: no limit
	HoldSeconds          time.Duration //nolint:staticcheck // named as the key

	// SendSkipped also sends the open alerts that an earlier FirstStart "now" has skipped. It is
	// set if the entry itself has FirstStart "open".
	SendSkipped bool
	// Remind is the value of RemindMinutes.
	Remind time.Duration
	// SyncsAcknowledged is set if some destination's SyncBack has acknowledge. It is set only
	// together with Remind, so that a change of SyncBack does not restart the pipelines without
	// reminders.
	SyncsAcknowledged bool
}

const (
	maxHold = 15 * time.Minute
	// maxRequestRate is the most requests per minute that can still be spread evenly.
	maxRequestRate = 60_000
)

func (e *DestinationEntry) sendingKeys() []key {
	return []key{
		choiceKey("Changes", &e.Changes, "all", "state", "open-close"),
		choiceKey("FirstStart", &e.FirstStart, "open", "now"),
		boolKey("SendRepeatCounts", &e.SendRepeatCounts),
		intKey("MaxRequestsPerMinute", &e.MaxRequestsPerMinute, 0, maxRequestRate),
		durationKey("HoldSeconds", &e.HoldSeconds, time.Second, 0, maxHold),
	}
}

// checkSending records whether the entry sets the keys whose zero value is meaningful, and warns of
// a SendRepeatCounts that has no effect.
func (e *DestinationEntry) checkSending(r *reader, path string) {
	e.setsRepeats = r.isSet(path + ".SendRepeatCounts")
	e.setsRequestRate = r.isSet(path + ".MaxRequestsPerMinute")
	e.setsRemind = r.isSet(path + "." + RemindKey)
	if changes := e.changes(); changes != "all" && e.SendRepeatCounts {
		r.warn(path+".SendRepeatCounts", "is not used, since Changes is %s", changes)
	}
}

// sendingDefaults returns the defaults of the entry's type, and those that follow from a webhook's keys.
func (e *DestinationEntry) sendingDefaults() SendPolicy {
	defaults := typeNamed(e.Type).sending
	if e.Pages {
		defaults.FirstStart = "now"
	}
	// At a pager, an acknowledgement by a script must not keep an alert from paging. With CloseUrl
	// none, each change would create another alert.
	if e.Pages || e.CloseUrl == closeURLNone {
		defaults.Changes = "open-close"
	}
	return defaults
}

// changes returns the value of Changes that applies to the entry.
func (e *DestinationEntry) changes() string {
	return cmp.Or(e.Changes, e.sendingDefaults().Changes, "all")
}

// SendPolicy returns the policy for d. The keys of its entry take precedence over the defaults of
// its type, and these over the shared keys.
func (c *Cluster) SendPolicy(d Destination) SendPolicy {
	e := DestinationEntry{Type: d.Type}
	if i := slices.IndexFunc(c.Destinations, func(e DestinationEntry) bool { return e.Name == d.Name }); i >= 0 {
		e = c.Destinations[i]
	}

	policy := e.sendingDefaults()
	policy.Changes = e.changes()
	policy.FirstStart = cmp.Or(e.FirstStart, policy.FirstStart, c.FirstStart)
	policy.SendRepeatCounts = c.SendRepeatCounts
	policy.HoldSeconds = e.HoldSeconds
	policy.SendSkipped = e.FirstStart == "open"
	if e.setsRemind {
		policy.Remind = e.RemindMinutes
	}
	policy.SyncsAcknowledged = policy.Remind > 0 && c.syncsAcknowledged()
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
func (d Destination) LifeCycle() (cycle decide.LifeCycle) {
	isWebhook := d.Type == TypeWebhook
	switch {
	case d.Stream == StreamEvents:
	case isWebhook:
		cycle = d.entry.webhookLifeCycle()
	default:
		cycle = typeNamed(d.Type).lifeCycle
	}
	cycle.NoTestEvents = d.Shape().ForPeople
	if isWebhook && !cycle.NoTestEvents {
		cycle.NoTestEvents = d.entry.Pages || d.entry.CloseUrl != ""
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

// WithPagingDefaults returns c's text with the defaults of RemindMinutes, and of a pager's Changes,
// written out. It also returns the keys that it has added, by destination.
func (c *Cluster) WithPagingDefaults(text []byte) (explicit []byte, added map[string][]string) {
	root, fault := ParseJSON(InUseName, text)
	entries := arrayElements(objectMembers(&root)["Destinations"])
	if fault != nil || len(entries) != len(c.Destinations) {
		return text, nil
	}

	added = map[string][]string{}
	for i, e := range c.Destinations {
		add := func(key string, value hujson.Literal) {
			ensureMember(entries[i], key).Value = value
			added[e.Name] = append(added[e.Name], key)
		}
		if e.Changes == "" && e.isPager() && e.CloseUrl != closeURLNone {
			add("Changes", hujson.String(e.changes()))
		}
		if interval := e.sendingDefaults().Remind; interval > 0 && !e.setsRemind {
			add(RemindKey, hujson.Int(int64(interval/time.Minute)))
		}
	}
	return root.Pack(), added
}

func (e *DestinationEntry) isPager() bool { return e.Pages || typeNamed(e.Type).lifeCycle.IsPager() }
