package preview

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/summary"
	"scomconnector/publisher/normalise"
)

const (
	// NoiseDays is the default and the longest period of a report. It equals how long SCOM keeps
	// closed alerts by default.
	NoiseDays = 7
	// MinRecurrences is how often an alert must be raised for one object to count as recurring.
	MinRecurrences = 5
	// maxSuggestions limits each list of a report.
	maxSuggestions = 10
	// maxNoiseAlerts and maxNoiseTextBytes limit the memory. Counting stops there, because an
	// estimate would break the promise that a clause removes as many alerts as the report states.
	maxNoiseAlerts    = 500_000
	maxNoiseTextBytes = 64 << 20
)

// suggestedHolds are the values of HoldSeconds whose effect a report shows.
var suggestedHolds = [...]time.Duration{time.Minute, 5 * time.Minute, 15 * time.Minute}

// ErrTooManyAlerts means that a NoiseCounter is full.
var ErrTooManyAlerts = errors.New("too many alerts for one report")

// NoiseReport lists the alerts that each destination gets most often, and the settings that would
// remove them.
type NoiseReport struct {
	Since time.Time `json:"since"`
	Read  int       `json:"read"` // alerts raised since then
	// Further alerts, whose rows cannot be decoded; all without an id count as one.
	Unreadable   int                `json:"unreadable"`
	Truncated    bool               `json:"more"` // SCOM has more, so each count is a minimum
	Destinations []DestinationNoise `json:"destinations"`
	// GlobalTemplate is the GlobalFilter, with the word CLAUSE where a clause goes.
	GlobalTemplate string `json:"globalFilterTemplate"`
}

// DestinationNoise is one destination's part of a report. Its suggestions are based on the alerts
// in Sent.
type DestinationNoise struct {
	Name           string  `json:"name"`
	FilterTemplate string  `json:"filterTemplate"` // its Filter, with the word CLAUSE where a clause goes
	HoldSeconds    float64 `json:"holdSeconds"`
	Selected       int     `json:"selected"` // alerts that pass Filter, GlobalFilter, Computers and Groups
	Sent           Tally   `json:"sent"`     // the selected alerts that outlast HoldSeconds
	// Notifications is how many of Sent, and of their summaries, would have reached people. It is
	// absent if the destination gets no summaries.
	Notifications int                `json:"notifications,omitempty"`
	Names         []ClauseSuggestion `json:"names"`
	Hosts         []ClauseSuggestion `json:"hosts"`
	Recurring     []ClauseSuggestion `json:"recurring"`
	Holds         []HoldSuggestion   `json:"holds"`
	InexactReason string             `json:"inexact,omitempty"` // why the counts may be too high
}

// Tally is a number of alerts, and how many of them have severity Error.
type Tally struct {
	Alerts int `json:"alerts"`
	Errors int `json:"errors"`
}

func (t Tally) with(a alertSummary) Tally {
	t.Alerts++
	if a.severity == alert.Error {
		t.Errors++
	}
	return t
}

// ClauseSuggestion is a clause that could be added to a Filter, with the alerts that it would
// remove.
type ClauseSuggestion struct {
	Clause  string `json:"clause"`
	Removes Tally  `json:"removes"`
}

// HoldSuggestion is a possible HoldSeconds, with the alerts that it would remove.
type HoldSuggestion struct {
	HoldSeconds float64 `json:"holdSeconds"`
	Closed      int     `json:"closed"` // the selected alerts that closed within that time
	Removes     Tally   `json:"removes"`
}

// Selection holds the settings that decide which alerts a destination gets.
type Selection struct {
	Name, Filter   string
	Policy         decide.Policy
	SummariseAfter int
}

// NoiseCounter builds a NoiseReport. It keeps one small summary of each alert, shared by all
// destinations. It is not safe for concurrent use.
type NoiseCounter struct {
	since        time.Time
	destinations []Selection
	alerts       map[alert.ID]alertSummary
	unreadable   map[alert.ID]bool
	interned     map[string]*string // one copy of each name, host and object
	textBytes    int                // total size of interned
	evaluated    alert.Alert        // buffer for Policy.AsEvaluatedIn
	isFull       bool
}

// alertSummary is the part of an alert that a NoiseCounter keeps.
type alertSummary struct {
	alertPattern
	selected, sent     uint64 // a bit for each destination; settings allow fewer than 64
	severity           alert.Severity
	priority           alert.Priority
	isMonitorAlert     bool
	raisedAt, closedAt alert.Millis              // closedAt is zero while it is open
	closedWithin       [len(suggestedHolds)]bool // for each of suggestedHolds
}

// NewNoiseCounter returns a counter for the alerts that were raised since the given time.
func NewNoiseCounter(since time.Time, destinations []Selection) *NoiseCounter {
	return &NoiseCounter{
		since:        since,
		destinations: destinations,
		alerts:       map[alert.ID]alertSummary{},
		unreadable:   map[alert.ID]bool{},
		interned:     map[string]*string{},
	}
}

// Len returns the number of alerts counted so far.
func (n *NoiseCounter) Len() int { return len(n.alerts) }

