package normalise

import (
	"encoding/json"
	"regexp"
	"slices"

	"scomconnector/poller/alert"
)

// A summary is mapped like any alert, except for two kinds of fields. Those that choose a team or an
// urgency keep the values of its alerts, and those that identify it must differ from theirs.

// routeNamePattern matches the fields of a Mapping that probably decide who is told, and how urgently.
var routeNamePattern = regexp.MustCompile(
	`(?i)(severity|priority|urgency|impact|team|group|responder|assignee|route|routing|channel|queue|class)s?$`)

// Route returns the values that Mapping gives to the fields that choose a team or an urgency, as JSON.
// It is empty if there are none. Only alerts with the same route may share a summary.
func (n *Normaliser) Route(a *alert.Alert) string {
	if !slices.ContainsFunc(n.mapping, mappingEntry.isRoute) {
		return ""
	}
	ev := n.evaluators.Get().(*evaluator)
	defer n.evaluators.Put(ev)
	e := n.defaultEvent(a)
	ev.loadAlert(a, e.Text[TextSource], n.cfg.ManagementGroup)
	ev.setEvent(n.eventFieldsOf(&e))

	values := map[string]any{}
	for _, entry := range n.mapping {
		if entry.isRoute() {
			values[entry.field], _ = ev.evalMapping(entry.expr) // nil after an error, which leaves the default
		}
	}
	route, _ := json.Marshal(values) // if it fails, the summary is mapped like any alert
	return string(route)
}

func (m mappingEntry) isRoute() bool { return routeNamePattern.MatchString(m.field) }

// mappedValue returns the value of an entry for the alert that ev has loaded.
func (n *Normaliser) mappedValue(ev *evaluator, entry *mappingEntry, a *alert.Alert) (any, error) {
	if !a.ID.IsSummary() {
		return ev.evalMapping(entry.expr)
	}
	// With the key of one of its alerts, a summary's close would resolve that alert's incident.
	if isKey := entry.isKeyText() || slices.Contains(n.keys.fields, entry.field); isKey && entry.usesRow() {
		return n.signaturePrefix + a.ID.String(), nil
	}
	var route map[string]any
	if entry.isRoute() && json.Unmarshal([]byte(a.Route), &route) == nil {
		if value, isStored := route[entry.field]; isStored {
			return value, nil
		}
	}
	return ev.evalMapping(entry.expr)
}
