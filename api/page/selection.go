package page

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// selectionPart is one condition of a destination's selection: words, followed by an expression that
// has none.
type selectionPart struct{ Words, Code string }

// Selection describes what a pipeline sends. A destination's own value overrides the shared value.
func (v destinationsView) Selection(p v1.Pipeline) (parts []selectionPart) {
	if len(v.Values) == 0 {
		return []selectionPart{{Words: "Not known on this node"}}
	}
	valueOf := func(key string) string {
		own, _ := lists.Find(v.Values, func(s Setting) bool { return s.Key == key && s.Entry == "Destinations["+p.Destination()+"]" })
		shared, _ := lists.Find(v.Values, func(s Setting) bool { return s.Key == key && s.Entry == "" })
		return cmp.Or(own, shared).Text
	}
	addList := func(key, words, conjunction string) {
		var names []string
		if json.Unmarshal([]byte(valueOf(key)), &names) != nil && valueOf(key) != "" {
			names = []string{valueOf(key)} // a single name needs no brackets
		}
		if len(names) > maxNamedTeams+1 {
			names = append(names[:maxNamedTeams], human.Number(len(names)-maxNamedTeams)+" more")
		}
		if len(names) > 0 {
			parts = append(parts, selectionPart{Words: words + " " + human.List(names, conjunction)})
		}
	}

	if p.OfEvents() {
		parts = append([]selectionPart{{Words: "SCOM's events"}}, describeFilter(valueOf("EventFilter"), nil)...)
	} else {
		parts = slices.Concat(describeFilter(valueOf("Filter"), alertConditions),
			describeFilter(valueOf("GlobalFilter"), alertConditions))
	}
	if len(parts) == 0 {
		parts = []selectionPart{{Words: "All alerts"}}
	}
	addList("Groups", "in the group", "or")
	addList("Computers", "on", "or")
	if !p.OfEvents() {
		addList("Unless", "unless it is for", "or")
	}
	return parts
}

// alertConditions has the words for the usual conditions of a Filter, without blanks and in lower case.
var alertConditions = map[string]string{
	"severity=='error'":       "Critical",
	"severity=='warning'":     "Warning",
	"severity=='information'": "Information",
	"severity!='information'": "Critical or Warning",
	"severity!='error'":       "Warning or Information",
	"priority=='high'":        "priority High",
	"priority!='low'":         "priority not Low",
	"!inmaintenance":          "not in maintenance mode",
	"notinmaintenance":        "not in maintenance mode",
}

var (
	// simpleCondition compares a field with a text.
	simpleCondition = regexp.MustCompile(`^(\w+) *(==|!=| startsWith | endsWith | contains ) *'([^'\\]*)'$`)
	operatorWords   = map[string]string{"==": "is", "!=": "is not", "startsWith": "begins with", "endsWith": "ends with", "contains": "contains"}
	conjunction     = regexp.MustCompile(` +and +| *&& *`)
)

// describeFilter puts a Filter into words if it only joins simple conditions with "and". Any other stays
// an expression as a whole, because half a translation could mislead.
func describeFilter(filter string, known map[string]string) (parts []selectionPart) {
	if strings.TrimSpace(filter) == "" {
		return nil
	}
	for _, condition := range conjunction.Split(strings.TrimSpace(filter), -1) {
		words := known[strings.ToLower(strings.ReplaceAll(condition, " ", ""))]
		if found := simpleCondition.FindStringSubmatch(condition); words == "" && found != nil {
			words = found[1] + " " + operatorWords[strings.TrimSpace(found[2])] + " “" + found[3] + "”"
		}
		if words == "" {
			return []selectionPart{{Words: "matching", Code: filter}}
		}
		parts = append(parts, selectionPart{Words: words})
	}
	return parts
}
