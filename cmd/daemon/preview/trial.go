package preview

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/redact"
	"scomconnector/publisher/normalise"
)

const (
	// MaxAlerts limits the alerts in one dry run.
	MaxAlerts = 100_000
	// LookbackHours is how far back a dry run reads closed alerts.
	LookbackHours = 24
	// minRepresentative is the number of alerts below which a result warns that it may not be
	// representative.
	minRepresentative = 20
	// maxListed limits the reasons and the fields in a result, and maxValueBytes the length of a
	// value.
	maxListed     = 20
	maxValueBytes = 100
	// MaxListedAlerts limits the alerts in a result. The client reads up to 64 MiB.
	MaxListedAlerts = 50_000
	maxListedEvents = 1000
	// maxEventLength limits the text of a listed event.
	maxEventLength = 32 << 10
)

// Trial compares the current and the proposed settings of one destination. In the result, "Now"
// stands for the current settings and "Then" for the proposed settings. It is not safe for
// concurrent use.
type Trial struct {
	name              string
	terms             vocabulary
	current, proposed *normalise.Normaliser // current is nil for a new destination
	makesSameEvents   bool                  // see Normaliser.MakesSameEventsAs
	result            v1.SimulatedDestination
	reasons           map[string]*v1.SimulatedReason // by the condition of the proposed Filter that excludes alerts
	fields            map[string]*v1.SimulatedField  // the event fields that change, by path
	errorsSentNow     int                            // alerts of severity Error that the current settings send
	errorsStillSent   int                            // those of errorsSentNow that the proposed settings send too
	tried             int                            // alerts added
	globallyExcluded  int                            // by the GlobalFilter; counted only while no alert would be sent
	policy            decide.Policy                  // of the proposed settings
	rekeyedAlerts     int                            // open alerts whose key at the destination may change
	changedKeyFields  map[string]bool
	eventBuffers      [2][]byte // the last alert's current and proposed event
	maxListedAlerts   int       // 0 turns listing off
	listsEvents       bool
	listedUnchanged   []v1.SimulatedAlert
	listedChanged     []v1.SimulatedAlert // alerts that only one of the two settings sends

	currentForm, proposedForm alert.Alert // buffers for Policy.AsEvaluatedIn
}

// vocabulary holds the words in which warnings about alerts and about SCOM's events differ.
type vocabulary struct{ singular, plural, filter, filterWithArticle, severity string }

var (
	alertTerms = vocabulary{
		singular:          "alert",
		plural:            "alerts",
		filter:            "Filter",
		filterWithArticle: "a Filter",
		severity:          "severity",
	}
	eventTerms = vocabulary{
		singular:          "event",
		plural:            "events",
		filter:            "EventFilter",
		filterWithArticle: "an EventFilter",
		severity:          "level",
	}
)

// NewTrial returns a Trial for the named destination. current is nil if the destination is new.
func NewTrial(name string, current, proposed *normalise.Normaliser) *Trial {
	return &Trial{
		name:             name,
		terms:            alertTerms,
		current:          current,
		proposed:         proposed,
		makesSameEvents:  current != nil && current.MakesSameEventsAs(proposed),
		policy:           decide.Policy{Filter: proposed},
		reasons:          map[string]*v1.SimulatedReason{},
		fields:           map[string]*v1.SimulatedField{},
		changedKeyFields: map[string]bool{},
	}
}

// NewEventTrial is NewTrial for SCOM's events.
func NewEventTrial(name string, current, proposed *normalise.Normaliser) *Trial {
	d := NewTrial(name, current, proposed)
	d.terms = eventTerms
	return d
}

// nameOf returns the display name of an alert or an event.
func nameOf(a *alert.Alert) string {
	if a.LogEntry != nil {
		return normalise.EventName(a.LogEntry)
	}
	return a.Name
}

