package alert

import (
	"math"
	"strings"

	"scomconnector/poller/kit/human"
)

// Title returns an alert's title for all messages and pages: "NAME on HOST: OBJECT". It leaves out
// an empty host or object, and is "NAME on OBJECT" if the host is only the object's name.
func Title(name, host, object string) string {
	return ClippedTitle(name, host, object, math.MaxInt, math.MaxInt)
}

// ClippedTitle is Title with limits on the characters of the host and the object. A caller cannot
// clip them beforehand, because a clipped host is not recognised as the object's name.
func ClippedTitle(name, host, object string, maxHost, maxObject int) string {
	if HostIsObjectName(host, object) {
		return name + " on " + human.Clip(object, maxObject)
	}
	title := name
	if host != "" {
		title += " on " + human.Clip(host, maxHost)
	}
	if object != "" {
		title += ": " + human.Clip(object, maxObject)
	}
	return title
}

// HostIsObjectName reports whether a title's host is not a real host, but only the name of a
// component, as IF-12 is for the object "IF-12 (00-1B-54-C2-10-80)". Such a name is ambiguous: every
// switch may have a port called IF-12. Letter case is ignored, because a Mapping may change the host's.
func HostIsObjectName(host, object string) bool {
	end := min(len(host), len(object))
	return strings.EqualFold(object[:end], host) && strings.HasPrefix(object[end:], " (")
}
