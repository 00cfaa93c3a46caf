package operator

import (
	"cmp"
	"slices"
	"strings"

	"scomconnector/cmd/daemon/mute"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/publisher/normalise"
)

// maxSuggestedObjects keeps the advice about an object's spelling to one or two lines.
const maxSuggestedObjects = 5

// objectSuggestions collects the objects that a mute's author may have meant.
type objectSuggestions struct {
	typed         string            // the mute's object, in lower case
	withoutObject *mute.Matcher     // selects the alerts whose objects are candidates
	isSiteWide    bool              // withoutObject selects every alert
	nearest       []suggestedObject // best first
}

type suggestedObject struct {
	name     string
	distance int // from the typed object
}

func newObjectSuggestions(s settings.MuteSelection) *objectSuggestions {
	withoutObject := settings.MuteSelection{Host: s.Host, Hosts: s.Hosts, Alert: s.Alert, All: true}
	return &objectSuggestions{
		typed:         strings.ToLower(s.Object),
		withoutObject: mute.NewMatcher(withoutObject),
		isSiteWide:    withoutObject.MatchesEveryAlert(),
	}
}

func (s *objectSuggestions) add(a *alert.Alert) {
	if !s.withoutObject.Matches(a) {
		return
	}
	name := normalise.ObjectOf(a)
	if name == "" || len(name) > settings.MaxMuteObject {
		return
	}

	candidate := suggestedObject{name: name, distance: s.distanceTo(name)}
	isSimilar := candidate.distance <= len(s.typed)/3
	if s.isSiteWide && !isSimilar { // any five objects of a whole site would not help
		return
	}

	index, isKnown := slices.BinarySearchFunc(s.nearest, candidate, nearestFirst)
	if isKnown || index == maxSuggestedObjects {
		return
	}
	candidate.name = strings.Clone(name) // the row's memory is reused
	s.nearest = slices.Insert(s.nearest, index, candidate)
	s.nearest = s.nearest[:min(len(s.nearest), maxSuggestedObjects)]
}

// distanceTo counts typing errors. It is zero if the typed object is a part of the name, because the
// usual mistake is to leave out the containers that a title has in brackets.
func (s *objectSuggestions) distanceTo(name string) int {
	if strings.Contains(strings.ToLower(name), strings.Trim(s.typed, "*")) {
		return 0
	}
	withoutContainers, _, _ := strings.Cut(name, " (")
	_, distance := normalise.NearestName(s.typed, []string{name, withoutContainers})
	return distance
}

func nearestFirst(a, b suggestedObject) int {
	return cmp.Or(cmp.Compare(a.distance, b.distance), cmp.Compare(a.name, b.name))
}

func (s *objectSuggestions) names() []string {
	return lists.Map(s.nearest, func(object suggestedObject) string { return object.name })
}
