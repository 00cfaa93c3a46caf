package normalise

import (
	"slices"

	"scomconnector/poller/alert"
)

// maxSharedForms limits the forms of one alert in SharedResults. A filter may see an alert as it is,
// as it was when new, and as it would be after maintenance mode.
const maxSharedForms = 8

// lastingFields are equal in all those forms. Most Filters of teams use no others.
var lastingFields = []string{
	"name", "category", "severity", "priority", "isMonitorAlert", "monitorName", "siteName",
	"host", "principalName", "netbiosComputer", "netbiosDomain", "path", "displayName", "objectName", "objectId",
}

// SharedResults lets Normalisers evaluate each distinct filter only once for the current alert. A
// preview passes each alert to up to four Normalisers of each destination, which mostly have equal
// filters. The zero value is ready to use.
type SharedResults struct {
	slots   map[filterKey]int // positions in sharedForm.results
	forms   [maxSharedForms]sharedForm
	used    int // the forms of the current alert
	alertID alert.ID
	lasting []truthSet // like sharedForm.results, for the filters that use only lastingFields
}

// filterKey holds everything besides the alert that a filter's result depends on.
type filterKey struct {
	text, managementGroup         string
	endsAtResolved, forSCOMEvents bool
}

type sharedForm struct {
	alert   alert.Alert
	results []truthSet // zero until the filter has been evaluated
}

// Share makes the Normaliser use the shared results. Afterwards, only one goroutine may use the
// Normalisers that share them.
func (r *SharedResults) Share(n *Normaliser) {
	if r.slots == nil {
		r.slots = map[filterKey]int{}
	}
	for _, s := range n.selectors {
		key := filterKey{
			text:            s.text,
			managementGroup: n.cfg.ManagementGroup,
			endsAtResolved:  n.cfg.EndsAtResolved,
			forSCOMEvents:   n.cfg.ForSCOMEvents,
		}
		if _, known := r.slots[key]; !known {
			r.slots[key] = len(r.slots)
		}
		s.sharedSlot = r.slots[key]
		s.isLasting = !slices.ContainsFunc(s.uses, func(field string) bool { return !slices.Contains(lastingFields, field) })
	}
	for _, team := range n.teams {
		r.Share(team.selection)
	}
	n.shared = r
	r.used = 0 // the forms have too few results
	r.lasting = make([]truthSet, len(r.slots))
}

// resultsFor returns the list that caches the result of s for this form of the alert.
func (r *SharedResults) resultsFor(s *selector, a *alert.Alert) []truthSet {
	if a.ID != r.alertID || r.used == maxSharedForms {
		r.alertID = a.ID
		r.used = 0
		clear(r.lasting)
	}
	if s.isLasting {
		return r.lasting
	}

	rawHostOf(a) // it stores the host in the alert, which must not make the alert differ later
	for i := range r.used {
		if form := &r.forms[i]; form.alert == *a {
			return form.results
		}
	}

	form := &r.forms[r.used]
	r.used++
	form.alert = *a
	form.results = append(form.results[:0], make([]truthSet, len(r.slots))...)
	return form.results
}

// evaluateShared is evaluateSelector with a cache. A filter that fails is evaluated each time, so
// that every Normaliser counts its own errors.
func (n *Normaliser) evaluateShared(s *selector, a *alert.Alert) truthSet {
	if n.shared == nil {
		return n.evaluateSelector(s, a)
	}
	results := n.shared.resultsFor(s, a)
	if result := results[s.sharedSlot]; result != 0 {
		return result
	}

	errorsBefore := n.ErrorCount()
	result := n.evaluateSelector(s, a)
	if n.ErrorCount() == errorsBefore {
		results[s.sharedSlot] = result
	}
	return result
}