// EnableListing makes the result list up to limit alerts, if either flag is set. withEvents also
// lists their events, and is meant for a run with a single alert.
func (d *Trial) EnableListing(listAlerts, withEvents bool, limit int) {
	if listAlerts || withEvents {
		d.maxListedAlerts = max(limit, 1)
		d.listsEvents = withEvents
	}
}

// Encoders returns the encoders that Add uses.
func (d *Trial) Encoders() []*normalise.Normaliser {
	return []*normalise.Normaliser{d.proposed, cmp.Or(d.current, d.proposed)}
}

// SetPolicy makes the dry run apply a pipeline's rules. The policy's Filter must be the proposed
// filter.
func (d *Trial) SetPolicy(p decide.Policy) {
	d.policy = p
	d.result.HoldSeconds = p.Hold.Seconds()
}

// listedAlert returns the fields by which a result names an alert.
func listedAlert(a *alert.Alert) v1.SimulatedAlert {
	return v1.SimulatedAlert{
		Alert:    a.ID.String(),
		Name:     human.Clip(nameOf(a), maxValueBytes),
		Host:     human.Clip(normalise.HostOf(a), maxValueBytes),
		Object:   human.Clip(normalise.ObjectOf(a), maxValueBytes),
		Severity: a.Severity.String(),
	}
}

// addToListing adds an alert's outcome to the list for the result, unless that list is full.
func (d *Trial) addToListing(a *alert.Alert, sentNow, sentThen, ended bool) {
	listed := listedAlert(a)
	listed.SentNow = sentNow
	listed.SentThen = sentThen
	listed.Acknowledged = sentThen && d.isWithheldAsAcknowledged(a)
	listed.Ended = ended

	excluder := d.proposed
	if sentThen {
		excluder = d.current
	}
	sentByBoth := sentNow && sentThen
	if !sentByBoth && excluder != nil {
		if why := excluder.WhyFiltered(a); len(why) > 0 {
			listed.Part = human.Clip(why[0].Label(), maxValueBytes)
		}
	}
	if d.listsEvents {
		listed.EventNow = eventOf(d.current, a)
		listed.EventThen = eventOf(d.proposed, a)
	}

	list := &d.listedUnchanged
	if sentNow != sentThen {
		list = &d.listedChanged
	}
	if len(*list) < d.maxListedAlerts {
		*list = append(*list, listed)
	}
}

// eventOf returns an alert's event as text without the passwords in URLs, or why it cannot be
// built. It returns "" if n is nil.
func eventOf(n *normalise.Normaliser, a *alert.Alert) string {
	if n == nil {
		return ""
	}
	b, err := n.Append(nil, a)
	if err != nil {
		return "it cannot be converted to an event: " + err.Error()
	}
	return human.Clip(redact.URLPasswords(string(b)), maxEventLength)
}

// Add evaluates one alert. An alert that has ended is evaluated as it was while it was new, since a
// Filter is applied to new alerts.
func (d *Trial) Add(row *alert.Alert) {
	isOpen := !row.Closed()
	closedInHold := d.policy.ClosedInHold(row, &decide.Times{QueryStart: row.ClosedAt()})
	d.tried++
	a, sentThen := d.policy.AsEvaluatedIn(&d.proposedForm, row)
	sentNow := false
	if d.current != nil {
		inUse := decide.Policy{LifeCycle: d.policy.LifeCycle, Filter: d.current}
		_, sentNow = inUse.AsEvaluatedIn(&d.currentForm, row)
	}

	result := &d.result
	if sentNow {
		result.SentNow++
	}
	if sentThen {
		result.SentThen++
	}
	isLeftToTeam := !sentThen && d.proposed.TeamOf(a) != ""
	if isLeftToTeam {
		result.LeftToTeams++
	}
	if result.SentThen == 0 &&
		slices.ContainsFunc(d.proposed.WhyFiltered(a), func(f normalise.FailedCondition) bool { return f.Global }) {
		d.globallyExcluded++
	}
	if sentThen && d.isWithheldAsAcknowledged(a) {
		result.Acknowledged++
		if !sentNow {
			result.FreedAcknowledged++
		}
	}
	if sentThen && closedInHold {
		result.Spared++
	}
	if a.Severity == alert.Error && sentNow {
		d.errorsSentNow++
		if sentThen || isLeftToTeam {
			d.errorsStillSent++
		}
	}

	if d.maxListedAlerts > 0 {
		d.addToListing(a, sentNow, sentThen, d.policy.IsEndState(row.ResolutionState))
	}
	switch {
	case sentNow && !sentThen:
		result.Held++
		d.countExclusion(a)
	case sentThen && !sentNow:
		result.Freed++
	case sentNow && sentThen:
		d.countChangedFields(a, isOpen)
	}
}