// Add evaluates a row for the destinations with the given indexes. An alert counts once, however
// often it is added. The only error is ErrTooManyAlerts.
func (n *NoiseCounter) Add(row alert.Row, destinations []int) error {
	a := row.Alert
	switch {
	case len(n.alerts)+len(n.unreadable) >= maxNoiseAlerts || n.textBytes >= maxNoiseTextBytes:
		n.isFull = true
		return ErrTooManyAlerts
	case a == nil:
		n.unreadable[row.ID] = true
		return nil
	case cmp.Or(a.TimeAdded, a.LastModified).Before(n.since):
		return nil
	}

	kept, known := n.alerts[a.ID]
	if !known {
		// Normalise the texts as a Filter sees them.
		name := normalise.OneLine(a.Name)
		object := normalise.OneLine(a.ObjectDisplayName)
		kept.alertPattern = alertPattern{
			name:   n.intern(name),
			host:   n.intern(strings.ToLower(normalise.HostOf(a))),
			object: n.intern(object),
		}
		kept.severity = a.Severity
		kept.priority = a.Priority
		kept.isMonitorAlert = a.IsMonitorAlert
		kept.raisedAt = alert.MillisOf(cmp.Or(a.TimeAdded, a.LastModified))
		if a.Closed() {
			kept.closedAt = max(a.ClosedAt(), kept.raisedAt)
		}
		for i, hold := range suggestedHolds {
			kept.closedWithin[i] = closedInHold(a, hold)
		}
	}

	for _, i := range destinations {
		policy := &n.destinations[i].Policy
		if _, wanted := policy.AsEvaluatedIn(&n.evaluated, a); wanted {
			kept.selected |= 1 << i
			if !closedInHold(a, policy.Hold) {
				kept.sent |= 1 << i
			}
		}
	}
	n.alerts[a.ID] = kept
	return nil
}

func closedInHold(a *alert.Alert, hold time.Duration) bool {
	policy := decide.Policy{Hold: hold}
	return policy.ClosedInHold(a, &decide.Times{QueryStart: a.ClosedAt()})
}

// intern returns the shared copy of a text, cut by longTextPrefix.
func (n *NoiseCounter) intern(text string) *string {
	text = longTextPrefix(text)
	if n.interned[text] == nil {
		cloned := strings.Clone(text)
		n.interned[cloned] = &cloned
		n.textBytes += len(cloned)
	}
	return n.interned[text]
}

// Result returns the report for the alerts added so far.
func (n *NoiseCounter) Result() NoiseReport {
	report := NoiseReport{
		Since:        n.since,
		Read:         len(n.alerts),
		Unreadable:   len(n.unreadable),
		Truncated:    n.isFull,
		Destinations: []DestinationNoise{},
	}
	for i, d := range n.destinations {
		report.Destinations = append(report.Destinations, n.destinationReport(d, 1<<i))
	}
	return report
}

// destinationReport builds the report for the destination whose bit in alertSummary is given.
func (n *NoiseCounter) destinationReport(selection Selection, bit uint64) DestinationNoise {
	report := DestinationNoise{
		Name: selection.Name, FilterTemplate: FilterTemplate(selection.Filter), HoldSeconds: selection.Policy.Hold.Seconds(),
		Names:     n.suggestClauses(bit, 2, func(s alertPattern) alertPattern { return alertPattern{name: s.name} }),
		Hosts:     n.suggestClauses(bit, 2, func(s alertPattern) alertPattern { return alertPattern{host: s.host} }),
		Recurring: n.suggestClauses(bit, MinRecurrences, func(s alertPattern) alertPattern { return s }),
	}
	selected, sent := n.count(bit, func(alertSummary) bool { return true })
	report.Selected = selected
	report.Sent = sent
	if selection.SummariseAfter > 0 {
		report.Notifications = n.countNotifications(selection, bit)
	}
	for i, hold := range suggestedHolds {
		selected, sent = n.count(bit, func(a alertSummary) bool { return a.closedWithin[i] })
		report.Holds = append(report.Holds, HoldSuggestion{HoldSeconds: hold.Seconds(), Closed: selected, Removes: sent})
	}
	return report
}

// countNotifications replays the destination's alerts through its summaries.
func (n *NoiseCounter) countNotifications(selection Selection, bit uint64) int {
	var history []summary.PastAlert
	for id, a := range n.alerts {
		if a.selected&bit != 0 {
			history = append(history, summary.PastAlert{
				ID: id, Name: *a.name, Host: *a.host, Object: *a.object,
				Severity: a.severity, Priority: a.priority, IsMonitorAlert: a.isMonitorAlert,
				RaisedAt: a.raisedAt, ClosedAt: a.closedAt,
			})
		}
	}
	return summary.CountNotifications(history, selection.SummariseAfter, selection.Policy.Hold)
}

func (n *NoiseCounter) count(bit uint64, matches func(alertSummary) bool) (selected int, sent Tally) {
	for _, a := range n.alerts {
		if a.selected&bit != 0 && matches(a) {
			selected++
		}
		if a.sent&bit != 0 && matches(a) {
			sent = sent.with(a)
		}
	}
	return selected, sent
}

// suggestClauses groups the alerts sent to a destination, and returns clauses for the largest
// groups that have at least minAlerts.
func (n *NoiseCounter) suggestClauses(
	bit uint64, minAlerts int, groupOf func(alertPattern) alertPattern,
) []ClauseSuggestion {
	groups := map[alertPattern]Tally{}
	for _, a := range n.alerts {
		if a.sent&bit != 0 {
			group := groupOf(a.alertPattern)
			groups[group] = groups[group].with(a)
		}
	}
	maps.DeleteFunc(groups, func(_ alertPattern, t Tally) bool { return t.Alerts < minAlerts })

	top := []ClauseSuggestion{}
	for group, tally := range groups {
		top = append(top, ClauseSuggestion{Clause: group.clause(), Removes: tally})
		slices.SortFunc(top, func(a, b ClauseSuggestion) int {
			return cmp.Or(cmp.Compare(b.Removes.Alerts, a.Removes.Alerts), strings.Compare(a.Clause, b.Clause))
		})
		top = top[:min(len(top), maxSuggestions)]
	}
	return top
}
