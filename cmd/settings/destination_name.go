package settings

import (
	"errors"
	"fmt"
	"strings"

	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// defaultDestination is the destination name of LAMs whose entry sets none.
const defaultDestination = "default"

// DestinationNamed finds a destination by a name that a person has typed. Letter case matters only
// between names that differ in nothing else. The error lists the destinations.
func (c *Cluster) DestinationNamed(typed string) (Destination, error) {
	all := c.AllDestinations()
	if len(all) == 0 {
		return Destination{}, errors.New("there is no destination yet: scomconnector destination add TYPE adds one")
	}

	matches := lists.Filter(all, func(d Destination) bool { return d.Name == typed })
	if len(matches) == 0 {
		matches = lists.Filter(all, func(d Destination) bool { return strings.EqualFold(d.Name, typed) })
	}
	if len(matches) == 1 {
		return matches[0], nil
	}
	if len(matches) > 1 {
		return Destination{}, fmt.Errorf("%q can mean %s: type the name in its own letter case",
			ClipRedacted(typed), human.List(destinationNames(matches), "or"))
	}

	names := destinationNames(all)
	problem := fmt.Sprintf("there is no destination %q: the settings have %s",
		ClipRedacted(typed), human.List(names, "and"))
	if meant := probablyMeant(all, typed); len(meant) > 0 {
		problem += "; did you mean " + human.List(meant, "or") + "?"
	}
	return Destination{}, errors.New(problem)
}

// probablyMeant returns the names of the destinations of the typed type, or else a similar name.
// People type "moogsoft" for the destination that the settings call "default".
func probablyMeant(all []Destination, typed string) []string {
	typeName := strings.ToLower(typed)
	if typeName == "moogsoft" {
		typeName = TypeLAM
	}
	if ofType := lists.Filter(all, func(d Destination) bool { return d.Type == typeName }); len(ofType) > 0 {
		return destinationNames(ofType)
	}
	if similar := nearestName(typed, destinationNames(all)); similar != "" {
		return []string{similar}
	}
	return nil
}

func destinationNames(all []Destination) []string {
	return lists.Map(all, func(d Destination) string { return d.Name })
}