func (d *Trial) isWithheldAsAcknowledged(a *alert.Alert) bool {
	return d.policy.WithholdsAcknowledged() && a.ResolutionState == alert.StateAcknowledged
}

// countExclusion counts the first condition of the proposed Filter that excludes the alert.
func (d *Trial) countExclusion(a *alert.Alert) {
	part := "the " + d.terms.filter
	if why := d.proposed.WhyFiltered(a); len(why) > 0 {
		part = why[0].Label()
	}
	r := d.reasons[part]
	if r == nil {
		r = &v1.SimulatedReason{Part: part, Name: strings.Clone(nameOf(a)), Host: strings.Clone(normalise.HostOf(a))}
		d.reasons[part] = r
	}
	r.Count++
}

// ChangesEvent reports whether the proposed settings give the alert a different event. It returns
// false for a new destination, and if either event cannot be built.
func (d *Trial) ChangesEvent(a *alert.Alert) bool {
	if d.current == nil || d.makesSameEvents {
		return false
	}
	var err [2]error
	d.eventBuffers[0], err[0] = d.current.Append(d.eventBuffers[0][:0], a)
	d.eventBuffers[1], err[1] = d.proposed.Append(d.eventBuffers[1][:0], a)
	return err[0] == nil && err[1] == nil && !bytes.Equal(d.eventBuffers[0], d.eventBuffers[1])
}

// countChangedFields counts the fields of the alert's event that the proposed settings change.
func (d *Trial) countChangedFields(a *alert.Alert, isOpen bool) {
	if !d.ChangesEvent(a) {
		return
	}

	before := flattenEvent(d.eventBuffers[0])
	after := flattenEvent(d.eventBuffers[1])
	for field := range after {
		if _, known := before[field]; !known {
			before[field] = ""
		}
	}

	keyChanged := false
	for field, oldValue := range before {
		newValue := after[field]
		if oldValue == newValue {
			continue
		}
		f := d.fields[field]
		if f == nil {
			f = &v1.SimulatedField{Field: field, Now: displayValue(oldValue), Then: displayValue(newValue)}
			d.fields[field] = f
		}
		f.Count++
		if isOpen && oldValue != "" && d.current.MayBeKey(field) && d.proposed.MergesByKey() {
			keyChanged = true
			d.changedKeyFields[field] = true
		}
	}
	if keyChanged {
		d.rekeyedAlerts++
	}
}

// displayValue returns a field's value without the passwords that a Mapping may have put into it.
func displayValue(value string) string { return human.Clip(redact.URLPasswords(value), maxValueBytes) }

// flattenEvent returns an event's values as text, by their dotted paths.
func flattenEvent(event []byte) map[string]string {
	values := map[string]string{}
	var root any
	if json.Unmarshal(event, &root) != nil {
		return values
	}
	var walk func(path string, v any)
	walk = func(path string, v any) {
		if object, ok := v.(map[string]any); ok {
			for name, inner := range object {
				walk(strings.TrimPrefix(path+"."+name, "."), inner)
			}
			return
		}
		values[path] = fmt.Sprint(v)
	}
	walk("", root)
	return values
}

// inListOrder groups the alerts by outcome, those whose outcome changes first, and sorts each group
// by title.
func inListOrder(a, b v1.SimulatedAlert) int {
	return cmp.Or(
		cmp.Compare(outcomeRank(a), outcomeRank(b)),
		strings.Compare(a.Name, b.Name), strings.Compare(a.Host, b.Host), strings.Compare(a.Object, b.Object),
	)
}

func outcomeRank(a v1.SimulatedAlert) int {
	switch {
	case a.SentNow && !a.SentThen:
		return 0
	case !a.SentNow && a.SentThen:
		return 1
	case a.SentThen:
		return 2
	}
	return 3
}

// causeOfNothingSent names the filters that together exclude every alert.
func (d *Trial) causeOfNothingSent() string {
	switch d.globallyExcluded {
	case 0:
		return d.terms.filter
	case d.tried:
		return normalise.GlobalFilterKey
	}
	return d.terms.filter + ", together with the " + normalise.GlobalFilterKey + ","
}

// Result returns the comparison, with warnings about likely mistakes.
func (d *Trial) Result() v1.SimulatedDestination {
	result := d.result
	result.Name = d.name
	result.Reasons = []v1.SimulatedReason{}
	result.Fields = []v1.SimulatedField{}

	result.Alerts = append(append([]v1.SimulatedAlert{}, d.listedChanged...), d.listedUnchanged...)
	result.Alerts = result.Alerts[:min(len(result.Alerts), d.maxListedAlerts)]
	slices.SortStableFunc(result.Alerts, inListOrder)
	if d.maxListedAlerts > 0 {
		result.More = d.tried - len(result.Alerts)
	}

	for _, reason := range d.reasons {
		result.Reasons = append(result.Reasons, *reason)
	}
	slices.SortFunc(result.Reasons, func(a, b v1.SimulatedReason) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), strings.Compare(a.Part, b.Part))
	})
	for _, field := range slices.Sorted(maps.Keys(d.fields)) {
		result.Fields = append(result.Fields, *d.fields[field])
	}
	result.Reasons = result.Reasons[:min(len(result.Reasons), maxListed)]
	result.Fields = result.Fields[:min(len(result.Fields), maxListed)]

	result.Warnings = d.warnings()
	return result
}

// warnings describes the likely mistakes in the proposed settings. The result is never nil.
func (d *Trial) warnings() []string {
	result := &d.result
	warnings := []string{}
	warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }

	switch {
	case d.tried > 0 && result.SentThen+result.LeftToTeams == 0:
		warn("NOTHING WOULD BE SENT. The %s lets none of %d %s through.", d.causeOfNothingSent(), d.tried, d.terms.plural)
	case d.errorsSentNow > 0 && d.errorsStillSent == 0:
		warn("No %s of %s Error would be sent; there were %d.", d.terms.singular, d.terms.severity, d.errorsSentNow)
	case (result.SentThen+result.LeftToTeams)*10 < result.SentNow:
		warn("Of %d %s that are sent now, %d would be left.", result.SentNow, d.terms.plural, result.SentThen)
	case d.errorsStillSent < d.errorsSentNow:
		warn("%d of the %d have %s Error.", d.errorsSentNow-d.errorsStillSent, result.Held, d.terms.severity)
	}
	if d.rekeyedAlerts > 0 {
		warn("The %s of %d open alerts changes: a destination that merges by it will hold each of them twice, and the old ones will not be closed.",
			human.List(slices.Sorted(maps.Keys(d.changedKeyFields)), "or"), d.rekeyedAlerts)
	}
	if n, err := d.proposed.ErrorCount(), d.proposed.LastError(); n > 0 {
		warn("An expression fails %d times: %v. Then the default stays, and %s lets the %s through.",
			n, err, d.terms.filterWithArticle, d.terms.singular)
	}
	if d.tried < minRepresentative && !d.listsEvents {
		warn("Only %d %s to test with: the result may not be representative.", d.tried, d.terms.plural)
	}
	return warnings
}
